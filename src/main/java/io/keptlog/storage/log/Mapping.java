// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.storage.file.FileLayer;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicInteger;

/** One mapping of the file. It is unmapped when nobody holds it any more; the segment itself is one holder. */
final class Mapping {
    /** The system evicts the pages that were used longest ago, so it hardly takes one within this time after a read. */
    private static final int RESIDENT_MILLIS = 10;

    private final MemorySegment memory;
    private final Arena arena;
    private final AtomicInteger pins = new AtomicInteger(1);

    /** The range that a reader has last found in memory. */
    private volatile Resident resident = new Resident(0, 0, Deadline.inMillis(0));

    /** @param to exclusive */
    private record Resident(long from, long to, Deadline trustedUntil) {}

    Mapping(MemorySegment memory, Arena arena) {
        this.memory = memory.asReadOnly();
        this.arena = arena;
    }

    MemorySegment memory() {
        return memory;
    }

    /**
     * Returns whether a range is in memory. It does not ask the system about a range that was there a moment ago, because
     * one request often reads the same message several times.
     */
    boolean isInMemory(FileLayer files, long from, long to) {
        Resident known = resident;
        boolean isRecent = !known.trustedUntil.passed();
        if (isRecent && known.from <= from && to <= known.to) {
            return true;
        }
        if (!files.isInMemory(memory.asSlice(from, to - from))) {
            return false;
        }
        resident = isRecent && from <= known.to && known.from <= to
                ? new Resident(Math.min(from, known.from), Math.max(to, known.to), known.trustedUntil)
                : new Resident(from, to, Deadline.inMillis(RESIDENT_MILLIS));
        return true;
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
