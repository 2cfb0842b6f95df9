// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.DiskProbeResult.SyncLatency;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.send.Confirmations;
import io.keptlog.http.send.WriteHeaders;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.status.ExplainService;
import io.keptlog.service.status.HealthService;
import io.keptlog.service.status.HealthService.ServerDurability;
import io.keptlog.service.status.RecoveryService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * Explains what would survive which failure, lists what recovery found, and offers the barrier that waits until everything is on stable
 * storage.
 */
@Tag(name = "Durability")
@RestController
class DurabilityController {
    private static final String TOPIC_PATH = "/streams/{stream_id}/topics/{topic_id}";

    private final ProduceService produce;
    private final ExplainService explains;
    private final HealthService health;
    private final RecoveryService recovery;
    private final ArchiveService archive;
    private final Confirmations confirmations;
    private final AccessControl access;
    private final ResourceAccess resources;

    DurabilityController(
            ProduceService produce,
            ExplainService explains,
            HealthService health,
            RecoveryService recovery,
            ArchiveService archive,
            Confirmations confirmations,
            AccessControl access,
            ResourceAccess resources) {
        this.produce = produce;
        this.explains = explains;
        this.health = health;
        this.recovery = recovery;
        this.archive = archive;
        this.confirmations = confirmations;
        this.access = access;
        this.resources = resources;
    }

    @Operation(
            summary = "Wait until everything appended so far is on stable storage",
            description =
                    "A barrier for one partition. Needs send_messages. Works for replicated and persisted topics.")
    @CatalogUse.Declared(CatalogUse.READ)
    @PostMapping(TOPIC_PATH + "/partitions/{partition_id}/flush")
    BarrierReply flushPartition(
            HttpServletRequest http,
            @PathVariable("partition_id") String partition,
            @Parameter(
                            description = "archived also waits until the messages are in the archive.",
                            schema =
                                    @Schema(
                                            type = "string",
                                            allowableValues = {"persisted", "archived"}))
                    @RequestHeader(name = WriteHeaders.DURABILITY_WANTED, required = false)
                    @Nullable
                    String level) {
        Topic at = resources.topic(http, AccessControl::sendMessages);
        var reached = confirmations.flush(
                level, () -> produce.flush(at.stream(), at.topic(), WireValues.u32(partition, "partition_id")));
        Long archivedEnd = archive.archivedEnd(
                reached.partition().ref(), reached.partition().incarnation());
        return BarrierReply.of(reached, archivedEnd);
    }

    @Operation(
            summary = "Explain what each kind of failure would do to a topic right now",
            description = "Needs read_topic.")
    @GetMapping(TOPIC_PATH + "/durability")
    ExplainReply explainTopic(HttpServletRequest http) {
        Topic at = resources.topic(http, AccessControl::readTopic);
        return ExplainReply.of(explains.explain(at.stream(), at.topic()));
    }

    @Operation(
            summary = "List the recovery reports",
            description = "Needs read_servers. What recovery found and did, oldest first. Reports survive restarts.")
    @GetMapping("/recovery")
    List<RecoveryReply> listRecoveryReports() {
        access.readServers();
        return recovery.reports().stream().map(RecoveryReply::of).toList();
    }

    @Operation(
            summary = "Mark a recovery report as resolved",
            description = "Needs manage_servers. The report stays in the list, but no longer counts as open. Can"
                    + " be repeated. In the example, replace 3 with an id from GET /recovery. A server that has never"
                    + " found damage has no reports.")
    @PostMapping("/recovery/{report_id}/resolve")
    RecoveryReply resolveRecoveryReport(
            @Parameter(
                            example = "3",
                            schema = @Schema(type = "integer", minimum = "0", maximum = "9223372036854775807"))
                    @PathVariable("report_id")
                    String reportId,
            @Parameter(
                            description = "true also deletes the data that recovery moved to quarantine.",
                            schema = @Schema(type = "boolean", defaultValue = "false"))
                    @RequestParam(name = "delete_quarantined", required = false)
                    @Nullable
                    String deleteQuarantined) {
        access.manageServers();
        boolean delete = WireValues.flag(deleteQuarantined, "delete_quarantined");
        return RecoveryReply.of(recovery.resolve(WireValues.u64(reportId, "report_id"), delete));
    }

    @Operation(
            summary = "Show whether the disk honours fsync, and what is at risk on the whole server",
            description = "Needs read_servers. Probes the disk again when the last probe is more than a minute old.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/durability")
    DurabilityReply getServerDurability() {
        access.readServers();
        return DurabilityReply.of(health.durability(), archive.status());
    }

