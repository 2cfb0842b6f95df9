// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.DirectorySource;
import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.file.InterceptedFiles;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.tools.RepairPlan;
import io.keptlog.storage.tools.RepairPlanner;
import io.keptlog.storage.tools.Repairer;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a commit holds, what it costs, and who may write it. */
class CommitTest {
    private final MemoryStore store = MemoryStore.initialised();
    private final Machine machine = new Machine(store);

    @BeforeEach
    void createTwoPartitions() {
        machine.create();
        machine.create();
        machine.append(0, 40);
        machine.append(1, 3);
    }

    @AfterEach
    void close() throws IOException {
        machine.close();
    }

    @Test
    void eachCommitCanBeRestoredByItsTimeAlsoAfterRestartsAndAPurge() throws IOException {
        Map<Instant, Machine.Contents> moments = new LinkedHashMap<>();
        for (int round = 0; round < 6; round++) {
            machine.append(round % 2, 1 + round * 3);
            machine.node.offsets.store(machine.log(0).spec(), Machine.READER, round);
            if (round == 2) {
                machine.restart();
            } else if (round == 3) {
                machine.log(0).deleteSegments(30, Gap.Reason.DELETION);
            } else if (round == 4) {
                var gone = new CatalogState.Tombstone(
                        machine.log(1).spec().ref(), machine.log(1).spec().incarnation());
                var next =
                        new PartitionSpec(gone.ref(), 99, machine.log(1).spec().options());
                machine.node.store.prepare(List.of(next));
                machine.node.catalog.change(state ->
                        new CatalogChange.TopicsPurged(0, Map.of(1, List.of(new TopicEntry.PartitionEntry(0, 1, 99)))));
                machine.node.store.open(List.of(next));
            }
            Machine.Contents contents = machine.commit();
            moments.put(machine.now.get(), contents);
            assertThat(machine.archivedEnd(0)).isEqualTo(machine.log(0).status().endOffset());
        }
        for (var moment : moments.entrySet()) {
            assertThat(Machine.restored(store, Machine.until(moment.getKey().plusSeconds(4))))
                    .isEqualTo(moment.getValue());
        }
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings()).isEmpty();
    }

    @Test
    void anIdleServerSendsNothingAndABusyOneTwoRequestsHoweverManyPartitions() throws IOException {
        for (int topic = 2; topic < 20; topic++) {
            machine.create();
        }
        machine.commit();
        store.requests.clear();
        machine.commit();
        assertThat(machine.committer.repack()).isFalse();
        assertThat(store.requests).isEmpty();

        for (int topic = 0; topic < 20; topic++) {
            machine.log(topic).append(TestBatches.batch(1, 10), Deadline.inMillis(10_000));
        }
        machine.commit();
        assertThat(store.requests).hasSize(2).allMatch(request -> request.startsWith("PUT "));
    }

    @Test
    void aCommitDoesNotRepeatOffsetsThatHaveNotChanged() throws IOException {
        for (int consumer = 0; consumer < 3_000; consumer++) {
            machine.node.offsets.store(
                    machine.log(0).spec(), new ConsumerKey(ConsumerKey.Kind.CONSUMER, machine.random.nextInt()), 1);
        }
        machine.commit();
        machine.node.offsets.store(machine.log(0).spec(), Machine.READER, 2);
        Machine.Contents second = machine.commit();
        assertThat(store.objects.get(Commit.key(2)).length).isLessThan(store.objects.get(Commit.key(1)).length / 10);
        assertThat(Machine.restored(store)).isEqualTo(second);
    }

    @Test
    void aFrameLargerThanAnyBufferIsArchived() throws IOException {
        machine.log(1).append(TestBatches.batch(3, 500_000), Deadline.inMillis(10_000));
        machine.append(1, 1);
        assertThat(machine.commit()).isEqualTo(Machine.restored(store));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void afterAFailureAtAnyRequestNothingIsCalledArchivedTooEarlyAndTheNextCommitCatchesUp(boolean killed)
            throws IOException {
        for (int step = 0; ; step++) {
            machine.commit();
            machine.append(0, 10);
            machine.append(1, 1);
            long before = machine.archivedEnd(1);
            store.dieAt(step);
            try {
                machine.commit();
                assertThat(step).isGreaterThan(3);
                return;
            } catch (IOException expected) {
                assertThat(machine.archivedEnd(1)).isEqualTo(before);
            }
            store.heal();
            if (killed) {
                machine.restart();
            }
            assertThat(machine.commit()).isEqualTo(Machine.restored(store));
        }
    }

    @Test
    void aCommitThatArrivesAfterARestartIsRecognisedAsOwn() throws IOException {
        machine.commit();
        machine.append(1, 1);
        machine.commit();
        byte[] late = store.objects.remove(Commit.key(2));
        machine.restart();
        machine.append(1, 1);
        store.trouble = (request, done) -> {
            if (request.equals("PUT " + Commit.key(2))) {
                store.objects.putIfAbsent(Commit.key(2), late);
            }
        };
        assertThat(machine.commit()).isEqualTo(Machine.restored(store));
    }

    @Test
    void anEmptyDirectoryARestoredOneAndAnOlderCopyNeitherWriteNorDelete() throws IOException {
        machine.commit();
        machine.close();
        SimulatedFiles older = machine.files.processKill();
        machine.files = machine.files.processKill();
        machine.start();
        machine.append(0, 1);
        machine.commit();
        var drill = new SimulatedFiles(5);
        store.requests.clear();
        Machine.restore(store, drill, RestoreRequest.everything(Machine.DATA));

        for (SimulatedFiles files : List.of(new SimulatedFiles(4), drill, older)) {
            try (var other = new Machine(store, files)) {
                other.pass(Duration.ofDays(100));
                assertThatThrownBy(other::commit)
                        .isInstanceOf(RefusedException.class)
                        .hasMessageContaining(files.equals(older) ? "older" : "another data directory");
                assertThat(other.committer.clean(Throttle.NONE)).isZero();
            }
        }
        assertThat(store.requests).noneMatch(request -> request.startsWith("PUT") || request.startsWith("DELETE"));
    }

    @Test
    void aLogThatIsOlderThanTheArchiveIsRefusedUnlessARepairExplainsIt() throws IOException {
        Machine.Contents whole = machine.commit();
        Instant beforeRepair = machine.now.get();
        PartitionSpec spec = machine.log(0).spec();
        machine.close();
        try (StoreFile file = machine.files.open(
                PartitionPaths.inPlace(Machine.DATA, spec.ref()).log(0), FileLayer.Mode.READ_WRITE)) {
            file.write(
                    MemorySegment.ofArray(new byte[] {1, 2, 3, 4}),
                    SegmentHeader.FIRST_FRAME_POSITION + FrameHeader.HEADER_BYTES);
        }
        RecoveryReport report;
        try (var elsewhere = StoreNode.simulated()) {
            new Repairer(machine.files, Machine.DATA, elsewhere.reports, machine.clock)
                    .apply(RepairPlanner.plan(machine.files, Machine.DATA, spec, null, RepairPlan.Mode.KEEP_BEYOND));
            report = elsewhere.reports.list().getFirst();
        }
        machine.start();
        assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class).hasMessageContaining("older copy");

        machine.restart();
        machine.node.reports.add(report);
        assertThat(machine.commit()).isNotEqualTo(whole).isEqualTo(Machine.restored(store));
        assertThat(Machine.restored(store, Machine.until(beforeRepair))).isEqualTo(whole);
    }

    @Test
    void aPartitionThatCannotBeSyncedHoldsTheOffsetsBackButNotTheOtherLogs() throws IOException {
        Machine.Contents before = machine.commit();
        machine.log(1).append(TestBatches.batch(1, 1), Deadline.inMillis(10_000));
        machine.node.offsets.store(machine.log(0).spec(), Machine.READER, 5);
        machine.faults.failFrom(
                InterceptedFiles.Call.SYNC,
                path -> path.toString().contains("topics/1/"),
                1,
                () -> new IOException("the disk fails"));
        assertThatThrownBy(() -> StoreNode.persist(machine.log(1))).isInstanceOf(KeptlogException.class);
        machine.append(0, 1);
        Machine.Contents after = machine.commit();

        Machine.Contents restored = Machine.restored(store);
        assertThat(restored.offsets()).isEqualTo(before.offsets());
        assertThat(restored.messages())
                .containsEntry(new PartitionRef(0, 0, 0), after.messages().get(new PartitionRef(0, 0, 0)))
                .containsEntry(new PartitionRef(0, 1, 0), before.messages().get(new PartitionRef(0, 1, 0)));
        assertThat(machine.committer.problems()).anyMatch(problem -> problem.contains("0/1/0 is fenced"));
    }

    private void damageFirstFrame() throws IOException {
        try (StoreFile file = machine.files.open(
                PartitionPaths.inPlace(Machine.DATA, new PartitionRef(0, 1, 0)).log(0), FileLayer.Mode.READ_WRITE)) {
            file.write(
                    MemorySegment.ofArray(new byte[] {1, 2, 3, 4}),
                    SegmentHeader.FIRST_FRAME_POSITION + FrameHeader.HEADER_BYTES);
        }
    }

    @Test
    void aDamagedFrameIsNotUploaded() throws IOException {
        damageFirstFrame();
        machine.committer.commit();
        assertThat(machine.archivedEnd(1)).isZero();
        assertThat(machine.archivedEnd(0)).isPositive();
        assertThat(machine.committer.problems())
                .anyMatch(problem -> problem.contains("0/1/0") && problem.contains("wrong checksum"));
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings()).isEmpty();
    }

    @Test
    void whatRetentionDeletesDuringAnUploadIsRecordedAsAHole() throws IOException {
        machine.commit();
        machine.append(0, 100);
        store.trouble = (request, done) ->
                machine.log(0).deleteSegments(machine.log(0).status().endOffset() - 10, Gap.Reason.RETENTION);
        Machine.Contents after = machine.commit();
        store.heal();
        assertThat(machine.committer.confirmed().summary().holes())
                .singleElement()
                .matches(hole -> hole.toOffset() == machine.log(0).status().firstOffset());
        var files = new SimulatedFiles(2);
        assertThat(Machine.restore(store, files, RestoreRequest.everything(Machine.DATA))
                        .missing())
                .anyMatch(line -> line.contains("retention deleted"));
        assertThat(Machine.opened(files, false)).isEqualTo(after);
    }

    @Test
    void aHoleIsShownForTheTimeToKeepWhateverTheClockDoes() throws IOException {
        machine.commit();
        machine.append(0, 100);
        StoreNode.persist(machine.log(0));
        machine.log(0).deleteSegments(machine.log(0).status().endOffset() - 10, Gap.Reason.RETENTION);
        machine.commit();

        machine.pass(Duration.ofDays(365));
        machine.commit();
        machine.restart();
        machine.pass(Duration.ofDays(365));
        machine.commit();
        machine.pass(Duration.ofDays(-730));
        machine.commit();
        assertThat(machine.committer.confirmed().summary().holes()).hasSize(1);

        for (int hour = 0; hour < Machine.KEEP.toHours(); hour++) {
            machine.pass(Duration.ofHours(1));
            machine.commit();
        }
        assertThat(machine.committer.confirmed().summary().holes()).isEmpty();
    }

    @Test
    void aLogThatRetentionHasEmptiedKeepsItsOffsets() throws IOException {
        machine.commit();
        long end = machine.log(0).status().endOffset();
        machine.log(0).sealActive(Deadline.inMillis(10_000));
        machine.log(0).deleteSegments(end, Gap.Reason.RETENTION);
        machine.commit();
        var files = new SimulatedFiles(2);
        Machine.restore(store, files, RestoreRequest.everything(Machine.DATA));
        try (var restored = new Machine(store, files)) {
            assertThat(restored.log(0).status().firstOffset()).isEqualTo(end);
            assertThat(restored.log(0)
                            .append(TestBatches.batch(1, 1), Deadline.inMillis(10_000))
                            .baseOffset())
                    .isEqualTo(end);
        }
        machine.restart();
        machine.append(0, 2);
        assertThat(machine.commit()).isEqualTo(Machine.restored(store));
    }

    @Test
    void aBackupCopiesARunningServerAndLaterOnlyWhatIsNew() throws IOException {
        for (int round = 0; round < 2; round++) {
            machine.append(1, 1);
            machine.node.offsets.store(machine.log(1).spec(), Machine.READER, round);
            store.requests.clear();
            backUp();
            assertThat(Machine.restored(store)).isEqualTo(Machine.Contents.of(machine.node));
        }
        assertThat(store.requests)
                .filteredOn(request -> request.startsWith("PUT data/"))
                .hasSize(1);
    }

    @Test
    void messagesThatWereUploadedButNotCommittedBeforeRetentionTookThemAreAHole() throws IOException {
        machine.commit();
        long archived = machine.archivedEnd(0);
        machine.append(0, 200);
        var uploads = new AtomicInteger();
        store.trouble = (request, done) -> {
            if (!done && uploads.incrementAndGet() > 1) {
                throw new IOException("the store is away");
            }
        };
        assertThatThrownBy(machine::commit).hasMessage("the store is away");
        machine.log(0).deleteSegments(archived + 30, Gap.Reason.RETENTION);
        store.heal();
        machine.commit();

        assertThat(machine.committer.confirmed().summary().holes())
                .map(hole -> List.of(hole.fromOffset(), hole.toOffset()))
                .containsExactly(List.of(archived, machine.log(0).status().firstOffset()));
    }

    @Test
    @Tag("long")
    void messagesThatWereDeletedBeforeTheirUploadAreNotCalledArchived(@TempDir Path directory) throws IOException {
        var url = new ArchiveUrl.Directory(directory);
        try (ObjectStore place = url.open()) {
            assertThat(ArchiveMarker.init(place)).isTrue();
        }
        // With this interval, only the start and a waiting writer begin a commit.
        var settings = new ArchiveSettings(
                url, Duration.ofHours(1), Machine.KEEP, 0, 0, Machine.KEEP, false, Duration.ofSeconds(30));
        try (var archiver = new Archiver(settings, machine.source(), machine.node.store, 1 << 30, machine.clock)) {
            long first = deleteOldSegments(Gap.Reason.RETENTION);
            archiver.start();
            boolean beforeFirstCommit = isArchived(archiver, first - 1);
            assertThat(isArchived(archiver, first)).isTrue();

            machine.append(0, 40);
            first = deleteOldSegments(Gap.Reason.DELETION);
            assertThat(List.of(beforeFirstCommit, isArchived(archiver, first - 1)))
                    .containsExactly(false, false);
            assertThat(isArchived(archiver, first)).isTrue();

            assertThat(isArchived(archiver, appendOne())).isTrue();
            machine.append(0, 40);
            assertThat(isArchived(archiver, appendOne())).isTrue();
            assertThat(deleteOldSegments(Gap.Reason.RETENTION)).isGreaterThan(first);
            assertThat(isArchived(archiver, appendOne())).isTrue();
            assertThat(isArchived(archiver, first))
                    .as("deleted after its upload")
                    .isTrue();
        }
    }

    private long appendOne() {
        return machine.log(0)
                .append(TestBatches.batch(1, 1), Deadline.inMillis(10_000))
                .baseOffset();
    }

    /** @return the new first offset */
    private long deleteOldSegments(Gap.Reason reason) {
        StoreNode.persist(machine.log(0));
        // A segment stays until the state of its producers is saved, which happens after the sync.
        Await.until(
                "segments are deleted",
                Duration.ofMinutes(1),
                () -> !machine.log(0)
                        .deleteSegments(machine.log(0).status().endOffset() - 1, reason)
                        .isEmpty());
        return machine.log(0).status().firstOffset();
    }

    private boolean isArchived(Archiver archiver, long offset) {
        PartitionSpec spec = machine.log(0).spec();
        return archiver.await(spec.ref(), spec.incarnation(), offset, offset + 1, Deadline.inMillis(120_000));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPartitionThatIsDamagedAtTheStartHoldsTheOffsetsBack(boolean belowArchivedEnd) throws IOException {
        machine.node.offsets.store(machine.log(1).spec(), Machine.READER, 0);
        Machine.Contents before = machine.commit();
        machine.append(0, 40);
        machine.node.offsets.store(machine.log(1).spec(), Machine.READER, 2);
        restartWithoutASegment(belowArchivedEnd);
        machine.committer.commit();

        assertThat(machine.committer.problems()).anyMatch(problem -> problem.contains("0/0/0 is damaged"));
        assertThat(Machine.restored(store).offsets()).isEqualTo(before.offsets());
        assertThat(machine.committer.problems().getFirst()).contains("older than the messages");
    }

    private void restartWithoutASegment(boolean early) throws IOException {
        StoreNode.persist(machine.log(0));
        LogFiles log = machine.node.store.appendedFiles(machine.log(0).spec());
        machine.close();
        int index = early ? 1 : log.segments().size() - 2;
        machine.files.delete(log.paths().log(log.segments().get(index).baseOffset()));
        machine.start();
    }

    @Test
    void untilACommitIsCompleteTheReportSaysThatThereAreNoOffsets() throws IOException {
        machine.node.offsets.store(machine.log(0).spec(), Machine.READER, 2);
        damageFirstFrame();
        for (int round = 0; round < 2; round++) {
            machine.append(0, 1);
            machine.committer.commit();
            var files = new SimulatedFiles(2);
            List<String> missing = Machine.restore(store, files, RestoreRequest.everything(Machine.DATA))
                    .missing();
            assertThat(Machine.opened(files, false).offsets().values()).allMatch(List::isEmpty);
            assertThat(missing).anyMatch(line -> line.contains("no consumer offsets"));
            machine.restart();
        }
    }

    @Test
    void aTakeOverThatMissesAnObjectSaysThatTheOldServerIsFenced() throws IOException {
        machine.commit();
        store.objects.remove(store.keys("data/").getFirst());
        Throwable failure = catchThrowable(
                () -> Machine.restored(store, new RestoreRequest(Machine.DATA, null, null, false, true)));
        machine.append(0, 1);
        assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class);
        assertThat(failure).isInstanceOf(Restore.LossException.class).hasMessageContaining("already fenced");
    }

    @Test
    void whenAPowerCutTakesFramesThatABackupHasAnotherBackupLetsTheServerUseTheArchive() throws IOException {
        StoreNode.persist(machine.log(0));
        StoreNode.persist(machine.log(1));
        PartitionSpec spec = machine.log(1).spec();
        LogFiles.Segment synced =
                machine.node.store.appendedFiles(spec).segments().getLast();
        machine.log(1).append(TestBatches.batch(1, 1), Deadline.inMillis(10_000));
        LogFiles log = machine.node.store.appendedFiles(spec);
        backUp();
        machine.close();
        try (StoreFile file = machine.files.open(log.paths().log(synced.baseOffset()), FileLayer.Mode.READ_WRITE)) {
            int unsynced = Math.toIntExact(log.segments().getLast().endPosition() - synced.endPosition());
            file.write(MemorySegment.ofArray(new byte[unsynced]), synced.endPosition());
        }
        machine.start();
        assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class).hasMessageContaining("older copy");

        machine.close();
        backUp();
        machine.start();
        machine.append(1, 1);
        assertThat(machine.commit()).isEqualTo(Machine.restored(store));
    }

    private void backUp() throws IOException {
        var source = new DirectorySource(
                machine.files, DataDirectorySnapshot.at(machine.files, Machine.DATA), machine.clock);
        try (var backup = new Committer(
                store, source, new Committer.Settings(Machine.KEEP, false, 8 << 10), Throttle.NONE, machine.clock)) {
            backup.commit();
        }
    }

    @Test
    void aRestoreForgetsAProducerWhoseMessagesWereAllDeleted() throws IOException {
        List<byte[]> records = TestBatches.randomRecords(machine.random, 1, 10);
        machine.log(0).append(TestBatches.stamped(0, records), Deadline.inMillis(10_000));
        machine.append(0, 40);
        long _ = deleteOldSegments(Gap.Reason.RETENTION);
        machine.commit();
        var files = new SimulatedFiles(2);
        Machine.restore(store, files, RestoreRequest.everything(Machine.DATA));
        try (var restored = new Machine(store, files)) {
            assertThat(List.of(machine, restored))
                    .map(one -> one.log(0)
                            .append(TestBatches.stamped(0, records), Deadline.inMillis(10_000))
                            .duplicate())
                    .containsExactly(true, false);
        }
    }
}
