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
    /** All other partitions will be deleted. */
    void setTargetCommit(List<ArchivedLog> logs, Commits.State commit) throws IOException;

    /** @param manifest that of the commit, or a later one of its lineage: frames do not move, so its objects serve as well */
    void fetch(Manifest manifest) throws IOException;

    /** Call before a loss is accepted: frames of another history must not fill its gaps. */
    void dropUntrusted(Manifest manifest) throws IOException;

    /** Whether a partition would lack messages of the commit. */
    boolean isBroken();

    /** Whether this object is missing or damaged. */
    boolean hasFailed(String key);

    /** Says what is missing. Call it only if a partition is broken. */
    String loss();

    /** Stores the partitions that are whole, so that the next process reads at most this many bytes again, or one share for each partition. */
    void save(long unsavedMaxBytes) throws IOException;

    @Override
    void close();
}
