// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import static java.util.Objects.requireNonNull;

import com.google.common.collect.Iterators;
import com.google.common.collect.PeekingIterator;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.function.LongToIntFunction;

/**
 * Serves the keys of a {@link Window}'s ready jobs round robin. One instance has either the fresh jobs or the jobs that
 * keep failing. Each key gets one job in a round, and all jobs without a key count as one key. A key offers its oldest
 * job, except that its failing jobs are offered in rotation. Within a round, jobs go in the order of their offsets, so
 * that consecutive jobs mostly need the same page and the same part of the log. The queue is derived from the window,
 * and is not stored. Not thread-safe.
 *
 * <p>A key offers only as many jobs as its {@link KeyLimits} allow. A key at its limit leaves the line, so its backlog
 * costs the other keys no time. For that purpose, a group that is not fair uses this queue too, but without rounds.
 *
 * <p>The queue takes 12 bytes of heap for each job, and 184 for each key. If a fair group is ordered and has over 256
 * keys, it needs up to about 5 MB more in each partition.
 */
public final class FairQueue {
    static final int KEY_BYTES = 184;
    private static final int JOB_BYTES = 12;

    private static final class Key {
        final OffsetQueue offsets = new OffsetQueue();
        /** The number of the round in which this key is served next. */
        long round;
        /** The offset of the job that this key offers next. */
        long next;
        /**
         * This key's failing jobs before this offset have been served in the present rotation. It stays 0 for fresh
         * jobs.
         */
        long servedUpTo;

        /** How many of the jobs may be handed out now. The key is in the line unless this is 0. */
        int offered;

        long get(int turn) {
            return offsets.get((offsets.indexFrom(servedUpTo) + turn) % offsets.size());
        }
    }

    final JobCategory category;
    /** The queue holds all jobs of its category before this offset. Later jobs have not been added yet. */
    long endOffset;

    private final LongToIntFunction room;
    private final Map<Long, Key> keys = new HashMap<>();
    private final TreeSet<Key> line =
            new TreeSet<>((a, b) -> a.round != b.round ? Long.compare(a.round, b.round) : Long.compare(a.next, b.next));
    private long round;
    private int jobs;

    private int offeredJobs;
    private int limitedJobs;
    private boolean hasRounds = true;

    /** @param room tells how many more jobs of a key may be handed out now */
    FairQueue(JobCategory category, LongToIntFunction room) {
        this.category = category;
        this.room = room;
    }

    /** Empties the queue, and sets how it serves jobs from now on: round robin by key if {@code withRounds} is true, and otherwise oldest first. */
    void restart(boolean withRounds) {
        clear();
        hasRounds = withRounds;
        round = 0;
    }

    void clear() {
        keys.clear();
        line.clear();
        jobs = 0;
        offeredJobs = 0;
        limitedJobs = 0;
        endOffset = 0;
    }

    boolean covers(Job job) {
        return job.offset < endOffset && category.has(job);
    }

    /** Whether the two queues together have more than one key. */
    boolean hasSeveralKeysWith(FairQueue other) {
        return keys() > 1
                || other.keys() > 1
                || (keys() + other.keys() == 2 && !keys.keySet().equals(other.keys.keySet()));
    }

    int jobs() {
        return jobs;
    }

    int keys() {
        return keys.size();
    }

    /** Returns how many of the jobs may be handed out now. */
    public int offeredJobs() {
        return offeredJobs;
    }

    /** Returns how many of the keys may get a job now. */
    int keysInLine() {
        return line.size();
    }

    /** Returns how many of the jobs belong to keys that are at their limit. */
    int limitedJobs() {
        return limitedJobs;
    }

    boolean hasKey(long keyHash) {
        return keys.containsKey(keyHash);
    }

    public interface KeyVisitor {
        void visit(long keyHash, long oldestOffset, int jobs);
    }

    /** Visits every key that has a job in this queue, including the keys that are at their limit. */
    public void forEachKey(KeyVisitor visitor) {
        keys.forEach((hash, key) -> visitor.visit(hash, key.offsets.get(0), key.offsets.size()));
    }

