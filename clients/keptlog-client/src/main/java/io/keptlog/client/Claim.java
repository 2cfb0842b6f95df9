// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.WorkCalls.Verdict;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.LogText;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.util.RawValue;

/**
 * The events that one thread has got from a claim, and the calls that report and extend them. Other threads can have
 * other events of the same claim on the server. Each call can be repeated after a lost reply. Thread-safe.
 */
final class Claim {
    private static final String OFFSET = "offset";
    /** The server remembers a finished claim for this long. */
    private static final Duration REPORT_MAX = Duration.ofMinutes(5);

    final String id;
    final int partition;
    final boolean isPrefetched;
    /** The group's option, which matters only if the events are prefetched. */
    final String order;

    final long leaseMillis;
    final CrashRisk risk;

    final List<Event> events;
    final List<Gap> gaps;
    private final WorkCalls calls;
    private final WorkerListener listener;

    /** @param lastDelivery the delivery count from which a failure makes an event a dead letter */
    Claim(WorkCalls calls, JsonNode json, List<Event> events, List<Gap> gaps, String order, int lastDelivery) {
        this.calls = calls;
        this.listener = calls.listener;
        this.events = events;
        this.gaps = gaps;
        this.order = order;
        id = json.path("claim_id").asString("");
        partition = json.path("partition_id").asInt(PartitionOwners.ANY_PARTITION);
        isPrefetched = json.path("prefetched").asBoolean(false);
        leaseMillis = json.path("lease_ms").asLong(0);
        for (Event event : events) {
            event.markClaimed(new ClaimedJob(event.deliveryCount() >= lastDelivery, calls.isStopping));
        }
        for (JsonNode batch : json.path("batches")) {
            events.stream()
                    .filter(event -> event.offset() == batch.path(OFFSET).asLong())
                    .forEach(last -> last.claimedJob().setBatch(new JobBatch(calls.requests, partition, batch)));
        }
        boolean leaseExpired = json.path("lease_expired").asBoolean(false);
        // A crash does not count for prefetched events.
        boolean isLastDelivery = !isPrefetched && events.stream().anyMatch(event -> event.claimedJob().isLastDelivery);
        risk = events.isEmpty()
                ? CrashRisk.NONE
                : CrashRisk.of(leaseExpired, isLastDelivery, events.get(0).deliveryCount());
    }

    /** Returns the claim of a thread that has waited for events in vain. */
    static Claim empty(WorkCalls calls) {
        return new Claim(calls, Answer.NOTHING, List.of(), List.of(), "", Integer.MAX_VALUE);
    }

    /** Reports outcomes in the order in which they came about, or tells the listener why it could not. */
    void report(List<Outcome> outcomes) throws InterruptedException {
        if (!outcomes.isEmpty()) {
            var unused = calls.report(this, outcomes, 0);
        }
    }

    /** Does the same in requests that have no outcomes of other threads, and repeats them through an outage. */
    void reportAlone(List<Outcome> outcomes) throws InterruptedException {
        if (outcomes.size() > 1 && Outcome.bytes(outcomes) > Outcome.REQUEST_MAX_BYTES) {
            reportInHalves(outcomes);
            return;
        }
        boolean hasDetail = outcomes.stream().anyMatch(Outcome::hasDetail);
        // A firewall may refuse a stack trace, which must not delay the outcome.
        Predicate<IOException> mayPass =
                e -> !(hasDetail && mayRefuseBody(e)) && calls.requests.outage.retriesResult(e);
        try {
            heed(
                    outcomes,
                    Retry.runWhile(Retry.within(REPORT_MAX, mayPass), isRetry -> calls.reportAlone(this, outcomes)));
        } catch (IOException e) {
            if (hasDetail && mayRefuseBody(e)) {
                reportAlone(outcomes.stream().map(Outcome::withoutDetail).toList());
            } else if (isTooLarge(e) && outcomes.size() > 1) {
                reportInHalves(outcomes);
            } else if (isTooLarge(e) && outcomes.get(0).result() != null) {
                outcomes.get(0).event().claimedJob().setResultError("The result was refused. " + e.getMessage());
                reportAlone(outcomes);
            } else {
                listener.onUnconfirmed(outcomes.stream().map(Outcome::event).toList(), KeptlogException.of(e));
            }
        }
    }

