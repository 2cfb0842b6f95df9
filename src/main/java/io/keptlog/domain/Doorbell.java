// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * Lets any thread wake the one that has created this object. It does the work of a semaphore or a latch, but waits with
 * {@link Deadline#parkUntil}, which usually needs no timer.
 */
public final class Doorbell {
    private final Thread owner = Thread.currentThread();
    private final AtomicBoolean hasRung = new AtomicBoolean();

    /** Ends the owner's present wait, or else its next one. Several calls before that count as one. */
    public void ring() {
        if (!hasRung.getAndSet(true)) {
            LockSupport.unpark(owner);
        }
    }

    /** Returns whether the bell has rung in time. Only the owner may call this. */
    public boolean await(Deadline deadline) {
        deadline.parkUntil(hasRung::get);
        return hasRung.getAndSet(false);
    }
}
