// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.MapMaker;
import com.google.common.hash.BloomFilter;
import com.google.common.hash.Funnels;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Recognises the repeats of {@code POST …/work}, for all groups of a server. It remembers the tokens of recent requests
 * in Bloom filters. If these take a new request for a repeat, it merely asks more partitions than it had to. For each
 * repeat, it also remembers which attempt has come last, because only that one may still claim. Once the worker has
 * given a request up, none of its attempts may. Thread-safe.
 */
final class RepeatedCalls {
    /** A request is remembered for at least this time, which covers its longest wait. */
    private static final long KEPT_MILLIS = 90_000;

    /** A filter of this many tokens takes 240 KB. A busier server takes more new requests for repeats. */
    private static final int TOKENS_PER_FILTER = 200_000;

    private static final double FALSE_REPEATS = 0.01;
    private static final int LAST_ATTEMPTS_MAX = 10_000;

    private record Key(long incarnation, int groupId, long token) {}

    /** @param id null if the worker has given the request up */
    private record Attempt(@Nullable Long id, long untilMillis) {}

    private final LinkedHashMap<Key, Attempt> lastAttempts = new LinkedHashMap<>();

    /** A partition gets a new log object whenever this server opens it or takes it over. */
    private final Map<PartitionLog, Long> servedSince =
            new MapMaker().weakKeys().makeMap();

    private @Nullable BloomFilter<Long> newer;
    private @Nullable BloomFilter<Long> older;
    private long newerUntilMillis;

    /** Returns the time of this server's first call in the partition. All later requests have come to this process. */
    private long servedSinceMillis(PartitionLog log, long nowMillis) {
        return servedSince.computeIfAbsent(log, first -> nowMillis);
    }

    /** The requests of one group in one partition, while this server has that group loaded. */
    final class OfGroup {
        private final GroupPartition partition;
        private final ClaimLog records;
        private final long sinceMillis;

        /** Whether the group had no record when it was loaded. It then has answered no request in another process. */
        private final boolean isNew;

        private volatile boolean hasDurableRecord;

        OfGroup(GroupPartition partition, ClaimLog records, long nowMillis) {
            this.partition = partition;
            this.records = records;
            this.sinceMillis = servedSinceMillis(partition.log(), nowMillis);
            this.isNew = records.position().number() == 0;
        }

        /** Returns whether the request may be a repeat. If so, it is now the last attempt. */
        boolean takeOver(ClaimCall.Reclaim call, long nowMillis) {
            // Shortly after a restart or a failover, the first attempt may have gone to another process.
            boolean isRepeat = call.isRepeat()
                    || isKnownAfterAdding(call.token(), nowMillis)
                    || (nowMillis - sinceMillis < KEPT_MILLIS && !(isNew && hasSeveralPartitions()));
            if (isRepeat) {
                putLast(key(call.token()), new Attempt(call.attempt(), nowMillis + KEPT_MILLIS), nowMillis);
            }
            return isRepeat;
        }

        /**
         * Returns whether the group must have a durable record before a request goes on to other partitions. Otherwise
         * the next process would take the group for new, and the repeat of that request for a first attempt.
         */
        boolean lacksDurableRecord() {
            return (!hasDurableRecord || !hasRecord()) && hasSeveralPartitions();
        }

        /** With one partition, taking a request for a repeat costs nothing, so the group needs no record to avoid that. */
        private boolean hasSeveralPartitions() {
            return partition.require().topic().partitions().size() > 1;
        }

        /** A group loses its records when somebody stores or deletes its offset. */
        boolean hasRecord() {
            return records.position().number() > 0;
        }

        void noteDurableRecord() {
            hasDurableRecord = true;
        }

        /** Keeps the attempts that still wait, or that arrive late, from claiming jobs that no worker would run. */
        void giveUp(long token, long nowMillis) {
            putLast(key(token), new Attempt(null, nowMillis + KEPT_MILLIS), nowMillis);
        }

        /** Returns whether this attempt must claim nothing, because a later one has come or the worker has given up. */
        boolean isOvertaken(long token, long attempt, long nowMillis) {
            Attempt last = last(key(token));
            return last != null && !Objects.equals(last.id, attempt) && nowMillis < last.untilMillis;
        }

        private Key key(long token) {
            return new Key(partition.log().spec().incarnation(), partition.groupId(), token);
        }
    }

    private synchronized boolean isKnownAfterAdding(long token, long nowMillis) {
        if (newer == null || nowMillis >= newerUntilMillis) {
            older = newer;
            newer = BloomFilter.create(Funnels.longFunnel(), TOKENS_PER_FILTER, FALSE_REPEATS);
            newerUntilMillis = nowMillis + KEPT_MILLIS;
        }
        return !newer.put(token) || (older != null && older.mightContain(token));
    }

    private synchronized void putLast(Key key, Attempt attempt, long nowMillis) {
        Attempt earlier = lastAttempts.get(key);
        if (earlier != null && earlier.id == null && nowMillis < earlier.untilMillis) {
            return;
        }
        lastAttempts.putLast(key, attempt);
        while (lastAttempts.size() > LAST_ATTEMPTS_MAX
                || lastAttempts.firstEntry().getValue().untilMillis <= nowMillis) {
            lastAttempts.pollFirstEntry();
        }
    }

    private synchronized @Nullable Attempt last(Key key) {
        return lastAttempts.get(key);
    }
}
