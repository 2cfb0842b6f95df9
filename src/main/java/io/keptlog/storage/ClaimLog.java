// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import java.util.List;
import java.util.OptionalLong;

/**
 * What one group has claimed and acknowledged in one partition. The records are written in one sequence with the consumer offsets, so a record moves the
 * group's stored offset atomically, and storing or deleting that offset drops all records. Two objects are equal if they stand for the same records in
 * the same open store. Thread-safe.
 */
public interface ClaimLog {
    /**
     * The state that a writer has seen.
     *
     * @param number of the last record; 0 if there is none
     * @param offset the group's stored offset, or {@link ClaimRecord#NO_OFFSET}
     */
    record Position(long number, long offset) {}

    /** @param end what to wait for on {@link #syncTarget} before anybody is told of these records */
    record Replay(Position position, List<ClaimRecord> records, long end) {}

    Position position();

    Replay replay();

    /**
     * Appends the records, if the log is still at that position.
     *
     * @return what to wait for on {@link #syncTarget}; empty if the log was not, and nothing was stored
     * @throws io.keptlog.domain.KeptlogException as {@link OffsetStore#store}
     */
    OptionalLong append(Position after, List<ClaimRecord> records, Deadline deadline);

    SyncTarget syncTarget();
}
