// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a stalled disk from taking all carriers. A system call pins the carrier of a virtual thread, so only half of
 * them may be inside one. Further virtual threads give their call to a platform thread, and park (docs/adr/0070).
 *
 * <p>A call has no deadline, and an interrupt does not end it, because the system cannot take it back and still uses
 * the caller's memory. Thread-safe.
 */
public final class DiskCalls {
    private static final int CARRIERS = Integer.getInteger(
            "jdk.virtualThreadScheduler.parallelism", Runtime.getRuntime().availableProcessors());
    private static final AtomicReferenceArray<@Nullable Pinned> PINNED = new AtomicReferenceArray<>(CARRIERS / 2);

    // A frozen file system still answers reads, so these must not queue behind writes.
    private static final Semaphore WRITERS = new Semaphore(64, true);
    private static final Semaphore READERS = new Semaphore(16, true);

    private static final ExecutorService THREADS = Executors.newCachedThreadPool(Thread.ofPlatform()
            .daemon()
            .inheritInheritableThreadLocals(false)
            .name("disk-call-", 0)
            .factory());

    private DiskCalls() {}

    public interface Call<T> {
        T run() throws IOException;
    }

    interface Action {
        void run() throws IOException;
    }

    /** One call that runs on a carrier. The next call of the same thread is not equal to it. */
    public static final class Pinned {
        private final Thread thread = Thread.currentThread();

        private Pinned() {}

        public Thread thread() {
            return thread;
        }
    }

    /** The calls that run on carriers now. The stacks of platform threads do not show them. */
    public static List<Pinned> pinned() {
        return IntStream.range(0, PINNED.length())
                .mapToObj(PINNED::get)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Runs a call that changes nothing on the disk. */
    public static <T> T read(Call<T> call) throws IOException {
        return run(READERS, call);
    }

    static void readWithoutResult(Action action) throws IOException {
        run(READERS, withResult(action));
    }

    static <T> T create(Call<T> call) throws IOException {
        return run(WRITERS, call);
    }

    static void write(Action action) throws IOException {
        run(WRITERS, withResult(action));
    }

    private static Call<Boolean> withResult(Action action) {
        return () -> {
            action.run();
            return true;
        };
    }

    private static <T> T run(Semaphore threads, Call<T> call) throws IOException {
        if (!Thread.currentThread().isVirtual()) {
            return call.run();
        }
        var own = new Pinned();
        for (int slot = 0; slot < PINNED.length(); slot++) {
            if (PINNED.get(slot) == null && PINNED.compareAndSet(slot, null, own)) {
                try {
                    return call.run();
                } finally {
                    PINNED.setRelease(slot, null);
                }
            }
        }
        return handOver(threads, call);
    }

    private static <T> T handOver(Semaphore threads, Call<T> call) throws IOException {
        threads.acquireUninterruptibly();
        try {
            Future<T> result = THREADS.submit(call::run);
            return Objects.requireNonNull(Uninterruptibles.getUninterruptibly(result));
        } catch (ExecutionException e) {
            Throwable failure = Objects.requireNonNull(e.getCause());
            Throwables.throwIfUnchecked(failure);
            throw (IOException) failure;
        } finally {
            threads.release();
        }
    }
}