    @Schema(description = "What recovery found and did. Ranges exclude their end; −1 where a range does not apply.")
    public record RecoveryReply(
            @Schema(description = "Increases with each report and is never reused.")
            long id,

            @Schema(
                    description = "Whether somebody should look at it: acknowledged messages may be lost or"
                            + " unreadable, and nobody has resolved the report.")
            boolean open,

            @Schema(description = "When somebody resolved the report.") @Nullable
            Instant resolved,

            Instant time,

            @Schema(description = "null for a journal or the data directory.") @Nullable
            Integer streamId,

            @Nullable Integer topicId,
            @Nullable Integer partitionId,
            @Schema(example = "torn_tail") String found,
            @Schema(example = "cut") String action,
            long fromOffset,
            long toOffset,
            long fromPosition,
            long toPosition,

            @Schema(description = "Whether the range may contain messages that were acknowledged as persisted.")
            boolean acknowledgedPossible,

            @Schema(description = "Where the removed bytes are kept, relative to the data directory.") @Nullable
            String quarantineFile,

            @Schema(description = "One sentence that describes what happened.")
            String detail,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Only in the report of a restore from an archive.")
            @Nullable
            RestoreReply restore) {
        public static RecoveryReply of(KeptReport kept) {
            RecoveryReport report = kept.report();
            PartitionRef partition = report.partition();
            return new RecoveryReply(
                    kept.id(),
                    kept.isOpen(),
                    kept.resolved(),
                    report.time(),
                    partition == null ? null : partition.streamId(),
                    partition == null ? null : partition.topicId(),
                    partition == null ? null : partition.partitionId(),
                    WireValues.word(report.found()),
                    WireValues.word(report.action()),
                    report.fromOffset(),
                    report.toOffset(),
                    report.fromPosition(),
                    report.toPosition(),
                    report.acknowledgedPossible(),
                    report.quarantineFile(),
                    report.detail(),
                    RestoreReply.of(report.restore()));
        }
    }

    @Schema(
            name = "ServerDurability",
            description = "Whether the disk honours fsync, what a power failure could destroy right now, and which"
                    + " recovery reports are open.")
    public record DurabilityReply(
            @Schema(description = "null when the server stores nothing on its own disk.") @Nullable
            DiskReply disk,

            @Schema(description = "What a power failure could destroy right now, over all partitions.")
            AtRisk atRisk,

            int partitions,

            @Schema(description = "Partitions that are fenced, damaged or read-only.")
            int faults,

            @Schema(description = "The first ten of them, each with its reason.")
            List<String> faultReasons,

            @Schema(description = "Recovery reports that nobody has resolved yet.")
            int openReports,

            @Schema(description = "Size of the data that recovery moved to quarantine; -1 when it is unknown.")
            long quarantineBytes,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Only on a server with an archive.")
            @Nullable
            ArchiveReply archive) {
        public static DurabilityReply of(ServerDurability now, @Nullable ArchiveStatus archive) {
            return new DurabilityReply(
                    now.disk().map(DiskReply::of).orElse(null),
                    now.atRisk(),
                    now.partitions(),
                    now.faults().size(),
                    now.faults().stream()
                            .limit(10)
                            .map(fault -> fault.component() + ": " + fault.reason())
                            .toList(),
                    now.openReports(),
                    now.quarantineBytes(),
                    ArchiveReply.of(archive));
        }
    }

