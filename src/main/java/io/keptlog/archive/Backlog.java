// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.PartitionLog;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Measures the archive's lag: the messages that a server or a cluster has, and the archive does not have yet. Thread-safe. */
interface Backlog {
    /**
     * When less than this fraction of the disk is free, retention deletes messages even if they are not archived yet.
     */
    double FREE_SHARE_MIN = 0.1;

    static @Nullable ArchivedLog archived(Committer.@Nullable Confirmed confirmed, PartitionRef ref, long incarnation) {
        ArchivedLog log = confirmed == null ? null : confirmed.logs().get(ref);
        return log != null && log.incarnation() == incarnation ? log : null;
    }

    /**
     * Returns the offset after the partition's last archived message, or 0 if the archive has nothing of this
     * incarnation.
     */
    static long archivedEnd(Committer.@Nullable Confirmed confirmed, PartitionRef ref, long incarnation) {
        ArchivedLog log = archived(confirmed, ref, incarnation);
        return log == null ? 0 : log.endOffset();
    }

    AtRisk of(PartitionLog log, Committer.@Nullable Confirmed confirmed);

    AtRisk ofAll(Committer.@Nullable Confirmed confirmed);

    /**
     * Returns the ranges of messages that retention deleted before they were archived, including those that no commit
     * has recorded yet.
     */
    List<Manifest.Hole> holes(Committer.@Nullable Confirmed confirmed);

    /**
     * Returns a counter that follows the appended bytes roughly. Only the difference between two readings has a
     * meaning.
     */
    long appendedBytes();

    /** Whether the partition was deleted or purged. Never waits. */
    boolean isGone(PartitionRef ref, long incarnation);

    boolean isDiskNearlyFull();

    boolean sharesDeviceWith(ObjectStore archive);
}
