// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Where a restore or a standby writes: a locked data directory or cluster. No server uses it before {@link #complete}. After a crash at any point, it still
 * has the {@link RestorePlan} and what was fetched. For one thread.
 */
interface Target extends Closeable {
    enum Kind {
        DIRECTORY("directory", "empty the directory"),
        CLUSTER("cluster", "delete it with --abandon");

        final String noun;
        final String howToEmpty;

        Kind(String noun, String howToEmpty) {
            this.noun = noun;
            this.howToEmpty = howToEmpty;
        }
    }

    Kind kind();

    /** Returns the directory's path, or the cluster's metadata URI. */
    String address();

    /**
     * Does the steps that remain after {@link #complete}, and returns the report. It returns null if the restore has
     * not got that far.
     *
     * @param isOwn whether a plan is that of the present request
     */
    @Nullable
    RestoreReport finish(Predicate<RestorePlan> isOwn) throws IOException;

    @Nullable
    RestorePlan plan() throws IOException;

    /** Returns a follower of the archive that starts from the last commit that a standby has saved here. */
    CommitFollower follower(ArchiveMarker marker) throws IOException;

    /**
     * Fails if the target cannot hold this commit, for example for lack of disk space. It changes nothing in the
     * target.
     */
    void requireRoom(List<ArchivedLog> logs, Commits.State state, CatalogState catalog, boolean acceptLoss)
            throws IOException;

    /** Removes the work of an earlier plan, except the messages. */
    void clear(ArchiveMarker marker) throws IOException;

    void begin(RestorePlan plan) throws IOException;

    /** Prepares to carry out the same plan again. */
    void resume() throws IOException;

    void beginStandby(ArchiveMarker marker) throws IOException;

    /** Called before a standby goes on after a failure. It fails if another restore has taken the target over. */
    void continueStandby(ArchiveMarker marker) throws IOException;

    void saveFollowed(Commits.State state) throws IOException;

    LineageFile.@Nullable Content lineage(ArchiveMarker marker) throws IOException;

    void keepLineage(ArchiveMarker marker, LineageFile.Content proof) throws IOException;

    /** Returns the transfer that copies messages into this target. Each call returns the same instance. */
    Transfer transfer();

    /**
     * Stores what a server needs besides the fetched messages, such as the consumer offsets. Messages that could not be
     * fetched become gaps.
     *
     * @param epoch the restored server must use only epochs above this one
     * @param report the report of the restore, which the server will show
     */
    Built build(Manifest manifest, CatalogState catalog, long epoch, RecoveryReport report) throws IOException;

    /** @param missing a sentence for each partition that has lost messages */
    record Built(long epoch, long lostMessages, List<String> missing, List<String> warnings) {}

    void complete(CatalogState catalog, RestoreReport report) throws IOException;
}
