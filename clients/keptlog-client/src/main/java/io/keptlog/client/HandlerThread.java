// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.List;
import java.util.concurrent.ThreadPoolExecutor;

/**
 * A worker's thread that can tell whether its handler has missed an interrupt, as one does that is blocked in a socket.
 * The interrupt status alone cannot tell that, because a handler that stops often only reads the status, or sets it again.
 * A worker cannot watch the threads of an application's own factory in this way, so {@link HandlerStop} delays their interrupts.
 */
final class HandlerThread extends Thread {
    /** These classes of the JDK take an interrupt only to go on waiting, and then set the status again. Their caller learns nothing. */
    private static final List<String> UNINTERRUPTIBLE_WAITS = List.of(
            "sun.nio.ch.NioSocketImpl", "java.util.concurrent.locks.", "java.util.concurrent.CompletableFuture");

    /** Whether the current handler has read or set the status. A channel reads it before each operation that an interrupt would end. */
    private volatile boolean usesInterrupts;

    private volatile boolean wasTold;

    HandlerThread(Runnable task, String name) {
        super(task, name);
        setDaemon(false);
    }

    /** Forgets what the previous handler on this thread has done. */
    static void beginHandler(Thread thread) {
        if (thread instanceof HandlerThread own) {
            own.usesInterrupts = false;
            own.wasTold = false;
        }
    }

    /** Interrupts the thread on behalf of the worker. */
    static void tellToStop(Thread thread) {
        if (thread instanceof HandlerThread own) {
            own.tellToStop();
        } else {
            thread.interrupt();
        }
    }

    /** Returns whether the handler was told to stop, but nothing that it has called can have noticed. */
    static boolean hasMissedStop(Thread thread) {
        return thread instanceof HandlerThread own && own.wasTold && own.isPending() && !own.usesInterrupts;
    }

    private void tellToStop() {
        if (!wasTold) {
            wasTold = true;
            super.interrupt();
        } else if (!isPending()) {
            // The handler has taken the first interrupt, so this one counts as its own.
            interrupt();
        }
    }

    private boolean isPending() {
        return super.isInterrupted();
    }

    @Override
    public void interrupt() {
        if (UNINTERRUPTIBLE_WAITS.stream().noneMatch(callerClass()::startsWith)) {
            usesInterrupts = true;
        }
        super.interrupt();
    }

    @Override
    public boolean isInterrupted() {
        boolean isInterrupted = super.isInterrupted();
        // The worker's pool reads the status of all its threads whenever one of them ends.
        if (equals(currentThread()) || (isInterrupted && !callerClass().equals(ThreadPoolExecutor.class.getName()))) {
            usesInterrupts = true;
        }
        return isInterrupted;
    }

    /** Returns the name of the class that has called the calling method. */
    private static String callerClass() {
        return StackWalker.getInstance()
                .walk(frames -> frames.skip(2).findFirst())
                .map(StackWalker.StackFrame::getClassName)
                .orElse("");
    }
}
