// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.LogText;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.util.RawValue;

/**
 * Makes the requests with which one worker reports outcomes, claims jobs and extends leases, and tells the listener what
 * the server refuses. It keeps no jobs. Thread-safe.
 */
final class WorkRequests {
    private static final String CLAIM_ID = "claim_id";
    private static final String OFFSET = "offset";
    /** The server takes no more ids of unanswered calls in one request. */
    private static final int UNANSWERED_MAX = 16;
    /** A shutdown waits for at most this long to give back the jobs of lost replies. */
    private static final Duration GIVING_BACK_MAX = Duration.ofSeconds(2);
    /** The server remembers a finished claim for this long. */
    private static final Duration REPEAT_MAX = Duration.ofMinutes(5);

    private final WorkerContext worker;
    private final GroupRequests group;
    private final ClaimFetcher fetcher;
    /** The ids of the calls whose jobs may have been claimed, but have not arrived. This object's monitor guards it. */
    private final List<String> unanswered = new ArrayList<>();

    /**
     * The reply to a call.
     *
     * @param hasAsked whether the call has asked for jobs
     * @param wasShared whether it was part of a shared request, in which it waits only briefly
     */
    record Work(List<Claim> claims, boolean hasAsked, boolean wasShared, boolean isOrdered) {
        static final Work NOT_ASKED = new Work(List.of(), false, false, false);

        int jobCount() {
            return claims.stream().mapToInt(claim -> claim.jobs.size()).sum();
        }
    }

    WorkRequests(WorkerContext worker, ClaimFetcher fetcher) {
        this.worker = worker;
        this.group = worker.requests();
        this.fetcher = fetcher;
    }

    /** Makes one attempt. If it throws, the caller must {@link #repeat} the outcomes. */
    Work send(Source.Call call) throws IOException, InterruptedException {
        if (call.slots > 0 && !worker.takesWholeClaims()) {
            return fillSlots(call);
        }
        if (call.slots > 0 && (call.jobs.isEmpty() || isWhollyDone(call.jobs))) {
            return claimWhole(call);
        }
        if (call.jobs.isEmpty()) {
            giveBackUnanswered();
        } else {
            report(call.jobs);
        }
        return Work.NOT_ASKED;
    }

    private Work fillSlots(Source.Call call) throws IOException, InterruptedException {
        String callId = Long.toHexString(ThreadLocalRandom.current().nextLong());
        List<String> lost = unanswered();
        String query = "&slots=" + call.slots + "&call_id=" + callId
                + (call.prefetch > 0 ? "&prefetch=" + call.prefetch : "")
                + (worker.runsHooks() ? "&on_dead=true" : "");
        try {
            Map<String, Object> body = body(Map.of("outcomes", Outcome.toJson(call.jobs), "unanswered", lost));
            ClaimFetcher.Sent sent = fetcher.post("/work", query, body, call.waits);
            Reply reply = Reply.of(sent.answer());
            Work work = workOf(reply, sent, call.slots + call.prefetch);
            forget(lost);
            heed(call.jobs, sent.answer(), reply.json());
            return work;
        } catch (IOException e) {
            // A 5xx tells only of the last partition that the server has tried. An earlier one may have granted jobs.
            if (!(e instanceof ServerRefused refused && !refused.code().isEmpty() && refused.status() < 500)) {
                noteUnanswered(callId);
            }
            throw e;
        }
    }

    /** Leaves out the empty lists. */
    private static Map<String, Object> body(Map<String, List<?>> lists) {
        Map<String, Object> body = new HashMap<>(lists);
        body.values().removeIf(List.of()::equals);
        return body;
    }

    private Work workOf(Reply reply, ClaimFetcher.Sent sent, int asked) throws IOException {
        JsonNode json = reply.json();
        List<Event> events = reply.events();
        Map<Integer, List<Event>> byPartition = json.path("claims").size() > 1
                ? events.stream().collect(Collectors.groupingBy(Event::partition))
                : Map.of(json.at("/claims/0/partition_id").asInt(0), events);
        String order = json.path("order").asString("");
        int limit = json.path("max_deliveries").asInt(0);
        List<Claim> claims = new ArrayList<>();
        for (JsonNode claim : json.path("claims")) {
            List<Event> own =
                    byPartition.getOrDefault(claim.path("partition_id").asInt(0), List.of());
            claims.add(new Claim(worker, claim, own, order, limit == 0 ? Integer.MAX_VALUE : limit));
        }
        group.claimed(events.size(), asked, sent.answer().body().length);
        return new Work(claims, true, sent.wasShared(), !order.equals("none"));
    }

