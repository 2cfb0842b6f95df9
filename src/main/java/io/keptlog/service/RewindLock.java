// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Orders the deletions in a partition with the calls that move its groups back, within one server. It is an optimistic lock: a deletion takes a stamp before
 * it asks the groups, and is given up if one has moved since. So a move waits only for the deletion itself. Thread-safe.
 */
public final class RewindLock {
    public static final int DELETION_WAIT_MILLIS = 5_000;

    private final ReentrantLock lock = new ReentrantLock(true);
    /** Held during a deletion, which takes no lock of a group. A move does, so a group must not wait for the other. */
    private final ReentrantLock deleting = new ReentrantLock(true);

    private final AtomicLong rewinds = new AtomicLong();

    RewindLock() {}

    /** @throws KeptlogException TRANSIENT_NOT_ACCEPTED if the lock is not free by the deadline */
    public <T> T rewind(Deadline deadline, Supplier<T> move) {
        acquire(lock, deadline);
        try {
            return move.get();
        } finally {
            rewinds.incrementAndGet();
            lock.unlock();
        }
    }

    /** Cancels the deletions that were decided so far, and waits a little for one that has begun. */
    void cancelDeletions(Deadline deadline) {
        rewinds.incrementAndGet();
        if (deadline.tryLock(lock)) {
            lock.unlock();
        }
    }

    /** @throws KeptlogException TRANSIENT_NOT_ACCEPTED if a deletion that has begun does not end soon */
    public void awaitDeletion() {
        acquire(deleting, Deadline.inMillis(DELETION_WAIT_MILLIS));
        deleting.unlock();
    }

    public Stamp stamp() {
        return new Stamp();
    }

    private static void acquire(ReentrantLock lock, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "The partition is busy with a deletion or with the reset of a group.",
                    1);
        }
    }

    public final class Stamp {
        private final long seen = rewinds.get();

        private Stamp() {}

        public boolean isValid() {
            return seen == rewinds.get();
        }

        /** Runs the deletion, unless a group has moved since this stamp was taken. */
        public void ifValid(Runnable deletion) {
            acquire(lock, Deadline.inMillis(DELETION_WAIT_MILLIS));
            deleting.lock();
            try {
                if (isValid()) {
                    deletion.run();
                }
            } finally {
                deleting.unlock();
                lock.unlock();
            }
        }
    }
}
