// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.util.RawValue;

/**
 * Says how the delivery of one event has ended.
 *
 * @param members those of the outcome's JSON, without the claim, the offset and the result
 */
record Outcome(Event event, Map<String, Object> members) {
    /** The outcomes of one request. The server takes 2 MB, and a proxy such as nginx 1 MiB. */
    static final int REQUEST_MAX_BYTES = 768 << 10;
    /** An element of a request's list takes up to this many bytes besides its texts. */
    static final int OVERHEAD_BYTES = 128;

    static final String STOPPED_IN_LAST_TRY = "The worker has shut down during the job's last try.";

    private static final String OUTCOME = "outcome";
    private static final String RETURN = "return";
    private static final String UNSTARTED = "unstarted";
    private static final String REASON = "reason";
    private static final String DETAIL = "detail";
    private static final String DELAY = "delay";
    private static final String MIN_DELAY = "min_delay";
    private static final Map<String, Object> DONE = Map.of(OUTCOME, "done");
    private static final Map<String, Object> RETURNED = Map.of(OUTCOME, RETURN);
    private static final Map<String, Object> NOT_STARTED = Map.of(OUTCOME, UNSTARTED);
    private static final Map<String, Object> LAST_TRY_LOST = Map.of(OUTCOME, "retry", REASON, STOPPED_IN_LAST_TRY);
    /** The server refuses a longer delay, and the event would come again when its lease ends. */
    private static final Duration DELAY_MAX = Duration.ofDays(30);
    /** JSON writes a control character with this many bytes. */
    private static final int BYTES_PER_CHAR_MAX = 6;

    static List<Outcome> done(List<Event> events) {
        return all(events, DONE);
    }

    /** Gives events back. Their delivery counts only if it was the last one, and a shutdown has stopped its handler. */
    static List<Outcome> returned(List<Event> events) {
        return events.stream()
                .map(event -> new Outcome(event, givenBack(event.claimedJob())))
                .toList();
    }

    private static Map<String, Object> givenBack(ClaimedJob job) {
        if (job.stage() == ClaimedJob.Stage.UNSTARTED) {
            return NOT_STARTED;
        }
        return job.hasLostLastTry() ? LAST_TRY_LOST : RETURNED;
    }

    /** Gives events back without counting their delivery, because they must run alone. */
    static List<Outcome> leftToIdleWorker(List<Event> events, Duration delay) {
        String reason = "waits for an idle worker after an expired lease";
        return all(events, Map.of(OUTCOME, UNSTARTED, DELAY, text(delay), REASON, reason));
    }

    /** Releases the events as the handler's exception asks. */
    static List<Outcome> failed(List<Event> events, Throwable failure) {
        Map<String, Object> members = new HashMap<>();
        members.put(OUTCOME, failure instanceof RejectException ? "reject" : "retry");
        members.put(REASON, FailureText.reason(failure));
        String detail = FailureText.detail(failure);
        if (!detail.isEmpty()) {
            members.put(DETAIL, detail);
        }
        if (failure instanceof RetryException retry) {
            members.put(retry.keepsBackoff() ? MIN_DELAY : DELAY, text(retry.delay()));
        } else if (failure instanceof ReturnException returned) {
            Duration delay = returned.leastDelay();
            if (delay == null) {
                return returned(events);
            }
            members.put(OUTCOME, RETURN);
            members.put(MIN_DELAY, text(delay));
        }
        return all(events, members);
    }

    private static List<Outcome> all(List<Event> events, Map<String, Object> members) {
        return events.stream().map(event -> new Outcome(event, members)).toList();
    }

    private static String text(Duration delay) {
        return Math.min(delay.toMillis(), DELAY_MAX.toMillis()) + "ms";
    }

    boolean isDone() {
        return members.equals(DONE);
    }

    ClaimedJob.@Nullable Json result() {
        return isDone() ? event.claimedJob().result() : null;
    }

    @Nullable
    String resultError() {
        return isDone() ? event.claimedJob().resultError() : null;
    }

    private boolean saysNothingOfResult() {
        return result() == null && resultError() == null;
    }

    boolean hasDetail() {
        return members.containsKey(DETAIL);
    }

    Outcome withoutDetail() {
        Map<String, Object> rest = new HashMap<>(members);
        rest.remove(DETAIL);
        return new Outcome(event, rest);
    }

    /** Returns at least the number of bytes that {@link #toJson} gives for these outcomes. */
    static long bytes(List<Outcome> outcomes) {
        long bytes = 0;
        Outcome before = null;
        for (Outcome one : outcomes) {
            ClaimedJob.Json result = one.result();
            String error = one.resultError();
            bytes += OVERHEAD_BYTES + (result == null ? 0 : result.bytes());
            bytes += error == null ? 0 : (long) BYTES_PER_CHAR_MAX * error.length();
            if (!one.joins(before)) {
                bytes += one.members.values().stream()
                        .mapToLong(text ->
                                (long) BYTES_PER_CHAR_MAX * text.toString().length())
                        .sum();
            }
            before = one;
        }
        return bytes;
    }

    private boolean joins(@Nullable Outcome before) {
        return before != null
                && members.equals(before.members)
                && saysNothingOfResult()
                && before.saysNothingOfResult();
    }

    /** Returns the elements of a request's list. Consecutive outcomes that are alike share one. */
    static List<Map<String, Object>> toJson(String claimId, List<Outcome> outcomes) {
        List<Map<String, Object>> elements = new ArrayList<>();
        List<Long> offsets = new ArrayList<>();
        Outcome before = null;
        for (Outcome one : outcomes) {
            if (!one.joins(before)) {
                Map<String, Object> element = new HashMap<>(one.members);
                element.put("claim_id", claimId);
                offsets = new ArrayList<>();
                ClaimedJob.Json result = one.result();
                String error = one.resultError();
                if (result != null) {
                    element.put("offset", one.event.offset());
                    element.put("result", new RawValue(result.text()));
                } else if (error != null) {
                    element.put("offset", one.event.offset());
                    element.put("result_error", error);
                } else {
                    element.put("offsets", offsets);
                }
                elements.add(element);
            }
            offsets.add(one.event.offset());
            before = one;
        }
        return elements;
    }
}
