// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.reflect.Reflection;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.bookies.RepairableLedgerStorage;
import io.keptlog.cluster.ledgers.BookieCopies;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.MoveCounter;
import io.keptlog.domain.Durability;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.system.harness.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.bookkeeper.meta.LedgerManager;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.server.EmbeddedServer;
import org.apache.zookeeper.ZooKeeper;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.test.util.ReflectionTestUtils;

@Tag("long")
class SurplusCopiesTest {
    @Test
    void copiesThatWereMovedGiveTheirSpaceBackAndCanReturn(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster)) {
            long moved = closedLedger(broker, "x".repeat(100_000));
            long longer = closedLedger(broker, "closed too early");
            long kept = closedLedger(broker, "kept");
            String first = cluster.bookies().getFirst().id();
            String spare = cluster.addBookie(true).id();
            cluster.bookies().getFirst().close();
            cluster.restart(
                    0,
                    Map.of(
                            "pageLimit",
                            "2",
                            "gcWaitTime",
                            "200",
                            "minorCompactionInterval",
                            "1",
                            "majorCompactionInterval",
                            "2"));
            broker.awaitWritableBookies(3);
            var copies = new BookieCopies(broker.client);
            var entry = new EntryPosition(moved, 0);
            BookieCopies.Entry original = Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .ignoreExceptions()
                    .until(() -> soon().get(copies.read(first, entry)), Objects::nonNull);
            // Three ledgers need more pages than the index has, so a list must give its page back.
            for (long ledgerId : List.of(moved, longer, kept)) {
                assertThat(soon().get(copies.list(first, ledgerId)).test(0)).isTrue();
            }
            soon().get(copies.write(first, new EntryPosition(longer, 1), original));

            var server = (EmbeddedServer)
                    ReflectionTestUtils.getField(cluster.bookies().getFirst(), "server");
            var storage = (RepairableLedgerStorage)
                    server.getBookieService().getServer().getBookie().getLedgerStorage();
            var session = (ZooKeeper) ReflectionTestUtils.getField(broker.client, "zooKeeper");
            var lookUps = new AtomicInteger();
            LedgerManager counting = Reflection.newProxy(LedgerManager.class, (proxy, method, arguments) -> {
                lookUps.incrementAndGet();
                return method.invoke(broker.client.context().getLedgerManager(), arguments);
            });
            var surplus = new SurplusCopies(
                    storage, counting, BookieId.parse(first), deadline -> MoveCounter.read(session, deadline));
            surplus.collect();
            surplus.collect();
            assertThat(lookUps.getAndSet(0)).as("after a start").isPositive();
            surplus.collect();
            assertThat(lookUps).as("while nothing moves").hasValue(0);

            var repair = new LedgerRepair(broker.client, RepairRoom.UNLIMITED, bytes -> {});
            assertThat(repair.moveOff(moved, first, soon())).isTrue();
            assertThat(repair.moveOff(longer, first, soon())).isTrue();
            surplus.collect();
            soon().get(copies.write(first, entry, original));
            surplus.collect();
            soon().get(copies.read(first, entry));
            surplus.collect();
            assertThat(storage.ledgers()).as("while a move may use them").contains(moved);

            surplus.collect();
            assertThat(storage.ledgers()).contains(longer, kept).doesNotContain(moved);
            Path log = cluster.directory(0).resolve("ledgers/current/0.log");
            Await.until("the compaction", Duration.ofMinutes(1), () -> Files.notExists(log));
            assertThat(soon().get(copies.read(first, new EntryPosition(kept, 0)))
                            .bytes())
                    .isNotEmpty();

            assertThat(repair.moveOff(moved, spare, soon())).isTrue();
            assertThat(storage.isFenced(moved)).isTrue();
            surplus.collect();
            surplus.collect();
            cluster.bookies().getFirst().close();
            cluster.restart(0);
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .ignoreExceptions()
                    .untilAsserted(() -> assertThat(
                                    soon().get(copies.read(first, entry)).bytes())
                            .isEqualTo(original.bytes()));
        }
    }

    private static long closedLedger(LedgerFixture broker, String message) {
        try (LedgerLog log = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), QuorumPolicy.DEFAULT)) {
            LedgerFixture.append(log, message);
            return log.openLedger();
        }
    }
}
