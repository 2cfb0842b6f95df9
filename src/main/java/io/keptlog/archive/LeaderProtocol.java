// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Requests to the archive leader, and its responses. They travel as JSON between brokers of different versions, so the members' names must not change. */
final class LeaderProtocol {
    private LeaderProtocol() {}

    /** Has exactly one of the two. */
    record Request(@JsonProperty("poll") @Nullable Heartbeat heartbeat, @Nullable AwaitRequest write) {}

    /**
     * Every broker sends it twice a second.
     *
     * @param term of the last {@link StatusUpdate} that the broker got; empty before the first
     * @param reachesStore whether it could archive in place of a broker that fails
     * @param congestedRound see {@link TopicQuotas#congestedRound}
     */
    record Heartbeat(
            String broker,
            @JsonProperty("turn") String term,
            long version,
            @JsonProperty("share") BrokerBacklog backlog,
            boolean reachesStore,
            @JsonProperty("crowdedRound") long congestedRound) {}

    /**
     * The partitions that one broker owns.
     *
     * @param holes those that no commit has recorded yet
     */
    record BrokerBacklog(AtRisk behind, long sizeBytes, List<Manifest.Hole> holes) {
        static final BrokerBacklog NOTHING = new BrokerBacklog(AtRisk.NOTHING, 0, List.of());
    }

    /**
     * @param all whether the ends replace those that the broker has; otherwise they are those that have changed
     * @param quota this broker's part; null while writes are not limited
     */
    record StatusUpdate(
            String broker,
            @JsonProperty("turn") String term,
            long version,
            ArchiveStatus status,
            Duration keep,
            boolean all,
            List<ArchivedEnd> ends,
            @JsonProperty("grant") CommitBudget.@Nullable Quota quota) {}

    /** See {@link io.keptlog.storage.Archive#archivedEnd}. */
    record ArchivedEnd(PartitionRef ref, long incarnation, long offset) {}

    /** See {@link io.keptlog.storage.Archive#await}. */
    record AwaitRequest(PartitionRef ref, long incarnation, long epoch, long fromOffset, long endOffset) {}

    /** @param settled whether there is no point in asking again */
    record AwaitResponse(boolean archived, boolean settled, ArchivedEnd end) {}
}
