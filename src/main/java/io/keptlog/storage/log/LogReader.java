// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static io.keptlog.storage.frame.FrameHeader.HEADER_BYTES;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.domain.message.Slice.StoredBlock;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.frame.InflatedBlocks;
import io.keptlog.storage.log.VerifiedFrames.Blocks;
import io.keptlog.storage.log.format.OffsetIndex;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.zip.CRC32C;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * One read of a log: starts at the nearest frame that the index knows, checks each frame, and collects records until a limit is reached.
 * Used once, by one thread; takes no lock that an append takes.
 * <p>The checksum of a frame is verified each time it is read, because the page cache may have read the frame again from a disk that has
 * damaged it since. A read of a part of a large frame verifies only that part, see {@link Blocks}.
 * <p>The collected records point into mapped files, which stay mapped until {@link #unpin}, or into inflated blocks, which count against the
 * log's share of memory until then. Lengths and positions in bytes.
 */
final class LogReader {
    /** A read of messages that checks more than this needs a permit. There are as many permits as cores. */
    private static final int READ_SHORT_BYTES = 64 << 10;
    /** A read that has waited this long for a permit continues without one. */
    private static final int PERMIT_WAIT_MAX_MILLIS = 1_000;

    /** How long a read waits for the memory to inflate its first block. */
    private static final int INFLATE_WAIT_MAX_MILLIS = 1_000;

    private static final int SMALLEST_PAGE_BYTES = 4096;

    private final ColdReads coldReads;
    private final Semaphore longReads;
    private final VerifiedFrames verifiedFrames;
    private final InflatedBlocks inflatedBlocks;
    private final SharedBytes.Share inflatedMemory;
    private final long incarnation;
    private final List<LogSegment> segments;
    private final Tail bound;
    private final int maxMessages;
    private final long maxBytes;

    private final List<RecordRun> runs = new ArrayList<>();
    private final List<Mapping> pins = new ArrayList<>();
    private long expected;
    private int count;
    private long bytes;
    private long checkedBytes;
    private long inflatedBytes;
    private @Nullable Gap gap;
    private boolean full;
    /** The block whose records are being taken. */
    private @Nullable StoredBlock inflatedFrom;

    /** @param bound reads only frames before it */
    LogReader(
            LogContext context,
            SharedBytes.Share inflatedMemory,
            long incarnation,
            List<LogSegment> segments,
            Tail bound,
            int maxMessages,
            long maxBytes) {
        this.coldReads = context.coldReads();
        this.longReads = context.longReads();
        this.verifiedFrames = context.verifiedFrames();
        this.inflatedBlocks = context.inflatedBlocks();
        this.inflatedMemory = inflatedMemory;
        this.incarnation = incarnation;
        this.segments = segments;
        this.bound = bound;
        this.maxMessages = maxMessages;
        this.maxBytes = maxBytes;
    }

    List<RecordRun> runs() {
        return List.copyOf(runs);
    }

    int count() {
        return count;
    }

    /** The lost messages that a repair left out at the start of this read, or null. */
    @Nullable
    Gap gap() {
        return gap;
    }

    /** Offset of the first collected message, or of the next message when none was collected. */
    long startOffset() {
        return expected - count;
    }

    /** Lets the files be unmapped. May be repeated, by any thread. */
    synchronized void unpin() {
        pins.forEach(Mapping::release);
        pins.clear();
        if (inflatedBytes > 0) {
            inflatedMemory.giveBack(inflatedBytes);
            inflatedBytes = 0;
        }
    }

    /**
     * Collects messages from this offset on. It must lie in the segments and before the bound.
     *
     * @throws DamagedException at the first damage; the messages before it were collected
     * @throws NoSuchFileException a segment was deleted meanwhile; the messages before it were collected
     */
    void collect(long from) throws DamagedException, NoSuchFileException, NoDescriptorException {
        expected = from;
        int i = OffsetIndex.countWhile(segments.size(), k -> segments.get(k).baseOffset() <= from) - 1;
        while (i < segments.size() && expected < bound.endOffset() && !full()) {
            LogSegment segment = segments.get(i);
            try {
                collect(segment, end(segment));
            } catch (NoSuchFileException | NoDescriptorException e) {
                throw e;
            } catch (IOException | InternalError e) {
                // The JVM reports a failed disk read of a mapping as an InternalError.
                throw new DamagedException(expected, endOffset(segment), "it cannot be read from the disk", e);
            }
            i++;
        }
    }

    private boolean full() {
        return full || count >= maxMessages || (count > 0 && bytes >= maxBytes);
    }

    /** Byte after the last frame to read in this segment. */
    private long end(LogSegment segment) {
        var sealed = segment.sealed();
        return segment == bound.segment() || sealed == null ? bound.position() : sealed.endPosition();
    }

    private long endOffset(LogSegment segment) {
        var sealed = segment.sealed();
        return segment == bound.segment() || sealed == null ? bound.endOffset() : sealed.endOffset();
    }

    private void collect(LogSegment segment, long end) throws IOException, DamagedException {
        Mapping mapping = segment.pin(end);
        pins.add(mapping);
        MemorySegment memory = mapping.memory();
        long position = segment.index().floorPosition(expected);
        var pages = coldReads.pages(mapping, end);
        while (position < end && !full()) {
            pages.require(position, HEADER_BYTES);
            FrameHeader header = header(memory, position, end, segment);
            if (header.baseOffset() > expected) {
                if (count > 0) {
                    full = true; // Messages must be consecutive: the next read begins in the gap and reports it.
                    return;
                }
                gap = new Gap(expected, header.baseOffset(), Gap.Reason.DAMAGE);
                expected = header.baseOffset();
            }
            if (header.endOffset() > expected) {
                take(memory, position, header, pages);
            }
            position += header.frameLength();
        }
    }

    private FrameHeader header(MemorySegment memory, long position, long end, LogSegment segment)
            throws DamagedException {
        FrameHeader header =
                position + HEADER_BYTES <= end ? FrameHeader.read(memory, position, position, incarnation) : null;
        if (header == null
                || position + header.frameLength() > end
                || (header.baseOffset() > expected && !header.afterGap())) {
            throw new DamagedException(expected, endOffset(segment), "the header of a frame is damaged", null);
        }
        return header;
    }

    private void take(MemorySegment memory, long position, FrameHeader header, ColdReads.Pages pages)
            throws DamagedException, IOException {
        long bodyPosition = position + HEADER_BYTES;
        MemorySegment body = memory.asSlice(bodyPosition, header.bodyLength());
        if (header.compression() != StoredCompression.NONE) {
            takeBlocks(body, bodyPosition, header, pages);
            return;
        }
        int skip = (int) (expected - header.baseOffset());
        int wanted = Math.min(header.count() - skip, maxMessages - count);
        if (header.bodyLength() >= Blocks.FRAME_MIN_BYTES && wanted < header.count()) {
            Blocks blocks = verifyPart(body, bodyPosition, header, pages, skip, wanted);
            int first = skip / blocks.recordsEach();
            takePart(body, header, header.count(), skip, first * blocks.recordsEach(), blocks.starts()[first]);
            return;
        }
        pages.require(bodyPosition, header.bodyLength());
        verify(body, header.bodyCrc(), header);
        if (wanted == header.count() && bytes + header.bodyLength() <= maxBytes) {
            add(body, header, 0, header.count());
            return;
        }
        takePart(body, header, header.count(), skip, 0, 0);
    }

    /** Verifies at least the wanted records of a large frame. */
    private Blocks verifyPart(
            MemorySegment body, long bodyPosition, FrameHeader header, ColdReads.Pages pages, int skip, int wanted)
            throws DamagedException, IOException {
        Blocks known = verifiedFrames.find(header);
        if (known != null) {
            int first = skip / known.recordsEach();
            int end = Math.ceilDiv(skip + wanted, known.recordsEach());
            MemorySegment part = known.bytes(body, first, end);
            pages.require(bodyPosition + known.starts()[first], part.byteSize());
            verify(part, known.checksums()[end], header, stored -> known.continueChecksum(first, stored));
            return known;
        }
        int recordsEach =
                Math.ceilDiv(header.count(), Math.min(Blocks.COUNT_MAX, header.bodyLength() / Blocks.MIN_BYTES));
        int places = Math.ceilDiv(header.count(), recordsEach) + 1;
        var blocks = new Blocks(header, recordsEach, new int[places], new int[places]);
        pages.require(bodyPosition, header.bodyLength());
        verify(body, header.bodyCrc(), header, stored -> divide(stored, blocks));
        verifiedFrames.add(blocks);
        return blocks;
    }

    /** The first read of a compressed frame verifies all of it. Later ones verify only the blocks that they take. */
    private void takeBlocks(MemorySegment body, long bodyPosition, FrameHeader header, ColdReads.Pages pages)
            throws DamagedException, IOException {
        try {
            BlockTable table = inflatedBlocks.knownTable(header);
            boolean verified = table == null;
            if (table == null) {
                pages.require(bodyPosition, header.bodyLength());
                verify(body, header.bodyCrc(), header);
                table = inflatedBlocks.table(header, body);
            }
            for (int block = table.blockOf(expected); block < table.blocks() && !full(); block++) {
                if (!reserve(table.originalLength(block))) {
                    full = true;
                    return;
                }
                if (!verified) {
                    MemorySegment stored = table.stored(body, block);
                    pages.require(bodyPosition + table.storedStart(block), stored.byteSize());
                    verify(stored, table.checksum(block), header);
                }
                int first = (int) (table.firstOffset(block) - header.baseOffset());
                int skip = (int) (expected - header.baseOffset());
                inflatedFrom = table.asStored(body, block);
                takePart(inflate(table, body, block), header, first + table.records(block), skip, first, 0);
            }
        } catch (DataFormatException e) {
            throw new DamagedException(expected, header.endOffset(), String.valueOf(e.getMessage()), e);
        } finally {
            inflatedFrom = null;
        }
    }

    /** Without memory, a read that has messages ends, and one that has none waits. */
    private boolean reserve(int length) {
        if (count > 0 && !inflatedMemory.tryTakeHalf(length)) {
            return false;
        }
        if (count == 0 && !inflatedMemory.take(length, Deadline.inMillis(INFLATE_WAIT_MAX_MILLIS))) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The server has no memory left to inflate messages; retry in 1 s.", 1);
        }
        inflatedBytes += length;
        return true;
    }

    private MemorySegment inflate(BlockTable table, MemorySegment body, int block) throws DataFormatException {
        boolean hasPermit = acquirePermit(table.originalLength(block));
        try {
            return inflatedBlocks.records(table, body, block);
        } finally {
            if (hasPermit) {
                longReads.release();
            }
        }
    }

    private interface Checksum {
        int of(MemorySegment stored) throws DamagedException;
    }

    private void verify(MemorySegment stored, int expectedChecksum, FrameHeader header) throws DamagedException {
        verify(stored, expectedChecksum, header, LogReader::checksum);
    }

    private void verify(MemorySegment stored, int expectedChecksum, FrameHeader header, Checksum checksum)
            throws DamagedException {
        boolean hasPermit = acquirePermit(stored.byteSize());
        try {
            readPages(stored);
            if (checksum.of(stored) != expectedChecksum) {
                throw damaged(header, "the checksum of a frame is wrong");
            }
        } finally {
            if (hasPermit) {
                longReads.release();
            }
        }
    }

    private DamagedException damaged(FrameHeader header, String reason) {
        return new DamagedException(Math.max(expected, header.baseOffset()), header.endOffset(), reason, null);
    }

    /** Long reads need a permit, so that some carriers of virtual threads stay free for everybody else. */
    private boolean acquirePermit(long moreBytes) {
        checkedBytes += moreBytes;
        return checkedBytes > READ_SHORT_BYTES
                && Deadline.inMillis(PERMIT_WAIT_MAX_MILLIS).tryAcquire(longReads);
    }

    private static int checksum(MemorySegment stored) {
        var crc = new CRC32C();
        crc.update(stored.asByteBuffer());
        return (int) crc.getValue();
    }

    /** Fills in the blocks of a body, and returns the checksum of its records. */
    private int divide(MemorySegment body, Blocks blocks) throws DamagedException {
        var crc = new CRC32C();
        ByteBuffer rest = body.asByteBuffer();
        ByteBuffer numbers = numbersOf(body);
        int at = 0;
        int record = 0;
        for (int block = 1; block < blocks.starts().length; block++) {
            for (int end = Math.min(blocks.header().count(), record + blocks.recordsEach()); record < end; record++) {
                at += (int) recordLength(numbers, at, blocks.header());
            }
            crc.update(rest.limit(at));
            blocks.starts()[block] = at;
            blocks.checksums()[block] = (int) crc.getValue();
        }
        return (int) crc.getValue();
    }

    /**
     * Reads a byte of each page of the body. If the disk cannot read the page, the JVM turns the signal into an InternalError here, while it
     * would kill the process inside the checksum's machine code.
     */
    private static void readPages(MemorySegment bytes) {
        int sum = bytes.get(ValueLayout.JAVA_BYTE, bytes.byteSize() - 1);
        for (long i = 0; i < bytes.byteSize(); i += SMALLEST_PAGE_BYTES) {
            sum += bytes.get(ValueLayout.JAVA_BYTE, i);
        }
        if (sum == Integer.MIN_VALUE) {
            // Unreachable, but the compiler does not know that, so it cannot drop the reads.
            throw new IllegalStateException("impossible");
        }
    }

    /**
     * @param end the record of the frame before which {@code body} ends
     * @param known a record at or before {@code skip}, which begins at {@code knownAt}
     */
    private void takePart(MemorySegment body, FrameHeader header, int end, int skip, int known, long knownAt)
            throws DamagedException {
        ByteBuffer numbers = numbersOf(body);
        long at = knownAt;
        for (int i = known; i < skip; i++) {
            at += recordLength(numbers, at, header);
        }
        long from = at;
        int taken = 0;
        long left = maxBytes - bytes;
        while (skip + taken < end && count + taken < maxMessages && (at - from < left || (count == 0 && taken == 0))) {
            at += recordLength(numbers, at, header);
            taken++;
        }
        if (taken > 0) {
            add(body.asSlice(from, at - from), header, skip, taken);
        }
    }

    /** Until the optimising compiler has got to a loop, it reads a buffer several times as fast as a segment. */
    private static ByteBuffer numbersOf(MemorySegment body) {
        return body.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** A length that does not fit is never followed, even if the checksum is right. */
    private long recordLength(ByteBuffer body, long at, FrameHeader header) throws DamagedException {
        long left = body.limit() - at;
        long length = left < RecordLayout.HEADER_BYTES
                ? -1
                : Integer.toUnsignedLong(body.getInt((int) at + RecordLayout.LENGTH));
        if (length < RecordLayout.HEADER_BYTES || length > left) {
            throw damaged(header, "its records do not fill their frame");
        }
        return length;
    }

    private void add(MemorySegment records, FrameHeader header, int skip, int taken) {
        long first = header.baseOffset() + skip;
        runs.add(new RecordRun(records, first, taken, header.appendTimeMicros(), header.epoch(), inflatedFrom));
        expected = first + taken;
        count += taken;
        bytes += records.byteSize();
    }

    /**
     * Offset of the first message appended at or after the time, or the bound's end.
     *
     * @param timestampMicros unsigned
     */
    long offsetAt(long timestampMicros) throws DamagedException, NoSuchFileException, NoDescriptorException {
        int i = 0;
        // The last segment that begins before the time; the first such message is in it or begins the next one.
        for (int k = 1; k < segments.size(); k++) {
            long first = segments.get(k).firstAppendTimeMicros();
            if (first == 0 || Long.compareUnsigned(first, timestampMicros) >= 0) {
                break;
            }
            i = k;
        }
        LogSegment segment = segments.get(i);
        expected = segment.baseOffset();
        if (expected >= bound.endOffset()) {
            return bound.endOffset();
        }
        try {
            return offsetAt(segment, timestampMicros);
        } catch (NoSuchFileException | NoDescriptorException e) {
            throw e;
        } catch (IOException | InternalError e) {
            throw new DamagedException(expected, endOffset(segment), "it cannot be read from the disk", e);
        }
    }

    private long offsetAt(LogSegment segment, long timestampMicros) throws IOException, DamagedException {
        long end = end(segment);
        Mapping mapping = segment.pin(end);
        try {
            MemorySegment memory = mapping.memory();
            long position = segment.index().positionBefore(timestampMicros);
            var pages = coldReads.pages(mapping, end);
            expected = Long.MAX_VALUE;
            while (position < end) {
                pages.require(position, HEADER_BYTES);
                FrameHeader header = header(memory, position, end, segment);
                if (Long.compareUnsigned(header.appendTimeMicros(), timestampMicros) >= 0) {
                    return header.baseOffset();
                }
                position += header.frameLength();
            }
            return endOffset(segment);
        } finally {
            mapping.release();
        }
    }
}
