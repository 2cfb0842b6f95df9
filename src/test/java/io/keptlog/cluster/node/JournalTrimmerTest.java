// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.system.harness.Await;
import io.netty.buffer.ByteBuf;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.bookkeeper.server.EmbeddedServer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.FileSystemUtils;

/** One bookie with a node's storage, whose files and memory table are small. */
@Tag("long")
class JournalTrimmerTest {
    private static final QuorumPolicy ONE_COPY = new QuorumPolicy(1, 1, 1);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Map<String, String> SETTINGS = Map.of(
            "ledgerStorageClass", FailFastStorage.class.getName(),
            "journalMaxSizeMB", "1",
            "journalPreAllocSizeMB", "1",
            "journalMaxBackups", "0",
            "skipListSizeLimit", "2000000",
            "logSizeLimit", "3000000",
            "flushInterval", "20",
            "gcWaitTime", "50");

    @TempDir
    Path directory;

    private LocalCluster cluster;
    private LedgerFixture broker;

    @BeforeEach
    void start() throws Exception {
        cluster = new LocalCluster(directory, 0);
        cluster.addBookie("127.0.0.1", SETTINGS);
        broker = new LedgerFixture(cluster);
    }

    @AfterEach
    void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    @Test
    void theJournalStaysShortWhenMessagesAreDeletedBeforeTheyReachAnEntryLog() {
        for (int round = 0; round < 16; round++) {
            var spec = LedgerFixture.newSpec(Durability.REPLICATED);
            try (LedgerLog log = broker.create(spec, ONE_COPY)) {
                append(log, 10);
            }
            broker.storage.delete(spec);
            Await.until(
                    "the bookie has deleted the ledger",
                    PATIENCE,
                    () -> storage().ledgers().isEmpty());
        }
        awaitShortJournal();
    }

    @Test
    void restartsLeaveNoJournalsBehind() throws Exception {
        for (int restart = 0; restart < 3; restart++) {
            cluster.bookies().getFirst().close();
            cluster.restart(0, SETTINGS);
        }
        awaitShortJournal();
    }

    @Test
    void whatTheDeletedJournalsHadSurvivesAKill() throws Exception {
        var spec = LedgerFixture.newSpec(Durability.REPLICATED);
        List<String> sent;
        try (LedgerLog log = broker.create(spec, ONE_COPY)) {
            sent = append(log, 115);
            // If the journal has just begun a file, the one before it stays until the next write.
            Await.until("only one journal is left", PATIENCE, () -> {
                sent.add("small");
                LedgerFixture.append(log, sent.getLast());
                return journals().length == 1;
            });
        }
        assertThat(cluster.directory(0)
                        .resolve("ledgers/current/0.log")
                        .toFile()
                        .length())
                .as("the first entry log")
                .isBetween(1L, 5_500_000L);

        assertKeptAfterKill(spec, sent);
    }

    @Test
    void theMemoryTableSurvivesAKillAfterAnEntryLogHasEnded() throws Exception {
        var spec = LedgerFixture.newSpec(Durability.REPLICATED);
        List<String> sent;
        try (LedgerLog log = broker.create(spec, ONE_COPY)) {
            sent = append(log, 5);
            // As compaction does, this copies entries past the memory table until a new file begins.
            long ledgerId = log.openLedger();
            for (long location = 0; location >> Integer.SIZE == 0; ) {
                ByteBuf entry = storage().getEntry(ledgerId, 0);
                location = storage().getEntryLogger().addEntry(ledgerId, entry);
                entry.release();
            }
        }
        awaitStartedCheckpoints();

        assertKeptAfterKill(spec, sent);
    }

    private void awaitStartedCheckpoints() throws Exception {
        Object syncThread = ReflectionTestUtils.getField(storage(), "checkpointer");
        var executor = (ExecutorService) ReflectionTestUtils.getField(syncThread, "executor");
        executor.submit(() -> {}).get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }

    private void assertKeptAfterKill(PartitionSpec spec, List<String> sent) throws Exception {
        Path killed = directory.resolve("killed");
        // A checkpoint may be under way, and the mark must not be newer than the other files.
        String mark = "ledgers/current/lastMark";
        byte[] replayFrom = Files.readAllBytes(cluster.directory(0).resolve(mark));
        FileSystemUtils.copyRecursively(cluster.directory(0), killed);
        Files.write(killed.resolve(mark), replayFrom);
        cluster.bookies().getFirst().close();
        FileSystemUtils.deleteRecursively(cluster.directory(0));
        Files.move(killed, cluster.directory(0));
        cluster.restart(0, SETTINGS);
        broker.awaitWritableBookies(1);

        // The client may not have connected again yet.
        try (LedgerLog log = Awaitility.await()
                .atMost(PATIENCE)
                .ignoreExceptions()
                .until(() -> broker.reopen(spec, ONE_COPY), Objects::nonNull)) {
            assertThat(LedgerFixture.readAll(log, 0).stream().map(String::strip))
                    .containsExactlyElementsOf(sent);
        }
    }

    /** Returns the messages without their padding. */
    private static List<String> append(LedgerLog log, int count) {
        var sent = new ArrayList<String>();
        for (int i = 0; i < count; i++) {
            sent.add("message " + i);
            LedgerFixture.append(log, sent.getLast() + " ".repeat(50_000));
        }
        return sent;
    }

    private FailFastStorage storage() {
        var server =
                (EmbeddedServer) ReflectionTestUtils.getField(cluster.bookies().getFirst(), "server");
        return (FailFastStorage)
                server.getBookieService().getServer().getBookie().getLedgerStorage();
    }

    /** The file before the newest stays until something is written to the newest. */
    private void awaitShortJournal() {
        Awaitility.await()
                .atMost(PATIENCE)
                .untilAsserted(() -> assertThat(journals()).hasSizeBetween(1, 2));
    }

    private String[] journals() {
        return cluster.directory(0).resolve("journal/current").toFile().list((in, name) -> name.endsWith(".txn"));
    }
}
