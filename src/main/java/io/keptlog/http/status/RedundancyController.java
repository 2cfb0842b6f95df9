// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.Redundancy;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.service.status.ClusterService;
import io.keptlog.service.status.RedundancyService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@Tag(name = "Cluster")
@RestController
class RedundancyController {
    private final Optional<RedundancyService> redundancy;
    private final AccessControl access;

    RedundancyController(Optional<RedundancyService> redundancy, AccessControl access) {
        this.redundancy = redundancy;
        this.access = access;
    }

    @Operation(
            summary = "Check whether the cluster could lose a node",
            description =
                    "Needs read_servers. Asks all brokers, and lists every configured node, also one that is down.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/cluster/status")
    ClusterStatusReply getClusterStatus() {
        access.readServers();
        Redundancy found = redundancy.orElseThrow(ClusterService::singleNode).check();
        return new ClusterStatusReply(
                found.canLoseOne(),
                found.reasons(),
                found.nodes().stream()
                        .map(node -> new NodeRolesReply(
                                node.name(),
                                WireValues.word(node.zooKeeper()),
                                WireValues.word(node.bookie()),
                                WireValues.word(node.broker())))
                        .toList(),
                found.oldestCheck() == null ? null : found.oldestCheck().toSeconds(),
                found.healing() == null
                        ? null
                        : new HealingReply(
                                found.healing().bytesLeft(), found.healing().secondsLeft()));
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record ClusterStatusReply(
            @Schema(description = "Whether any one node could be lost now, without losing a message or the service.")
            boolean redundant,

            @Schema(description = "Sentences that say why not.")
            List<String> reasons,

            @Schema(description = "Empty if ZooKeeper and the bookies run separately.")
            List<NodeRolesReply> nodes,

            @Schema(
                    description = "Every copy was written or read for damage within this time. Absent until"
                            + " all have been read once.",
                    example = "86400")
            @Nullable
            Long oldestCheckSeconds,

            @Nullable HealingReply healing) {}

    @Schema(description = "An estimate of what is left to copy. Absent unless copies are being restored.")
    public record HealingReply(
            @Schema(example = "1073741824") long bytesLeft,
            @Schema(example = "40") long secondsLeft) {}

    public record NodeRolesReply(
            @Schema(example = "one:3100") String name,

            @Schema(
                    description = "leader, follower or down; none on a node that is only bookie and broker.",
                    example = "leader")
            String zookeeper,

            @Schema(description = "up, read_only or down; unknown while the answering node is cut off.", example = "up")
            String bookie,

            @Schema(description = "up, down or unknown.", example = "up")
            String broker) {}
}
