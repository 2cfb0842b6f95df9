// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** Keeps a limited number of buffers for reuse. The one that came back last goes out first, because the processor's cache may still have it. Thread-safe. */
public final class FreeList<T> {
    private final ArrayDeque<T> free = new ArrayDeque<>();
    private final int max;

    public FreeList(int max) {
        this.max = max;
    }

    /** Null if none is kept. */
    public synchronized @Nullable T poll() {
        return free.pollLast();
    }

    /** Drops the buffer, and returns false, if enough are kept. */
    public synchronized boolean offer(T buffer) {
        return free.size() < max && free.add(buffer);
    }
}
