// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.util.RawValue;

/**
 * Says how the delivery of a job has ended.
 *
 * @param reason empty if there is none, like {@code detail}
 * @param delay replaces the group's back-off
 * @param minDelay applies if it is longer than the group's back-off
 * @param onDead whether the task's hook has yet to run, so that the job comes again for it instead of becoming a dead letter
 */
record Outcome(
        Kind kind,
        String reason,
        String detail,
        @Nullable Duration delay,
        @Nullable Duration minDelay,
        boolean onDead) {
    /** The outcomes of one request. The server takes 2 MB, and a proxy such as nginx 1 MiB. */
    static final int REQUEST_MAX_BYTES = 768 << 10;

    static final String STOPPED_IN_LAST_TRY = "The worker has shut down during the job's last try.";
    static final Outcome DONE = of(Kind.DONE, "");
    static final Outcome UNREPORTED = of(Kind.UNREPORTED, "");

    /** An element of a request's list takes up to this many bytes besides its texts. */
    private static final int OVERHEAD_BYTES = 128;
    /** JSON writes a control character with this many bytes. */
    private static final int BYTES_PER_CHAR_MAX = 6;
    /** The server refuses a longer delay, and the job would come again when its lease ends. */
    private static final Duration DELAY_MAX = Duration.ofDays(30);

    enum Kind {
        DONE,
        RETRY,
        REJECT,
        RETURN,
        UNSTARTED,
        /** The server is told nothing, so the job comes again, and alone, when its lease ends. */
        UNREPORTED
    }

    static Outcome of(Kind kind, String reason) {
        return new Outcome(kind, reason, "", null, null, false);
    }

    /** Gives back a job whose handler has not started, for this long. */
    static Outcome putOff(String reason, Duration delay) {
        return of(Kind.UNSTARTED, reason).withDelay(delay);
    }

    /** Returns the outcome that a handler's exception asks for. */
    static Outcome failed(Event event, Throwable failure) {
        String reason = FailureText.reason(failure);
        var retry = new Outcome(Kind.RETRY, reason, FailureText.detail(failure), null, null, false);
        return switch (failure) {
            case RejectException rejected -> retry.as(Kind.REJECT);
            case RetryException chosen when chosen.keepsBackoff() -> retry.withMinDelay(chosen.delay());
            case RetryException chosen -> retry.withDelay(chosen.delay());
            case ReturnException back when back.leastDelay() == null -> of(Kind.RETURN, "");
            case ReturnException back -> retry.as(Kind.RETURN).withMinDelay(back.leastDelay());
            case UnknownEventException unknown ->
                UnknownEventException.isOverdue(event)
                        ? retry.withMinDelay(UnknownEventException.DELAY)
                        : putOff(reason, UnknownEventException.DELAY);
            default -> retry;
        };
    }

    /** Keeps only the texts. */
    Outcome as(Kind other) {
        return new Outcome(other, reason, detail, null, null, false);
    }

    Outcome withReason(String other) {
        return new Outcome(kind, other, detail, delay, minDelay, onDead);
    }

    Outcome withoutDetail() {
        return new Outcome(kind, reason, "", delay, minDelay, onDead);
    }

    Outcome withDelay(Duration other) {
        return new Outcome(kind, reason, detail, other, null, onDead);
    }

    Outcome withMinDelay(@Nullable Duration other) {
        return new Outcome(kind, reason, detail, null, other, onDead);
    }

    Outcome withOnDead() {
        return new Outcome(kind, reason, detail, delay, minDelay, true);
    }

    boolean isDone() {
        return kind == Kind.DONE;
    }

    /** Whether the server does not count the delivery. */
    boolean goesBack() {
        return kind == Kind.RETURN || kind == Kind.UNSTARTED;
    }

    /** Returns at least the number of bytes that this job adds to {@link #toJson}. */
    static long bytes(ClaimedJob job) {
        ClaimedJob.Json result = job.result();
        String error = job.resultError();
        Outcome outcome = job.outcome();
        long chars = (long) outcome.reason.length() + outcome.detail.length() + (error == null ? 0 : error.length());
        return OVERHEAD_BYTES + BYTES_PER_CHAR_MAX * chars + (result == null ? 0 : result.bytes());
    }

    /** Returns the elements of a request's list. Consecutive jobs of one claim whose outcomes are alike share one. */
    static List<Map<String, Object>> toJson(List<ClaimedJob> jobs) {
        List<Map<String, Object>> elements = new ArrayList<>();
        for (int from = 0, to; from < jobs.size(); from = to) {
            ClaimedJob first = jobs.get(from);
            Map<String, Object> element = first.outcome().members(first.claim.id);
            ClaimedJob.Json result = first.result();
            String error = first.resultError();
            to = from + 1;
            if (result != null) {
                element.putAll(Map.of("offset", first.event.offset(), "result", new RawValue(result.text())));
            } else if (error != null) {
                element.putAll(Map.of("offset", first.event.offset(), "result_error", error));
            } else {
                while (to < jobs.size() && joins(jobs.get(to), first)) {
                    to++;
                }
                var offsets = new long[to - from];
                for (int i = 0; i < offsets.length; i++) {
                    offsets[i] = jobs.get(from + i).event.offset();
                }
                element.put("offsets", offsets);
            }
            if (first.outcome().kind != Kind.UNREPORTED) {
                elements.add(element);
            }
        }
        return elements;
    }

    private static boolean joins(ClaimedJob job, ClaimedJob first) {
        Outcome outcome = job.outcome();
        return job.claim.equals(first.claim)
                && (outcome.isDone() ? first.outcome().isDone() : outcome.equals(first.outcome()))
                && job.result() == null
                && job.resultError() == null;
    }

    private Map<String, Object> members(String claimId) {
        Map<String, Object> members = new HashMap<>();
        members.put("claim_id", claimId);
        members.put("outcome", kind.name().toLowerCase(Locale.ROOT));
        members.put("reason", reason);
        members.put("detail", detail);
        members.put("delay", text(delay));
        members.put("min_delay", text(minDelay));
        members.put("on_dead", onDead ? true : "");
        members.values().removeIf(""::equals);
        return members;
    }

    private static String text(@Nullable Duration delay) {
        return delay == null ? "" : (delay.compareTo(DELAY_MAX) < 0 ? delay : DELAY_MAX).toMillis() + "ms";
    }
}
