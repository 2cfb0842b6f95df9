// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.ClusterLogs;
import io.keptlog.cluster.ownership.PartitionOwnership;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.CopyFindings;
import io.keptlog.domain.ClusterView.SecondCopy;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.Fitness.Finding;
import java.time.InstantSource;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Sums up what the audit has found about the copies of this broker's partitions. Thread-safe. */
public final class CopySurvey {
    private static final int LOOKUP_MILLIS = 5_000;
    private static final int UNOPENED_NAMED_MAX = 3;
    private static final int BAD_PARTITIONS_LISTED_MAX = 10;

    private final Brokers brokers;
    private final ClusterLogs logs;
    private final PartitionOwnership ownership;
    private final LedgerClient client;
    private final BookieMonitor monitor;
    private final ReplicaAuditor auditor;
    private final RepairRoom room;
    private final InstantSource clock;

    public CopySurvey(
            Brokers brokers,
            ClusterLogs logs,
            PartitionOwnership ownership,
            LedgerClient client,
            BookieMonitor monitor,
            ReplicaAuditor auditor,
            RepairRoom room,
            InstantSource clock) {
        this.brokers = brokers;
        this.logs = logs;
        this.ownership = ownership;
        this.client = client;
        this.monitor = monitor;
        this.auditor = auditor;
        this.room = room;
        this.clock = clock;
    }

    List<StreamDepth> streamDepths() {
        return auditor.streams();
    }

    BrokerCopies secondCopies() {
        if (!brokers.leaseHolds()) {
            throw ClusterErrors.unavailable("This broker cannot reach a majority of the ZooKeeper servers. "
                    + logs.fitness()
                            .against(Duty.SERVE)
                            .map(finding -> finding.text() + " ")
                            .orElse("")
                    + "Start the nodes that are down, and check the network.");
        }
        Set<String> live = client.bookies().live(Deadline.inMillis(LOOKUP_MILLIS));
        List<SecondCopy> found = auditor.secondCopies(client.bookies().sessions(live));
        return new BrokerCopies(
                brokers.self().name(),
                live,
                Collections.frequency(found, SecondCopy.PRESENT),
                Collections.frequency(found, SecondCopy.MISSING),
                Stream.concat(
                                logs.fitness().findings().stream().map(Finding::text),
                                ownership.whyNotOpened().limit(UNOPENED_NAMED_MAX))
                        .toList(),
                findings(live));
    }

    private CopyFindings findings(Set<String> live) {
        var roomBytes = new HashMap<String, Long>();
        for (String bookie : client.bookies().writable(Deadline.inMillis(LOOKUP_MILLIS))) {
            roomBytes.put(
                    bookie, monitor.signals(bookie).diskFreeBytes() == null ? Long.MAX_VALUE : room.bytesOn(bookie));
        }
        long scrubbed = auditor.scrubbedMillis();
        return new CopyFindings(
                auditor.withBadCopies().stream()
                        .limit(BAD_PARTITIONS_LISTED_MAX)
                        .toList(),
                scrubbed == 0 ? null : (Long) Math.max(0, clock.millis() - scrubbed),
                auditor.bytesByEnsemble().entrySet().stream()
                        .filter(ledgers -> live.containsAll(ledgers.getKey()))
                        .map(ledgers -> new CopyFindings.Stored(ledgers.getKey(), ledgers.getValue()))
                        .toList(),
                roomBytes,
                auditor.healing());
    }
}
