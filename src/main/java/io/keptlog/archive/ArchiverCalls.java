// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Requests to the archiving broker, and its answers. They travel as JSON. */
final class ArchiverCalls {
    private ArchiverCalls() {}

    /** Has exactly one of the two. */
    record Request(@Nullable Poll poll, @Nullable Wait write) {}

    /**
     * Every broker sends it twice a second.
     *
     * @param turn of the last {@link News} that the broker got; empty before the first
     * @param reachesStore whether it could archive in place of a broker that fails
     * @param crowdedRound see {@link TopicShares#crowdedRound}
     */
    record Poll(String broker, String turn, long version, Share share, boolean reachesStore, long crowdedRound) {}

    /**
     * The partitions that one broker owns.
     *
     * @param holes those that no commit has recorded yet
     */
    record Share(AtRisk behind, long sizeBytes, List<Manifest.Hole> holes) {
        static final Share NOTHING = new Share(AtRisk.NOTHING, 0, List.of());
    }

    /**
     * @param all whether the ends replace those that the broker has; otherwise they are those that have changed
     * @param grant this broker's part; null while writes are not limited
     */
    record News(
            String broker,
            String turn,
            long version,
            ArchiveStatus status,
            Duration keep,
            boolean all,
            List<End> ends,
            CommitBudget.@Nullable Grant grant) {}

    /** See {@link io.keptlog.storage.Archive#archivedEnd}. */
    record End(PartitionRef ref, long incarnation, long offset) {}

    /** See {@link io.keptlog.storage.Archive#await}. */
    record Wait(PartitionRef ref, long incarnation, long epoch, long fromOffset, long endOffset) {}

    /** @param settled whether there is no point in asking again */
    record Waited(boolean archived, boolean settled, End end) {}
}
