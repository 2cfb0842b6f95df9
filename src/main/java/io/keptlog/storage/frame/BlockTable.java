// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import static io.keptlog.storage.frame.FrameHeader.U32;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Slice.StoredBlock;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.zip.DataFormatException;

/**
 * The table at the start of a compressed body. Blocks hold whole records and are compressed one by one, so that a reader of one message inflates only
 * one block. Immutable. The body is:
 *
 * <pre>
 * 0  u32  number of blocks
 * 4  u32  original length: bytes of all records
 * 8       per block: u32 records, u32 original length, u32 stored length, u32 CRC32C of the stored bytes
 *         the blocks
 *    u8   0xFF, because recovery cannot tell a zero at the end of a frame from a byte that was never written
 * </pre>
 */
public final class BlockTable {
    /** A block with several records has at most this many bytes. */
    static final int BLOCK_BYTES = 64 << 10;

    /** A larger record is a block of its own, up to this size. A batch with a still larger one is not compressed. */
    static final int BLOCK_MAX_BYTES = 5 << 20;

    static final int ORIGINAL_LENGTH = 4;
    static final int ENTRIES = 8;
    static final int ENTRY_BYTES = 16;
    static final byte END_MARK = (byte) 0xFF;

    private final FrameHeader header;

    // These three have one more element, for the end of the last block.
    private final int[] firstRecords;
    private final int[] originalStarts;
    private final int[] storedStarts;
    private final int[] checksums;

    private BlockTable(FrameHeader header, int blocks) {
        this.header = header;
        this.firstRecords = new int[blocks + 1];
        this.originalStarts = new int[blocks + 1];
        this.storedStarts = new int[blocks + 1];
        this.checksums = new int[blocks];
    }

    /**
     * Checks every size, and inflates nothing.
     *
     * @param body of a compressed frame, whose checksum was verified
     * @throws DataFormatException the table does not fit the frame
     */
    public static BlockTable read(FrameHeader header, MemorySegment body) throws DataFormatException {
        int blocks = body.get(U32, 0);
        long blocksEnd = body.byteSize() - 1;
        require(blocks >= 1 && ENTRIES + (long) blocks * ENTRY_BYTES < blocksEnd);
        var table = new BlockTable(header, blocks);
        table.storedStarts[0] = ENTRIES + blocks * ENTRY_BYTES;
        for (int i = 0; i < blocks; i++) {
            long at = ENTRIES + (long) i * ENTRY_BYTES;
            int records = body.get(U32, at);
            int original = body.get(U32, at + 4);
            int stored = body.get(U32, at + 8);
            require(records >= 1 && original >= (long) records * RecordLayout.HEADER_BYTES);
            require(original <= (records == 1 ? BLOCK_MAX_BYTES : BLOCK_BYTES));
            require(original <= Integer.MAX_VALUE - table.originalStarts[i]);
            require(stored >= 1 && stored <= blocksEnd - table.storedStarts[i]);
            table.firstRecords[i + 1] = table.firstRecords[i] + records;
            table.originalStarts[i + 1] = table.originalStarts[i] + original;
            table.storedStarts[i + 1] = table.storedStarts[i] + stored;
            table.checksums[i] = body.get(U32, at + 12);
        }
        require(table.firstRecords[blocks] == header.count()
                && table.originalStarts[blocks] == body.get(U32, ORIGINAL_LENGTH)
                && table.storedStarts[blocks] == blocksEnd);
        return table;
    }

    private static void require(boolean fits) throws DataFormatException {
        if (!fits) {
            throw new DataFormatException("its blocks do not fit their frame");
        }
    }

    /**
     * How much longer the frame would be without compression, in bytes.
     *
     * @param frame begins with the header; its body's checksum was verified
     */
    public static long savedBytes(FrameHeader header, MemorySegment frame) {
        if (header.compression() == StoredCompression.NONE) {
            return 0;
        }
        long original = Integer.toUnsignedLong(frame.get(U32, FrameHeader.HEADER_BYTES + ORIGINAL_LENGTH));
        long padded = (original + FrameHeader.ALIGNMENT_BYTES - 1) & -FrameHeader.ALIGNMENT_BYTES;
        return Math.max(0, FrameHeader.HEADER_BYTES + padded - header.frameLength());
    }

    FrameHeader header() {
        return header;
    }

    public int blocks() {
        return checksums.length;
    }

    /** The block that holds the message with this offset. */
    public int blockOf(long offset) {
        int found = Arrays.binarySearch(firstRecords, Math.toIntExact(offset - header.baseOffset()));
        return found >= 0 ? found : -found - 2;
    }

    public long firstOffset(int block) {
        return header.baseOffset() + firstRecords[block];
    }

    public int records(int block) {
        return firstRecords[block + 1] - firstRecords[block];
    }

    public int originalLength(int block) {
        return originalStarts[block + 1] - originalStarts[block];
    }

    /** Where the block begins in the body. */
    public int storedStart(int block) {
        return storedStarts[block];
    }

    public MemorySegment stored(MemorySegment body, int block) {
        return body.asSlice(storedStarts[block], storedStarts[block + 1] - storedStarts[block]);
    }

    /** CRC32C of the block's stored bytes. */
    public int checksum(int block) {
        return checksums[block];
    }

    /**
     * Returns the records of a block, whose lengths are checked.
     *
     * @throws DataFormatException the block does not hold what the table says
     */
    public MemorySegment inflate(MemorySegment body, int block) throws DataFormatException {
        var records = new byte[originalLength(block)];
        // A copy, because a failed disk read of a mapped file inside native code would kill the process.
        byte[] stored = stored(body, block).toArray(ValueLayout.JAVA_BYTE);
        int length = BlockCodec.of(header.compression()).inflate(stored, records);
        MemorySegment inflated = MemorySegment.ofArray(records);
        if (length != records.length || !recordsFill(inflated, records(block))) {
            throw new DataFormatException("its records do not fill their frame");
        }
        return inflated;
    }

    /** Whether the body of a frame, compressed or not, consists of as many records as its header says. Without its library, only the table is checked. */
    public static boolean recordsFill(FrameHeader header, MemorySegment body) {
        if (header.compression() == StoredCompression.NONE) {
            return recordsFill(body, header.count());
        }
        try {
            BlockTable table = read(header, body);
            int blocks = BlockCodec.of(header.compression()).works() ? table.blocks() : 0;
            for (int block = 0; block < blocks; block++) {
                table.inflate(body, block);
            }
            return true;
        } catch (DataFormatException malformed) {
            return false;
        }
    }

    static boolean recordsFill(MemorySegment records, int count) {
        long end = records.byteSize();
        long at = 0;
        for (int i = 0; i < count; i++) {
            if (end - at < RecordLayout.HEADER_BYTES) {
                return false;
            }
            int length = records.get(U32, at + RecordLayout.LENGTH);
            if (length < RecordLayout.HEADER_BYTES || length > end - at) {
                return false;
            }
            at += length;
        }
        return at == end;
    }

    /** A block as it is stored, for a client that inflates it itself. It does not keep a frame on the heap alive. */
    public StoredBlock asStored(MemorySegment body, int block) {
        MemorySegment slice = stored(body, block);
        MemorySegment bytes = slice.isNative() ? slice : MemorySegment.ofArray(slice.toArray(ValueLayout.JAVA_BYTE));
        return new StoredBlock(header.compression(), bytes, firstOffset(block), originalLength(block));
    }
}
