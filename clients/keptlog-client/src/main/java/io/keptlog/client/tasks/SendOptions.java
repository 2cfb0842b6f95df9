// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * When and how a job is to run. Begin with a static method, and add further options with the {@code with} methods,
 * each of which returns a changed copy.
 *
 * <pre>{@code
 * jobs.send(new Render(8), SendOptions.delay(Duration.ofHours(1)).withReplace("order-8"));
 * }</pre>
 */
public final class SendOptions {
    private static final SendOptions NONE = new SendOptions();
    private static final Duration TIME_MAX = Duration.ofDays(366);
    private static final int TEXT_MAX_BYTES = 8 << 10;

    // Only a copy is changed, before anybody else sees it.
    @Nullable
    String key;

    @Nullable
    Duration delay;

    @Nullable
    Instant at;

    @Nullable
    Duration expires;

    @Nullable
    String name;

    boolean replaces;

    @Nullable
    String idempotencyKey;

    JobLimits limits = JobLimits.NONE;
    boolean isOutsideTransaction;
    /** They are sorted, so that their order does not matter for a repeat. */
    SortedMap<String, String> headers = Collections.emptySortedMap();

    private SendOptions() {}

    /** Returns the options of an ordinary job. */
    public static SendOptions none() {
        return NONE;
    }

    /** See {@link #withKey}. */
    public static SendOptions key(String key) {
        return NONE.withKey(key);
    }

    /** See {@link #withDelay}. */
    public static SendOptions delay(Duration delay) {
        return NONE.withDelay(delay);
    }

    /** See {@link #withAt}. */
    public static SendOptions at(Instant time) {
        return NONE.withAt(time);
    }

    /** See {@link #withExpires}. */
    public static SendOptions expires(Duration time) {
        return NONE.withExpires(time);
    }

    /** See {@link #withUnique}. */
    public static SendOptions unique(String name) {
        return NONE.withUnique(name);
    }

    /** See {@link #withReplace}. */
    public static SendOptions replace(String name) {
        return NONE.withReplace(name);
    }

    /** See {@link #withHeader}. */
    public static SendOptions header(String name, String value) {
        return NONE.withHeader(name, value);
    }

    /** See {@link #withMaxDeliveries}. */
    public static SendOptions maxDeliveries(int tries) {
        return NONE.withMaxDeliveries(tries);
    }

    /** See {@link #withBackoff}. */
    public static SendOptions backoff(Duration first) {
        return NONE.withBackoff(first);
    }

    /** See {@link #withTimeLimit}. */
    public static SendOptions timeLimit(Duration limit) {
        return NONE.withTimeLimit(limit);
    }

    /** See {@link #withIdempotencyKey}. */
    public static SendOptions idempotencyKey(String key) {
        return NONE.withIdempotencyKey(key);
    }

    /** See {@link #withOutsideTransaction}. */
    public static SendOptions outsideTransaction() {
        return NONE.withOutsideTransaction();
    }

    /**
     * Says whom the job is for, such as a customer. Keys take turns, so that one backlog does not delay the others. In
     * a queue whose name ends in {@code .fifo}, the jobs of a key also run one at a time, in their order.
     */
    public SendOptions withKey(String key) {
        return with(copy -> copy.key = withinLimit(Names.notEmpty(key, "A job's key"), "A job's key"));
    }

    /** The job runs no sooner than this long after the send, which can be up to 366 days. It replaces a time. */
    public SendOptions withDelay(Duration delay) {
        if (delay.isNegative() || delay.compareTo(TIME_MAX) > 0) {
            throw new IllegalArgumentException("A delay must be from 0 to 366 days, not " + delay + ".");
        }
        return with(copy -> {
            copy.delay = delay;
            copy.at = null;
        });
    }

    /** The job runs no sooner than this time, which can be up to 366 days ahead. It replaces a delay. */
    public SendOptions withAt(Instant time) {
        if (time.isAfter(Instant.now().plus(TIME_MAX)) || time.isBefore(Instant.EPOCH)) {
            throw new IllegalArgumentException("A time must be from 1970 to 366 days ahead, not " + time + ".");
        }
        return with(copy -> {
            copy.at = time;
            copy.delay = null;
        });
    }

    /** The job is skipped if it has not begun this long after the time that it was meant for. */
    public SendOptions withExpires(Duration time) {
        if (!time.isPositive() || time.compareTo(TIME_MAX) > 0) {
            throw new IllegalArgumentException("An expiry must be above 0 and at most 366 days, not " + time + ".");
        }
        return with(copy -> copy.expires = time);
    }

    /**
     * Gives the job a name such as {@code doc-7}, which belongs to its task and key. The jobs of a name run one at a
     * time, and this one gives way if an older one is waiting for its first try.
     */
    public SendOptions withUnique(String name) {
        return withName(name, false);
    }

    /** Works like {@link #withUnique}, but the older jobs give way. With a delay, that is a debounce. */
    public SendOptions withReplace(String name) {
        return withName(name, true);
    }

