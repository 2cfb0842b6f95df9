// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Ends all writes of a role at the first one that fails. ZooKeeper and BookKeeper would write the same buffer again
 * behind its torn first half, and would trust a sync that follows a failed one. Thread-safe.
 */
final class WriteGuard {
    private final Consumer<IOException> failed;
    private final Predicate<IOException> harmless;
    private final AtomicReference<IOException> failure = new AtomicReference<>();

    interface Call<T> {
        T call() throws IOException;
    }

    interface Write {
        void run() throws IOException;
    }

    /** @param failed is told once, on the thread that wrote, before the library sees the failure */
    WriteGuard(Consumer<IOException> failed) {
        this(failed, e -> false);
    }

    /** @param harmless recognises refusals that have written nothing */
    WriteGuard(Consumer<IOException> failed, Predicate<IOException> harmless) {
        this.failed = failed;
        this.harmless = harmless;
    }

    <T> T call(Call<T> write) throws IOException {
        if (hasFailed()) {
            throw new IOException("nothing is written after a failed write", failure.get());
        }
        try {
            return write.call();
        } catch (IOException e) {
            if (!harmless.test(e)) {
                fail(e);
            }
            throw e;
        }
    }

    void run(Write write) throws IOException {
        boolean _ = call(() -> {
            write.run();
            return true;
        });
    }

    void fail(IOException cause) {
        if (failure.compareAndSet(null, cause)) {
            failed.accept(cause);
        }
    }

    boolean hasFailed() {
        return failure.get() != null;
    }
}
