// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Seeds;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.keptlog.storage.file.InterceptedFiles.Event;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The journal of offsets under large records, such as those of acknowledgements with results. */
class LargeJournalTest {
    private static final PartitionSpec PARTITION =
            new PartitionSpec(new PartitionRef(0, 0, 0), 1, LogOptions.defaults(Durability.REPLICATED));
    private static final int MIB = 1 << 20;

    @TempDir
    Path directory;

    private final FaultyFiles files = new FaultyFiles(FileLayer.system());
    private final byte[] body = new byte[100_000];
    private DataDirectory data;
    private FileRecoveryReports reports;

    @BeforeEach
    void openDirectory() {
        new Random(Seeds.of(getClass())).nextBytes(body);
        data = DataDirectory.open(files, directory, InstantSource.system());
        reports = FileRecoveryReports.open(data, JournalMachine.ENVIRONMENT);
    }

    @AfterEach
    void closeDirectory() {
        reports.close();
        data.close();
    }

    private FileOffsetStore open(long compactBytes) {
        return FileOffsetStore.open(
                data,
                reports,
                JournalMachine.ENVIRONMENT,
                FileOffsetStore.settings(data).withCompactBytes(compactBytes).withFlushAgeMillis(60_000),
                ConsumerLimit.DEFAULT);
    }

    /** Each record replaces the one before it, so the state stays small while the journal grows. */
    private long append(ClaimLog log, Deadline deadline) {
        ClaimLog.Position after = log.position();
        long number = after.number() + 1;
        return log.append(after, List.of(new ClaimRecord(number, number, number, number + 1, body)), deadline)
                .orElseThrow();
    }

    private long appendMany(ClaimLog log, int records) {
        long end = 0;
        for (int i = 0; i < records; i++) {
            end = append(log, Deadline.inMillis(30_000));
        }
        return end;
    }

    private Path newest() throws IOException {
        return files.list(directory.resolve("offsets")).stream()
                .filter(file -> file.toString().endsWith(".journal"))
                .max(Path::compareTo)
                .orElseThrow();
    }

    private void assertOpensWith(long records) {
        try (FileOffsetStore offsets = open(Long.MAX_VALUE)) {
            ClaimRecord last = offsets.claims(PARTITION, 1).replay().records().getLast();
            assertThat(last.number()).isEqualTo(records);
            assertThat(last.body()).isEqualTo(body);
        }
    }

    @Test
    void aJournalOfMoreThanAGibibyteOpensInSmallReads() throws IOException {
        try (FileOffsetStore offsets = open(Long.MAX_VALUE)) {
            appendMany(offsets.claims(PARTITION, 1), 30);
        }
        // The zeros take no space on the disk.
        try (var file = new RandomAccessFile(newest().toFile(), "rw")) {
            file.setLength(1_025L * MIB);
        }
        files.clearEvents();

        assertOpensWith(30);

        assertThat(reports.list()).isEmpty();
        assertThat(files.events().stream().filter(event -> event.call() == Call.READ))
                .extracting(Event::length)
                .isNotEmpty()
                .allMatch(length -> length <= MIB);
    }

    @Test
    void aBackupHoldsOnlyTheRecordsThatStillCount() throws IOException {
        try (FileOffsetStore offsets = open(Long.MAX_VALUE)) {
            appendMany(offsets.claims(PARTITION, 1), 30);
        }

        JournalChanges image = JournalImages.readOffsets(files, directory);

        assertThat(image.records()).isEmpty();
        assertThat(image.snapshot().stream().mapToInt(record -> record.length).sum())
                .isBetween(body.length, 2 * body.length - 1);
    }

    @Test
    void recordsFarBeyondDamageAreStillRead() throws IOException {
        try (FileOffsetStore offsets = open(Long.MAX_VALUE)) {
            appendMany(offsets.claims(PARTITION, 1), 30);
        }
        try (var file = new RandomAccessFile(newest().toFile(), "rw")) {
            file.seek(MIB / 2);
            file.write(new byte[MIB]);
        }

        assertOpensWith(30);

        assertThat(reports.list()).hasSize(1);
    }

    @Test
    void largeRecordsWaitForALaggingCompactionAndSmallOnesGoOn() throws Exception {
        long stored;
        try (FileOffsetStore offsets = open(MIB)) {
            Path before = newest();
            ClaimLog log = offsets.claims(PARTITION, 1);
            String next = JournalLayout.fileName(JournalLayout.generation(before) + 1);
            var compaction = files.hold(Call.SYNC, file -> file.toString().contains(next));
            try {
                // Nobody waits for an fsync, and the compaction begins all the same.
                appendMany(log, 40);
                compaction.awaitArrival();

                assertThatThrownBy(() -> {
                            for (int i = 0; i < 200; i++) {
                                append(log, Deadline.inMillis(200));
                            }
                        })
                        .isInstanceOfSatisfying(
                                KeptlogException.class,
                                e -> assertThat(e.code()).isEqualTo(ErrorCode.TRANSIENT_NOT_ACCEPTED));
                offsets.store(PARTITION, ConsumerKey.DEFAULT, 7);

                var waiting = new FutureTask<>(() -> appendMany(log, 1));
                Thread writer = Thread.ofPlatform().start(waiting);
                Await.until(
                        "the writer waits",
                        Duration.ofSeconds(30),
                        () -> writer.getState() == Thread.State.TIMED_WAITING);
                compaction.release();
                assertThat(waiting.get(30, TimeUnit.SECONDS)).isPositive();
            } finally {
                compaction.release();
            }
            assertThat(newest()).isGreaterThan(before);
            assertThat(offsets.get(PARTITION, ConsumerKey.DEFAULT)).hasValue(7);
            stored = log.position().number();
        }
        assertOpensWith(stored);
    }
}
