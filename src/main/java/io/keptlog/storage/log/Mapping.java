// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicInteger;

/** One mapping of the file. It is unmapped when nobody holds it any more; the segment itself is one holder. */
final class Mapping {
    private final MemorySegment memory;
    private final Arena arena;
    private final AtomicInteger pins = new AtomicInteger(1);

    Mapping(MemorySegment memory, Arena arena) {
        this.memory = memory.asReadOnly();
        this.arena = arena;
    }

    MemorySegment memory() {
        return memory;
    }

    boolean tryPin() {
        int now = pins.get();
        while (now > 0) {
            if (pins.compareAndSet(now, now + 1)) {
                return true;
            }
            now = pins.get();
        }
        return false;
    }

    /** Only a holder may call this, for one more holder. */
    void hold() {
        pins.incrementAndGet();
    }

    void release() {
        int left = pins.decrementAndGet();
        if (left == 0) {
            arena.close();
        } else if (left < 0) {
            throw new IllegalStateException("A mapping was released more often than it was pinned");
        }
    }
}
