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

    /**
     * Returns why the log cannot be read to its real end, as words that can follow its name, such as "is damaged". It
     * returns null for a healthy log.
     */
    @Nullable
    String damage();

    /** False if the damage leaves nothing to read. */
    boolean isReadable();

    /**
     * Returns whether this log is a continuation of the archived one, which means that it has the same frames, apart
     * from deleted ones.
     *
     * @param known whether an earlier capture has already found that to be true
     */
    boolean continues(ArchivedLog log, boolean known) throws IOException;

    /**
     * Checks that there is a reason why this log differs from the archived one, such as a repair or a loss, and may
     * report it. Call this before the log is uploaded again.
     *
     * @throws RefusedException nothing explains the difference
     */
    void explainDifference(ArchivedLog log) throws IOException;

    /**
     * Returns where the archived log should begin, now that older messages may have been deleted. If that is inside the
     * archived log, it is the start of a segment.
     */
    FrameChain start(ArchivedLog log);

    /** Returns whether a user, and not retention, deleted the messages before the start. */
    boolean deletedOnRequest() throws IOException;

    /** Returns how many bytes of this log the archive lacks. The number may be an estimate. */
    long missingBytes(ArchivedLog log);

    /** Reads the next frames that the archived log lacks, or returns null if it lacks none. */
    @Nullable
    Piece next(ArchivedLog log, Source.Buffer buffer) throws IOException;

    /**
     * Describes the segment of the most recently read piece, for the manifest. Its archived part ends at
     * {@code endPosition}.
     */
    ArchivedLog.Segment segment(long baseOffset, long endPosition) throws IOException;
}
