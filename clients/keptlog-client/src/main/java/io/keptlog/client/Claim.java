// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** The events of one claim, and the calls that acknowledge or release them. Each call can be repeated after a lost reply. Thread-safe. */
final class Claim {
    private static final String DELAY = "delay";
    private static final String MIN_DELAY = "min_delay";
    private static final String DETAIL = "detail";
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
        boolean leaseExpired = reply.path("lease_expired").asBoolean(false);
        risk = events.isEmpty()
                ? CrashRisk.NONE
                : CrashRisk.of(
                        leaseExpired,
                        // A server before 0.6.0 does not say.
                        reply.path("last_delivery").asBoolean(leaseExpired),
                        events.get(0).deliveryCount());
        gaps = Gap.allOf(reply);
    }

    /** False if the claim may have messages that could not be read. They must not be acknowledged with its events. */
    boolean isWhole() {
        return gaps.isEmpty();
    }

    void acknowledge(List<Event> done) throws InterruptedException {
        settle("/ack", done, Map.of(), true);
    }

    /** One attempt to extend the lease, which takes at most this long. */
    void extend(Duration limit) throws IOException, InterruptedException {
        Duration usual = requests.client.requestTimeout();
        var unused = requests.extend(
                Request.json("POST", path + "/extend", Map.of(), limit.compareTo(usual) < 0 ? limit : usual),
                partition);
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
        try {
            var unused = Retry.runWhile(
                    Retry.within(SETTLE_MAX, requests.outage::retriesResult),
                    isRetry -> requests.settle(request, partition));
        } catch (IOException e) {
            boolean mayBeOlder = e instanceof ServerRefused bad && bad.status() == HttpURLConnection.HTTP_BAD_REQUEST;
            boolean isTooLarge =
                    e instanceof ServerRefused large && large.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE;
            if ((mayBeOlder || isTooLarge) && body.remove(DETAIL) != null) {
                settle(call, settled, body, reportsExpiry);
            } else if (mayBeOlder && body.containsKey(MIN_DELAY)) {
                // A server before 0.2.0.
                body.put(DELAY, body.remove(MIN_DELAY));
                settle(call, settled, body, reportsExpiry);
            } else if (reportsExpiry || !(e instanceof ServerRefused refused && refused.isCode("claim_expired"))) {
                listener.onUnconfirmed(settled, KeptlogException.of(e));
            }
        }
    }
}
