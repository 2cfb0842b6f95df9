// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.function.BiConsumer;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;
import java.util.zip.DataFormatException;

/**
 * Splits a frame that is too large for a cluster into smaller, uncompressed frames. The result is always the same, so
 * that a resumed restore can compare it with what was written. Each frame has its part of the producer's sequence, and
 * the first has the idempotency key.
 */
final class FrameSplitter {
    private static final int PART_BYTES = 1 << 20;

    private final FrameHeader whole;
    private final int maxBytes;
    private final BiConsumer<FrameHeader, MemorySegment> parts;
    private final LongConsumer tooLarge;

    private FrameSplitter(
            FrameHeader whole, int maxBytes, BiConsumer<FrameHeader, MemorySegment> parts, LongConsumer tooLarge) {
        this.whole = whole;
        this.maxBytes = maxBytes;
        this.parts = parts;
        this.tooLarge = tooLarge;
    }

    /**
     * Splits a frame if it is larger than {@code maxBytes}.
     *
     * @param frame its checksums must have been verified
     * @param parts receives the header and body of each resulting frame, or those of the original if it fits
     * @param tooLarge gets the offset of each message that fits into no frame, and is left out
     */
    static void split(
            FrameHeader header,
            MemorySegment frame,
            int maxBytes,
            BiConsumer<FrameHeader, MemorySegment> parts,
            LongConsumer tooLarge) {
        MemorySegment body = header.body(frame);
        if (header.frameLength() <= maxBytes) {
            parts.accept(header, body);
            return;
        }
        var splitter = new FrameSplitter(header, maxBytes, parts, tooLarge);
        if (header.compression() == StoredCompression.NONE) {
            splitter.split(body, header.baseOffset());
            return;
        }
        try {
            BlockTable table = BlockTable.read(header, body);
            for (int block = 0; block < table.blocks(); block++) {
                splitter.split(table.inflate(body, block), table.firstOffset(block));
            }
        } catch (DataFormatException e) {
            throw new IllegalStateException(
                    "The batch at offset " + header.baseOffset() + " cannot be split: " + e.getMessage() + ".", e);
        }
    }

    private void split(MemorySegment records, long firstOffset) {
        long offset = firstOffset;
        for (long from = 0, to = 0; from < records.byteSize(); from = to) {
            int count = 0;
            do {
                to += length(records, to);
                count++;
            } while (to < records.byteSize() && to - from + length(records, to) <= PART_BYTES);
            if (FrameHeader.frameLength((int) (to - from)) > maxBytes) {
                tooLarge.accept(offset);
            } else {
                MemorySegment body = records.asSlice(from, to - from);
                parts.accept(header(body, offset, count), body);
            }
            offset += count;
        }
    }

    private static int length(MemorySegment records, long at) {
        int length = records.get(RecordLayout.U32, at + RecordLayout.LENGTH);
        if (length < RecordLayout.HEADER_BYTES) {
            throw new IllegalStateException("A message in the archive has the length " + length + ".");
        }
        return length;
    }

    private FrameHeader header(MemorySegment body, long offset, int count) {
        var crc = new CRC32C();
        crc.update(body.asByteBuffer());
        long before = offset - whole.baseOffset();
        ProducerStamp producer = whole.producer();
        return new FrameHeader(
                (int) body.byteSize(),
                (int) crc.getValue(),
                offset,
                whole.appendTimeMicros(),
                count,
                whole.incarnation(),
                whole.epoch(),
                whole.previous(),
                whole.stableOffset(),
                producer == null
                        ? null
                        : new ProducerStamp(producer.producerId(), producer.epoch(), producer.sequence() + before),
                false,
                before == 0 ? whole.idempotencyKey() : null,
                StoredCompression.NONE,
                whole.schedule());
    }
}
