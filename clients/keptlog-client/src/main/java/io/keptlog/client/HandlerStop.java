// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Tells one call of a handler to stop, and knows whether it can have noticed. A {@link HandlerThread} can answer that
 * itself. Any other thread, such as a virtual one, counts as having noticed once it is interrupted. So its interrupt is
 * held back while it stays in a wait that no interrupt ends. Not thread-safe.
 */
final class HandlerStop {
    /** The methods of {@code java.util.concurrent} that go on waiting after an interrupt. */
    private static final Set<String> UNINTERRUPTIBLE =
            Set.of("join", "lock", "awaitUninterruptibly", "acquireUninterruptibly");

    private final Thread thread;
    /** The blocker of the wait for which the interrupt is held back. */
    private final @Nullable Object wait;

    private boolean isRequested;
    private boolean wasDelivered;

    HandlerStop(Thread thread) {
        this.thread = thread;
        wait = thread instanceof HandlerThread ? null : uninterruptibleWait(thread);
    }

    private static @Nullable Object uninterruptibleWait(Thread thread) {
        Object blocker = LockSupport.getBlocker(thread);
        boolean isUninterruptible = false;
        for (StackTraceElement frame : thread.getStackTrace()) {
            // The last frame of the JDK is the method that the handler has called.
            if (!"java.base".equals(frame.getModuleName())) {
                break;
            }
            isUninterruptible = frame.getClassName().startsWith("java.util.concurrent.")
                    && !frame.getClassName().contains("StructuredTaskScope")
                    && UNINTERRUPTIBLE.contains(frame.getMethodName());
        }
        return isUninterruptible ? blocker : null;
    }

    /** Asks for an interrupt, which {@link #deliver} then makes. */
    void request() {
        isRequested = true;
    }

    /**
     * Interrupts the thread if that was requested. Returns false if the interrupt is held back, so that the caller must
     * soon try again.
     *
     * @param isTooLate whether the handler can no longer finish its job, so that holding back gains nothing
     */
    @SuppressWarnings("ReferenceEquality")
    boolean deliver(boolean isTooLate) {
        if (isRequested && (isTooLate || wait == null || wait != LockSupport.getBlocker(thread))) {
            isRequested = false;
            wasDelivered = true;
            HandlerThread.tellToStop(thread);
        }
        return !isRequested;
    }

    /** Whether nothing that the handler has called can have noticed the stop. */
    boolean isMissed() {
        return !wasDelivered || HandlerThread.hasMissedStop(thread);
    }
}
