// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the messages of one partition in order, including those that retention has moved to its carry log. For one
 * thread.
 */
final class MessageScan {
    private static final int READ_MESSAGES = 2_048;
    private static final long READ_BYTES = 1 << 20;

    /** A larger read from another broker keeps its place, so that the places limit the memory and the work of scans. */
    private static final int FEW_MESSAGES = 256;

    private final PartitionLog log;
    private final Supplier<@Nullable CarryLog> carryLog;

    MessageScan(PartitionLog log, Supplier<@Nullable CarryLog> carryLog) {
        this.log = log;
        this.carryLog = carryLog;
    }

    /**
     * Returns the offset of the first message that was appended at this time or later. With {@code orCarried}, it
     * returns 0 if that message may be before the log's first offset, so that a scan from there includes the carry log.
     *
     * @param micros Unix time, or {@link Long#MAX_VALUE} for the end of the log
     */
    long offsetAt(long micros, boolean orCarried) {
        long offset = micros == Long.MAX_VALUE
                ? log.status().visibleEnd()
                : log.offsetAt(Math.max(0, micros), Visibility.TOPIC);
        return orCarried && offset <= log.status().firstOffset() ? 0 : offset;
    }

    /**
     * Returns the offset at which the messages reach this Unix time, also if that lies within the carry log. It reads
     * only a few of that log's directories, because the log can have millions of jobs with results.
     */
    long exactOffsetAt(long micros) {
        long offset = offsetAt(micros, false);
        CarryLog carry = offset > 0 && offset <= log.status().firstOffset() ? carryLog.get() : null;
        return carry == null ? offset : carry.offsetAt(micros, offset);
    }

    /** Returns whether the log seems to end early, because recovery has found damage there. */
    boolean endsAtDamage() {
        return log.status().state() == PartitionLog.LogStatus.State.DAMAGED;
    }

    /**
     * Visits one batch of the messages in a range, as one step of a {@link LongComputation}.
     *
     * @param toOffset exclusive
     * @return the offset at which the scan goes on
     */
    long visitSome(long fromOffset, long toOffset, Consumer<RecordReader> visitor) {
        LongComputation.awaitTimeSlice();
        return visitWithoutPlace(fromOffset, toOffset, visitor);
    }

    /** Works like {@link #visitSome}, for a caller that decides itself when it needs a time slice. */
    long visitWithoutPlace(long fromOffset, long toOffset, Consumer<RecordReader> visitor) {
        int messages = (int) Math.min(READ_MESSAGES, toOffset - fromOffset);
        Supplier<Slice> read = () -> log.scan(fromOffset, messages, READ_BYTES);
        try (Slice slice = messages <= FEW_MESSAGES ? read.get() : LongComputation.keepingPlace(read)) {
            Slice.Gap gap = slice.gap();
            CarryLog carry = gap == null ? null : carryLog.get();
            if (gap != null && carry != null) {
                return carry.readSome(fromOffset, Math.min(toOffset, gap.toOffset()), offset -> true, visitor::accept);
            }
            for (Slice.RecordRun run : slice.runs()) {
                for (var message = new RecordReader(run); message.next() && message.offset() < toOffset; ) {
                    visitor.accept(message);
                }
            }
            // The log ends before the range does if a recovery has truncated it meanwhile.
            return slice.nextOffset() > fromOffset ? slice.nextOffset() : toOffset;
        }
    }
}
