// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.RecordReader;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Searches a range of one partition from its newest message to its oldest. A log can only be read forwards, so the scan
 * takes one chunk of offsets after another from the end of the range. Chunks grow while they need few reads, which lets
 * the scan cross the long gaps between carried messages, and they shrink where messages are large. For one thread.
 */
final class BackwardScan {
    private static final int FIRST_CHUNK_OFFSETS = 512;

    /**
     * If a chunk needs more reads than this, the scan retries with a smaller one, so that a page of a search can end in
     * time.
     */
    private static final int CHUNK_MAX_READS = 16;

    /**
     * A chunk that needs too many reads is divided by this number. The next chunk is twice as large if one has needed
     * at most a quarter of the allowed reads.
     */
    private static final int SHRINK_FACTOR = 4;

    private final MessageScan scan;
    private final Predicate<RecordReader> wanted;
    private final Consumer<String> onDamage;
    private final long fromOffset;
    private long toOffset;
    private long chunkOffsets = FIRST_CHUNK_OFFSETS;

    /**
     * @param toOffset exclusive
     * @param onDamage gets the reason whenever the scan passes over damaged messages
     */
    BackwardScan(
            MessageScan scan,
            long fromOffset,
            long toOffset,
            Predicate<RecordReader> wanted,
            Consumer<String> onDamage) {
        this.scan = scan;
        this.fromOffset = fromOffset;
        this.toOffset = toOffset;
        this.wanted = wanted;
        this.onDamage = onDamage;
    }

    boolean hasMore() {
        return toOffset > fromOffset;
    }

    /** Returns the lowest offset that has been searched. All later messages of the range have been searched too. */
    long searchedFrom() {
        return toOffset;
    }

    /** Searches the next chunk, and returns the offsets of its wanted messages in descending order. */
    List<Long> next() {
        while (true) {
            long size = Math.min(chunkOffsets, toOffset - fromOffset);
            var found = new ArrayList<Long>();
            long at = toOffset - size;
            int reads = 0;
            for (; at < toOffset && (reads < CHUNK_MAX_READS || size == 1); reads++) {
                at = read(at, found);
            }
            if (at >= toOffset) {
                toOffset -= size;
                chunkOffsets = reads <= CHUNK_MAX_READS / SHRINK_FACTOR ? 2 * size : size;
                return found.reversed();
            }
            chunkOffsets = Math.ceilDiv(size, SHRINK_FACTOR);
        }
    }

    private long read(long offset, List<Long> found) {
        try {
            return scan.visitSome(offset, toOffset, message -> {
                if (wanted.test(message)) {
                    found.add(message.offset());
                }
            });
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_DAMAGED
                    && e.details().get("to_offset") instanceof Long end
                    && end > offset) {
                onDamage.accept(e.reason());
                return end;
            }
            throw e;
        }
    }
}
