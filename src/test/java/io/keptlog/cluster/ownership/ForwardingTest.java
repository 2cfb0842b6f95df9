// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A broker that passes a write on answers as the owner would. */
@Tag("long")
class ForwardingTest {
    @TempDir
    Path directory;

    private void withTwoBrokers(String peerHost, BiConsumer<PartitionLog, OffsetStore> check) throws Exception {
        try (var cluster = new LocalCluster(directory, 2)) {
            cluster.usePeerHost(peerHost);
            try (BookKeeperStore first = cluster.openBroker("first");
                    BookKeeperStore second = cluster.openBroker("second")) {
                LocalCluster.awaitEachOther(first, second);
                PartitionRef ownedByFirst = LocalCluster.createTopic(first, 1, Map.of());
                check.accept(LocalCluster.log(second, ownedByFirst), second.offsets());
            }
        }
    }

    @Test
    void brokersReachEachOtherOverIpv6() throws Exception {
        assumeTrue(LocalCluster.hasIpv6());
        withTwoBrokers("::1", (log, offsets) -> {
            append(log, "message");
            assertThat(readAll(log, 0)).containsExactly("message");
        });
    }

    @Test
    void theActiveSegmentIsSeenByEveryBrokerAndSealedOnlyByItsOwner() throws Exception {
        withTwoBrokers("127.0.0.1", (log, offsets) -> {
            append(log, "first");
            append(log, "second");
            log.sealActive(Deadline.inMillis(30_000));
            PartitionLog.ActiveSegment active = log.segments().active();
            assertThat(active.endOffset()).isEqualTo(2);
            assertThat(active.sizeBytes()).isEqualTo(log.status().sizeBytes());
            assertThat(active.oldestAppendMicros()).isPositive().isLessThan(active.newestAppendMicros());
        });
    }

    @Test
    void aHugeBatchAndACollidingConsumerAreRefusedAsTheOwnerRefusesThem() throws Exception {
        withTwoBrokers("127.0.0.1", (log, offsets) -> {
            String half = "x".repeat(17 << 20);
            refused(ErrorCode.PAYLOAD_TOO_LARGE, () -> append(log, half, half));
            assertThat(log.status().endOffset()).isZero();

            ConsumerKey second = ConsumerKey.consumer(new Identifier.Name("worker-169225"));
            offsets.store(log.spec(), ConsumerKey.consumer(new Identifier.Name("worker-45247")), 2);
            refused(ErrorCode.INVALID_IDENTIFIER, () -> offsets.get(log.spec(), second));
            refused(ErrorCode.INVALID_IDENTIFIER, () -> offsets.store(log.spec(), second, 0));
            refused(ErrorCode.INVALID_IDENTIFIER, () -> offsets.delete(log.spec(), second));
        });
    }
}
