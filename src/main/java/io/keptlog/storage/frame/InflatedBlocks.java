// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import io.keptlog.domain.HeapBudget;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * The recently inflated blocks of all logs, and the tables of their frames. Without them, reading a block's messages one by one, or by many readers,
 * would inflate it each time. An entry replaces the one in its slot. Thread-safe.
 */
public final class InflatedBlocks {
    private static final int SLOTS_MIN = 16;
    private static final int SLOTS_MAX = 256;

    private final AtomicReferenceArray<BlockTable> tables;
    private final AtomicReferenceArray<Inflated> blocks;

    private record Inflated(FrameHeader header, int block, MemorySegment records) {}

    /** Keeps its share of the heap, and at most 16 MiB. */
    public InflatedBlocks() {
        int slots = Math.clamp(
                HeapBudget.ofNode().bytes(HeapBudget.Share.INFLATED_BLOCKS) / BlockTable.BLOCK_BYTES,
                SLOTS_MIN,
                SLOTS_MAX);
        tables = new AtomicReferenceArray<>(slots);
        blocks = new AtomicReferenceArray<>(slots);
    }

    /** The table of a frame that was found intact as a whole, if it is still here. */
    public @Nullable BlockTable knownTable(FrameHeader header) {
        BlockTable found = tables.get(slot(header, 0));
        return found != null && found.header().equals(header) ? found : null;
    }

    /** @param body its checksum was verified */
    public BlockTable table(FrameHeader header, MemorySegment body) throws DataFormatException {
        BlockTable table = knownTable(header);
        if (table == null) {
            table = BlockTable.read(header, body);
            tables.set(slot(header, 0), table);
        }
        return table;
    }

    /** See {@link BlockTable#inflate}. Readers share the result, and must not change it. */
    public MemorySegment records(BlockTable table, MemorySegment body, int block) throws DataFormatException {
        int slot = slot(table.header(), block);
        Inflated found = blocks.get(slot);
        if (found != null && found.block == block && found.header.equals(table.header())) {
            return found.records;
        }
        MemorySegment records = table.inflate(body, block);
        if (records.byteSize() <= BlockTable.BLOCK_BYTES) {
            blocks.set(slot, new Inflated(table.header(), block, records));
        }
        return records;
    }

    private int slot(FrameHeader header, int block) {
        return Math.floorMod((long) header.bodyCrc() + block, blocks.length());
    }
}
