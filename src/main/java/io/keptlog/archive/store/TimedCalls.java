// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import com.google.common.base.Throwables;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;

/** Runs each call to a store on a thread of its own, and gives it up when it has made no progress for too long. Thread-safe. */
final class TimedCalls {
    /**
     * A call is given up after this time without progress. It is longer than a NAS needs to wake its disks, or an NFS
     * server to recover its locks.
     */
    static final Duration SILENCE = Duration.ofMinutes(2);

    /** A transfer that is slower than this counts as stuck. */
    static final int SLOWEST_BYTES_PER_SECOND = 32 << 10;

    static final int HANGING_MAX = 64;

    private final ThreadFactory threads;
    private final Duration silence;
    private final Set<Thread> hanging = ConcurrentHashMap.newKeySet();

    private TimedCalls(ThreadFactory threads, Duration silence) {
        this.threads = threads;
        this.silence = silence;
    }

    /**
     * Returns an instance for calls to a file system. A call to a hanging mount cannot be aborted, and an interrupt
     * would block too. So its thread is abandoned until the kernel releases it.
     */
    static TimedCalls toFiles(Duration silence) {
        return new TimedCalls(Thread.ofPlatform().daemon().name("archive-file").factory(), silence);
    }

    /**
     * Returns an instance for calls over the network. They run on virtual threads, because an interrupt closes such a
     * thread's socket. Closing a TLS socket from another thread would block on the lock of the stuck writer.
     */
    static TimedCalls toSockets(Duration silence) {
        return new TimedCalls(Thread.ofVirtual().name("archive-request").factory(), silence);
    }

    interface Call<T> {
        T run(Progress progress) throws IOException;
    }

    interface Action {
        void run(Progress progress) throws IOException;

        default Call<Boolean> asCall() {
            return progress -> {
                run(progress);
                return true;
            };
        }
    }

    /** Lets a call report its progress, and find out that it was given up. */
    final class Progress {
        private volatile Deadline deadline = Deadline.in(silence);
        private boolean givenUp;

        /**
         * Reports progress, which renews the call's deadline.
         *
         * @throws InterruptedIOException if the call was given up. It must then stop, because its caller may be reusing
         *     the buffers
         */
        void made() throws InterruptedIOException {
            beforeStepOf(0);
        }

        /**
         * Works like {@link #made}, and also allows time for a step that transfers this many bytes without reporting
         * progress.
         */
        synchronized void beforeStepOf(long bytes) throws InterruptedIOException {
            if (givenUp) {
                throw new InterruptedIOException("the call was given up");
            }
            deadline = Deadline.in(silence.plusSeconds(bytes / SLOWEST_BYTES_PER_SECOND));
        }

        /**
         * Passes a key to the visitor, unless the call was given up. So the visitor never runs after the caller has
         * stopped waiting.
         */
        synchronized boolean visit(Predicate<String> visitor, String key) throws InterruptedIOException {
            made();
            return visitor.test(key);
        }

        private synchronized boolean giveUpIfSilent() {
            givenUp = deadline.passed();
            return givenUp;
        }
    }

    /** @param what completes "The archive cannot …" */
    <T> T call(String what, Call<T> call) throws IOException {
        hanging.removeIf(thread -> !thread.isAlive());
        if (hanging.size() >= HANGING_MAX) {
            throw new IOException("The archive cannot " + what + ": " + HANGING_MAX
                    + " earlier calls still hang. If the place works again and they do not end, restart Keptlog.");
        }
        var progress = new Progress();
        var task = new FutureTask<T>(() -> call.run(progress));
        Thread thread = Objects.requireNonNull(threads.newThread(task));
        thread.start();
        while (true) {
            try {
                return progress.deadline.get(task);
            } catch (ExecutionException e) {
                Throwable failure = Objects.requireNonNull(e.getCause());
                Throwables.throwIfUnchecked(failure);
                throw (IOException) failure;
            } catch (TimeoutException e) {
                if (progress.giveUpIfSilent()) {
                    hanging.add(thread);
                    if (thread.isVirtual()) {
                        thread.interrupt();
                    }
                    throw new IOException(
                            "The archive cannot " + what + ": it has not answered for " + silence.toSeconds() + " s",
                            e);
                }
            }
        }
    }
}
