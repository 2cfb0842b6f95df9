// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.OffsetIndex;
import java.lang.foreign.MemorySegment;

/** Collects the index, the epochs and the time of the first frame during a scan. Used by one thread. */
final class SegmentTally implements FrameVisitor {
    final OffsetIndex index;
    EpochHistory epochs;
    long firstAppendTimeMicros;
    /** Whether any frame affects the state with which duplicate sends are detected. */
    boolean producerSeen;

    /** The bytes that compression has saved. A scan that reads only the frames' headers does not count them. */
    long savedBytes;

    SegmentTally(OffsetIndex index, EpochHistory epochs, long firstAppendTimeMicros) {
        this.index = index;
        this.epochs = epochs;
        this.firstAppendTimeMicros = firstAppendTimeMicros;
    }

    @Override
    public void frame(FrameHeader header, int headerCrc, long position, MemorySegment bytes) {
        index.note(header.baseOffset(), position, header.appendTimeMicros());
        epochs = epochs.with(header.epoch(), header.baseOffset());
        if (firstAppendTimeMicros == 0) {
            firstAppendTimeMicros = header.appendTimeMicros();
        }
        if (bytes.byteSize() == header.frameLength()) {
            savedBytes += BlockTable.savedBytes(header, bytes);
        }
        producerSeen |= header.isRepeatable();
    }
}
