// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.GroupOptions;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Sorts the ready jobs of a {@link Window} by key, for a group that is fair or limits its keys. It has one {@link FairQueue} for
 * the fresh jobs and one for those that keep failing. Jobs are added to a queue in the order of their offsets, and only until it
 * offers enough of them. Both queues stay empty in any other group. Not thread-safe.
 */
public final class KeyLines {
    /** How many waiting jobs a fair group reads ahead in one partition. Keys beyond that many jobs are not seen yet. The jobs of keys at their limit do not count. */
    public static final int LOOKAHEAD_MAX = 110_000;

    /** One call adds at most this many jobs to a queue, so that the memory budget is checked between the batches. */
    private static final int LINED_UP_AT_ONCE = 16_384;

    /** New keys are admitted again once memory has not been short for this long. Admitting them rebuilds both queues, which must not happen at every step. */
    private static final long AFTER_SHORTAGE_MILLIS = 1_000;

    public final KeyLimits limits = new KeyLimits(this::roomChanged);
    public final FairQueue fresh = new FairQueue(JobCategory.READY_FRESH, limits::room);
    public final FairQueue failing = new FairQueue(JobCategory.READY_FAILING, this::roomForFailingJobs);

    /** The keys whose next delivery must be a fresh job. Each of them has a job in {@link #fresh}. See {@link #alternate}. */
    private final Set<Long> freshGoesFirst = new HashSet<>();

    private final Window window;
    private boolean fair;

    /** Until this monotonic time, a job is added to a queue only if its key is in that queue already, or is known to the {@link KeyLimits}. */
    private long newKeysWaitUntilMillis = Long.MIN_VALUE;

    private boolean admitsNewKeys = true;

    /** The limit of {@link #keyBytes} in the present step. */
    private long allowedKeyBytes = Long.MAX_VALUE;

    /** Whether ready jobs were not added to their queue, because their keys were new and memory was short. Only rebuilding the queues adds them. */
    private boolean hasLeftOutKeys;

    KeyLines(Window window) {
        this.window = window;
    }

    /**
     * Applies the group's present options and the time. Call it at the beginning of each step.
     *
     * @return true if the wall clock was set, so that the times of the keys' deliveries were shifted. The caller must then store a snapshot
     */
    public boolean advance(GroupOptions options, Now now, long clockSetByMillis, boolean memoryIsShort) {
        boolean isFair = isFair(options);
        boolean hasNewLimits = limits.setLimits(options);
        if ((memoryIsShort && limits.keysAtWork() >= Window.JOBS_MIN) || isKeyMemoryShort()) {
            newKeysWaitUntilMillis = now.millis() + AFTER_SHORTAGE_MILLIS;
        }
        admitsNewKeys = !limits.areOn() || now.millis() >= newKeysWaitUntilMillis;
        limits.beginStep(now, !admitsNewKeys);
        if (hasNewLimits || isFair != fair || (hasLeftOutKeys && admitsNewKeys)) {
            fair = isFair;
            hasLeftOutKeys = false;
            freshGoesFirst.clear();
            fresh.restart(fair);
            failing.restart(true);
        }
        if (hasNewLimits) {
            window.all(JobCategory.RUNNING, 0).forEach(job -> limits.addRunning(limits.runningKey(job), 1));
        }
        return limits.advance(now.wallMillis(), clockSetByMillis);
    }

    /** Call this before {@link #advance}. */
    public void allowKeyBytes(long bytes) {
        allowedKeyBytes = bytes;
    }

    /** Admitting the keys that wait rebuilds both queues, which is not worth it for just a few of them. */
    private boolean isKeyMemoryShort() {
        return !hasRoomForKeys(Window.JOBS_MIN);
    }

    /** A group may always have a few keys, however short memory is. */
    private boolean hasRoomForKeys(int keys) {
        return !limits.hasRate()
                || keyBytes() + (long) KeyLimits.NEW_KEY_BYTES * keys <= allowedKeyBytes
                || (limits.keysAtWork() < Window.JOBS_MIN && fresh.keys() + failing.keys() < Window.JOBS_MIN);
    }

    private static boolean isFair(GroupOptions options) {
        // With the order "partition", no job may overtake another.
        return options.fair() && options.order() != GroupOptions.Order.PARTITION;
    }

    /** Call this before stored records are replayed, because the window chooses the size of its pages by {@link #isFair()}. */
    void prepareForReplay(GroupOptions options) {
        fair = isFair(options);
    }

    private int roomForFailingJobs(long key) {
        return freshGoesFirst.contains(key) ? 0 : limits.room(key);
    }

    /**
     * Makes the failing and the fresh jobs of a key take turns when the key is at its limit. Otherwise a few jobs that fail for ever could get
     * every delivery that the limit allows. Call it after a job has left one of the two queues, and the limits have counted that.
     *
     * @param delivered whether the job has left because it was handed out
     */
    void alternate(FairQueue left, long key, boolean delivered) {
        if (left.category == JobCategory.READY_FAILING) {
            if (delivered && limits.room(key) == 0 && fresh.hasKey(key)) {
                freshGoesFirst.add(key);
            }
        } else if (!freshGoesFirst.isEmpty() && (delivered || !fresh.hasKey(key)) && freshGoesFirst.remove(key)) {
            roomChanged(key);
        }
    }

