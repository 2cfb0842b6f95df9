// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.PartitionLog;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A broker that passes a write on answers as the owner would. */
@Tag("long")
class ForwardingTest {
    @TempDir
    Path directory;

    private void withTwoBrokers(String peerHost, Consumer<PartitionLog> check) throws Exception {
        try (var cluster = new LocalCluster(directory, 2)) {
            cluster.usePeerHost(peerHost);
            try (BookKeeperStore first = cluster.openBroker("first");
                    BookKeeperStore second = cluster.openBroker("second")) {
                LocalCluster.awaitEachOther(first, second);
                PartitionRef ownedByFirst = LocalCluster.createTopic(first, 1, Map.of());
                check.accept(LocalCluster.log(second, ownedByFirst));
            }
        }
    }

    @Test
    void brokersReachEachOtherOverIpv6() throws Exception {
        assumeTrue(LocalCluster.hasIpv6());
        withTwoBrokers("::1", log -> {
            append(log, "message");
            assertThat(readAll(log, 0)).containsExactly("message");
        });
    }

    @Test
    void aBatchThatIsTooLargeForAMessageBetweenBrokersIsRefusedAsTooLarge() throws Exception {
        withTwoBrokers("127.0.0.1", log -> {
            String half = "x".repeat(17 << 20);
            refused(ErrorCode.PAYLOAD_TOO_LARGE, () -> append(log, half, half));
            assertThat(log.status().endOffset()).isZero();
        });
    }
}
