// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.replication.DecommissionCheck;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Copies are spread over racks, as far as there are racks. */
@Tag("long")
class BookieRacksTest {
    private static final QuorumPolicy POLICY = new QuorumPolicy(2, 2, 2);
    private static final RackPolicy ENFORCED = new RackPolicy(2, true);

    @TempDir
    Path directory;

    private static void place(LedgerFixture broker, LocalCluster cluster, String... racks) {
        for (int i = 0; i < racks.length; i++) {
            broker.client.bookies().racks().set(cluster.bookies().get(i).id(), racks[i]);
        }
    }

    private static void assertSpread(LedgerFixture broker, LedgerReplication ledger) {
        for (int e = 0; e < ledger.ensembles().values().iterator().next().size(); e++) {
            var racks = new HashSet<String>();
            ledger.bookiesOf(e)
                    .forEach(b -> racks.add(Objects.requireNonNull(
                            broker.client.bookies().racks().configured(b))));
            assertThat(racks).as("write set of entry %d in %s", e, ledger).hasSizeGreaterThan(1);
        }
    }

    private static void assertMissing(LedgerFixture broker, QuorumPolicy policy, int bookies) {
        assertThat(broker.client.bookies().missing(policy, Deadline.inMillis(10_000)))
                .isEqualTo(bookies);
    }

    @Test
    void enforcedRacksAreRequiredForANewLedger() throws Exception {
        try (var cluster = new LocalCluster(directory, 4);
                var broker = new LedgerFixture(cluster, ENFORCED)) {
            PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);
            broker.storage.create(spec);
            var wide = new QuorumPolicy(4, 2, 2);
            broker.assertReadOnly(spec, POLICY, "needs bookies in 2 racks, but the available ones are in 1", List.of());
            assertMissing(broker, POLICY, 1);
            place(broker, cluster, "/a", "/a", "/a", "/b");
            broker.assertReadOnly(spec, wide, "needs each write set in 2 racks", List.of());
            assertMissing(broker, wide, 1);
            assertMissing(broker, new QuorumPolicy(7, 2, 2), 3);
            place(broker, cluster, "/a", "/a", "/b", "/b");
            assertMissing(broker, POLICY, 0);
            try (LedgerLog log = broker.reopen(spec, POLICY)) {
                for (int i = 0; i < 8; i++) {
                    append(log, "message " + i);
                    log.endLedger();
                }
                List<LedgerReplication> ledgers = log.ledgers();
                assertThat(ledgers).hasSizeGreaterThan(7);
                ledgers.forEach(l -> assertSpread(broker, l));
            }
        }
    }

    @Test
    void anOpenLedgerContinuesWithoutRacksAndTheNextOneWaitsForThem() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster, ENFORCED)) {
            place(broker, cluster, "/a", "/b");
            PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);
            try (LedgerLog log = broker.create(spec, POLICY)) {
                append(log, "placed");
                place(broker, cluster, "/a", "/a");
                log.endLedger();
                var next = new QuorumPolicy(2, 2, 1);
                for (int i = 0; i < 5; i++) {
                    log.maintain(next);
                    append(log, "goes on " + i);
                }
                assertThat(log.ledgers()).hasSize(1);
                place(broker, cluster, "/a", "/b");
                log.maintain(next);
                append(log, "the last");
                append(log, "the next");
                assertThat(LedgerFixture.readAll(log, 0)).hasSize(8);
                assertThat(log.ledgers()).hasSize(2);
            }
        }
    }

    @Test
    void theLastBookieOfAnEnforcedRackIsNotSafeToDecommission() throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var broker = new LedgerFixture(cluster, ENFORCED)) {
            place(broker, cluster, "/a", "/a", "/b");
            var check = new DecommissionCheck(broker.client);
            var streams = List.of(new StrandedStream(1, "orders", POLICY));
            assertThat(check.check(cluster.bookies().get(0).id(), streams, Deadline.inMillis(10_000))
                            .streams())
                    .isEmpty();
            assertThat(check.check(cluster.bookies().get(2).id(), streams, Deadline.inMillis(10_000))
                            .streams())
                    .isEqualTo(streams);
        }
    }

    @Test
    void racksThatAreNotEnforcedAreUsedWhenTheyExist() throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var broker = new LedgerFixture(cluster)) {
            PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);
            try (LedgerLog log = broker.create(spec, POLICY)) {
                append(log, "without");
            }
            place(broker, cluster, "/a", "/a", "/b");
            for (int i = 0; i < 6; i++) {
                PartitionSpec next = LedgerFixture.newSpec(Durability.PERSISTED);
                try (LedgerLog log = broker.create(next, POLICY)) {
                    append(log, "with");
                    assertSpread(broker, log.ledgers().getFirst());
                }
            }
        }
    }

    @Test
    void racksAreStoredInPulsarsPlaceAndFormatAndOtherMembersStay() throws Exception {
        try (var cluster = new LocalCluster(directory, 1);
                var broker = new LedgerFixture(cluster)) {
            BookieRacks racks = broker.client.bookies().racks();
            broker.metadata.create(
                    "/bookies",
                    "{\"group1\":{\"10.0.0.1:3181\":{\"rack\":\"/eu/r1\",\"hostname\":\"one.example.org\"}}}"
                            .getBytes(StandardCharsets.UTF_8));
            racks.reload();
            assertThat(racks.configured("10.0.0.1:3181")).isEqualTo("/eu/r1");

            racks.set("10.0.0.1:3181", "/r2");
            racks.set("10.0.0.2:3181", "/r3");
            assertThat(broker.metadata.get("/bookies").bytes())
                    .asString(StandardCharsets.UTF_8)
                    .isEqualTo("{\"group1\":{\"10.0.0.1:3181\":{\"rack\":\"/r2\",\"hostname\":\"one.example.org\"}},"
                            + "\"default\":{\"10.0.0.2:3181\":{\"rack\":\"/r3\"}}}");
            racks.set("10.0.0.2:3181", null);
            assertThat(racks.configured("10.0.0.1:3181")).isEqualTo("/r2");
            assertThat(racks.configured("10.0.0.2:3181")).isNull();
        }
    }

    @Test
    void aRackThatIsSetOnOneBrokerIsKnownToAll() throws Exception {
        try (var cluster = new LocalCluster(directory, 1);
                BookKeeperStore first = cluster.openBroker("first");
                BookKeeperStore second = cluster.openBroker("second")) {
            String bookie = cluster.bookies().getFirst().id();
            first.replication().setRack(bookie, "/here");
            for (BookKeeperStore store : List.of(first, second)) {
                Awaitility.await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> assertThat(
                                store.replication().bookies())
                        .singleElement()
                        .satisfies(b -> assertThat(b.rack()).isEqualTo("/here")));
            }
        }
    }
}
