// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.reflect.Reflection;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.FileSource;
import io.keptlog.archive.commit.Source;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The archiver of a running server, on a directory. */
class ArchiverTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    @Test
    void whileItsDirectoryIsAwayRetentionWaitsUntilTheDiskIsNearlyFullAndTheHoleIsShown(@TempDir Path directory)
            throws IOException {
        Path nas = directory.resolve("nas");
        var url = new ArchiveUrl.Directory(nas);
        long diskBytes = 1 << 30;
        var files = new SimulatedFiles(1, SimulatedFiles.Options.HARSH.withSpace(diskBytes));
        try (ObjectStore store = url.open();
                var machine = new Machine(store, files)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            PartitionLog log = machine.create();
            PartitionSpec spec = log.spec();
            var settings = new ArchiveSettings(
                    url, Duration.ofMillis(50), Machine.KEEP, 0, 1 << 30, Machine.KEEP, false, Duration.ofSeconds(30));
            try (var archiver =
                    new Archiver(settings, machine.source(), machine.node.store, diskBytes, machine.clock)) {
                assertThat(archiver.status().protects()).isFalse();
                archiver.start();
                machine.append(0, 5);
                long archived = log.status().endOffset();
                assertThat(archiver.await(spec.ref(), spec.incarnation(), 0, archived, Deadline.in(PATIENCE)))
                        .isTrue();
                Await.until("it is verified", PATIENCE, () -> archiver.status().lastVerified() != null);
                assertThat(archiver.quota()).isNotNull();

                Files.move(nas, directory.resolve("away"));
                Files.createDirectory(nas);
                machine.append(0, 40);
                long end = log.status().endOffset();
                Await.until("it fails", PATIENCE, () -> archiver.status().isStuck());
                assertThat(archiver.quota()).as("writes are not limited").isNull();
                assertThat(archiver.behind(log).messages()).isEqualTo(end - archived);
                assertThat(archiver.deletableEnd(spec)).isEqualTo(archived);
                assertThat(nas)
                        .as("nothing is written below an empty mount point")
                        .isEmptyDirectory();

                files.setSpace(files.usedBytes() + diskBytes / 11);
                StoreNode.persist(log);
                assertThat(log.deleteSegments(archiver.deletableEnd(spec), Gap.Reason.RETENTION))
                        .isNotEmpty();
                Await.until(
                        "the hole is shown", PATIENCE, () -> archiver.status().holes() == 1);

                Files.delete(nas);
                Files.move(directory.resolve("away"), nas);
                assertThat(archiver.await(spec.ref(), spec.incarnation(), end - 1, end, Deadline.in(PATIENCE)))
                        .isTrue();
                assertThat(archiver.await(
                                spec.ref(), spec.incarnation(), archived, archived + 1, Deadline.in(PATIENCE)))
                        .as("in the hole")
                        .isFalse();
                assertThat(archiver.status().problems()).anyMatch(problem -> problem.contains("retention deleted"));

                var purged = new PartitionSpec(spec.ref(), 99, spec.options());
                machine.node.store.prepare(List.of(purged));
                machine.node.catalog.change(state ->
                        new CatalogChange.TopicsPurged(0, Map.of(0, List.of(new TopicEntry.PartitionEntry(0, 1, 99)))));
                machine.node.store.open(List.of(purged));
                machine.append(0, 40);
                assertThat(archiver.await(spec.ref(), 99, archived, archived + 1, Deadline.in(PATIENCE)))
                        .as("the offsets of the hole, used again after a purge")
                        .isTrue();
                // Otherwise the last commit might still be writing when the directory is deleted.
                long last = machine.log(0).status().endOffset();
                assertThat(archiver.await(spec.ref(), 99, last - 1, last, Deadline.in(PATIENCE)))
                        .isTrue();
            }
        }
    }

    /** Eight commits, six hours apart. */
    private static void fill(Machine machine) throws IOException {
        assertThat(ArchiveMarker.init(machine.store)).isTrue();
        machine.create();
        for (int round = 0; round < 8; round++) {
            machine.pass(Duration.ofHours(6));
            machine.append(0, 1);
            machine.commit();
        }
        machine.restart();
    }

    @Test
    @Tag("long")
    void aShorterKeepFreesAnArchiveThatTakesNoMoreWrites(@TempDir Path directory) throws IOException {
        var url = new ArchiveUrl.Directory(directory);
        try (ObjectStore store = url.open();
                var machine = new Machine(store)) {
            fill(machine);
            Files.delete(directory.resolve("tmp"));
            machine.append(0, 1);
            var settings = new ArchiveSettings(
                    url, Duration.ofMillis(50), Duration.ofHours(1), 0, 0, Machine.KEEP, false, Duration.ofSeconds(30));
            try (var archiver = new Archiver(settings, machine.source(), machine.node.store, 1 << 30, machine.clock)) {
                archiver.start();
                Await.until(
                        "it is cleaned up",
                        PATIENCE,
                        () -> new Commits(store).span().oldest() == 6);
                assertThat(archiver.status().isStuck()).isTrue();

                Files.createDirectory(directory.resolve("tmp"));
                Await.until("it commits", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.RUNNING);
                assertThat(Machine.restored(store)).isEqualTo(Machine.Contents.of(machine.node));
            }
        }
    }

    @Test
    void aStartUnderAClockThatIsAheadKeepsTheHistoryAndSaysSo(@TempDir Path directory) throws IOException {
        var url = new ArchiveUrl.Directory(directory);
        try (ObjectStore store = url.open();
                var machine = new Machine(store)) {
            fill(machine);
            machine.pass(Duration.ofDays(365));
            var settings = new ArchiveSettings(
                    url, Duration.ofHours(1), Machine.KEEP, 0, 0, Machine.KEEP, false, Duration.ofSeconds(30));
            try (var archiver = new Archiver(settings, machine.source(), machine.node.store, 1 << 30, machine.clock)) {
                archiver.start();
                Await.until(
                        "the jump is shown",
                        PATIENCE,
                        () -> archiver.status().problems().stream()
                                .anyMatch(problem -> problem.contains("clock has jumped")));
                assertThat(new Commits(store).span().oldest()).isOne();
            }
        }
    }

    @Test
    void aJumpOfTheClockIsToldFromTimeThatPasses() {
        var now = new AtomicReference<>(Instant.EPOCH);
        var nanos = new AtomicLong();
        var watch = new ClockJumpDetector(now::get, nanos::get);
        for (int seconds : new int[] {30, -30, 600, -600}) {
            Instant before = watch.read().steadySince();
            nanos.addAndGet(Duration.ofDays(9).toNanos());
            now.set(now.get().plus(Duration.ofDays(9)).plusSeconds(seconds));
            assertThat(watch.read().steadySince()).isEqualTo(Math.abs(seconds) < 60 ? before : now.get());
        }
    }

    @Test
    void aLimitSpacesTheUploads() throws IOException {
        var stopped = new CountDownLatch(1);
        var pace = new RateLimiter(1_000, stopped);
        long start = System.nanoTime();
        pace.before(50);
        pace.before(1_000_000);
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(50));
        stopped.countDown();
        assertThatThrownBy(() -> pace.before(1)).isInstanceOf(InterruptedIOException.class);
    }

    @Test
    void aCommitThatHangsCountsAsFailingUntilItGoesOn(@TempDir Path directory) throws Exception {
        var url = new ArchiveUrl.Directory(directory);
        var hangs = new CountDownLatch(1);
        var goesOn = new CountDownLatch(1);
        try (ObjectStore store = url.open();
                var machine = new Machine(store)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            Source real = machine.source();
            FileSource hanging = Reflection.newProxy(FileSource.class, (proxy, method, arguments) -> {
                if (method.getName().equals("capture")) {
                    hangs.countDown();
                    assertThat(Deadline.in(PATIENCE).await(goesOn)).isTrue();
                }
                return method.invoke(real, arguments);
            });
            var settings = new ArchiveSettings(
                    url, Duration.ofHours(1), Machine.KEEP, 0, 0, Machine.KEEP, false, Duration.ofSeconds(30));
            try (var archiver = new Archiver(settings, hanging, machine.node.store, 1 << 30, machine.clock)) {
                archiver.start();
                assertThat(Deadline.in(PATIENCE).await(hangs)).isTrue();
                assertThat(archiver.status().isStuck()).isFalse();

                machine.pass(Duration.ofMinutes(11));
                assertThat(archiver.status().isStuck()).isTrue();
                assertThat(archiver.status().problems()).anyMatch(problem -> problem.contains("no progress"));

                goesOn.countDown();
                Await.until("it commits", PATIENCE, () -> archiver.status().lastCommit() != null);
                machine.pass(Duration.ofMinutes(11));
                Await.until("it is idle", PATIENCE, () -> !archiver.status().isStuck());
            }
        }
    }

    @Test
    void anIdleServerNoticesThatItsArchiveIsGoneOrUnwritableAndThatItIsBack(@TempDir Path directory)
            throws IOException {
        Path nas = directory.resolve("nas");
        var url = new ArchiveUrl.Directory(nas);
        try (ObjectStore store = url.open();
                var machine = new Machine(store, new SimulatedFiles(1, SimulatedFiles.Options.HARSH))) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            machine.create();
            var settings = new ArchiveSettings(
                    url, Duration.ofMillis(50), Machine.KEEP, 0, 0, Machine.KEEP, false, Duration.ofSeconds(30));
            try (var archiver = new Archiver(settings, machine.source(), machine.node.store, 1 << 30, machine.clock)) {
                archiver.start();
                Await.until("it runs", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.RUNNING);

                Files.move(nas, directory.resolve("away"));
                machine.pass(Duration.ofMinutes(1));
                Await.until("it fails", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.FAILING);

                Files.move(directory.resolve("away"), nas);
                Await.until("it runs", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.RUNNING);
            }

            var readOnly = new AtomicBoolean();
            ObjectStore refusing = Reflection.newProxy(ObjectStore.class, (proxy, method, arguments) -> {
                if (readOnly.get() && method.getName().equals("create")) {
                    throw new IOException("Access denied");
                }
                return method.invoke(store, arguments);
            });
            try (var committer =
                    new Committer(refusing, machine.source(), settings.forCommits(), bytes -> {}, machine.clock)) {
                committer.commit();
                readOnly.set(true);
                committer.probe();

                committer.doubtStore();
                assertThatThrownBy(committer::probe).hasMessage("Access denied");
                assertThatThrownBy(committer::probe).hasMessage("Access denied");
            }
        }
    }

    @Test
    void aFailedVerificationIsForgottenWhenTheStoreIsBack(@TempDir Path directory) throws IOException {
        Path nas = directory.resolve("nas");
        var url = new ArchiveUrl.Directory(nas);
        var shutdown = new ShutdownState();
        try (ObjectStore store = url.open();
                var machine = new Machine(store, new SimulatedFiles(1, SimulatedFiles.Options.HARSH));
                var committer = new Committer(
                        store,
                        machine.source(),
                        new Committer.Settings(Machine.KEEP, false, Committer.OBJECT_BYTES),
                        Throttle.NONE,
                        machine.clock)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            machine.create();
            machine.append(0, 5);
            committer.commit();
            var settings = new ArchiveSettings(
                    url, Duration.ofMillis(50), Machine.KEEP, 0, 1 << 30, Machine.KEEP, false, Duration.ofSeconds(30));
            var housekeeper = new Housekeeper(committer, store, settings, machine.clock, shutdown, () -> false);

            Files.move(nas, directory.resolve("away"));
            housekeeper.startIfDue();
            Await.until(
                    "it fails",
                    PATIENCE,
                    () -> housekeeper.problems().toString().contains("The verification"));
            Files.move(directory.resolve("away"), nas);

            Await.until(
                    "all is well", PATIENCE, () -> housekeeper.problems().isEmpty() && committer.verifiedMillis() > 0);
        } finally {
            shutdown.advanceTo(ShutdownState.Stage.CLOSED);
        }
    }
}
