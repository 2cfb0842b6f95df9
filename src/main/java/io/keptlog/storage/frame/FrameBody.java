// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import static io.keptlog.storage.frame.FrameHeader.HEADER_BYTES;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordLayout;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What a frame stores of a batch: its records as they are, or compressed as {@link BlockTable} describes.
 *
 * @param bytes the batch's own array; if the body is compressed, a new one that is exactly the frame, with the header still empty
 * @param crc CRC32C of the stored bytes
 */
@SuppressWarnings("ArrayRecordComponent")
public record FrameBody(byte[] bytes, int offset, int length, int crc, StoredCompression compression) {
    /** Below this, the table takes about as much as compression saves. */
    private static final int COMPRESSED_MIN_BYTES = 128;

    /**
     * Compresses the batch if it asks for that and its frame gets shorter.
     *
     * @throws IllegalArgumentException a batch to compress does not match its checksum, because it was changed after it was built
     */
    public static FrameBody of(MessageBatch batch) {
        FrameBody compressed =
                batch.compression() == StoredCompression.NONE || batch.bodyLength() < COMPRESSED_MIN_BYTES
                        ? null
                        : compressed(batch, BlockCodec.of(batch.compression()));
        return compressed != null
                ? compressed
                : new FrameBody(
                        batch.bytes(), batch.bodyOffset(), batch.bodyLength(), batch.bodyCrc(), StoredCompression.NONE);
    }

    private record Block(int records, int originalLength, byte[] stored) {}

    private static @Nullable FrameBody compressed(MessageBatch batch, BlockCodec codec) {
        MemorySegment records = MemorySegment.ofArray(batch.bytes()).asSlice(batch.bodyOffset(), batch.bodyLength());
        if (crc(batch.bytes(), batch.bodyOffset(), batch.bodyLength()) != batch.bodyCrc()) {
            throw new IllegalArgumentException("the records were changed after their batch was built");
        }
        if (!codec.works() || !BlockTable.recordsFill(records, batch.count())) {
            return null;
        }
        List<Block> blocks = new ArrayList<>();
        byte[] scratch = {};
        int length = BlockTable.ENTRIES + 1;
        for (int start = 0, end = 0; start < batch.bodyLength(); start = end) {
            int count = 0;
            do {
                end += recordLength(records, end);
                count++;
            } while (end < batch.bodyLength() && end - start + recordLength(records, end) <= BlockTable.BLOCK_BYTES);
            if (end - start > BlockTable.BLOCK_MAX_BYTES) {
                return null;
            }
            int room = codec.bound(end - start);
            scratch = scratch.length < room ? new byte[room] : scratch;
            int stored = codec.compress(batch.bytes(), batch.bodyOffset() + start, end - start, scratch);
            length += BlockTable.ENTRY_BYTES + stored;
            if (FrameHeader.frameLength(length) >= FrameHeader.frameLength(batch.bodyLength())) {
                return null;
            }
            blocks.add(new Block(count, end - start, Arrays.copyOf(scratch, stored)));
        }
        return length < RecordLayout.HEADER_BYTES ? null : joined(batch, blocks, length);
    }

    private static int recordLength(MemorySegment records, int at) {
        return records.get(RecordLayout.U32, at + RecordLayout.LENGTH);
    }

    private static FrameBody joined(MessageBatch batch, List<Block> blocks, int length) {
        var frame = new byte[FrameHeader.frameLength(length)];
        ByteBuffer out = ByteBuffer.wrap(frame).order(ByteOrder.LITTLE_ENDIAN).position(HEADER_BYTES);
        out.putInt(blocks.size()).putInt(batch.bodyLength());
        for (Block block : blocks) {
            out.putInt(block.records)
                    .putInt(block.originalLength)
                    .putInt(block.stored.length)
                    .putInt(crc(block.stored, 0, block.stored.length));
        }
        blocks.forEach(block -> out.put(block.stored));
        out.put(BlockTable.END_MARK);
        return new FrameBody(frame, HEADER_BYTES, length, crc(frame, HEADER_BYTES, length), batch.compression());
    }

    private static int crc(byte[] bytes, int at, int length) {
        var crc = new CRC32C();
        crc.update(bytes, at, length);
        return (int) crc.getValue();
    }
}
