// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.domain.Shutdown;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Lets a command clean up after Ctrl-C or SIGTERM. The JVM exits when the command has closed this, or at the deadline. */
public final class StopSignal implements AutoCloseable {
    /** 128 + SIGINT. */
    public static final int STOPPED = 130;

    private static final Duration CLEANUP_MAX = Duration.ofSeconds(10);

    private final ExecutorService worker =
            Executors.newThreadPerTaskExecutor(Thread.ofPlatform().factory());
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Thread hook;

    private StopSignal(Duration deadline, Runnable atDeadline) {
        hook = new Thread(() -> {
            worker.shutdownNow();
            try {
                if (!closed.await(deadline.toMillis(), TimeUnit.MILLISECONDS)) {
                    atDeadline.run();
                }
            } catch (InterruptedException | UncheckedIOException e) {
                // The JVM is exiting, and the same signal may have ended the reader of standard output.
            }
        });
        Runtime.getRuntime().addShutdownHook(hook);
    }

    /** For a command that passes its work to {@link #interruptible} and cleans up afterwards. */
    public static StopSignal awaitingCleanup(Runnable ifTooSlow) {
        return new StopSignal(CLEANUP_MAX, ifTooSlow);
    }

    /** For a command that cannot be interrupted, because it reads its input. The action runs on another thread. */
    public static StopSignal running(Runnable action) {
        return new StopSignal(Duration.ZERO, action);
    }

    /** Runs the work on its own thread, so that the signal interrupts the work but not the caller's cleanup. */
    public <T> T interruptible(Callable<T> work) throws IOException, InterruptedException {
        try {
            return worker.submit(work).get();
        } catch (ExecutionException e) {
            if (Shutdown.hasBegun()) {
                throw new InterruptedException();
            }
            switch (Objects.requireNonNull(e.getCause())) {
                case IOException cause -> throw cause;
                case InterruptedException cause -> throw cause;
                case RuntimeException cause -> throw cause;
                default -> throw new IllegalStateException(e);
            }
        }
    }

    @Override
    public void close() {
        closed.countDown();
        worker.shutdown();
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The hook is already running.
        }
    }
}
