// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Fault;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLogs;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state of the whole server: the faults of all stores, which stay until somebody acts, and what a power failure could destroy.
 * Thread-safe.
 */
public final class HealthService implements ExplainService.Problems {
    private static final int ENDS_SHOWN_MAX = 10;

    private final Catalog catalog;
    private final PartitionLogs logs;
    private final OffsetStore offsets;
    private final DiskProbeCache disk;
    private final RecoveryService recovery;

    public HealthService(
            Catalog catalog, PartitionLogs logs, OffsetStore offsets, DiskProbeCache disk, RecoveryService recovery) {
        this.catalog = catalog;
        this.logs = logs;
        this.offsets = offsets;
        this.disk = disk;
        this.recovery = recovery;
    }

    public List<Fault> faults() {
        var faults = new ArrayList<>(catalog.faults());
        faults.addAll(logs.faults());
        faults.addAll(offsets.faults());
        return faults;
    }

    @Override
    public List<String> problemsOf(TopicEntry topic) {
        var faults = logs.faults().stream().collect(Collectors.groupingBy(Fault::component));
        var reports = recovery.openReports().stream()
                .collect(Collectors.groupingBy(kept -> kept.report().incarnation()));
        var problems = new ArrayList<String>();
        reports.getOrDefault(0L, List.of()).stream()
                .filter(kept -> topic.specs().stream().anyMatch(kept::stopsRetentionOf))
                .forEach(kept -> problems.add(
                        "Recovery report " + kept.id() + ", " + kept.report().detail()));
        reports.getOrDefault(0L, List.of())
                .forEach(kept -> afterRestore(kept, topic).ifPresent(problems::add));
        for (PartitionSpec spec : topic.storedSpecs()) {
            String partition = "Partition " + spec.ref().partitionId()
                    + (spec.ref().isHidden() ? " (" + spec.ref().hiddenContent() + ")" : "");
            var open = reports.getOrDefault(spec.incarnation(), List.of());
            faults.getOrDefault("partition " + spec.ref(), List.of()).stream()
                    .filter(fault -> open.stream()
                            .noneMatch(kept -> kept.report().detail().contains(fault.reason())))
                    .forEach(fault ->
                            problems.add(partition + ": " + fault.reason() + adviceAfterResolving(spec, fault)));
            open.forEach(kept -> problems.add(partition + ", recovery report " + kept.id() + ": "
                    + kept.report().detail() + advice(kept)));
        }
        return problems;
    }

    /** One line for the whole topic, because commands print each. */
    private static Optional<String> afterRestore(RecoveryReport.KeptReport kept, TopicEntry topic) {
        List<String> ends = topic.specs().stream()
                .flatMap(spec -> Stream.ofNullable(kept.openRestoreOf(spec)))
                .map(end -> "offset " + end.offset() + " in partition "
                        + end.partition().partitionId())
                .toList();
        if (ends.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of("Recovery report " + kept.id() + ": After a restore, messages may be missing from "
                + ends.stream().limit(ENDS_SHOWN_MAX).collect(Collectors.joining(", "))
                + (ends.size() > ENDS_SHOWN_MAX ? "; GET /recovery has the other partitions" : "")
                + ". Retention waits." + advice(kept));
    }

    /** Resolving a report repairs nothing, so its advice holds for as long as the fault lasts. */
    private String adviceAfterResolving(PartitionSpec spec, Fault fault) {
        return recovery.reports().stream()
                .filter(kept -> kept.report().incarnation() == spec.incarnation()
                        && kept.report().needsRepair()
                        && kept.report().detail().contains(fault.reason()))
                .findFirst()
                .map(HealthService::advice)
                .orElse("");
    }

    private static String advice(RecoveryReport.KeptReport kept) {
        if (kept.report().found() == RecoveryReport.Found.MISSING_PARTITION) {
            return " Stop the server and restore the directory from a backup, or give up the messages of all of its partitions by purging the topic.";
        }
        return kept.report().needsRepair()
                ? " If 'keptlog verify' confirms the damage, stop the server and restore a backup, or repair it. Use --cut if"
                        + " no later message is intact, otherwise: keptlog repair --keep-beyond --partition "
                        + kept.report().partition() + " --data-dir DIR"
                : " When you have dealt with it, run: keptlog recovery resolve " + kept.id();
    }

    /** False while the server as a whole cannot reach its store, so that clients are better off with another one. */
    public boolean isConnected() {
        return faults().stream().noneMatch(Fault::blocksWrites);
    }

    /** Whether at least one partition accepts writes; true for a server that has no partitions yet. */
    public boolean isWritable() {
        var open = logs.all();
        return isConnected()
                && (open.isEmpty() || open.stream().anyMatch(log -> log.status().state() == LogStatus.State.OPEN));
    }

    /**
     * The durability of the whole server.
     *
     * @param disk empty if this server stores nothing on a disk of its own
     * @param quarantineBytes −1 when unknown
     */
    public record ServerDurability(
            Optional<DiskProbeResult> disk,
            AtRisk atRisk,
            int partitions,
            List<Fault> faults,
            int openReports,
            long quarantineBytes) {}

    /** Probes the disk again if the last result is too old. */
    public ServerDurability durability() {
        return new ServerDurability(
                disk.fresh(),
                logs.atRisk(),
                logs.all().size(),
                logs.faults(),
                recovery.openReports().size(),
                recovery.quarantineBytes());
    }
}
