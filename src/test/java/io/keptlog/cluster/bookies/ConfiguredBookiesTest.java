// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Durability;
import io.keptlog.domain.QuorumPolicy;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real bookies with settings that operators use. Each test has one bookie of its own. */
@Tag("long")
class ConfiguredBookiesTest {
    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static LedgerFixture broker;

    @BeforeAll
    static void start() throws Exception {
        cluster = new LocalCluster(directory, 0);
        broker = new LedgerFixture(cluster);
    }

    @AfterEach
    void stopTheBookie() {
        if (!cluster.bookies().isEmpty()) {
            cluster.bookies().getLast().close();
            broker.awaitWritableBookies(0);
        }
    }

    @AfterAll
    static void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    private static Durability reached() {
        broker.awaitWritableBookies(1);
        try (LedgerLog log = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), new QuorumPolicy(1, 1, 1))) {
            return LedgerFixture.append(log, "message").awaitReplicated(soon()).durability();
        }
    }

    @Test
    void aBookieThatIsRestartedWithoutSyncIsNotTakenForSynced() throws Exception {
        String id = cluster.addBookie(true).id();
        assertThat(reached()).isEqualTo(Durability.PERSISTED);
        cluster.bookies().getLast().close();
        broker.awaitWritableBookies(0);
        cluster.restart(cluster.bookies().size() - 1, Map.of("journalSyncData", "false"));
        assertThat(reached()).isEqualTo(Durability.REPLICATED);
        assertThat(broker.monitor.journalSync(id)).isEqualTo(JournalSync.NOT_SYNCED);
    }

    @Test
    void settingsAreReadInTheFormInWhichABookieReportsThem() throws Exception {
        String id = cluster.addBookie(
                        "127.0.0.1",
                        Map.of(
                                "journalSyncData", "off,true",
                                "journalDirectories", directory + "/a," + directory + "/b/journal",
                                "ledgerDirectories", directory + "/b," + directory + "/c"))
                .id();
        assertThat(reached()).isEqualTo(Durability.REPLICATED);
        assertThat(broker.monitor.journalSync(id)).isEqualTo(JournalSync.NOT_SYNCED);
        assertThat(broker.monitor.journalSharesDisk(id)).isTrue();
    }

    @Test
    void aBookieWithAnIdAndAnAdminServerOnEveryAddressIsVerified() throws Exception {
        cluster.addBookie("127.0.0.1", Map.of("bookieId", "bookie-a", "httpServerHost", "0.0.0.0"));
        assertThat(reached()).isEqualTo(Durability.PERSISTED);
    }

    @Test
    void aBookieWithAnIpv6AddressIsVerified() throws Exception {
        assumeTrue(LocalCluster.hasIpv6());
        cluster.addBookie("::1", Map.of());
        assertThat(reached()).isEqualTo(Durability.PERSISTED);
    }
}
