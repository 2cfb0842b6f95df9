// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.BadCopies;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Gives the audit the tasks that it has only on nodes, which know their own bookie and run no AutoRecovery. */
public record NodeCopies(
        ReplicaAuditor auditor,
        LedgerClient client,
        ClusterMetadata metadata,
        Catalog catalog,
        RepairRoom room,
        AllBrokers brokers,
        BookieMonitor monitor) {
    static final Duration ANSWER = Duration.ofSeconds(2);

    /** Travels as JSON, so the name of the component must not change. */
    record Lacking(Map<String, Long> ledgersByBookie) {}

    public void start(OwnBookie own) {
        var mover = new CopyMover(auditor, client, metadata, catalog, room, brokers, own);
        auditor.afterRepairs(() -> {
            own.takeBadCopies()
                    .forEach((ledgerId, entries) -> client.badCopies()
                            .met(ledgerId, new BadCopies.Span(entries.lowerEndpoint(), entries.upperEndpoint())));
            mover.run();
        });

        AllBrokers.Query<String, Lacking> lacking = brokers.register(
                "lacking-ledgers", String.class, Lacking.class, _ -> new Lacking(auditor.lackingLedgers()));
        monitor.countUnderReplicatedWith(() -> {
            var all = new HashMap<String, Long>();
            for (Lacking one : lacking.ask("", Deadline.in(ANSWER)).replies()) {
                one.ledgersByBookie().forEach((bookie, ledgers) -> all.merge(bookie, ledgers, Long::sum));
            }
            return all;
        });
    }
}