    private SendOptions withName(String newName, boolean replacing) {
        return with(copy -> {
            copy.name = Names.job(newName);
            copy.replaces = replacing;
        });
    }

    /** Adds a text that the handler finds among the job's headers. Its name must not begin with {@code keptlog-}. */
    public SendOptions withHeader(String name, String value) {
        return with(copy -> {
            copy.headers = new TreeMap<>(headers);
            copy.putHeader(name, value);
        });
    }

    SendOptions withOnlyHeaders(Map<String, String> all) {
        return with(copy -> {
            copy.headers = new TreeMap<>();
            all.forEach(copy::putHeader);
        });
    }

    private void putHeader(String header, String value) {
        Objects.requireNonNull(value, () -> "The header " + header + " must not be null.");
        headers.put(withinLimit(Names.header(header), "A header's name"), withinLimit(value, "A header"));
    }

    /** Replaces the task's {@linkplain TaskOptions#maxDeliveries number of tries}. The queue's limit still holds. */
    public SendOptions withMaxDeliveries(int tries) {
        if (tries < 1) {
            throw new IllegalArgumentException("A job's maxDeliveries must be at least 1, not " + tries + ".");
        }
        return with(copy -> copy.limits = new JobLimits(tries, null, null).orElse(limits));
    }

    /** Replaces the task's {@linkplain TaskOptions#backoff pause after the first failure}. It can be up to 30 days. */
    public SendOptions withBackoff(Duration first) {
        if (first.isNegative() || first.compareTo(JobLimits.BACKOFF_MAX) > 0) {
            throw new IllegalArgumentException("A job's backoff must be from 0 to 30 days, not " + first + ".");
        }
        return with(copy -> copy.limits = new JobLimits(null, first, null).orElse(limits));
    }

    /** Replaces the task's {@linkplain TaskOptions#timeLimit limit for one try}. */
    public SendOptions withTimeLimit(Duration limit) {
        if (!limit.isPositive()) {
            throw new IllegalArgumentException("A job's timeLimit must be above 0, not " + limit + ".");
        }
        Duration finite = Collections.min(List.of(limit, JobLimits.TIME_LIMIT_MAX));
        return with(copy -> copy.limits = new JobLimits(null, null, finite).orElse(limits));
    }

    /** For an hour, or for the queue's {@code idempotency_window}, a repeat with this key returns the first job. */
    public SendOptions withIdempotencyKey(String key) {
        return with(copy -> copy.idempotencyKey = Names.notEmpty(key, "An idempotency key"));
    }

    /** The job is sent at once, whatever becomes of the current transaction. */
    public SendOptions withOutsideTransaction() {
        return with(copy -> copy.isOutsideTransaction = true);
    }

    /** Adds the options that a whole send of many jobs has, wherever this job has none of its own. */
    SendOptions orElse(SendOptions common, boolean isLast) {
        if (common.isNone()) {
            return this;
        }
        return with(copy -> {
            copy.key = key != null ? key : common.key;
            copy.expires = expires != null || isLast ? expires : common.expires;
            if (delay == null && at == null) {
                copy.delay = common.delay;
                copy.at = common.at;
            }
            copy.headers = new TreeMap<>(common.headers);
            copy.headers.putAll(headers);
            copy.limits = limits.orElse(common.limits);
            copy.isOutsideTransaction |= common.isOutsideTransaction;
        });
    }

    /** Returns the user's headers, and that of the limits. */
    Map<String, String> wireHeaders() {
        String header = limits.header();
        if (header == null) {
            return headers;
        }
        Map<String, String> all = new TreeMap<>(headers);
        all.put(TaskRules.LIMITS_HEADER, header);
        return all;
    }

    @SuppressWarnings("ReferenceEquality")
    boolean isNone() {
        return this == NONE;
    }

    /** The server would refuse more, which a send in a transaction learns only after its commit. */
    private static String withinLimit(String text, String what) {
        if (text.getBytes(UTF_8).length > TEXT_MAX_BYTES) {
            throw new IllegalArgumentException(what + " can have at most 8 KiB.");
        }
        return text;
    }

    private SendOptions with(Consumer<SendOptions> change) {
        var copy = new SendOptions();
        copy.key = key;
        copy.delay = delay;
        copy.at = at;
        copy.expires = expires;
        copy.name = name;
        copy.replaces = replaces;
        copy.idempotencyKey = idempotencyKey;
        copy.isOutsideTransaction = isOutsideTransaction;
        copy.headers = headers;
        copy.limits = limits;
        change.accept(copy);
        return copy;
    }

    /** The server takes whole milliseconds. A duration is rounded up, so that no job runs or expires early. */
    static long wireMillis(Duration time) {
        return time.plusNanos(999_999).toMillis();
    }

    static String wireText(Duration time) {
        return wireMillis(time) + "ms";
    }
}
