// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.ownership.ClusterLogs;
import io.keptlog.cluster.ownership.ForwardingLog;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.EntryReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Shows, checks and repairs the copies of one partition at an administrator's request. Thread-safe. */
public final class PartitionCopies {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionCopies.class);
    private static final int AUDIT_RESULT_MILLIS = 2_000;

    private final ClusterCatalog catalog;
    private final ClusterLogs logs;
    private final LedgerClient client;
    private final ReplicaAuditor auditor;
    private final ReplicaRepair repair;
    private final LossAcceptance losses;

    /** @param settled see {@link ReplicaRepair} */
    public PartitionCopies(
            ClusterCatalog catalog,
            ClusterLogs logs,
            LedgerClient client,
            ReplicaAuditor auditor,
            RecoveryReports reports,
            RepairRoom room,
            InstantSource clock,
            Duration settled) {
        this.catalog = catalog;
        this.logs = logs;
        this.client = client;
        this.auditor = auditor;
        this.repair = new ReplicaRepair(client, room, clock, settled, bytes -> {}, bytes -> {});
        this.losses = new LossAcceptance(client.acceptedLosses(), reports, clock);
    }

    PartitionReplication of(PartitionRef partition, long firstEntry, int entries) {
        ForwardingLog log = log(partition);
        List<LedgerReplication> ledgers = log.ledgers();
        return new PartitionReplication(
                catalog.policy(partition), ledgers, entries(ledgers, firstEntry, entries), auditResult(log));
    }

    private ForwardingLog log(PartitionRef partition) {
        ForwardingLog log = logs.find(partition);
        if (log == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + partition + " does not exist.", "partition_id");
        }
        return log;
    }

    private static List<EntryReplication> entries(List<LedgerReplication> ledgers, long first, int count) {
        return ledgers.stream()
                .filter(l -> l.entries() > first)
                .reduce((older, newer) -> newer)
                .map(ledger -> LongStream.range(first, Math.min(first + count, ledger.entries()))
                        .mapToObj(e -> new EntryReplication(ledger.ledgerId(), e, ledger.bookiesOf(e)))
                        .toList())
                .orElse(List.of());
    }

    private @Nullable KeptDepth auditResult(ForwardingLog log) {
        try {
            return log.keptDepth(auditor::result, Deadline.inMillis(AUDIT_RESULT_MILLIS));
        } catch (KeptlogException e) {
            LOG.debug(
                    "the owner of partition {} does not answer: {}", log.spec().ref(), e.reason());
            return null;
        }
    }

    DepthReport depth(PartitionRef partition, EntryPlace from, int entriesMax) {
        ForwardingLog log = log(partition);
        DepthReport found = repair.check(
                log.ledgers(),
                log.spec().incarnation(),
                from,
                entriesMax,
                Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
        PartitionRepair.note(client, losses, log.spec(), found.ranges());
        return found;
    }

    RepairReport repair(PartitionRef partition, EntryPlace from, int entriesMax) {
        ForwardingLog log = log(partition);
        RepairReport report = repair.repair(
                log::ledgers,
                log.spec().incarnation(),
                from,
                entriesMax,
                bookie -> true,
                Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
        PartitionRepair.note(client, losses, log.spec(), report.after().ranges());
        return report;
    }

    List<DepthRange> acceptLoss(PartitionRef partition, DepthReport found) {
        ForwardingLog log = log(partition);
        long oldest = log.ledgers().stream()
                .mapToLong(LedgerReplication::ledgerId)
                .min()
                .orElse(0);
        return losses.accept(log.spec(), found, oldest);
    }
}