    private void roomChanged(long key) {
        boolean freesFresh = fresh.roomChanged(key);
        boolean freesFailing = failing.roomChanged(key);
        if (freesFresh || freesFailing) {
            limits.freed(key);
        }
    }

    public boolean isFair() {
        return fair;
    }

    /** Returns whether jobs are picked from these queues. */
    public boolean areUsed() {
        return fair || limits.areOn();
    }

    /** Returns whether several keys of a fair group wait for their turns. */
    public boolean takesTurns() {
        return fair && fresh.hasSeveralKeysWith(failing);
    }

    /** Returns whether there are ready jobs that wait because memory is short for their keys. */
    public boolean hasLeftOutKeys() {
        return hasLeftOutKeys;
    }

    /** Returns whether keys have waited for memory, and will be admitted within a second unless memory gets short again. */
    public boolean admitsWaitingKeysSoon() {
        return hasLeftOutKeys && !isKeyMemoryShort();
    }

    /** Returns how many of the jobs in the queues belong to keys that are at their limit. */
    public int limitedJobs() {
        return fresh.limitedJobs() + failing.limitedJobs();
    }

    /**
     * Returns whether failing jobs are served round robin by key, instead of by offset. Only the queue knows the limits of keys, so
     * it is always used with those. Otherwise all failing jobs must be in it, because the queued ones could fail for ever and starve the rest.
     */
    public boolean failingJobsGoByKey() {
        return limits.areOn() || (takesTurns() && failing.jobs() == window.count(JobCategory.READY_FAILING));
    }

    /** Returns the number of keys in line with fresh jobs, divided by the number of those with failing jobs. The result is at least 1. */
    public int freshKeysPerFailingKey() {
        return Math.max(1, fresh.keysInLine() / Math.max(1, failing.keysInLine()));
    }

    /** Adds further ready jobs to {@link #fresh} and {@link #failing}, until each has {@code jobs} jobs that their keys' limits allow. Returns true if it stopped after one batch, and must be called again. */
    public boolean lineUp(int jobs) {
        return areUsed() && (lineUp(fresh, jobs) || lineUp(failing, jobs));
    }

    /** Does what {@link #lineUp(int)} does, for one of the two queues. */
    public boolean lineUp(FairQueue line, int jobs) {
        for (int added = 0; line.offeredJobs() < jobs && line.endOffset < window.endOffset(); added++) {
            if (added == LINED_UP_AT_ONCE) {
                return true;
            }
            Job job = line.jobs() == window.count(line.category) ? null : window.next(line.category, line.endOffset);
            line.endOffset = job == null ? window.endOffset() : job.offset + 1;
            if (job != null) {
                add(line, job);
            }
        }
        return false;
    }

    /** Returns the queue in which the job belongs in its present state, or null. */
    @Nullable
    FairQueue lineOf(Job job) {
        return fresh.covers(job) ? fresh : failing.covers(job) ? failing : null;
    }

    /** Adds a job that has just become ready to its queue. A job beyond {@link FairQueue#endOffset} is not added now, because {@link #lineUp} will find it. */
    void join(Job job) {
        FairQueue line = lineOf(job);
        if (line != null) {
            add(line, job);
        }
    }

    private void add(FairQueue line, Job job) {
        if (job.key != Job.NO_KEY && !line.hasKey(job.key) && !limits.isAtWork(job.key)) {
            // Once a job is left out, the later jobs of its key must not overtake it.
            admitsNewKeys = admitsNewKeys && hasRoomForKeys(1);
            if (!admitsNewKeys) {
                hasLeftOutKeys = true;
                return;
            }
        }
        line.add(job.key, job.offset);
    }

    /** Empties a queue that has grown too large, as happens when millions of jobs become due at once. The queue is later refilled with the oldest jobs. */
    void shrink() {
        shrink(fresh);
        shrink(failing);
    }

    private void shrink(FairQueue line) {
        // The backlogs of limited keys are meant to be large, and refilling would only add them again.
        if ((limits.areOn() ? line.keysInLine() : line.jobs()) > LOOKAHEAD_MAX + LINED_UP_AT_ONCE) {
            line.clear();
            if (!freshGoesFirst.isEmpty()) {
                // Refilling offers the failing jobs again that were waiting for a fresh job of their key.
                freshGoesFirst.clear();
                failing.clear();
            }
        }
    }

    /** Returns the memory of the keys that have a rate limit. A key that is in line counts too, because it will be served without asking again. */
    public long keyBytes() {
        return limits.hasRate()
                ? limits.reservedBytes() + (long) KeyLimits.NEW_KEY_BYTES * (fresh.keysInLine() + failing.keysInLine())
                : 0;
    }

    long heapBytes() {
        return fresh.heapBytes() + failing.heapBytes() + limits.heapBytes();
    }
}
