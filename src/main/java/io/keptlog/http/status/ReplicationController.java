// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ClusterView.PartitionOwner;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.EntryReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.status.ClusterService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** How a cluster replicates: the copies of a partition, and the quorum policy of a stream on the paths of Pulsar's admin client. */
@Tag(name = "Cluster")
@RestController
class ReplicationController {
    /** Entries that one request can check; the default is a tenth of it. */
    private static final int DEPTH_ENTRIES_MAX = 10_000;

    private static final String PERSISTENCE = "/admin/v2/namespaces/{tenant}/{namespace}/persistence";
    private static final String REPLICATION =
            "/streams/{stream_id}/topics/{topic_id}/partitions/{partition_id}/replication";
    private static final long ENTRIES_MAX = 1_000;
    private static final int OWNERS_LISTED_MAX = 1_000;

    private final ClusterService cluster;
    private final ResourceAccess resources;
    private final AccessControl access;

    ReplicationController(ClusterService cluster, ResourceAccess resources, AccessControl access) {
        this.cluster = cluster;
        this.resources = resources;
        this.access = access;
    }

    @Operation(
            summary = "List the ZooKeeper servers",
            description =
                    "Needs read_servers. The servers in this broker's metadata-uri, as they answered it a few seconds ago.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/cluster/zookeeper")
    List<ZooKeeperReply> listZooKeeperServers() {
        access.readServers();
        return cluster.zooKeeperServers().stream()
                .map(server -> new ZooKeeperReply(server.address(), server.up(), server.role()))
                .toList();
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record ZooKeeperReply(
            @Schema(example = "zk-1:2181") String address,

            @Schema(description = "Whether it answers and is part of the quorum.")
            boolean up,

            @Schema(
                    description = "leader, follower, observer or standalone; absent unless it is up.",
                    example = "leader")
            @Nullable
            String role) {}

    @Operation(
            summary = "List the partitions and their owners",
            description = "Needs read_servers. Counts all partitions of the cluster by broker, and lists up to 1000 of"
                    + " them.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/cluster/partitions")
    OwnersReply listPartitionOwners(
            @Parameter(description = "List only the partitions of this broker.", example = "broker-1")
                    @RequestParam(name = "broker", required = false)
                    @Nullable
                    String broker,
            @Parameter(description = "List only partitions that no live broker owns.", example = "true")
                    @RequestParam(name = "without_owner", defaultValue = "false")
                    boolean withoutOwner) {
        access.readServers();
        return OwnersReply.of(
                cluster.partitionOwners(),
                owner -> withoutOwner ? owner == null : broker == null || broker.equals(owner));
    }

    @Operation(
            summary = "List the ledgers and bookies that store a partition",
            description = "Needs read_topic. With depth=true, the server asks each bookie that should have an entry"
                    + " for its copy.")
    @GetMapping(REPLICATION)
    ReplicationReply getReplication(
            HttpServletRequest http,
            @PathVariable("partition_id") String partition,
            @Parameter(description = "First entry whose bookies are listed.", example = "0")
                    @RequestParam(name = "entry", defaultValue = "0")
                    String entry,
            @Parameter(description = "Number of entries, at most 1000.", example = "10")
                    @RequestParam(name = "entries", defaultValue = "10")
                    String entries,
            @Parameter(
                            description = "Whether to ask the bookies how many copies of each entry exist.",
                            example = "true")
                    @RequestParam(name = "depth", defaultValue = "false")
                    boolean depth,
            @Parameter(description = "Where to continue: the value of next in an earlier reply.", example = "17:1000")
                    @RequestParam(name = "depth_from", defaultValue = "0:0")
                    String depthFrom,
            @Parameter(description = "Number of entries to check, at most 10000.", example = "1000")
                    @RequestParam(name = "depth_entries", defaultValue = "1000")
                    String depthEntries) {
        Topic at = resources.topic(http, AccessControl::readTopic);
        long partitionId = WireValues.u32(partition, "partition_id");
        int count = (int) Math.min(ENTRIES_MAX, WireValues.u32(entries, "entries"));
        DepthReport copies = depth
                ? cluster.depth(at.stream(), at.topic(), partitionId, place(depthFrom), depthEntries(depthEntries))
                : null;
        return ReplicationReply.of(
                (int) partitionId,
                cluster.replication(at.stream(), at.topic(), partitionId, WireValues.u32(entry, "entry"), count),
                copies);
    }

    @Operation(
            summary = "Restore missing copies of a partition's messages",
            description = "Needs manage_topic. Checks the same entries as a GET with depth=true and restores missing"
                    + " copies in closed ledgers. A copy counts when the bookie has synced it and given it back. A"
                    + " separate bookie may serve the replacement of a corrupt one only after its next flush.")
    @PostMapping(REPLICATION + "/repair")
    RepairReply repairReplication(
            HttpServletRequest http,
            @PathVariable("partition_id") String partition,
            @Parameter(description = "Where to continue: the value of next in an earlier reply.", example = "17:1000")
                    @RequestParam(name = "depth_from", defaultValue = "0:0")
                    String depthFrom,
            @Parameter(description = "Number of entries to check, at most 10000.", example = "1000")
                    @RequestParam(name = "depth_entries", defaultValue = "1000")
                    String depthEntries,
            @Parameter(
                            description = "Give up the entries of which no bookie has a good copy. They get a recovery"
                                    + " report, and readers a gap. Nothing is given up while one of an entry's bookies"
                                    + " does not answer.",
                            example = "true")
                    @RequestParam(name = "accept_loss", defaultValue = "false")
                    boolean acceptLoss) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        ClusterService.Repaired repaired = cluster.repair(
                at.stream(),
                at.topic(),
                WireValues.u32(partition, "partition_id"),
                place(depthFrom),
                depthEntries(depthEntries),
                acceptLoss);
        RepairReport report = repaired.report();
        return new RepairReply(
                report.written(),
                report.replicated(),
                report.failures(),
                DepthReply.of(report.after()),
                repaired.givenUp().stream().map(DepthRangeReply::of).toList());
    }

