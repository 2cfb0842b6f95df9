// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Removes a bookie from the cluster, or checks whether it may be switched off. Thread-safe. */
public final class BookieRetirement {
    private static final Duration OWNERS_END_LEDGERS = Duration.ofMinutes(1);
    private static final Duration REMOVAL_SLICE = Duration.ofSeconds(10);

    private final ClusterCatalog catalog;
    private final LedgerClient client;
    private final BookieRemoval removal;

    public BookieRetirement(
            ClusterCatalog catalog,
            LedgerClient client,
            RepairRoom room,
            PartitionStorage storage,
            List<NodeAddress> nodes) {
        this.catalog = catalog;
        this.client = client;
        this.removal = new BookieRemoval(
                client,
                new LedgerRepair(client, room, bytes -> {}),
                nodes,
                () -> catalog.latest().streams().values().stream()
                        .flatMap(stream -> stream.topics().values().stream())
                        .flatMap(topic -> topic.storedSpecs().stream())
                        .filter(storage::lacksConfirmedEntries)
                        .map(PartitionSpec::ref)
                        .findFirst(),
                OWNERS_END_LEDGERS);
    }

    Removal remove(String bookie) {
        var needs = new ArrayList<StrandedStream>();
        catalog.latest()
                .streams()
                .values()
                .forEach(s -> needs.add(new StrandedStream(s.id(), "stream " + s.name(), catalog.policy(s.options()))));
        if (needs.isEmpty()) {
            needs.add(new StrandedStream(0, "a new stream", catalog.policy(Map.of())));
        }
        return removal.step(bookie, needs, Deadline.in(REMOVAL_SLICE));
    }

    DecommissionReport decommission(String bookie) {
        List<StrandedStream> streams = catalog.state().streams().values().stream()
                .map(s -> new StrandedStream(s.id(), s.name(), catalog.policy(s.options())))
                .toList();
        return new DecommissionCheck(client).check(bookie, streams, Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
    }
}
