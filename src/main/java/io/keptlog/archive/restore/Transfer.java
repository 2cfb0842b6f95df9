// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Manifest;
import java.io.IOException;
import java.util.List;

/**
 * Copies the messages of a commit into a {@link Target}, and then those of later commits. For one thread. Close it after an exception; the next transfer
 * starts from scratch.
 */
interface Transfer extends AutoCloseable {
    /**
     * Sets the commit to copy, and which of its partitions are wanted. Any other partition in the target will be
     * deleted.
     */
    void setTargetCommit(List<ArchivedLog> logs, Commits.State commit) throws IOException;

    /**
     * Fetches the frames that the target still lacks.
     *
     * @param manifest that of the target commit, or of a later commit with the same history, whose objects have the
     *     same frames
     */
    void fetch(Manifest manifest) throws IOException;

    /**
     * In each incomplete partition, discards the frames of an earlier attempt that may not be from this commit's
     * history, and fetches the partition again. Call this before you accept a loss, so that such frames cannot fill the
     * gaps.
     */
    void dropUntrusted(Manifest manifest) throws IOException;

    /** Whether a partition would lack messages of the commit. */
    boolean isBroken();

    /** Whether this object is missing or damaged. */
    boolean hasFailed(String key);

    /** Says what is missing. Call it only if a partition is broken. */
    String loss();

    /**
     * Saves the progress of the complete partitions, so that a resumed restore reads at most this many bytes again.
     * With many partitions, the limit is 1/32 of this for each.
     */
    void save(long unsavedMaxBytes) throws IOException;

    @Override
    void close();
}