    private static int depthEntries(String text) {
        return Math.clamp(WireValues.u32(text, "depth_entries"), 1, DEPTH_ENTRIES_MAX);
    }

    /** {@code ledger:entry}, the form of {@code next} in a reply. */
    private static EntryPlace place(String text) {
        int colon = text.indexOf(':');
        try {
            return new EntryPlace(
                    Long.parseLong(text, 0, Math.max(0, colon), 10),
                    Long.parseLong(text, colon + 1, text.length(), 10));
        } catch (IllegalArgumentException e) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'depth_from' must be the value of next in an earlier reply, such as 17:1000, not " + text + ".",
                    "depth_from");
        }
    }

    // The quorum policy of a stream

    @Operation(
            summary = "Get the quorums of a stream (Pulsar's admin path)",
            description = "Needs read_stream. The tenant is public; the namespace is the stream.")
    @GetMapping(PERSISTENCE)
    PersistencePolicies getPersistence(
            @PathVariable("tenant") String tenant, @PathVariable("namespace") String namespace) {
        Identifier stream = resources.stream(stream(tenant, namespace), AccessControl::readStream);
        return PersistencePolicies.of(cluster.ownPolicy(stream));
    }

    @Operation(
            summary = "Set the quorums of a stream (Pulsar's admin path)",
            description = "Needs manage_stream. Applies to each partition from its next ledger on.")
    @PostMapping(PERSISTENCE)
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void setPersistence(
            @PathVariable("tenant") String tenant,
            @PathVariable("namespace") String namespace,
            @Valid @RequestBody PersistencePolicies policies,
            HttpServletResponse response) {
        Identifier stream = resources.stream(stream(tenant, namespace), AccessControl::manageStream);
        cluster.setPolicy(
                stream,
                required(policies.bookkeeperEnsemble(), "bookkeeperEnsemble"),
                required(policies.bookkeeperWriteQuorum(), "bookkeeperWriteQuorum"),
                required(policies.bookkeeperAckQuorum(), "bookkeeperAckQuorum"));
        Warning.addAll(response, cluster.warnings(stream));
    }

    @Operation(
            summary = "Remove the quorums of a stream (Pulsar's admin path)",
            description = "Needs manage_stream. The stream inherits the server's default again.")
    @DeleteMapping(PERSISTENCE)
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void removePersistence(@PathVariable("tenant") String tenant, @PathVariable("namespace") String namespace) {
        cluster.removePolicy(resources.stream(stream(tenant, namespace), AccessControl::manageStream));
    }

    private static int required(@Nullable Integer value, String field) {
        if (value == null) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, field + " is missing.", field);
        }
        return value;
    }

    /** Pulsar's admin client calls a stream a namespace of the tenant public. */
    private static String stream(String tenant, String namespace) {
        if (!tenant.equals("public")) {
            throw new KeptlogException(ErrorCode.NOT_FOUND, "'tenant' must be public, the only tenant.", "tenant");
        }
        // An error names the member of this path.
        var _ = Identifier.parse(namespace, "namespace");
        return namespace;
    }

    /** Has the form that Pulsar's admin client expects: camel case, and zeros when nothing is set. */
    @Schema(description = "Which broker owns which partition.")
    public record OwnersReply(
            @Schema(description = "Number of partitions by broker.", example = "{\"broker-1\": 51, \"broker-2\": 49}")
            Map<String, Integer> owned,

            @Schema(
                    description = "Partitions that no live broker owns. They are unavailable until one takes"
                            + " them, usually within a few seconds.",
                    example = "0")
            int withoutOwner,

            @Schema(description = "At most 1000, by stream, topic and partition.")
            List<OwnedPartitionReply> partitions) {

        @Schema(name = "PartitionOwner")
        @JsonInclude(JsonInclude.Include.NON_NULL)
        public record OwnedPartitionReply(
                @Schema(example = "1") int streamId,
                @Schema(example = "1") int topicId,
                @Schema(example = "0") int partitionId,

                @Schema(description = "Absent when no live broker owns it.", example = "broker-1") @Nullable
                String broker) {}

        static OwnersReply of(List<PartitionOwner> all, Predicate<@Nullable String> listed) {
            var owned = new TreeMap<String, Integer>();
            int without = 0;
            for (PartitionOwner one : all) {
                if (one.broker() == null) {
                    without++;
                } else {
                    owned.merge(one.broker(), 1, Integer::sum);
                }
            }
            return new OwnersReply(
                    owned,
                    without,
                    all.stream()
                            .filter(one -> listed.test(one.broker()))
                            .limit(OWNERS_LISTED_MAX)
                            .map(one -> new OwnedPartitionReply(
                                    one.partition().streamId(),
                                    one.partition().topicId(),
                                    one.partition().partitionId(),
                                    one.broker()))
                            .toList());
        }
    }

    @Schema(
            description = "Pulsar's persistence policies of a namespace. All zeros mean that the stream inherits the"
                    + " server's default.")
    public record PersistencePolicies(
            @Schema(example = "3") @JsonProperty("bookkeeperEnsemble") @Nullable
            Integer bookkeeperEnsemble,

            @Schema(example = "3") @JsonProperty("bookkeeperWriteQuorum") @Nullable
            Integer bookkeeperWriteQuorum,

            @Schema(example = "2") @JsonProperty("bookkeeperAckQuorum") @Nullable
            Integer bookkeeperAckQuorum,

            @Schema(description = "For Pulsar's clients; has no effect.", example = "0.0")
            @JsonProperty("managedLedgerMaxMarkDeleteRate")
            @Nullable
            Double managedLedgerMaxMarkDeleteRate) {
        static PersistencePolicies of(Optional<QuorumPolicy> policy) {
            return new PersistencePolicies(
                    policy.map(QuorumPolicy::ensembleSize).orElse(0),
                    policy.map(QuorumPolicy::writeQuorum).orElse(0),
                    policy.map(QuorumPolicy::ackQuorum).orElse(0),
                    0.0);
        }
    }

    // The copies of a partition

    @Schema(description = "The ledgers of a partition, and the bookies of single entries.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record ReplicationReply(
            int partitionId,

            @Schema(description = "Applies to the next ledger.")
            QuorumPolicy policy,

            @Schema(description = "Oldest first.") List<Ledger> ledgers,

            @Schema(
                    description = "The requested entries and the bookies they were written to: the one at"
                            + " position entry_id mod E of the ensemble, and the Qw − 1 that follow.")
            List<EntryReplication> entries,

            @Schema(description = "Absent when the partition's owner does not answer.") @Nullable
            KeptDepthReply kept,

            @Schema(description = "Only with depth=true.") @Nullable
            DepthReply depth) {
        static ReplicationReply of(int partitionId, PartitionReplication replication, @Nullable DepthReport depth) {
            return new ReplicationReply(
                    partitionId,
                    replication.policy(),
                    replication.ledgers().stream().map(Ledger::of).toList(),
                    replication.entries(),
                    replication.kept() == null ? null : KeptDepthReply.of(replication.kept()),
                    depth == null ? null : DepthReply.of(depth));
        }
    }

    @Schema(description = "A ledger. It is open while messages are written to it.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Ledger(
            long ledgerId,

            @Schema(description = "Absent when the ledger is missing.") @Nullable
            QuorumPolicy policy,

            long entries,
            boolean open,

            @Schema(description = "BookKeeper does not know this ledger: its entries are lost.")
            boolean missing,

            @Schema(description = "A new ensemble begins when a bookie is replaced.")
            List<LedgerEnsemble> ensembles) {
        static Ledger of(LedgerReplication ledger) {
            return new Ledger(
                    ledger.ledgerId(),
                    ledger.policy(),
                    ledger.entries(),
                    ledger.open(),
                    ledger.policy() == null,
                    ledger.ensembles().entrySet().stream()
                            .map(e -> new LedgerEnsemble(e.getKey(), e.getValue()))
                            .toList());
        }
    }

    @Schema(description = "The bookies that store a ledger from this entry on.")
    public record LedgerEnsemble(
            long firstEntryId,
            @Schema(example = "[\"10.0.0.1:3181\"]") List<String> bookies) {}

    public record RepairReply(
            @Schema(description = "Missing copies that were restored.")
            long written,

            @Schema(description = "Ledger fragments copied to other bookies because theirs is gone.")
            int replicated,

            @Schema(description = "What could not be repaired.", example = "[]")
            List<String> failures,

            @Schema(description = "The same entries, checked again.")
            DepthReply depth,

            @Schema(description = "With accept_loss: the ranges that readers now get as a gap.")
            List<DepthRangeReply> givenUp) {}

    @Schema(
            description = "How many copies of each message exist, according to the bookies that should have one. The"
                    + " newest entries of an open ledger are left out until the bookies have had time to answer.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record DepthReply(
            @Schema(description = "Entries that were checked.")
            long entries,

            List<DepthRangeReply> ranges,

            @Schema(description = "The depth_from to continue with; absent at the end.", example = "17:1000") @Nullable
            String next) {
        static DepthReply of(DepthReport report) {
            EntryPlace next = report.next();
            return new DepthReply(
                    report.entries(),
                    report.ranges().stream().map(DepthRangeReply::of).toList(),
                    next == null ? null : next.ledgerId() + ":" + next.entryId());
        }
    }

    @Schema(name = "DepthRange", description = "Consecutive messages whose copies are in the same state.")
    public record DepthRangeReply(
            long fromOffset,
            @Schema(description = "Exclusive.") long toOffset,
            long ledgerId,
            long firstEntryId,
            @Schema(description = "Inclusive.") long lastEntryId,

            @Schema(
                    description = "full: Qw copies; below_write_quorum: fewer than Qw but more than Qa;"
                            + " at_ack_quorum: Qa copies; below_ack_quorum: fewer than Qa are proven; lost:"
                            + " all bookies have answered, and none has a good copy.",
                    example = "at_ack_quorum")
            String depth,

            QuorumPolicy policy,
            CopyCounts copies,

            @Schema(description = "Bookies that should have a good copy and do not.")
            List<LackingBookie> lacking) {
        static DepthRangeReply of(DepthRange range) {
            return new DepthRangeReply(
                    range.fromOffset(),
                    range.toOffset(),
                    range.ledgerId(),
                    range.firstEntry(),
                    range.lastEntry(),
                    WireValues.word(range.depth()),
                    range.policy(),
                    new CopyCounts(range.present(), range.absent(), range.unreachable(), range.corrupt()),
                    range.lacking().entrySet().stream()
                            .map(e -> new LackingBookie(e.getKey(), WireValues.word(e.getValue())))
                            .toList());
        }
    }

    @Schema(description = "Copies of each entry in the range, by what the bookies answered.")
    public record CopyCounts(
            int present,
            int absent,

            @Schema(description = "The bookie does not answer, or cannot tell.")
            int unreachable,

            @Schema(description = "The digest does not match, or the bookie cannot read it.")
            int corrupt) {}

    public record LackingBookie(
            @Schema(example = "10.0.0.1:3181") String bookie,

            @Schema(description = "absent, unreachable or corrupt.", example = "absent")
            String state) {}

    @Schema(
            name = "KeptDepth",
            description = "What the partition's owner found when it checked the copies in the background. With"
                    + " guarantee_write_quorum it also restores missing copies. No bookie is asked for this reply.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record KeptDepthReply(
            @Schema(description = "The stream's guarantee_write_quorum.")
            boolean guaranteed,

            MessageCounts messages,

            @Schema(description = "Messages with fewer than Qw copies; the first 100 ranges.")
            List<DepthRangeReply> ranges,

            @Schema(description = "Why missing copies could not be restored yet.", example = "[]")
            List<String> failures,

            @Schema(description = "Copies restored since this broker became the owner.")
            long written,

            @Schema(description = "When the last check finished; absent before the first one.") @Nullable
            Instant lookedAt) {
        static KeptDepthReply of(KeptDepth kept) {
            DepthCounts counts = kept.counts();
            return new KeptDepthReply(
                    kept.guaranteed(),
                    new MessageCounts(
                            counts.messages(),
                            counts.belowWriteQuorum(),
                            counts.atAckQuorum(),
                            counts.belowAckQuorum(),
                            counts.lost()),
                    kept.ranges().stream().map(DepthRangeReply::of).toList(),
                    kept.failures(),
                    kept.written(),
                    kept.lookedAt());
        }
    }

    @Schema(name = "DepthCounts", description = "Messages by the number of copies found.")
    public record MessageCounts(
            @Schema(description = "Messages whose copies were checked.")
            long audited,

            @Schema(description = "Fewer than Qw copies; includes the counts below.")
            long belowWriteQuorum,

            @Schema(description = "Exactly Qa copies.") long atAckQuorum,

            @Schema(description = "Fewer than Qa copies are proven, because bookies do not answer.")
            long belowAckQuorum,

            @Schema(description = "No bookie has a good copy.")
            long lost) {}
}
