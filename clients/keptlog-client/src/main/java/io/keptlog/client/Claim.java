// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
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
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.util.RawValue;

/** The events of one claim, and the calls that acknowledge or release them. Each call can be repeated after a lost reply. Thread-safe. */
final class Claim {
    private static final String DELAY = "delay";
    private static final String MIN_DELAY = "min_delay";
    private static final String DETAIL = "detail";
    private static final String RESULTS = "results";
    /** The results of one request. The server takes 2 MB, and a proxy such as nginx 1 MiB. */
    private static final int RESULTS_MAX_BYTES = 768 << 10;
    /** In a request, each result takes up to this many bytes besides its JSON, for its offset and the members' names. */
    private static final int RESULT_OVERHEAD_BYTES = 48;
    /** The server refuses a longer delay, and the event would come again when its lease ends. */
    private static final Duration DELAY_MAX = Duration.ofDays(30);
    /** The server remembers a finished claim for this long. */
    private static final Duration SETTLE_MAX = Duration.ofMinutes(5);

    final String id;
    private final String path;
    private final int partition;
    /** The group's option, if events were prefetched; else empty. */
    final String order;

    final long leaseMillis;
    final CrashRisk risk;

    final List<Event> events;
    final List<Gap> gaps;
    private final GroupRequests requests;
    private final WorkerListener listener;

    Claim(GroupRequests requests, Answer answer, WorkerListener listener) throws IOException {
        Reply whole = Reply.of(answer);
        JsonNode reply = whole.json();
        this.requests = requests;
        this.listener = listener;
        id = reply.path("claim_id").asString("");
        path = requests.groupPath + "/claims" + Request.path(id);
        order = String.join(",", answer.header("Keptlog-Order"));
        partition = reply.path("partition_id").asInt(PartitionOwners.ANY_PARTITION);
        leaseMillis = reply.path("lease_ms").asLong(0);
        events = whole.events();
        events.forEach(Event::markClaimed);
        for (JsonNode batch : reply.path("batches")) {
            events.stream()
                    .filter(event -> event.offset() == batch.path("offset").asLong())
                    .forEach(last -> last.claimedJob().setBatch(new JobBatch(requests, partition, batch)));
        }
        boolean leaseExpired = reply.path("lease_expired").asBoolean(false);
        risk = events.isEmpty()
                ? CrashRisk.NONE
                : CrashRisk.of(
                        leaseExpired,
                        reply.path("last_delivery").asBoolean(false),
                        events.get(0).deliveryCount());
        gaps = Gap.allOf(reply);
    }

    /** False if the claim may have messages that could not be read. They must not be acknowledged with its events. */
    boolean isWhole() {
        return gaps.isEmpty();
    }

    /** Acknowledges events together with their results, in as many requests as these need. */
    void acknowledge(List<Event> done) throws InterruptedException {
        if (fitOneRequest(done)) {
            settle("/ack", done, results(done), true);
        } else {
            acknowledgeInHalves(done);
        }
    }

    /** Keeps the order, because the server takes the acknowledgements of a key only in order. */
    private void acknowledgeInHalves(List<Event> done) throws InterruptedException {
        acknowledge(done.subList(0, done.size() / 2));
        acknowledge(done.subList(done.size() / 2, done.size()));
    }

    /** Whether one request can carry the results of these events. That always holds for a single event. */
    static boolean fitOneRequest(List<Event> done) {
        long bytes = 0;
        for (Event event : done) {
            ClaimedJob.Json result = event.claimedJob().result();
            bytes += result == null ? 0 : result.bytes() + RESULT_OVERHEAD_BYTES;
        }
        return bytes <= RESULTS_MAX_BYTES;
    }

    /** Returns the member {@code results} of an acknowledgement, or an empty map if no event has a result. */
    static Map<String, Object> results(List<Event> done) {
        return listed(RESULTS, "result", done, ClaimedJob::result);
    }

    private static Map<String, Object> listed(
            String listName,
            String valueName,
            List<Event> events,
            Function<ClaimedJob, ClaimedJob.@Nullable Json> valueOf) {
        List<Map<String, Object>> list = new ArrayList<>();
        for (Event event : events) {
            ClaimedJob.Json value = valueOf.apply(event.claimedJob());
            if (value != null) {
                list.add(Map.of("offset", event.offset(), valueName, new RawValue(value.text())));
            }
        }
        return list.isEmpty() ? Map.of() : Map.of(listName, list);
    }

    /** Tells the listener if the reply to an acknowledgement warns that a result was not kept. */
    void reportWarnings(Answer acknowledged) {
        for (String warning : acknowledged.header("Keptlog-Warning")) {
            if (warning.contains("result_not_kept") && requests.mayWarnOfResult()) {
                listener.onResultNotKept(warning);
            }
        }
    }

