// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import com.google.common.primitives.Ints;
import com.google.common.primitives.Longs;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One server's counts of done and failed jobs, for each group and each interval of the last hour. An interval's number is
 * its Unix time divided by its length, so the intervals of all brokers match. A group takes 3 KB, and only while it has
 * had jobs in that hour. Thread-safe.
 */
final class RateHistory {
    static final int INTERVAL_MILLIS = 10_000;
    static final int INTERVALS = 360;

    private final int groupsMax;
    /** The group that has been idle for longest comes first. */
    private final LinkedHashMap<Group, Ring> rings = new LinkedHashMap<>();

    private long sinceMillis;
    private long untilMillis;

    /** Like {@link Sums}, this record travels between brokers as JSON, so the names of its components must not change. */
    record Group(int streamId, int topicId, int id, long createdAtMicros) {}

    /** @param first the number of the interval with which the lists begin */
    record Sums(long first, List<Long> done, List<Long> failed) {
        long last() {
            return first + done.size() - 1;
        }
    }

    private static final class Ring {
        final int[] done = new int[INTERVALS];
        final int[] failed = new int[INTERVALS];
        /** The last interval that was written. The slots hold that one and those before it. */
        long newest;

        Ring(long newest) {
            this.newest = newest;
        }

        void add(long interval, long moreDone, long moreFailed) {
            for (; newest < interval; newest++) {
                done[slot(newest + 1)] = 0;
                failed[slot(newest + 1)] = 0;
            }
            done[slot(interval)] = Ints.saturatedCast(done[slot(interval)] + moreDone);
            failed[slot(interval)] = Ints.saturatedCast(failed[slot(interval)] + moreFailed);
        }

        static int slot(long interval) {
            return Math.floorMod(interval, INTERVALS);
        }
    }

    RateHistory(long nowMillis, int groupsMax) {
        this.groupsMax = groupsMax;
        sinceMillis = nowMillis;
        untilMillis = nowMillis;
    }

    /** Adds what the groups have gained since the previous call, spread evenly over the time in between. */
    synchronized void add(Map<Group, JobTotals.Gain> gains, long nowMillis) {
        if (intervalOf(nowMillis) < intervalOf(untilMillis)) {
            // The clock was set back, so the counts have the wrong times.
            rings.clear();
            sinceMillis = nowMillis;
        }
        long oldest = intervalOf(nowMillis) - INTERVALS + 1;
        long fromMillis = Math.clamp(untilMillis, oldest * INTERVAL_MILLIS, nowMillis);
        untilMillis = nowMillis;
        rings.values().removeIf(ring -> ring.newest < oldest);
        gains.forEach((group, gain) -> {
            if (!gain.equals(JobTotals.Gain.NONE)) {
                Ring ring = rings.containsKey(group) ? rings.get(group) : new Ring(intervalOf(fromMillis));
                spread(gain, fromMillis, nowMillis, ring);
                rings.putLast(group, ring);
            }
        });
        while (rings.size() > groupsMax) {
            rings.pollFirstEntry();
        }
    }

    private static void spread(JobTotals.Gain gain, long fromMillis, long toMillis, Ring ring) {
        long done = 0;
        long failed = 0;
        for (long interval = intervalOf(fromMillis); interval <= intervalOf(toMillis); interval++) {
            long endMillis = (interval + 1) * INTERVAL_MILLIS;
            double share = endMillis > toMillis ? 1 : (double) (endMillis - fromMillis) / (toMillis - fromMillis);
            long doneByThen = Math.round(gain.done() * share);
            long failedByThen = Math.round(gain.failed() * share);
            ring.add(interval, doneByThen - done, failedByThen - failed);
            done = doneByThen;
            failed = failedByThen;
        }
    }

    synchronized Sums sum(List<Group> groups) {
        long last = intervalOf(untilMillis);
        long first = Math.max(intervalOf(sinceMillis), last - INTERVALS + 1);
        var done = new long[(int) (last - first + 1)];
        var failed = new long[done.length];
        for (Group group : groups) {
            Ring ring = rings.get(group);
            for (long interval = first; ring != null && interval <= ring.newest; interval++) {
                done[(int) (interval - first)] += ring.done[Ring.slot(interval)];
                failed[(int) (interval - first)] += ring.failed[Ring.slot(interval)];
            }
        }
        return new Sums(first, Longs.asList(done), Longs.asList(failed));
    }

    private static long intervalOf(long millis) {
        return Math.floorDiv(millis, INTERVAL_MILLIS);
    }
}
