// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * One frame as an entry of a ledger. The header's checksum covers the base offset instead of a position, because the managed ledger may add the same entry
 * again to its next ledger.
 *
 * <p>From a log's first compressed frame on, each entry ends with a u64 behind the frame: the bytes that compression has saved in the log up to and
 * including this frame. So the first and the last entry tell a log's original size.
 */
public record StoredFrame(MemorySegment bytes, FrameHeader header, EntryPosition position) {
    /** BookKeeper's client limits its network frames to 5 MiB, and they carry more than the entry. */
    static final int FRAME_MAX_BYTES = (5 << 20) - (64 << 10);

    /** Where an entry is. The entry ID is −1 if there is none yet. It is stored as JSON in a {@link HighWaterMark}. */
    public record EntryPosition(long ledgerId, long entryId) implements Comparable<EntryPosition> {
        static final EntryPosition NONE = new EntryPosition(-1, -1);

        @Override
        public int compareTo(EntryPosition other) {
            return ledgerId == other.ledgerId
                    ? Long.compare(entryId, other.entryId)
                    : Long.compare(ledgerId, other.ledgerId);
        }
    }

    /**
     * @throws KeptlogException PARTITION_DAMAGED: the bytes are not a frame of this incarnation
     */
    public static StoredFrame parse(byte[] entry, EntryPosition position, long incarnation) {
        MemorySegment bytes = MemorySegment.ofArray(entry);
        FrameHeader header = entry.length < FrameHeader.HEADER_BYTES
                ? null
                : FrameHeader.read(bytes, 0, bytes.get(FrameHeader.U64, FrameHeader.BASE_OFFSET), incarnation);
        if (header == null
                || (header.frameLength() != entry.length && header.frameLength() != entry.length - Long.BYTES)
                || FrameHeader.bodyCrc(bytes, 0, header.bodyLength()) != header.bodyCrc()) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_DAMAGED,
                    "Entry " + position.entryId() + " of ledger " + position.ledgerId()
                            + " is not a frame of this partition.");
        }
        return new StoredFrame(bytes, header, position);
    }

    /**
     * @throws KeptlogException PAYLOAD_TOO_LARGE, TOO_BIG_MESSAGE_PAYLOAD: the batch does not fit into an entry
     */
    public static void requireFits(MessageBatch batch) {
        int length = FrameHeader.frameLength(batch.bodyLength());
        if (length > FRAME_MAX_BYTES) {
            throw new KeptlogException(
                    batch.count() == 1 ? ErrorCode.TOO_BIG_MESSAGE_PAYLOAD : ErrorCode.PAYLOAD_TOO_LARGE,
                    "The batch has " + length + " bytes; a cluster stores at most " + FRAME_MAX_BYTES
                            + " in one batch.");
        }
    }

    /** The end of this frame, which the next one continues. */
    FrameChain chain() {
        return new FrameChain(endOffset(), FrameHeader.storedCrc(bytes, 0), header.epoch(), header.appendTimeMicros());
    }

    long baseOffset() {
        return header.baseOffset();
    }

    long endOffset() {
        return header.endOffset();
    }

    /** Of the whole entry. */
    int lengthBytes() {
        return (int) bytes.byteSize();
    }

    /** What the entry would take without compression. */
    long originalLengthBytes() {
        return header.frameLength() + BlockTable.savedBytes(header, bytes);
    }

    /** The bytes that compression has saved in the log up to the end of this frame. */
    long savedTotal() {
        return lengthBytes() == header.frameLength() ? 0 : bytes.get(FrameHeader.U64, header.frameLength());
    }

    /** The same up to its beginning. */
    long savedBefore() {
        return savedTotal() - BlockTable.savedBytes(header, bytes);
    }

    /** Returns the entry for a frame. */
    static byte[] entry(byte[] frame, long savedTotal) {
        if (savedTotal == 0) {
            return frame;
        }
        byte[] entry = Arrays.copyOf(frame, frame.length + Long.BYTES);
        MemorySegment.ofArray(entry).set(FrameHeader.U64, frame.length, savedTotal);
        return entry;
    }
}
