// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.StoredCompression;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class FrameCacheTest {
    /** With the objects around it, a frame takes 1 KiB. */
    private static final MemorySegment BYTES = MemorySegment.ofArray(new byte[768]);

    /** So many fit into the half of the memory that backlogs may take. */
    private static final int FRAMES = 1024;

    private final FrameMemory memory = new FrameMemory(2L * FRAMES * 1024);

    @Test
    void readersShareHalfOfTheMemoryHoweverManyStart() {
        var readers = new ArrayList<FrameCache>();
        for (int i = 0; i < 100; i++) {
            readers.add(newReader());
            assertThat(readers.stream().mapToLong(FrameCacheTest::cached).sum())
                    .as("the frames of %d readers", readers.size())
                    .isBetween(FRAMES * 3L / 4, (long) FRAMES);
        }
    }

    @Test
    void anIdleBacklogGivesItsMemoryToOthers() {
        long began = System.nanoTime();
        FrameCache idle = newReader();
        idle.expire(began + TimeUnit.SECONDS.toNanos(29));
        assertThat(cached(idle)).isEqualTo(FRAMES);

        idle.expire(System.nanoTime() + TimeUnit.SECONDS.toNanos(31));
        assertThat(cached(idle)).isZero();
        assertThat(cached(newReader())).isEqualTo(FRAMES);
    }

    private FrameCache newReader() {
        var cache = new FrameCache(memory);
        cache.open();
        for (long offset = 0; offset < FRAMES; offset++) {
            var header =
                    new FrameHeader(512, 0, offset, 0, 1, 1, 1, 0, 0, null, false, null, StoredCompression.NONE, null);
            cache.addRead(new StoredFrame(BYTES, header, new StoredFrame.EntryPosition(1, offset)));
        }
        return cache;
    }

    private static long cached(FrameCache cache) {
        return LongStream.range(0, FRAMES)
                .filter(offset -> cache.find(offset) != null)
                .count();
    }
}