    /**
     * Tries once to extend the lease, and marks the jobs that the server says are cancelled.
     *
     * @param running the events whose progress the request carries. It is sent each time, because a restart of the server loses it
     * @param limit how long a request may take
     */
    void extend(List<Event> running, Duration limit) throws IOException, InterruptedException {
        Map<String, Object> body = listed("progress", "progress", running, ClaimedJob::progress);
        Duration usual = requests.client.requestTimeout();
        Answer answer;
        try {
            answer = requests.extend(
                    Request.json("POST", path + "/extend", body, limit.compareTo(usual) < 0 ? limit : usual),
                    partition);
        } catch (ServerRefused e) {
            if (body.isEmpty() || !refusesBody(e)) {
                throw e;
            }
            // A proxy may refuse the size of the progress, which must not cost the jobs their lease.
            extend(List.of(), limit);
            return;
        }
        Set<Long> cancelled = answer.json()
                .path("cancelled")
                .valueStream()
                .map(JsonNode::asLong)
                .collect(Collectors.toSet());
        events.stream().filter(event -> cancelled.contains(event.offset())).forEach(event -> event.claimedJob()
                .markCancelled());
    }

    /** Whether the server or a proxy may have refused a request because of a member of its body, or because of the body's size. */
    static boolean refusesBody(IOException failure) {
        return failure instanceof ServerRefused refused
                && (refused.status() == HttpURLConnection.HTTP_BAD_REQUEST
                        || refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE);
    }

    void reportCancelled(Event event) {
        listener.onCancelled(event);
    }

    /** Gives events back without counting their delivery. The server may have taken them back already, as successors of a failed one. */
    void returnEvents(List<Event> notStarted) throws InterruptedException {
        settle("/release", notStarted, Map.of("outcome", "return"), false);
    }

    /** Gives all events back without counting their delivery, because they must run alone. */
    void leaveToIdleWorker(Duration delay) throws InterruptedException {
        settle(
                "/release",
                events,
                Map.of(
                        "outcome",
                        "return",
                        DELAY,
                        text(delay),
                        "reason",
                        "waits for an idle worker after an expired lease"),
                false);
    }

    /** Releases the events as the handler's exception asks. */
    void fail(List<Event> failed, Throwable failure) throws InterruptedException {
        Map<String, Object> body = new HashMap<>();
        body.put("outcome", failure instanceof RejectException ? "reject" : "retry");
        body.put("reason", FailureText.reason(failure));
        String detail = FailureText.detail(failure);
        if (!detail.isEmpty()) {
            body.put(DETAIL, detail);
        }
        if (failure instanceof RetryException retry) {
            body.put(retry.keepsBackoff() ? MIN_DELAY : DELAY, text(retry.delay()));
        } else if (failure instanceof ReturnException returned) {
            Duration delay = returned.leastDelay();
            if (delay == null) {
                returnEvents(failed);
                return;
            }
            body.put("outcome", "return");
            body.put(MIN_DELAY, text(delay));
        }
        settle("/release", failed, body, !(failure instanceof ReturnException));
    }

    private static String text(Duration delay) {
        return Math.min(delay.toMillis(), DELAY_MAX.toMillis()) + "ms";
    }

    private void settle(String call, List<Event> settled, Map<String, Object> members, boolean reportsExpiry)
            throws InterruptedException {
        if (settled.isEmpty()) {
            return;
        }
        Map<String, Object> body = new HashMap<>(members);
        body.put("offsets", settled.stream().map(Event::offset).toList());
        Request request = Request.json("POST", path + call, body, requests.client.requestTimeout());
        // A firewall may refuse a stack trace, which must not delay the release.
        Predicate<IOException> mayPass =
                e -> !(refusesBody(e) && body.containsKey(DETAIL)) && requests.outage.retriesResult(e);
        try {
            reportWarnings(Retry.runWhile(Retry.within(SETTLE_MAX, mayPass), isRetry -> {
                Answer answer = requests.settle(request, partition);
                // This fails for a proxy's page with the status 200, which confirms nothing.
                var unused = answer.json();
                return answer;
            }));
        } catch (IOException e) {
            if (refusesBody(e) && body.containsKey(RESULTS)) {
                acknowledgeAfterRefusal(settled, e);
            } else if (refusesBody(e) && body.remove(DETAIL) != null) {
                settle(call, settled, body, reportsExpiry);
            } else if (reportsExpiry || !(e instanceof ServerRefused refused && refused.isCode("claim_expired"))) {
                listener.onUnconfirmed(settled, KeptlogException.of(e));
            }
        }
    }

    /** Finds the jobs whose results are refused, and makes them dead letters. The others are acknowledged. */
    private void acknowledgeAfterRefusal(List<Event> done, IOException refusal) throws InterruptedException {
        if (done.size() == 1) {
            var rejection = new RejectException("The result was refused. " + refusal.getMessage());
            fail(done, rejection);
            listener.onFailure(done.get(0), rejection);
        } else {
            acknowledgeInHalves(done);
        }
    }
}
