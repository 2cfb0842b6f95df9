// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * The grace period of jobs that have waited longer than their topic's retention. A job can be looked up only while its
 * message exists, so that message stays for one to two such periods after the job has ended.
 *
 * <p>An instance gives that period to backlogs, whose messages are still in their partition. It remembers them only in
 * memory, so a restart ends their period. Not thread-safe.
 */
public final class JobGrace {
    private static final long GRACE_MAX_MICROS = TimeUnit.HOURS.toMicros(1);
    private static final int PERIODS_PER_EXPIRY = 8;

    /** By the incarnation of the partition. */
    private final Cache<Long, Backlog> backlogs =
            Caffeine.newBuilder().expireAfterAccess(Duration.ofDays(2)).build();

    private static final class Backlog {
        /** The jobs before this offset have had their grace period. */
        long releasedEnd;

        /** The jobs before this offset had ended at {@link #notedAtMicros}. No period runs while it equals {@link #releasedEnd}. */
        long notedEnd;

        long notedAtMicros;

        /**
         * The offset up to which retention wanted to delete when it last found waiting jobs there. Later messages were
         * never held back, so they get no grace period.
         */
        long heldEnd;

        Backlog(long start) {
            releasedEnd = start;
            notedEnd = start;
        }
    }

    JobGrace() {}

    /** Returns the length of the period, which is an hour, or an eighth of the expiry if that is shorter. */
    public static long micros(TopicOptions options) {
        long expiry = options.messageExpiryMicros();
        return expiry == TopicOptions.NEVER
                ? GRACE_MAX_MICROS
                : Math.min(GRACE_MAX_MICROS, Long.divideUnsigned(expiry, PERIODS_PER_EXPIRY));
    }

    /**
     * Takes note of a partition's backlog, and returns the offset before which no job is in its grace period.
     *
     * @param backlogStart the first due message that waits for a worker, or {@code dueEnd} if there is none
     * @param dueEnd the topic's limits ask for the deletion of the messages before this offset
     */
    long deletableEnd(long incarnation, TopicOptions options, long backlogStart, long dueEnd, long nowMicros) {
        if (backlogStart < dueEnd) {
            backlogs.get(incarnation, absent -> new Backlog(backlogStart)).heldEnd = dueEnd;
        }
        Backlog backlog = backlogs.getIfPresent(incarnation);
        if (backlog == null) {
            return dueEnd;
        }
        if (Math.abs(nowMicros - backlog.notedAtMicros) >= micros(options)) {
            backlog.releasedEnd = backlog.notedEnd;
        }
        if (backlog.releasedEnd >= Math.min(backlog.heldEnd, dueEnd)) {
            backlogs.invalidate(incarnation);
            return dueEnd;
        }
        if (backlog.notedEnd == backlog.releasedEnd && backlogStart > backlog.releasedEnd) {
            backlog.notedEnd = backlogStart;
            backlog.notedAtMicros = nowMicros;
        }
        return backlog.releasedEnd;
    }
}
