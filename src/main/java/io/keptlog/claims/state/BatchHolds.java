// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import java.util.Objects;
import java.util.stream.LongStream;

/**
 * Holds each last job of a {@link Window} while its batch has an open job, which is one that is neither finished nor a
 * dead letter. Nothing is counted: the window reports which offsets have changed, and {@link #check} asks the window's
 * index for the first open job of each batch that they touch. So a check costs the same for any size of batch.
 *
 * <p>Between a change and the next check, a last job may be in the wrong phase. The machine therefore checks before each
 * pick and at the end of each step. It must not check during a release, which relies on the job's place in its key's
 * order. Not thread-safe.
 */
public final class BatchHolds {
    private final Window window;

    /** The offsets that have changed since the last check. The first check covers all, because a crash may lose its changes. */
    private final RangeSet<Long> unchecked = TreeRangeSet.create();

    /** This is false only if the window is known to have no last job, so that other groups pay nothing. */
    private boolean inUse = true;

    BatchHolds(Window window) {
        this.window = window;
        unchecked.add(Range.closedOpen(0L, Long.MAX_VALUE));
    }

    /** @param wasAlive the job's {@link Job#isAlive} before the change */
    void changed(Job job, boolean wasAlive) {
        inUse |= job.batch != null;
        if (job.batch != null || job.isAlive() != wasAlive) {
            changed(job.offset, job.offset + 1);
        }
    }

    /** @param to exclusive */
    void changed(long from, long to) {
        if (inUse && from < to) {
            unchecked.add(Range.closedOpen(from, to));
        }
    }

    /** Holds the waiting last jobs whose batches are open, and frees the held ones whose batches have ended. */
    public void check(PendingChanges changes) {
        if (!inUse || unchecked.isEmpty()) {
            return;
        }
        var held = LongStream.builder();
        var freed = LongStream.builder();
        for (long offset : lastJobsOf(OffsetRanges.of(unchecked))) {
            Job last = Objects.requireNonNull(window.get(offset));
            if (last.phase == Phase.WAITING && last.read && isOpen(last)) {
                held.add(offset);
            } else if (last.phase == Phase.HELD && !isOpen(last)) {
                freed.add(offset);
            }
        }
        var change = new Change.Holds(
                OffsetRanges.of(held.build().toArray()),
                OffsetRanges.of(freed.build().toArray()),
                changes.now().wallMillis());
        if (!change.held().isEmpty() || !change.freed().isEmpty()) {
            changes.make(change);
        }
        unchecked.clear();
        inUse = window.count(JobCategory.LAST) > 0;
    }

    private boolean isOpen(Job last) {
        Job first = window.next(JobCategory.ALIVE, last.batchOffset());
        return first != null && first.offset < last.offset;
    }

    void apply(Change.Holds change) {
        window.update(change.held(), job -> job.phase = Phase.HELD);
        window.update(change.freed(), job -> {
            job.phase = Phase.WAITING;
            // The job's age counts from now, so that its wait for the batch is not blamed on the workers.
            job.dueMillis = change.wallMillis();
        });
    }

    /** Returns, in ascending order, the last jobs that are among these offsets or whose batches have any of them. */
    long[] lastJobsOf(OffsetRanges offsets) {
        var found = LongStream.builder();
        long next = 0;
        for (int range = 0; inUse && range < offsets.ranges(); range++) {
            next = Math.max(next, offsets.from(range));
            while (next < offsets.to(range)) {
                Job last = window.next(JobCategory.LAST, next);
                if (last == null || last.batchOffset() >= offsets.to(range)) {
                    break;
                }
                found.add(last.offset);
                next = last.offset + 1;
            }
        }
        return found.build().toArray();
    }
}