    /** Keeps the order, because the server finishes the jobs of a key only in order. */
    private void reportInHalves(List<Outcome> outcomes) throws InterruptedException {
        reportAlone(outcomes.subList(0, outcomes.size() / 2));
        reportAlone(outcomes.subList(outcomes.size() / 2, outcomes.size()));
    }

    private static boolean isTooLarge(IOException failure) {
        return failure instanceof ServerRefused refused && refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE;
    }

    /**
     * Returns whether a proxy may have refused a request because of a text in its body. A proxy also answers 400 for
     * reasons of its own, so that costs only what a job can do without, and never its result.
     */
    private static boolean mayRefuseBody(IOException failure) {
        return isTooLarge(failure)
                || (failure instanceof ServerRefused refused && refused.status() == HttpURLConnection.HTTP_BAD_REQUEST);
    }

    /** Tells the listener which of these outcomes the server has refused, and of results that were not kept. */
    void heed(List<Outcome> outcomes, Verdict verdict) {
        reportWarnings(verdict.answer());
        Map<Long, JsonNode> refused = new HashMap<>();
        verdict.about(this, "refused")
                .forEach(one -> refused.put(one.path(OFFSET).asLong(-1), one));
        List<Event> unconfirmed = new ArrayList<>();
        KeptlogException why = null;
        for (Outcome outcome : outcomes) {
            JsonNode refusal = refused.get(outcome.event().offset());
            if (refusal == null) {
                warnOfResult(outcome);
                continue;
            }
            String code = refusal.path("code").asString("");
            String reason = refusal.path("reason").asString("");
            unconfirmed.add(outcome.event());
            why = new KeptlogException(code, HttpURLConnection.HTTP_CONFLICT, code + ": " + reason, null);
        }
        if (why != null) {
            listener.onUnconfirmed(unconfirmed, why);
        }
    }

    private void warnOfResult(Outcome accepted) {
        String error = accepted.resultError();
        if (error != null && calls.requests.mayWarnOfResult()) {
            Event event = accepted.event();
            listener.onResultNotKept(
                    LogText.escaped(error) + " (partition=" + event.partition() + " offset=" + event.offset() + ")");
        }
    }

    /** Tells the listener if the reply to an acknowledgement warns that a result was not kept. */
    void reportWarnings(Answer acknowledged) {
        for (String warning : acknowledged.header("Keptlog-Warning")) {
            if (warning.contains("result_not_kept") && calls.requests.mayWarnOfResult()) {
                listener.onResultNotKept(warning);
            }
        }
    }

    /**
     * Tries once to extend the lease, and marks the jobs that the server says are cancelled.
     *
     * @param running the events whose progress the request carries. It is sent each time, because a restart of the server loses it
     * @param limit how long a request may take
     * @return false if the lease is lost
     */
    boolean extend(List<Event> running, Duration limit) throws IOException, InterruptedException {
        List<Map<String, Object>> progress = new ArrayList<>();
        long bytes = Outcome.OVERHEAD_BYTES;
        for (Event event : running) {
            ClaimedJob.Json json = event.claimedJob().progress();
            if (json != null) {
                progress.add(Map.of("claim_id", id, OFFSET, event.offset(), "progress", new RawValue(json.text())));
                bytes += Outcome.OVERHEAD_BYTES + json.bytes();
            }
        }
        Verdict verdict;
        try {
            verdict = calls.extend(this, progress, bytes, limit, false);
        } catch (ServerRefused e) {
            if (!mayRefuseBody(e)) {
                throw e;
            }
            // A proxy may refuse the progress, also that of another thread, which must not cost the jobs their lease.
            verdict = calls.extend(this, List.of(), Outcome.OVERHEAD_BYTES, limit, true);
        }
        Set<Long> cancelled = verdict.about(this, "cancelled").stream()
                .map(job -> job.path(OFFSET).asLong())
                .collect(Collectors.toSet());
        events.stream().filter(event -> cancelled.contains(event.offset())).forEach(event -> event.claimedJob()
                .markCancelled());
        return verdict.about(this, "refused").isEmpty();
    }

    void reportCancelled(Event event) {
        listener.onCancelled(event);
    }

    /** Notes that a shutdown has stopped the handler of this event, and tells the listener if that fails the job. */
    void reportInterrupted(Event event) {
        event.claimedJob().markInterrupted();
        if (event.claimedJob().hasLostLastTry()) {
            listener.onFailure(event, new TimeoutException(Outcome.STOPPED_IN_LAST_TRY));
        }
    }
}
