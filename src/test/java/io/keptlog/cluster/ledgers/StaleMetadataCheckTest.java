// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class StaleMetadataCheckTest {
    private static final long FORGOTTEN_LEDGER = 150;

    @Test
    void aBookieThatDidNotAnswerHoldsUpNoPartitionAndIsAskedAgain(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var admin = new LedgerFixture(cluster)) {
            String silent = cluster.bookies().getLast().id();
            soon().get(new BookieCopies(admin.client)
                    .write(silent, new EntryPosition(FORGOTTEN_LEDGER, 0), new BookieCopies.Entry(new byte[1], -1, 1)));
            cluster.bookies().getLast().close();
            // As after a kill, while the bookie's session lasts.
            String registration = "/ledgers/available/readonly/" + silent;
            admin.metadata.create(registration, new byte[0]);

            try (BookKeeperStore broker = cluster.startBroker("first", null)) {
                var ref = LocalCluster.createTopic(broker, 1, Map.of());
                assertThat(LocalCluster.log(broker, ref).status().endOffset()).isZero();
                assertThat(broker.reports().list()).isEmpty();

                admin.metadata.delete(registration);
                cluster.restart(1);

                Await.until(
                        "the report",
                        Duration.ofSeconds(30),
                        () -> !broker.reports().list().isEmpty());
                assertThat(broker.reports().list().getFirst().detail())
                        .startsWith("ZooKeeper is older than the bookies");
            }
        }
    }

    @Test
    void theFirstForgottenLedgerIsFoundIfTheBrokerStartsBeforeItsBookies(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 1);
                var admin = new LedgerFixture(cluster)) {
            String bookie = cluster.bookies().getFirst().id();
            long nextLedger = soon().get(admin.client.newLedgerId()) + 1;
            soon().get(new BookieCopies(admin.client)
                    .write(bookie, new EntryPosition(nextLedger, 0), new BookieCopies.Entry(new byte[1], -1, 1)));
            cluster.bookies().getFirst().close();
            // A backup of ZooKeeper also has the registrations of the bookies.
            String registration = "/ledgers/available/readonly/" + bookie;
            admin.metadata.create(registration, new byte[0]);

            try (BookKeeperStore broker = cluster.startBroker("first", null)) {
                var check = new StaleMetadataCheck(
                        admin.client, admin.metadata, broker.catalog(), broker.reports(), InstantSource.system());
                assertThatThrownBy(check::checkNewBookies).hasMessageContaining("none has answered");

                admin.metadata.delete(registration);
                cluster.restart(0);

                Await.until("the report", Duration.ofSeconds(30), () -> {
                    check.retrySilentBookies(Runnable::run);
                    return !broker.reports().list().isEmpty();
                });
                assertThat(broker.reports().list().getFirst().detail())
                        .startsWith("ZooKeeper is older than the bookies");
            }
        }
    }

    @Test
    void noIdIsUsedUpBeforeEveryBookieHasShownItsLedgers(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var admin = new LedgerFixture(cluster);
                BookKeeperStore broker = cluster.startBroker("first", null)) {
            Supplier<StaleMetadataCheck> ofNewBroker = () -> new StaleMetadataCheck(
                    admin.client, admin.metadata, broker.catalog(), broker.reports(), InstantSource.system());
            long next = soon().get(admin.client.newLedgerId()) + 1;
            ofNewBroker.get().checkNewBookies();
            assertThat(soon().get(admin.client.nextLedgerId())).isEqualTo(next);

            for (int i = 0; i < 2; i++) {
                soon().get(new BookieCopies(admin.client)
                        .write(
                                cluster.bookies().get(i).id(),
                                new EntryPosition(next + FORGOTTEN_LEDGER - i, 0),
                                new BookieCopies.Entry(new byte[1], -1, 1)));
            }
            cluster.bookies().getLast().close();
            StaleMetadataCheck check = ofNewBroker.get();
            for (StaleMetadataCheck searching : List.of(check, ofNewBroker.get(), check)) {
                assertThatThrownBy(searching::checkNewBookies).hasMessageContaining("have not answered");
            }
            assertThat(soon().get(admin.client.nextLedgerId())).isEqualTo(next);

            cluster.restart(1);
            Await.until("the search", Duration.ofSeconds(30), () -> catchThrowable(check::checkNewBookies) == null);
            assertThat(broker.reports().list().getFirst().detail()).startsWith("ZooKeeper is older than the bookies");
            assertThat(soon().get(admin.client.newLedgerId())).isGreaterThan(next + FORGOTTEN_LEDGER);
        }
    }
}