    /** The gaps of a claim may be messages that could not be read, which must not be acknowledged with its events. */
    private static boolean isWhollyDone(List<ClaimedJob> jobs) {
        Claim claim = jobs.getFirst().claim;
        return claim.gaps.isEmpty()
                && jobs.size() == claim.jobs.size()
                && jobs.stream().allMatch(job -> job.outcome().isDone() && job.resultError() == null);
    }

    /** Gets one claim for a slot that takes several events at once, and acknowledges its previous claim. */
    private Work claimWhole(Source.Call call) throws IOException, InterruptedException {
        List<Map<String, Object>> results = new ArrayList<>();
        for (ClaimedJob job : call.jobs) {
            ClaimedJob.Json result = job.result();
            if (result != null) {
                results.add(Map.of(OFFSET, job.event.offset(), "result", new RawValue(result.text())));
            }
        }
        String query = "&max_messages=" + worker.maxMessages()
                + (call.jobs.isEmpty() ? "" : "&ack=" + Request.encoded(call.jobs.getFirst().claim.id));
        ClaimFetcher.Sent sent = fetcher.post("/claims", query, body(Map.of("results", results)), call.waits);
        if (sent.answer().header("Keptlog-Ack").isEmpty()) {
            repeat(call.jobs);
        } else {
            heed(call.jobs, sent.answer(), Answer.NOTHING);
        }
        Reply reply = Reply.of(sent.answer());
        List<Event> events = reply.events();
        // The reply says only that some of its events are in their last delivery, so those have the highest count.
        int limit = reply.json().path("last_delivery").asBoolean(false)
                ? events.stream().mapToInt(Event::deliveryCount).max().orElse(0)
                : Integer.MAX_VALUE;
        var claim = new Claim(worker, reply.json(), events, "", limit);
        group.claimed(events.size(), worker.maxMessages(), sent.answer().body().length);
        return new Work(
                events.isEmpty() && claim.gaps.isEmpty() ? List.of() : List.of(claim), true, sent.wasShared(), true);
    }

    private Request request(Map<String, List<?>> lists, Duration timeout) {
        return new Request("POST", group.groupPath + "/work", Reply.headers(), Body.NONE, timeout)
                .withJson(body(lists));
    }

    private Answer report(List<ClaimedJob> jobs) throws IOException, InterruptedException {
        Request request = request(Map.of("outcomes", Outcome.toJson(jobs)), group.client.requestTimeout());
        Answer answer = group.settle(request, jobs.getFirst().claim.partition);
        heed(jobs, answer, Reply.of(answer).json());
        return answer;
    }

