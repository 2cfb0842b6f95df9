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

    /** A request to the leader. Exactly one of its two members is not null. */
    record Request(
            @JsonProperty("poll") @Nullable Heartbeat heartbeat,
            @Nullable AwaitRequest write) {}

    /**
     * The report that every broker sends to the leader twice a second.
     *
     * @param term the leader's term in the last {@link StatusUpdate} that the broker got; empty before the first
     * @param reachesStore whether the sender could take over from a leader whose commits fail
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
     * How far the archive is behind for the partitions that one broker owns.
     *
     * @param holes the holes that no commit has recorded yet
     */
    record BrokerBacklog(AtRisk behind, long sizeBytes, List<Manifest.Hole> holes) {
        static final BrokerBacklog NOTHING = new BrokerBacklog(AtRisk.NOTHING, 0, List.of());
    }

    /**
     * The leader's response to a heartbeat.
     *
     * @param all whether {@code ends} lists all partitions. Otherwise it lists only those that have changed since the
     *     version in the heartbeat
     * @param quota the receiving broker's part of the quota; null while writes are not limited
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

    /**
     * The leader's response to a waiting write.
     *
     * @param settled whether {@code archived} is final. If not, the broker should ask again
     */
    record AwaitResponse(boolean archived, boolean settled, ArchivedEnd end) {}
}