    void add(long keyHash, long offset) {
        Key key = keys.computeIfAbsent(keyHash, _ -> new Key());
        count(key, -1);
        key.offsets.add(offset);
        if (key.offsets.size() == 1) {
            // A new key joins the next round. If it joined the current one, a steady stream of new keys would keep that
            // round from ever ending.
            key.round = hasRounds ? round + 1 : 0;
            key.next = offset;
        } else if (key.get(0) != key.next) {
            leaveLine(key);
            key.next = offset;
        }
        offer(keyHash, key);
    }

    /**
     * Removes a job. It is no error if the job is missing, because jobs of new keys are not added while memory is short.
     *
     * @param delivered whether the job leaves because it was handed out, which uses up its key's place in this round
     */
    void remove(long keyHash, long offset, boolean delivered) {
        Key key = keys.get(keyHash);
        if (key == null || !key.offsets.contains(offset)) {
            return;
        }
        count(key, -1);
        leaveLine(key);
        key.offsets.remove(offset);
        if (delivered && hasRounds) {
            round = Math.max(round, key.round);
            key.round++;
            key.servedUpTo = category == JobCategory.READY_FAILING ? offset + 1 : 0;
        }
        if (key.offsets.size() == 0) {
            keys.remove(keyHash);
        } else {
            key.next = key.get(0);
            offer(keyHash, key);
        }
    }

    /** Call this when the number of jobs that the key's limits allow may have changed. Returns true if the key was at its limit, and no longer is. */
    boolean roomChanged(long keyHash) {
        Key key = keys.get(keyHash);
        if (key == null) {
            return false;
        }
        boolean wasLimited = key.offered == 0;
        if (wasLimited) {
            // The key gets no extra turns for the rounds that it has missed.
            key.round = Math.max(key.round, round);
        }
        count(key, -1);
        offer(keyHash, key);
        return wasLimited && key.offered > 0;
    }

    /** Puts the key into the line if its limits allow a job, and otherwise takes it out. The caller has subtracted the key's jobs from the counts, and this adds them again. */
    private void offer(long keyHash, Key key) {
        int offered = Math.min(key.offsets.size(), room.applyAsInt(keyHash));
        if (offered == 0) {
            leaveLine(key);
        } else if (key.offered == 0) {
            line.add(key);
        }
        key.offered = offered;
        count(key, 1);
    }

    private void leaveLine(Key key) {
        if (key.offered > 0) {
            line.remove(key);
            key.offered = 0;
        }
    }

    /** Adds the key's jobs to the counts of this queue, or subtracts them if {@code sign} is -1. */
    private void count(Key key, int sign) {
        jobs += sign * key.offsets.size();
        offeredJobs += sign * key.offered;
        limitedJobs += key.offered == 0 ? sign * key.offsets.size() : 0;
    }

    /**
     * Returns a supplier of the offsets in the order in which the jobs would be served, followed by {@link Job#NONE}.
     * Reading from the supplier does not change the queue. The supplier is valid until the queue changes.
     */
    LongSupplier inTurn() {
        record Turn(Key key, int index, long offset) {}
        PeekingIterator<Key> firstTurns = Iterators.peekingIterator(line.iterator());
        Queue<Turn> laterTurns =
                hasRounds ? new ArrayDeque<>() : new PriorityQueue<>(Comparator.comparingLong(Turn::offset));
        return () -> {
            Turn turn;
            if (firstTurns.hasNext()
                    && (hasRounds
                            || laterTurns.isEmpty()
                            || requireNonNull(firstTurns.peek()).next < laterTurns.element().offset)) {
                Key key = requireNonNull(firstTurns.next());
                turn = new Turn(key, 0, key.next);
            } else {
                turn = laterTurns.poll();
            }
            if (turn == null) {
                return Job.NONE;
            }
            if (turn.index + 1 < turn.key.offered) {
                laterTurns.add(new Turn(turn.key, turn.index + 1, turn.key.get(turn.index + 1)));
            }
            return turn.offset;
        };
    }

    long heapBytes() {
        return (long) KEY_BYTES * keys.size() + (long) JOB_BYTES * jobs;
    }
}
