// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores, also from damaged archives and with interruptions. */
class RestoreTest {
    private static final PartitionRef FIRST = new PartitionRef(0, 0, 0);
    private static final PartitionRef SECOND = new PartitionRef(0, 1, 0);
    private static final RestoreRequest ALL = RestoreRequest.everything(Machine.DATA);
    private static final RestoreRequest WITH_LOSS = new RestoreRequest(Machine.DATA, null, null, true, false);

    private final MemoryStore store = MemoryStore.initialised();
    private final Machine machine = new Machine(store);
    private final SimulatedFiles target = new SimulatedFiles(9);
    private final List<Machine.Contents> commits = new ArrayList<>();

    @BeforeEach
    void commitThreeTimes() throws IOException {
        machine.create();
        machine.create();
        machine.append(1, 40);
        for (int round = 0; round < 3; round++) {
            machine.append(0, 4);
            machine.node.offsets.store(machine.log(0).spec(), Machine.READER, round);
            commits.add(machine.commit());
        }
    }

    @AfterEach
    void close() throws IOException {
        machine.close();
    }

    @Test
    void theRestoredServerSkipsEpochsAndIdsAndKnowsItsProducers() throws IOException {
        List<byte[]> records = TestBatches.randomRecords(machine.random, 3, 10);
        machine.log(0).append(TestBatches.stamped(0, records), Deadline.inMillis(10_000));
        machine.commit();
        long seconds = Instant.now().getEpochSecond();
        RestoreReport report = Machine.restore(store, target, ALL);
        assertThat(report.warnings()).anyMatch(line -> line.contains("sequence_gap"));
        assertThat(target.list(Machine.DATA))
                .map(path -> path.getFileName().toString())
                .doesNotContain("restoring", "secret", "clean");
        try (var restored = new Machine(store, target)) {
            assertThat(restored.node.data.epoch()).isGreaterThan(seconds);
            assertThat(restored.node.catalog.state().nextStreamId()).isGreaterThan(1_000);
            assertThat(restored.node.catalog.state().streams().get(0).nextTopicId())
                    .isGreaterThan(1_000);
            assertThat(restored.log(0)
                            .append(TestBatches.stamped(0, records), Deadline.inMillis(10_000))
                            .duplicate())
                    .isTrue();
            long end = restored.log(0).status().endOffset();
            assertThat(restored.log(0).cutSince(machine.node.data.epoch() + 5, end + 3))
                    .isEqualTo(new Gap(end, end + 3, Gap.Reason.RECOVERY));
        }
    }

    @Test
    void theRestoredServerReportsTheMomentAndWhereEachPartitionEnded() throws IOException {
        machine.append(0, 3);
        Machine.restore(store, target, ALL);

        try (var restored = new Machine(store, target.powerCut(new Random(1)))) {
            assertThat(restored.node.reports.kept()).singleElement().satisfies(kept -> {
                assertThat(kept.isOpen()).isTrue();
                assertThat(kept.report().detail()).contains("written after " + machine.now.get(), "Retention keeps");
                assertThat(kept.report().restore().moment()).isEqualTo(machine.now.get());
                assertThat(kept.report().restore().commit()).isEqualTo(3);
                assertThat(kept.report().restore().ends())
                        .hasSize(2)
                        .allMatch(end -> end.offset()
                                == commits.getLast()
                                        .messages()
                                        .get(end.partition())
                                        .size());
            });
        }
    }

    @Test
    void anInboxKeepsItsUrl() throws IOException {
        var settings = new InboxEntry.Settings(null, "/id", List.of(), null);
        InboxService.Created created =
                inboxes(machine).create(new Identifier.Name("s"), new Identifier.Name("t0"), "hook", 0, settings);
        machine.commit();
        Machine.restore(store, target, ALL);
        try (var restored = new Machine(store, target)) {
            assertThat(inboxes(restored).find(created.secret())).isEqualTo(created.inbox());
        }
    }

