// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import static io.keptlog.storage.TestLogs.readAll;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.DamagedLog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.log.LogSettings;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.tools.Dumper.Range;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A log with frames of every compression, through restarts, damage and the tools. */
class CompressedFilesTest {
    private static final long UNREAD_BYTES = HeapBudget.ofNode().bytes(HeapBudget.Share.UNREAD_MESSAGES);
    private static final Path DATA = SimulatedFiles.ROOT.resolve("data");
    private static final List<StoredCompression> IN_TURN =
            List.of(StoredCompression.ZSTD, StoredCompression.NONE, StoredCompression.LZ4);
    private static final int BATCH = 500;
    private static final int BATCHES = 62;
    /** So large that a start does not read a segment from its beginning. */
    private static final int SEGMENT_BYTES = 3 << 20;

    private SimulatedFiles machine = new SimulatedFiles(4);
    private StoreNode node;
    private PartitionSpec spec;
    private List<Read> appended;
    private LogStatus before;

    @BeforeEach
    void write() {
        var random = new Random(4);
        node = new StoreNode(machine, DATA);
        PartitionLog log = node.create(Durability.PERSISTED, random, SEGMENT_BYTES);
        for (int i = 0; i < BATCHES; i++) {
            log.append(
                    TestBatches.batch(TestBatches.textRecords(random, BATCH, 250))
                            .storedWith(IN_TURN.get(i % IN_TURN.size())),
                    soon());
        }
        StoreNode.persist(log);
        spec = log.spec();
        appended = readAll(log);
        before = log.status();
    }

    private DamagedLog stopped() {
        node.stop();
        machine = machine.processKill();
        return new DamagedLog(machine, DATA, spec);
    }

    @ParameterizedTest
    @ValueSource(strings = {"stop", "kill", "no index or checkpoint"})
    void messagesAndBothSizesSurviveARestart(String how) throws IOException {
        if (how.equals("kill")) {
            node.close();
            machine = machine.processKill();
        } else {
            DamagedLog files = stopped();
            if (!how.equals("stop")) {
                files.delete(files.paths.index(0));
                files.delete(files.paths.checkpoint());
            }
        }
        for (int start = 1; start <= 3; start++) {
            node = new StoreNode(machine, DATA);
            PartitionLog log = node.store.find(spec.ref());
            assertThat(log.status().segments()).isEqualTo(2);
            assertThat(log.status().sizeBytes()).isEqualTo(before.sizeBytes());
            assertThat(log.status().savedBytes()).isPositive().isEqualTo(before.savedBytes());
            log.append(TestBatches.batch(9, 99).storedWith(StoredCompression.LZ4), soon());
            StoreNode.persist(log);
            assertThat(readAll(log).subList(0, appended.size())).isEqualTo(appended);
            before = log.status();
            stopped();
        }
        assertThat(Verifier.run(machine, DATA, ProgressListener.NONE).findings())
                .isEmpty();
    }

    @Test
    void dumpShowsTheCompressionAndTheMessages() throws IOException {
        Path first = stopped().segments().getFirst();
        List<Map<String, Object>> lines = new ArrayList<>();
        Dumper.dump(machine, first, new Range(0, 1, true, 8), lines::add);
        assertThat(lines.get(1)).containsEntry("compression", "zstd").containsKey("original_length");
        assertThat(lines.stream().filter(line -> "message".equals(line.get("what"))))
                .hasSize(BATCH)
                .last()
                .satisfies(line -> assertThat(line).containsEntry("offset", BATCH - 1L));
    }

