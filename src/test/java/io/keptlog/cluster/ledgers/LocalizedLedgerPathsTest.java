// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.PartitionRef;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class LocalizedLedgerPathsTest {
    @Test
    void messagesThatABrokerWroteInAPersianLocaleAreRead(@TempDir Path directory) throws Exception {
        Locale before = Locale.getDefault();
        try (var cluster = new LocalCluster(directory, 2)) {
            PartitionRef topic;
            Locale.setDefault(Locale.forLanguageTag("fa-IR"));
            try (BookKeeperStore earlier = cluster.openBroker("earlier")) {
                topic = LocalCluster.createTopic(
                        earlier, 1, Map.of("ensemble_size", "2", "write_quorum", "2", "ack_quorum", "2"));
                LedgerFixture.append(LocalCluster.log(earlier, topic), "one");
            } finally {
                Locale.setDefault(before);
            }
            try (BookKeeperStore broker = cluster.openBroker("later")) {
                LedgerFixture.append(LocalCluster.log(broker, topic), "two");
                assertThat(LedgerFixture.readAll(LocalCluster.log(broker, topic), 0))
                        .containsExactly("one", "two");
            }
        }
    }
}
