// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalFile.Mark;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Encoding and checking of headers, slots and frames; the layout is drawn in the package description. */
final class JournalLayout {
    static final int VERSION = 1;
    static final int PAGE_BYTES = 4096;
    static final int SECTOR_BYTES = 512;
    static final int FRAMES_AT = 3 * PAGE_BYTES;
    static final int FRAME_HEADER_BYTES = 32;
    static final int BLOCK_BYTES = 32;
    private static final int FRAME_MAGIC = 0x4D52_464A; // "JFRM"
    private static final int HEADER_MAGIC = 0x4C4E_4A4B; // "KJNL"
    private static final int SLOT_MAGIC = 0x544F_4C53; // "SLOT"
    /** With any digits: see {@link LocalizedNames}. */
    private static final Pattern NAME = Pattern.compile("(\\p{Nd}{20})\\.(journal|previous)");

    private JournalLayout() {}

    record Header(long generation, long id) {}

    static String fileName(long generation) {
        return String.format(Locale.ROOT, "%020d.journal", generation);
    }

    /** The name of a generation once a newer one is durable. */
    static String previousName(long generation) {
        return String.format(Locale.ROOT, "%020d.previous", generation);
    }

    static boolean isPrevious(Path file) {
        return String.valueOf(file.getFileName()).endsWith(".previous");
    }

    /** The generation of a journal file's name, −1 for any other name. */
    static long generation(Path file) {
        return generation(String.valueOf(file.getFileName()));
    }

    static long generation(String fileName) {
        var matcher = NAME.matcher(fileName);
        return matcher.matches() ? parse(matcher.group(1)) : -1;
    }

    private static long parse(String digits) {
        try {
            return Long.parseLong(digits);
        } catch (NumberFormatException tooLarge) {
            return -1;
        }
    }

    static MemorySegment header(long generation, long id) {
        MemorySegment block = ChecksummedFile.allocate(BLOCK_BYTES);
        ChecksummedFile.content(block)
                .putInt(VERSION)
                .putInt(0)
                .putLong(generation)
                .putLong(id);
        return ChecksummedFile.seal(block, HEADER_MAGIC, 0, 0);
    }

    static @Nullable Header header(MemorySegment block) {
        ByteBuffer content = content(block, BLOCK_BYTES, HEADER_MAGIC, 0, 0);
        return content == null || content.getInt() != VERSION
                ? null
                : new Header(content.getLong(8), content.getLong(16));
    }

    static MemorySegment slot(long id, long sequence, Mark stable) {
        MemorySegment block = ChecksummedFile.allocate(BLOCK_BYTES);
        ChecksummedFile.content(block)
                .putLong(sequence)
                .putLong(stable.frames())
                .putLong(stable.position());
        return ChecksummedFile.seal(block, SLOT_MAGIC, id, 0);
    }

    /** How many frames were on stable storage according to this slot; 0 when it is not valid. */
    static long slotFrames(long id, MemorySegment block) {
        ByteBuffer content = content(block, BLOCK_BYTES, SLOT_MAGIC, id, 0);
        return content == null ? 0 : content.getLong(8);
    }

    /** The content of a valid block, or null. The seed prevents that a block of another file or place is accepted. */
    private static @Nullable ByteBuffer content(MemorySegment block, long length, int magic, long id, long position) {
        return block.byteSize() == length && ChecksummedFile.isValid(block, magic, id, position)
                ? ChecksummedFile.content(block)
                : null;
    }

    static int frameBytes(int payloadBytes) {
        return Math.addExact(FRAME_HEADER_BYTES, payloadBytes + 7) & ~7;
    }

    static MemorySegment frames(
            long id, long position, Frame.Kind kind, long firstIndex, long stable, List<byte[]> payloads) {
        int length = 0;
        for (byte[] payload : payloads) {
            length = Math.addExact(length, frameBytes(payload.length));
        }
        MemorySegment frames = ChecksummedFile.allocate(length);
        long at = 0;
        long index = firstIndex;
        for (byte[] payload : payloads) {
            MemorySegment frame = frames.asSlice(at, FRAME_HEADER_BYTES + payload.length);
            ChecksummedFile.content(frame)
                    .putInt(payload.length)
                    .putInt(kind.number())
                    .putLong(index++)
                    .putLong(stable)
                    .put(payload);
            ChecksummedFile.seal(frame, FRAME_MAGIC, id, position + at);
            at += frameBytes(payload.length);
        }
        return frames;
    }

    /** Returns the frame that consists of these bytes without its padding, or null if it is not valid at this position. */
    static @Nullable Frame frame(long id, long position, MemorySegment bytes) {
        int length = plausibleLength(bytes, bytes.byteSize());
        ByteBuffer content =
                length < 0 ? null : content(bytes, FRAME_HEADER_BYTES + (long) length, FRAME_MAGIC, id, position);
        Frame.Kind kind = content == null ? null : Frame.Kind.of(content.getInt(4));
        if (content == null || kind == null) {
            return null;
        }
        byte[] payload = new byte[length];
        content.get(FRAME_HEADER_BYTES - ChecksummedFile.CONTENT_AT, payload);
        return new Frame(kind, content.getLong(8), content.getLong(16), payload);
    }

    /**
     * Returns the payload length in this frame header, or −1 if the header is not plausible.
     *
     * @param leftBytes the bytes from the beginning of the header to the end of the file
     */
    static int plausibleLength(MemorySegment header, long leftBytes) {
        if (header.byteSize() < FRAME_HEADER_BYTES || header.get(ChecksummedFile.U32, 0) != FRAME_MAGIC) {
            return -1;
        }
        int length = header.get(ChecksummedFile.U32, ChecksummedFile.CONTENT_AT);
        long max = Math.min(leftBytes - FRAME_HEADER_BYTES, JournalFile.JOURNAL_RECORD_MAX_BYTES);
        return length >= 0 && length <= max ? length : -1;
    }
}
