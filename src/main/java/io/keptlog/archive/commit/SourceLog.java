// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.frame.FrameChain;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * One partition of a {@link Source} as it was captured for a commit. It compares itself with the archived copy, and reads the frames that the copy lacks.
 * For one thread.
 */
public interface SourceLog {
    PartitionSpec spec();

    long endOffset();

    /** Why there may be messages beyond the end, as in "is damaged"; null if there are none. */
    @Nullable
    String damage();

    /** False if the damage leaves nothing to read. */
    boolean isReadable();

    /**
     * Whether this log has the archived frames, as far as they are not deleted.
     *
     * @param known whether it had them at an earlier moment
     */
    boolean continues(ArchivedLog log, boolean known) throws IOException;

    /**
     * Call when this log does not continue the archived one, before it is uploaded again.
     *
     * @throws RefusedException nothing explains the difference
     */
    void explainDifference(ArchivedLog log) throws IOException;

    /** Where the archived log should begin. Within it, that is the beginning of one of its segments. */
    FrameChain start(ArchivedLog log);

    /** Whether somebody, and not retention, deleted the messages before the start. */
    boolean deletedOnRequest() throws IOException;

    /** May be an estimate. */
    long missingBytes(ArchivedLog log);

    /** Reads the frames that follow the archived log; null when it has all. */
    @Nullable
    Piece next(ArchivedLog log, Source.Buffer buffer) throws IOException;

    /** The segment of the piece that was read last, up to this position. */
    ArchivedLog.Segment segment(long baseOffset, long endPosition) throws IOException;
}