    @Schema(description = "What each kind of failure would do to the topic's acknowledged messages.")
    public record ExplainReply(
            @Schema(example = "replicated") String durability,
            @Schema(example = "replicated") String consumerOffsetDurability,
            List<Failure> failures,
            List<Partition> partitions,

            @Schema(
                    description =
                            "Damage and faults that are known already: those of the server that answers, and all open recovery reports.")
            List<String> problems,

            @Schema(description = "null when the server stores nothing on its own disk.") @Nullable
            Device device,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Only on a server with an archive.")
            @Nullable
            ArchiveReply archive) {
        @Schema(name = "DiskVerdict")
        public record Device(
                @Schema(
                        description = "plausible, doubtful or volatile; GET /durability gives the reasons.",
                        example = "plausible")
                String verdict,

                @Schema(example = "[]") List<String> doubts) {
            static Device of(DiskProbeResult probe) {
                return new Device(
                        WireValues.word(probe.verdict()),
                        probe.doubts().stream()
                                .map(doubt -> doubt.code().wireName())
                                .toList());
            }
        }

        @Schema(name = "FailureVerdict")
        public record Failure(
                @Schema(
                        description =
                                "process_crash, power_loss, device_loss, or loss_of_1_bookie and so on, or cluster_loss.",
                        example = "power_loss")
                String failure,

                @Schema(
                        description = "kept, may_be_lost, lost, or unknown until copies or the archive are checked.",
                        example = "may_be_lost")
                String verdict,

                AtRisk atRisk) {}

        @Schema(name = "PartitionDurability")
        public record Partition(
                int partitionId,
                U64 endOffset,
                U64 persistedEndOffset,

                @JsonInclude(JsonInclude.Include.NON_NULL)
                @Schema(description = "Only on a server with an archive: everything before it is there too.")
                @Nullable
                U64 archivedEndOffset,

                AtRisk atRisk,

                @Schema(
                        description = "open, fenced, damaged, read_only, closed, or unavailable when no broker"
                                + " of a cluster can tell.",
                        example = "open")
                String state) {}

        public static ExplainReply of(ExplainService.Explanation explanation) {
            return new ExplainReply(
                    explanation.durability().wireName(),
                    explanation.consumerOffsetDurability().wireName(),
                    explanation.failures().stream()
                            .map(f -> new Failure(f.failure(), WireValues.word(f.verdict()), f.atRisk()))
                            .toList(),
                    explanation.partitions().stream()
                            .map(p -> new Partition(
                                    p.partitionId(),
                                    new U64(p.endOffset()),
                                    new U64(p.persistedEndOffset()),
                                    p.archivedEndOffset() == null ? null : new U64(p.archivedEndOffset()),
                                    p.atRisk(),
                                    p.state()))
                            .toList(),
                    explanation.problems(),
                    explanation.disk().map(Device::of).orElse(null),
                    ArchiveReply.of(explanation.archive()));
        }
    }

    @Schema(description = "Everything before end_offset was appended before the call and is now on stable storage.")
    public record BarrierReply(
            int partitionId,
            U64 endOffset,
            U64 persistedEndOffset,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Only on a server with an archive: everything before it is there too.")
            @Nullable
            U64 archivedEndOffset,

            U64 epoch) {
        public static BarrierReply of(ProduceService.Flushed barrier, @Nullable Long archivedEnd) {
            return new BarrierReply(
                    barrier.partition().ref().partitionId(),
                    new U64(barrier.endOffset()),
                    new U64(barrier.persistedEndOffset()),
                    archivedEnd == null ? null : new U64(archivedEnd),
                    new U64(barrier.epoch()));
        }
    }

    @Schema(
            name = "Disk",
            description = "The result of probing the disk below the data directory. Software cannot prove that a disk"
                    + " honours fsync, but it can detect many disks that do not.")
    public record DiskReply(
            Instant time,

            @Schema(description = "plausible, doubtful or volatile.", example = "plausible")
            String verdict,

            @Schema(example = "ext4") String fileSystem,

            @Schema(description = "The device's write cache, as reported by the kernel.", example = "write back")
            @Nullable
            String writeCache,

            @Nullable Sync sync,
            boolean directorySync,
            @Schema(description = "-1 when it is unknown.") long freeBytes,
            List<Reason> doubts,
            long tookMicros) {
        @Schema(
                name = "SyncLatency",
                description = "fsync latency: how long a small write and its fsync take, in microseconds.")
        public record Sync(
                int samples,
                @Schema(example = "80.5") double minMicros,
                @Schema(example = "95.1") double p50Micros,
                @Schema(example = "210.0") double p99Micros,
                @Schema(example = "400.2") double maxMicros) {
            private static final double NANOS_PER_MICRO = 1_000;

            static Sync of(SyncLatency sync) {
                return new Sync(
                        sync.samples(),
                        sync.minNanos() / NANOS_PER_MICRO,
                        sync.p50Nanos() / NANOS_PER_MICRO,
                        sync.p99Nanos() / NANOS_PER_MICRO,
                        sync.maxNanos() / NANOS_PER_MICRO);
            }
        }

        @Schema(name = "DiskDoubt")
        public record Reason(
                @Schema(
                        description = "volatile_file_system, container_layer, sync_too_fast, barriers_off,"
                                + " remote_file_system, no_directory_sync, not_tried, sync_slow or"
                                + " little_space.",
                        example = "sync_too_fast")
                String code,

                String reason) {}

        public static DiskReply of(DiskProbeResult probe) {
            SyncLatency sync = probe.sync();
            return new DiskReply(
                    probe.time(),
                    WireValues.word(probe.verdict()),
                    probe.fileSystem(),
                    probe.writeCache(),
                    sync == null ? null : Sync.of(sync),
                    probe.directorySync(),
                    probe.freeBytes(),
                    probe.doubts().stream()
                            .map(doubt -> new Reason(doubt.code().wireName(), doubt.reason()))
                            .toList(),
                    probe.tookMicros());
        }
    }
}
