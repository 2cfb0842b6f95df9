// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.OffsetIndex.View;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@code .index} file of a full segment: its {@link SegmentSummary} and its {@link OffsetIndex}. A missing or damaged file is rebuilt
 * from the frames. The first 128 bytes are a {@link ChecksummedFile} block without a seed; the entries have their own checksum:
 *
 * <pre>
 *   0  u32  magic "KLIX"   4  u32  checksum of the bytes from 8 to 128
 *   8  u32  format version, 1
 *  12  u32  number of entries
 *  16  u64  incarnation
 *  24  u64  base offset of the segment
 *  32  u64  end offset
 *  40  u64  end position: byte after the last frame
 *  48  u32  header CRC of the last frame
 *  52  u32  CRC32C of the incarnation (u64), the base offset (u64) and the entries
 *  56  u64  epoch of the last frame
 *  64  u64  append time of the first frame, microseconds since the epoch
 *  72  u64  append time of the last frame
 *  80  u64  bytes that compression has saved in the segment
 *  88       zeros
 * 128       per entry: u32 offset less the segment's base, u32 position (at least 4096), u64 append time
 * </pre>
 */
public final class IndexFile {
    private static final int HEADER_BYTES = 128;
    private static final int ENTRIES_CRC = 52;
    private static final int ENTRY_BYTES = 16;
    private static final int MAGIC = 0x58_49_4C_4B;
    private static final int VERSION = 1;

    private IndexFile() {}

    /** An indexed frame. */
    public record Entry(long offset, long position, long appendTimeMicros) {}

    /** The contents of the file. */
    public record Content(SegmentSummary summary, List<Entry> entries) {
        public Content {
            entries = List.copyOf(entries);
        }
    }

    /** Writes a complete index. On stable storage when this returns. */
    public static void write(FileLayer files, Path path, long incarnation, SegmentSummary summary, OffsetIndex index)
            throws IOException {
        View view = index.withHead();
        int count = view.count();
        MemorySegment bytes = ChecksummedFile.allocate(HEADER_BYTES + (long) ENTRY_BYTES * count);
        ByteBuffer entries = entries(bytes);
        for (int i = 0; i < count; i++) {
            entries.putInt(view.relativeOffsets()[i])
                    .putInt(view.positions()[i])
                    .putLong(view.timesMicros()[i]);
        }
        MemorySegment header = bytes.asSlice(0, HEADER_BYTES);
        ChecksummedFile.content(header)
                .putInt(VERSION)
                .putInt(count)
                .putLong(incarnation)
                .putLong(summary.baseOffset())
                .putLong(summary.endOffset())
                .putLong(summary.endPosition())
                .putInt(summary.end().lastHeaderCrc())
                .putInt(entriesCrc(bytes, incarnation, summary.baseOffset()))
                .putLong(summary.end().epoch())
                .putLong(summary.firstAppendTimeMicros())
                .putLong(summary.end().lastAppendTimeMicros())
                .putLong(summary.savedBytes());
        ChecksummedFile.seal(header, MAGIC);
        DurableFiles.replace(files, path, bytes);
    }

    /**
     * Reads the first 128 bytes and the file's size only; {@link #load} checks the entries.
     *
     * @return null when the file is missing, damaged or of another segment or incarnation
     */
    public static @Nullable SegmentSummary summary(FileLayer files, Path path, long incarnation, long baseOffset)
            throws IOException {
        if (!files.exists(path)) {
            return null;
        }
        try (StoreFile file = files.open(path, FileLayer.Mode.READ)) {
            MemorySegment bytes = ChecksummedFile.allocate(HEADER_BYTES);
            return file.read(bytes, 0) < HEADER_BYTES ? null : summary(bytes, file.size(), incarnation, baseOffset);
        }
    }

    /**
     * Reads the whole index.
     *
     * @return null when the file is missing, damaged or of another segment or incarnation
     */
    public static @Nullable Content read(FileLayer files, Path path, long incarnation, long baseOffset)
            throws IOException {
        MemorySegment bytes = ChecksummedFile.read(files, path, HEADER_BYTES, Integer.MAX_VALUE - 8);
        SegmentSummary summary = bytes == null
                ? null
                : summary(bytes.asSlice(0, HEADER_BYTES), bytes.byteSize(), incarnation, baseOffset);
        if (bytes == null
                || summary == null
                || bytes.get(ChecksummedFile.U32, ENTRIES_CRC) != entriesCrc(bytes, incarnation, baseOffset)) {
            return null;
        }
        ByteBuffer in = entries(bytes);
        List<Entry> entries = new ArrayList<>();
        while (in.hasRemaining()) {
            entries.add(new Entry(
                    baseOffset + Integer.toUnsignedLong(in.getInt()),
                    Integer.toUnsignedLong(in.getInt()),
                    in.getLong()));
        }
        return new Content(summary, entries);
    }

    /**
     * Reads the whole index into memory.
     *
     * @return null when the file is missing or damaged, does not belong to {@code expected}, or has entries out of order
     */
    public static @Nullable OffsetIndex load(FileLayer files, Path path, long incarnation, SegmentSummary expected)
            throws IOException {
        Content found = read(files, path, incarnation, expected.baseOffset());
        if (found == null || !found.summary.equals(expected)) {
            return null;
        }
        var index = new OffsetIndex(expected.baseOffset());
        long lastOffset = expected.baseOffset() - 1;
        long lastPosition = SegmentHeader.FIRST_FRAME_POSITION - 1;
        for (Entry entry : found.entries) {
            if (entry.offset <= lastOffset
                    || entry.position <= lastPosition
                    || entry.position >= expected.endPosition()
                    || entry.offset >= expected.endOffset()) {
                return null;
            }
            index.note(entry.offset, entry.position, entry.appendTimeMicros);
            lastOffset = entry.offset;
            lastPosition = entry.position;
        }
        return index;
    }

    private static @Nullable SegmentSummary summary(
            MemorySegment bytes, long fileSize, long incarnation, long baseOffset) {
        if (!ChecksummedFile.isValid(bytes, MAGIC)) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(bytes);
        int version = in.getInt();
        int count = in.getInt();
        if (version != VERSION
                || count < 0
                || fileSize != HEADER_BYTES + (long) count * ENTRY_BYTES
                || in.getLong() != incarnation
                || in.getLong() != baseOffset) {
            return null;
        }
        long endOffset = in.getLong();
        long endPosition = in.getLong();
        int lastHeaderCrc = in.getInt();
        int _ = in.getInt();
        long epoch = in.getLong();
        long firstTime = in.getLong();
        var end = new FrameChain(endOffset, lastHeaderCrc, epoch, in.getLong());
        try {
            return new SegmentSummary(baseOffset, endPosition, firstTime, end, in.getLong());
        } catch (IllegalArgumentException impossible) {
            return null;
        }
    }

    private static ByteBuffer entries(MemorySegment bytes) {
        return bytes.asSlice(HEADER_BYTES).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    private static int entriesCrc(MemorySegment bytes, long incarnation, long baseOffset) {
        return ChecksummedFile.crc(bytes.asSlice(HEADER_BYTES), incarnation, baseOffset);
    }
}
