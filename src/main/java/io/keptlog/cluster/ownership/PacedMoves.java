// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.domain.Deadline;
import java.util.LongSummaryStatistics;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Limits how many partitions move at once: as few as the deadline allows. A partition has no owner while it moves, and concurrent moves slow each other
 * down. One thread starts the moves.
 */
final class PacedMoves {
    static final int FEW = 2;
    static final int MOST = 32;

    private final Executor executor;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition ended = lock.newCondition();
    private int running;
    private final LongSummaryStatistics millis = new LongSummaryStatistics();

    PacedMoves(Executor executor) {
        this.executor = executor;
    }

    /**
     * Waits until the next move should start: when few are running, or when it is due.
     *
     * @return false if the deadline has passed
     */
    boolean awaitTurn(Deadline due, Deadline deadline) {
        return (awaitFewerThan(FEW, due) || awaitFewerThan(MOST, deadline)) && !deadline.passed();
    }

    /** Returns whether all moves have ended in time. */
    boolean awaitAll(Deadline deadline) {
        return awaitFewerThan(1, deadline);
    }

    private boolean awaitFewerThan(int moves, Deadline deadline) {
        lock.lock();
        try {
            return deadline.await(ended, () -> running < moves);
        } finally {
            lock.unlock();
        }
    }

    void start(Runnable move) {
        long begun = System.nanoTime();
        change(() -> running++);
        executor.execute(() -> {
            try {
                move.run();
            } finally {
                change(() -> {
                    running--;
                    millis.accept(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun));
                });
            }
        });
    }

    /** How long the moves took that have ended, in milliseconds. */
    LongSummaryStatistics durations() {
        var copy = new LongSummaryStatistics();
        change(() -> copy.combine(millis));
        return copy;
    }

    private void change(Runnable change) {
        lock.lock();
        try {
            change.run();
            ended.signalAll();
        } finally {
            lock.unlock();
        }
    }
}
