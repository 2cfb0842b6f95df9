// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.GroupOptions;
import org.jspecify.annotations.Nullable;

/**
 * Sorts the ready jobs of a {@link Window} by key, for a group that is fair or limits its keys. It has one {@link FairQueue} for
 * the fresh jobs and one for those that keep failing. Jobs are added to a queue in the order of their offsets, and only until it
 * offers enough of them. Both queues stay empty in any other group. Not thread-safe.
 */
final class KeyLines {
    /** One call adds at most this many jobs to a queue, so that the memory budget is checked between the batches. */
    private static final int LINED_UP_AT_ONCE = 16_384;

    /** After memory was short for new keys, it must have had room for this long before the queues are filled again. */
    private static final long AFTER_SHORTAGE_MILLIS = 1_000;

    final KeyLimits limits = new KeyLimits(this::roomChanged);
    final FairQueue fresh = new FairQueue(JobCategory.READY_FRESH, limits);
    final FairQueue failing = new FairQueue(JobCategory.READY_FAILING, limits);

    private final Window window;
    private boolean fair;

    /** Until this monotonic time, only keys that are in a queue or at work get their jobs added. */
    private long newKeysWaitUntilMillis = Long.MIN_VALUE;

    private boolean admitsNewKeys = true;

    /** Whether a queue lacks jobs before its end offset, because their keys were new while memory was short. */
    private boolean hasLeftOutKeys;

    KeyLines(Window window) {
        this.window = window;
    }

    /**
     * Applies the group's present options and the time. Call it at the beginning of each step.
     *
     * @return whether the times of the keys' deliveries were corrected, which only a snapshot can store
     */
    boolean advance(GroupOptions options, Now now, long clockSetByMillis, boolean memoryIsShort) {
        // With the order "partition", no job may overtake another.
        boolean isFair = options.fair() && options.order() != GroupOptions.Order.PARTITION;
        boolean hasNewLimits = limits.setLimits(options);
        if (memoryIsShort && limits.keysAtWork() >= JobIntake.JOBS_MIN) {
            newKeysWaitUntilMillis = now.millis() + AFTER_SHORTAGE_MILLIS;
        }
        admitsNewKeys = !limits.areOn() || now.millis() >= newKeysWaitUntilMillis;
        if (hasNewLimits || isFair != fair || (hasLeftOutKeys && admitsNewKeys)) {
            fair = isFair;
            hasLeftOutKeys = false;
            fresh.restart(fair);
            failing.restart(true);
        }
        if (hasNewLimits) {
            window.all(JobCategory.RUNNING, 0).forEach(job -> limits.addRunning(limits.runningKey(job), 1));
        }
        return limits.advance(now.wallMillis(), clockSetByMillis);
    }

    private void roomChanged(long key) {
        boolean freesFresh = fresh.roomChanged(key);
        boolean freesFailing = failing.roomChanged(key);
        if (freesFresh || freesFailing) {
            limits.freed(key);
        }
    }

    boolean isFair() {
        return fair;
    }

    /** Returns whether jobs are picked from these queues. */
    boolean areUsed() {
        return fair || limits.areOn();
    }

    /** Returns whether several keys of a fair group wait for their turns. */
    boolean takesTurns() {
        return fair && fresh.hasSeveralKeysWith(failing);
    }

    /** Returns whether there are ready jobs that wait because memory is short for their keys. */
    boolean hasLeftOutKeys() {
        return hasLeftOutKeys;
    }

    /** Returns how many of the jobs in the queues belong to keys that have no room. */
    int limitedJobs() {
        return fresh.limitedJobs() + failing.limitedJobs();
    }

    /**
     * Returns whether failing jobs are served round robin by key, instead of by offset. Only the queue knows the limits of keys, so
     * it is always used with those. Otherwise all failing jobs must be in it, because the queued ones could fail for ever and starve the rest.
     */
    boolean failingJobsGoByKey() {
        return limits.areOn() || (takesTurns() && failing.jobs() == window.count(JobCategory.READY_FAILING));
    }

    /** Returns the number of keys in line with fresh jobs, divided by the number of those with failing jobs. The result is at least 1. */
    int freshKeysPerFailingKey() {
        return Math.max(1, fresh.keysInLine() / Math.max(1, failing.keysInLine()));
    }

    /** Adds further ready jobs to both queues, until each offers so many. Returns true if it stopped after one batch, and must be called again. */
    boolean lineUp(int jobs) {
        return areUsed() && (lineUp(fresh, jobs) || lineUp(failing, jobs));
    }

    /** The same for one queue. */
    boolean lineUp(FairQueue line, int jobs) {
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

    /** Adds a job that has just become ready, unless its queue has not got that far. */
    void join(Job job) {
        FairQueue line = lineOf(job);
        if (line != null) {
            add(line, job);
        }
    }

    private void add(FairQueue line, Job job) {
        if (admitsNewKeys || job.key == Job.NO_KEY || line.hasKey(job.key) || limits.isAtWork(job.key)) {
            line.add(job.key, job.offset);
        } else {
            hasLeftOutKeys = true;
        }
    }

    /** Empties a queue that has grown too large, as happens when millions of jobs become due at once. The queue is later refilled with the oldest jobs. */
    void shrink() {
        shrink(fresh);
        shrink(failing);
    }

    private void shrink(FairQueue line) {
        // The backlogs of limited keys are meant to be large, and refilling would only add them again.
        if ((limits.areOn() ? line.keysInLine() : line.jobs()) > Lookahead.JOBS_MAX + LINED_UP_AT_ONCE) {
            line.clear();
        }
    }

    long heapBytes() {
        return fresh.heapBytes() + failing.heapBytes() + limits.heapBytes();
    }
}