    @Test
    void damageIsFoundInABlockThatWasReadBefore() throws IOException {
        PartitionLog log = node.store.find(spec.ref());
        log.read(0, 1, 1, Visibility.TOPIC).close();
        damageFirstFrame(new DamagedLog(machine, DATA, spec));
        assertThatThrownBy(() -> log.read(0, 1, 1, Visibility.TOPIC))
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.PARTITION_DAMAGED));
        node.close();
    }

    @Test
    void readersThatKeepInflatedMessagesAreLimitedAndOtherPartitionsGoOn() {
        PartitionLog log = node.create(Durability.REPLICATED, new Random(5), SEGMENT_BYTES);
        int large = 4 << 20;
        log.append(TestBatches.batch(1, large).storedWith(StoredCompression.LZ4), soon());
        var held = new ArrayList<Slice>();
        assertThatThrownBy(() -> {
                    while (held.size() < UNREAD_BYTES / large + 2) {
                        held.add(log.read(0, 1, 1, Visibility.TOPIC));
                    }
                })
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVER_BUSY));
        assertThat(readAll(node.store.find(spec.ref()))).isEqualTo(appended);
        held.forEach(Slice::close);
        assertThat(readAll(log)).hasSize(1);
        node.close();
    }

    @Test
    void oneReaderLeavesMemoryForTheOthersOfItsPartition() {
        PartitionLog log = node.create(Durability.REPLICATED, new Random(5), SEGMENT_BYTES);
        int large = 1 << 20;
        long messages = UNREAD_BYTES * 3 / 8 / large + 1;
        for (long i = 0; i < messages; i++) {
            log.append(TestBatches.batch(1, large).storedWith(StoredCompression.LZ4), soon());
        }
        try (Slice greedy = log.read(0, Integer.MAX_VALUE, Long.MAX_VALUE, Visibility.TOPIC);
                Slice other = log.read(0, 1, 1, Visibility.TOPIC)) {
            assertThat(greedy.count()).isGreaterThan(1);
            assertThat(other.count()).isOne();
        }
        node.close();
    }

    @Test
    void aSegmentEndsWhenItHasTooManyMessages() {
        node.close();
        var settings = new LogSettings(60_000, 2, 60_000, 16, 1, Integer.MAX_VALUE, 25);
        try (var limited = new StoreNode(
                new SimulatedFiles(5),
                DATA,
                Thread.ofPlatform().daemon().factory(),
                InstantSource.system(),
                settings)) {
            PartitionLog log = limited.create(Durability.REPLICATED, new Random(5), SEGMENT_BYTES);
            for (int i = 0; i < 7; i++) {
                log.append(TestBatches.batch(10, 99).storedWith(StoredCompression.ZSTD), soon());
            }
            assertThat(log.status().segments()).isEqualTo(3);
            assertThat(readAll(log)).hasSize(70);
        }
    }

    @Test
    void verifyFindsADamagedFrameAndRepairKeepsTheOthers() throws IOException {
        damageFirstFrame(stopped());
        assertThat(Verifier.run(machine, DATA, ProgressListener.NONE).findings())
                .hasSize(1);

        InstantSource clock = InstantSource.system();
        var journals = new JournalEnvironment(Thread.ofPlatform().daemon().factory(), clock, StoreObserver.NONE);
        try (DataDirectory held = DataDirectory.open(machine, DATA, clock);
                FileRecoveryReports reports = FileRecoveryReports.open(held, journals)) {
            var clean = CleanShutdownFile.read(machine, DATA).end(spec.ref(), spec.incarnation());
            var _ = new Repairer(machine, held.root(), reports, clock)
                    .apply(RepairPlanner.plan(machine, DATA, spec, clean, RepairPlan.Mode.KEEP_BEYOND));
        }

        assertThat(Verifier.run(machine, DATA, ProgressListener.NONE).findings())
                .isEmpty();
        try (StoreNode repaired = new StoreNode(machine, DATA)) {
            PartitionLog log = repaired.store.find(spec.ref());
            assertThat(StoreNode.readAll(log, new ArrayList<>())).isEqualTo(appended.subList(BATCH, appended.size()));
            assertThat(log.status().savedBytes()).isBetween(before.savedBytes() * 9 / 10, before.savedBytes() - 1);
        }
    }

    private static void damageFirstFrame(DamagedLog files) throws IOException {
        Path first = files.segments().getFirst();
        int at = 5_000;
        files.write(first, at, new byte[] {(byte) ~files.content(first)[at]});
    }
}
