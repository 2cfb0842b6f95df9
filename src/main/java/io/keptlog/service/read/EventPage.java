// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.message.Slice;
import java.util.List;

/**
 * What one read of a topic has found. It pins memory of the logs until the caller closes it. Not thread-safe.
 *
 * @param parts none of them is empty
 * @param gaps each lies before the events of its partition
 * @param cursor continues behind all of it
 */
public record EventPage(List<Part> parts, List<PartitionGap> gaps, String cursor) implements AutoCloseable {
    public record Part(int partitionId, Slice slice) {
        long storedBytes() {
            return slice.runs().stream()
                    .mapToLong(run -> run.records().byteSize())
                    .sum();
        }
    }

    /**
     * Events that the reader expected and that no longer exist.
     *
     * @param reason that of a {@link Slice.Gap}, or one of the two below. For those nobody knows how many events followed, and {@code toOffset} is 0
     */
    public record PartitionGap(int partitionId, long fromOffset, long toOffset, String reason) {
        /** The partition began again at offset 0. */
        static final String PURGE = "purge";

        static final String PARTITION_DELETED = "partition_deleted";

        PartitionGap(int partitionId, Slice.Gap gap) {
            this(partitionId, gap.fromOffset(), gap.toOffset(), gap.reason().wireName());
        }
    }

    public boolean isEmpty() {
        return parts.isEmpty() && gaps.isEmpty();
    }

    public int count() {
        return parts.stream().mapToInt(part -> part.slice.count()).sum();
    }

    /** The heap that it pins. A few events pin all of their inflated block, and in a cluster all of their frame. */
    long pinnedHeapBytes() {
        long bytes = 0;
        for (Part part : parts) {
            for (Slice.RecordRun run : part.slice.runs()) {
                bytes += pinnedBy(run);
            }
        }
        return bytes;
    }

    private static long pinnedBy(Slice.RecordRun run) {
        Slice.StoredBlock block = run.block();
        if (block != null) {
            return block.originalLength();
        }
        if (run.records().isNative()) {
            return 0;
        }
        return run.records().heapBase().orElse(null) instanceof byte[] whole
                ? whole.length
                : run.records().byteSize();
    }

    public long storedBytes() {
        return parts.stream().mapToLong(Part::storedBytes).sum();
    }

    @Override
    public void close() {
        parts.forEach(part -> part.slice.close());
    }
}