    private static InboxService inboxes(Machine of) {
        return new InboxService(of.node.catalog, of.now::get);
    }

    @Test
    void oneTopicComesBackWithoutTheObjectsOfOthers() throws IOException {
        var topic = new RestoreRequest.Topic(new Identifier.Name("s"), new Identifier.Name("t0"));
        List<String> ofOthers = new Commits(store)
                .state(3).manifest().logs().get(SECOND).packs().stream()
                        .map(pack -> pack.object().key())
                        .toList();
        assertThat(ofOthers).isNotEmpty().allMatch(key -> store.objects.remove(key) != null);
        assertThat(Machine.restored(store, new RestoreRequest(Machine.DATA, null, topic, false, false))
                        .messages())
                .isEqualTo(Map.of(FIRST, commits.getLast().messages().get(FIRST)));
    }

    @ParameterizedTest
    @CsvSource({"1, true", "2, false", "3, true"})
    void aLostObjectEndsTheRestoreUnlessTheLossIsAccepted(int commit, boolean missing) throws IOException {
        String key =
                new Commits(store).state(3).manifest().mixed().get(commit - 1).key();
        if (missing) {
            store.objects.remove(key);
        } else {
            store.damage(key);
        }
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).newestRestorable())
                .isFalse();
        assertThatThrownBy(() -> Machine.restore(store, target, ALL))
                .isInstanceOf(Restore.LossException.class)
                .hasMessageContaining(key);
        assertThatThrownBy(() -> new StoreNode(target, Machine.DATA)).isInstanceOf(DataDirectoryException.class);

        RestoreReport report = Machine.restore(store, target, WITH_LOSS);
        List<Read> all = commits.getLast().messages().get(FIRST);
        List<Read> lost = all.subList(
                commit == 1 ? 0 : commits.get(commit - 2).messages().get(FIRST).size(),
                commits.get(commit - 1).messages().get(FIRST).size());
        assertThat(report.lostMessages()).isEqualTo(lost.size());
        assertThat(Machine.opened(target, true).messages())
                .isEqualTo(Map.of(
                        FIRST,
                        all.stream().filter(read -> !lost.contains(read)).toList(),
                        SECOND,
                        commits.getLast().messages().get(SECOND)));
    }

    @Test
    void anHeirThatAcceptedALossMakesTheArchiveWholeAgain() throws IOException {
        store.objects.remove(
                new Commits(store).state(3).manifest().mixed().get(1).key());
        Machine.restore(store, target, new RestoreRequest(Machine.DATA, null, null, true, true));
        try (var heir = new Machine(store, target)) {
            assertThat(heir.commit()).isEqualTo(Machine.restored(store));
        }
    }

    @Test
    void behindADamagedCommitTheRestoreGoesBackOnlyIfTheLossIsAccepted() throws IOException {
        store.damage(Commit.key(2));
        assertThatThrownBy(() -> Machine.restored(store))
                .isInstanceOf(Restore.LossException.class)
                .hasMessageContaining("Commit 2 is damaged");
        assertThat(Machine.restored(store, WITH_LOSS)).isEqualTo(commits.getFirst());
    }

    @Test
    void anObjectThatWasRepackedAndDeletedMeanwhileIsFoundInTheNewManifest() throws IOException {
        var once = new AtomicBoolean();
        store.trouble = (request, done) -> {
            if (request.startsWith("GET data/") && !once.getAndSet(true)) {
                machine.append(0, 2);
                machine.commit();
                machine.pass(Duration.ofDays(1));
                machine.committer.repackAll();
                machine.commit();
                machine.pass(Duration.ofDays(9));
                assertThat(machine.committer.clean(Throttle.NONE)).isPositive();
            }
        };
        assertThat(Machine.restored(store)).isEqualTo(commits.getLast());
    }

    @Test
    void anInterruptedRestoreDoesNotFetchAgainWhatItHas() throws IOException {
        String last = new Commits(store)
                .state(3)
                .manifest()
                .logs()
                .get(SECOND)
                .packs()
                .getLast()
                .object()
                .key();
        store.trouble = (request, done) -> {
            if (request.endsWith(last)) {
                throw new IOException("the store is away");
            }
        };
        assertThatThrownBy(() -> Machine.restore(store, target, ALL)).hasMessage("the store is away");
        store.heal();
        assertThatThrownBy(() -> Machine.restore(store, target, Machine.until(machine.now.get())))
                .hasMessageContaining("unfinished restore");
        store.requests.clear();
        assertThat(Machine.restore(store, target, ALL).resumed()).isTrue();
        assertThat(store.requests)
                .filteredOn(request -> request.contains("data/"))
                .containsExactly("GET " + last);
        assertThat(Machine.opened(target, false)).isEqualTo(commits.getLast());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("long")
    void afterAPowerCutAtAnyPointTheSameRestoreFinishes(boolean lossAndTakeOver) throws IOException {
        if (lossAndTakeOver) {
            store.objects.remove(
                    new Commits(store).state(3).manifest().mixed().get(1).key());
        }
        var request = new RestoreRequest(Machine.DATA, null, null, lossAndTakeOver, lossAndTakeOver);
        Machine.Contents expected = Machine.restored(store.copy(), request);
        var random = new Random(5);
        int stride = Integer.getInteger("keptlog.stride", 40);
        for (int calls = 1; ; calls += 1 + random.nextInt(stride)) {
            MemoryStore archive = store.copy();
            var files = new SimulatedFiles(calls);
            files.stopAfter(calls);
            try {
                Machine.restore(archive, files, request);
            } catch (IOException | RuntimeException | Error e) {
                assertThat(files.stopped()).as(e.toString()).isTrue();
            }
            if (!files.stopped()) {
                return;
            }
            SimulatedFiles after = files.powerCut(random);
            if (!after.exists(Machine.DATA.resolve("format"))) {
                Machine.restore(archive, after, request);
            }
            assertThat(Machine.opened(after, lossAndTakeOver))
                    .as("cut after %d calls", calls)
                    .isEqualTo(expected);
            if (lossAndTakeOver) {
                try (var heir = new Machine(archive, after)) {
                    heir.commit();
                }
            }
        }
    }

    @Test
    void aTakeOverFencesTheOldServerAndHasAllThatItCalledArchived() throws IOException {
        var once = new AtomicBoolean();
        store.trouble = (request, done) -> {
            if (request.equals("PUT " + Commit.key(4)) && !once.getAndSet(true)) {
                machine.append(0, 1);
                commits.add(machine.commit());
            }
        };
        assertThat(Machine.restore(store, target, new RestoreRequest(Machine.DATA, null, null, false, true))
                        .commit())
                .isEqualTo(4);
        machine.append(0, 1);
        assertThatThrownBy(machine::commit)
                .isInstanceOf(RefusedException.class)
                .hasMessageContaining("taken the archive over");
        try (var heir = new Machine(store, target)) {
            store.requests.clear();
            assertThat(heir.commit()).isEqualTo(commits.getLast());
            assertThat(store.requests).noneMatch(request -> request.startsWith("PUT data/"));
            heir.append(0, 2);
            assertThat(heir.commit()).isEqualTo(Machine.restored(store));
        }
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"notes.txt", "restoring/notes.txt"})
    void aDirectoryWithAnythingElseIsRefusedUntouched(String name) throws IOException {
        target.createDirectories(Machine.DATA.resolve(name));
        assertThatThrownBy(() -> Machine.restore(store, target, ALL)).hasMessageContaining("new or empty directory");
        assertThat(target.list(Machine.DATA)).hasSize(1);
        assertThat(target.exists(Machine.DATA.resolve(name))).isTrue();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "data/0|data/../../outside/0",
                "\"stream_id\":0|\"stream_id\":\"../../outside\"",
                "\"base_offset\":0|\"base_offset\":-1"
            })
    void aCommitThatNamesAPathOfItsOwnIsDamage(String intact, String crafted) throws IOException {
        byte[] stored = store.objects.get(Commit.key(1));
        String json = new String(
                new ZstdInputStreamNoFinalizer(new ByteArrayInputStream(stored, 8, stored.length - 8)).readAllBytes(),
                UTF_8);
        assertThat(json).contains(intact);
        byte[] compressed = Zstd.compress(json.replace(intact, crafted).getBytes(UTF_8));
        byte[] forged =
                ByteBuffer.allocate(8 + compressed.length).put(8, compressed).array();
        ChecksummedFile.seal(MemorySegment.ofArray(forged), 0x43_41_4C_4B, 1);
        store.objects.keySet().removeAll(store.keys(Commit.PREFIX));
        store.objects.put(Commit.key(1), forged);

        assertThatThrownBy(() -> Machine.restore(store, target, WITH_LOSS))
                .isInstanceOf(DamagedArchiveException.class)
                .hasMessageNotContaining("checksum");
        assertThat(store.requests).noneMatch(request -> request.contains("outside"));
        assertThat(target.list(SimulatedFiles.ROOT)).containsExactly(Machine.DATA);
    }

    @Test
    void compressedFramesComeBackWithTheirSizeBeforeCompression() throws IOException {
        for (int batch = 0; batch < 12; batch++) {
            machine.log(0)
                    .append(
                            TestBatches.batch(TestBatches.textRecords(machine.random, 30, 200))
                                    .storedWith(batch % 2 == 0 ? StoredCompression.ZSTD : StoredCompression.LZ4),
                            Deadline.inMillis(10_000));
        }
        Machine.Contents contents = machine.commit();
        Machine.restore(store, target, ALL);

        assertThat(Machine.opened(target, false)).isEqualTo(contents);
        try (var restored = new Machine(store, target)) {
            assertThat(restored.log(0).status().savedBytes())
                    .isPositive()
                    .isEqualTo(machine.log(0).status().savedBytes());
        }
    }

    @Test
    void anEarlierMomentGetsAnEpochAndIdsAboveAllThatWereArchivedLater() throws IOException {
        Instant early = machine.now.get();
        long epoch = 0;
        int streamId = 0;
        for (int heirs = 0; heirs < 3; heirs++) {
            machine.pass(Duration.ofMinutes(1));
            try (var heir = takeOverAt(early)) {
                assertThat(heir.node.data.epoch()).isGreaterThan(epoch + 999_000);
                assertThat(heir.node.catalog.state().nextStreamId()).isGreaterThan(streamId);
                epoch = heir.node.data.epoch();
                streamId = heir.node
                        .catalog
                        .change(state -> new CatalogChange.StreamCreated(state.nextStreamId(), 1, "x", Map.of()))
                        .streamId();
                heir.commit();
            }
        }
    }

    @Test
    void aLostObjectIsNotReplacedWithWhatAnHeirWroteInTheSamePlace() throws IOException {
        Instant last = machine.now.get();
        String lost = new Commits(store).state(3).manifest().mixed().get(1).key();
        machine.pass(Duration.ofMinutes(1));
        try (var heir = takeOverAt(last.minusSeconds(10))) {
            heir.append(0, 3);
            heir.commit();
        }
        store.objects.remove(lost);

        assertThat(Machine.restored(store, new RestoreRequest(Machine.DATA, last, null, true, false))
                        .messages()
                        .get(FIRST))
                .isSubsetOf(commits.getLast().messages().get(FIRST));
    }

    private Machine takeOverAt(Instant time) throws IOException {
        var files = new SimulatedFiles(4);
        var request = new RestoreRequest(Machine.DATA, time, null, false, true);
        new Restore(store, files, machine.clock, request, Restore.Listener.NONE).run();
        var heir = new Machine(store, files);
        heir.now.set(machine.now.get());
        return heir;
    }
}