    /** Reports outcomes in requests that have nothing else, and repeats them through an outage. If it cannot, it tells the listener. */
    void repeat(List<ClaimedJob> jobs) throws InterruptedException {
        if (jobs.isEmpty()) {
            return;
        }
        boolean hasDetail =
                jobs.stream().anyMatch(job -> !job.outcome().detail().isEmpty());
        // A firewall may refuse a stack trace, which must not delay the outcome.
        Predicate<IOException> mayPass =
                e -> !(hasDetail && mayRefuseBody(e)) && worker.notifier().retriesResult(e);
        try {
            var _ = Retry.runWhile(Retry.within(REPEAT_MAX, mayPass), isRetry -> report(jobs));
        } catch (IOException e) {
            if (hasDetail && mayRefuseBody(e)) {
                jobs.forEach(job -> job.end(job.outcome().withoutDetail()));
                repeat(jobs);
            } else if (isTooLarge(e) && jobs.size() > 1) {
                // The halves keep their order, because the server finishes the jobs of a key only in order.
                repeat(jobs.subList(0, jobs.size() / 2));
                repeat(jobs.subList(jobs.size() / 2, jobs.size()));
            } else if (isTooLarge(e) && jobs.getFirst().result() != null) {
                jobs.getFirst().setResultError("The result was refused. " + e.getMessage());
                repeat(jobs);
            } else {
                tellOfUnconfirmed(jobs, KeptlogException.of(e));
            }
        }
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
    private void heed(List<ClaimedJob> jobs, Answer answer, JsonNode json) {
        answer.header("Keptlog-Warning").stream()
                .filter(warning -> warning.contains("result_not_kept"))
                .forEach(this::warnOfResult);
        Map<String, JsonNode> refusals = new HashMap<>();
        json.path("refused")
                .forEach(one -> refusals.put(one.path(CLAIM_ID).asString("") + "/" + one.path(OFFSET), one));
        List<ClaimedJob> refused = new ArrayList<>();
        JsonNode why = Answer.NOTHING;
        for (ClaimedJob job : jobs) {
            JsonNode refusal = refusals.isEmpty() ? null : refusals.get(job.claim.id + "/" + job.event.offset());
            String error = job.resultError();
            // A job that could not go back has already gone back with the end of its lease, so nothing is lost.
            if (refusal != null && !job.outcome().goesBack()) {
                refused.add(job);
                why = refusal;
            } else if (error != null) {
                warnOfResult(LogText.escaped(error) + " (partition=" + job.claim.partition + " offset="
                        + job.event.offset() + ")");
            }
        }
        if (!refused.isEmpty()) {
            String code = why.path("code").asString("");
            String message = code + ": " + why.path("reason").asString("");
            tellOfUnconfirmed(refused, new KeptlogException(code, HttpURLConnection.HTTP_CONFLICT, message, null));
        }
    }

    private void tellOfUnconfirmed(List<ClaimedJob> jobs, KeptlogException why) {
        List<Event> events = jobs.stream().map(job -> job.event).toList();
        worker.notifier().tell(listener -> listener.onUnconfirmed(events, why));
    }

    private void warnOfResult(String why) {
        if (group.mayWarnOf("result")) {
            worker.notifier().tell(listener -> listener.onResultNotKept(why));
        }
    }

    /** Tries once to extend claims of one partition, and marks those that are lost, and the jobs that are cancelled. */
    void extend(List<Claim> claims, Duration limit) throws IOException, InterruptedException {
        // All progress goes out every time, because the server forgets it when it restarts.
        List<Map<String, Object>> progress = new ArrayList<>();
        Map<String, Claim> byId = new HashMap<>();
        for (Claim claim : claims) {
            byId.put(claim.id, claim);
            for (ClaimedJob job : claim.jobs) {
                ClaimedJob.Json json = job.progress();
                if (json != null) {
                    progress.add(Map.of(
                            CLAIM_ID, claim.id, OFFSET, job.event.offset(), "progress", new RawValue(json.text())));
                }
            }
        }
        Duration timeout = limit.compareTo(group.client.requestTimeout()) < 0 ? limit : group.client.requestTimeout();
        List<String> ids = List.copyOf(byId.keySet());
        int partition = claims.getFirst().partition;
        Answer answer;
        try {
            answer = group.extend(request(Map.of("extend", ids, "progress", progress), timeout), partition);
        } catch (ServerRefused e) {
            if (progress.isEmpty() || !mayRefuseBody(e)) {
                throw e;
            }
            // A proxy may refuse the progress, which must not cost the jobs their lease.
            answer = group.extend(request(Map.of("extend", ids), timeout), partition);
        }
        JsonNode json = Reply.of(answer).json();
        for (JsonNode refusal : json.path("refused")) {
            Claim claim = byId.get(refusal.path(CLAIM_ID).asString(""));
            if (claim != null && !refusal.hasNonNull(OFFSET)) {
                claim.isLost = true;
            }
        }
        for (JsonNode cancelled : json.path("cancelled")) {
            Claim claim = byId.get(cancelled.path(CLAIM_ID).asString(""));
            if (claim != null) {
                claim.jobsAt(cancelled).forEach(ClaimedJob::markCancelled);
            }
        }
    }

    /** Tries once to give back the jobs of unanswered calls, for a worker that makes no further claim for now. */
    private void giveBackUnanswered() throws InterruptedException {
        List<String> lost = unanswered();
        try {
            if (!lost.isEmpty()) {
                var _ = group.client.send(request(Map.of("unanswered", lost), GIVING_BACK_MAX));
                forget(lost);
            }
        } catch (IOException e) {
            ClientContext.LOG.log(Level.DEBUG, "The jobs of a lost reply may wait for the end of their lease.", e);
        }
    }

    private synchronized List<String> unanswered() {
        return List.copyOf(unanswered);
    }

    private synchronized void forget(List<String> reported) {
        unanswered.removeAll(reported);
    }

    /** The calls at the beginning and at the end of a long outage are those that can have reached the server. */
    private synchronized void noteUnanswered(String callId) {
        if (unanswered.size() == UNANSWERED_MAX) {
            unanswered.remove(UNANSWERED_MAX / 2);
        }
        unanswered.add(callId);
    }
}
