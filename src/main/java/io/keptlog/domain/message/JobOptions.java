// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells the groups how to treat a job. Only the server writes this attribute, after it has checked the request, so the
 * groups can trust it. Copies of the message lose it.
 *
 * @param expiresMillis how long after it was due the job may still begin, or {@link #NEVER}
 * @param name null for a job that neither gives way to another one nor replaces one
 * @param batchJobs for the last job of a batch, the number of the batch's other jobs, which have the offsets just before
 *     it. Every other job has {@link #NOT_LAST}
 * @param meantForMillis the Unix time that the sender or the schedule of a job that expires has named, or
 *     {@link #ON_ARRIVAL}. If the job was stored after that time, it expires that much earlier
 */
public record JobOptions(long expiresMillis, @Nullable Name name, int batchJobs, long meantForMillis) {
    public static final long NEVER = 0;
    public static final int NOT_LAST = -1;
    public static final long ON_ARRIVAL = 0;
    public static final JobOptions NONE = new JobOptions(NEVER, null, NOT_LAST, ON_ARRIVAL);

    public static final String EXPIRES = "expires";
    public static final String LAST = "last";
    public static final Duration EXPIRES_MAX = Duration.ofDays(366);
    public static final int NAME_MAX_BYTES = 255;
    /** The last job does not count. */
    public static final int BATCH_MAX_JOBS = 10_000;

    /** Says which job is skipped when two waiting jobs of a task have the same name. */
    public enum Mode {
        /** The new job is skipped. */
        UNIQUE,
        /** The older job is skipped. */
        REPLACE;

        private final String wireName = name().toLowerCase(Locale.ROOT);

        /** Returns the name of the parameter, which is also that of the JSON member. */
        public String wireName() {
            return wireName;
        }
    }

    public record Name(String text, Mode mode) {
        /** @throws KeptlogException BAD_REQUEST */
        public Name {
            checked(text, mode.wireName());
        }

        /**
         * Returns the text if it is a valid name.
         *
         * @throws KeptlogException BAD_REQUEST
         */
        public static String checked(String text, String field) {
            int bytes = text.getBytes(UTF_8).length;
            if (bytes < 1 || bytes > NAME_MAX_BYTES) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "'" + field + "' must be a name of 1 to " + NAME_MAX_BYTES + " bytes, not " + bytes + ".",
                        field);
            }
            return text;
        }

        public byte[] bytes() {
            return text.getBytes(UTF_8);
        }
    }

    /**
     * Takes the values of the parameters or members with these names.
     *
     * @throws KeptlogException BAD_REQUEST, INVALID_FORMAT
     */
    public static JobOptions parse(@Nullable String expires, @Nullable String unique, @Nullable String replace) {
        if (unique != null && replace != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "Send only one of 'unique' and 'replace'.", Mode.REPLACE.wireName());
        }
        JobOptions options = expires == null ? NONE : NONE.withExpires(parseExpires(expires));
        if (unique != null) {
            return options.withName(parseName(unique, Mode.UNIQUE));
        }
        return replace == null ? options : options.withName(parseName(replace, Mode.REPLACE));
    }

    /** Refuses a flag, which would give all jobs of a task one name. Stored jobs and schedules may have such a name. */
    private static Name parseName(String text, Mode mode) {
        if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
            String field = mode.wireName();
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' takes a name such as doc-7, not " + text
                            + ". Jobs of one task and name count as one job. Leave it out for an ordinary job.",
                    field);
        }
        return new Name(text, mode);
    }

    /**
     * Returns milliseconds, rounded up so that no job expires early.
     *
     * @throws KeptlogException BAD_REQUEST, INVALID_FORMAT
     */
    public static long parseExpires(String text) {
        Duration duration = Quantities.duration(text.strip())
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "'expires' must be a duration with its unit, such as 30s, 15m or 2d."
                                + Quantities.durationHint(text),
                        EXPIRES));
        if (duration.isZero() || duration.compareTo(EXPIRES_MAX) > 0) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'expires' must be more than 0 and at most " + EXPIRES_MAX.toDays()
                            + " days. Leave it out for a job that never expires.",
                    EXPIRES);
        }
        return duration.plusNanos(999_999).toMillis();
    }

    public boolean isEmpty() {
        return !expires() && name == null && !isLast();
    }

    public boolean expires() {
        return expiresMillis != NEVER;
    }

    public boolean isLast() {
        return batchJobs != NOT_LAST;
    }

    /** Returns the expiry as replies show it, such as {@code 10m}, or null if the job never expires. */
    public @Nullable String expiresText() {
        return expires() ? Quantities.writtenMicros(TimeUnit.MILLISECONDS.toMicros(expiresMillis)) : null;
    }

    public JobOptions withExpires(long millis) {
        return new JobOptions(millis, name, batchJobs, meantForMillis);
    }

    public JobOptions withName(@Nullable Name newName) {
        return new JobOptions(expiresMillis, newName, batchJobs, meantForMillis);
    }

    public JobOptions asLastOf(int otherJobs) {
        return new JobOptions(expiresMillis, name, otherJobs, meantForMillis);
    }

    /** Only an expiry needs this time, so a job that never expires stays as it is. */
    public JobOptions meantFor(long millis) {
        return expires() ? new JobOptions(expiresMillis, name, batchJobs, millis) : this;
    }

    /** Returns how long after the time that it was meant for the job was sent, or 0 if it was sent in time. */
    public long latenessMillis(long sentMillis) {
        return meantForMillis == ON_ARRIVAL ? 0 : Math.max(0, sentMillis - meantForMillis);
    }

    /** Returns these options with the expiry and the name of the request, where it has them. */
    JobOptions with(JobOptions shared) {
        return shared.isEmpty()
                ? this
                : new JobOptions(
                        shared.expires() ? shared.expiresMillis : expiresMillis,
                        shared.name == null ? name : shared.name,
                        batchJobs,
                        meantForMillis);
    }
}
