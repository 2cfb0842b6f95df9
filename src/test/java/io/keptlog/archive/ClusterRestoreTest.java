// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.Source;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.restore.Standby;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.BookKeeperWriter;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Restored;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node's archive is restored into ZooKeeper and two bookies, and a broker serves it. */
@Tag("long")
class ClusterRestoreTest {
    private static final RestoreRequest ALL = RestoreRequest.everything(null);
    private static final RestoreRequest TAKE_OVER = new RestoreRequest(null, null, null, false, true);
    private static final RestoreRequest WITH_LOSS = new RestoreRequest(null, null, null, true, false);
    private static final PartitionRef FIRST = new PartitionRef(0, 0, 0);
    private static final PartitionRef SECOND = new PartitionRef(0, 1, 0);
    private static final int TOO_LARGE_BYTES = 5 << 20;

    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static ClusterMetadata metadata;

    private final MemoryStore store = MemoryStore.initialised();
    private final List<AutoCloseable> opened = new ArrayList<>();
    private Machine machine = new Machine(store);
    private BookKeeperWriter writer;

    @BeforeAll
    static void start() throws Exception {
        cluster = new LocalCluster(directory, 2);
        metadata = new ClusterMetadata(cluster.metadataUri(), 20_000);
    }

    @AfterAll
    static void stop() {
        metadata.close();
        cluster.close();
    }

    @BeforeEach
    void write() throws IOException {
        machine.create();
        machine.create();
        machine.append(0, 4);
        machine.append(1, 20);
        machine.commit();
        writer = writer(QuorumPolicy.DEFAULT);
    }

    @AfterEach
    void emptyTheCluster() throws Exception {
        for (AutoCloseable one : opened.reversed()) {
            one.close();
        }
        machine.close();
        for (String root : List.of("/keptlog", "/managed-ledgers")) {
            metadata.store().sync(root).get();
            metadata.store().deleteRecursive(root).get();
        }
    }

    private <T extends AutoCloseable> T closedLater(T one) {
        opened.add(one);
        return one;
    }

    private BookKeeperWriter writer(QuorumPolicy policy) {
        var settings = new BookKeeperWriter.Settings(
                cluster.metadataUri(),
                cluster.bookKeeperUri(),
                null,
                policy,
                RackPolicy.DEFAULT,
                Duration.ofSeconds(8),
                List.of());
        return closedLater(new BookKeeperWriter(settings, soon()));
    }

    private static Deadline soon() {
        return Deadline.inMillis(60_000);
    }

    private RestoreReport restore(RestoreRequest request) throws IOException {
        return restore(writer, request);
    }

    private RestoreReport restore(ClusterWriter into, RestoreRequest request) throws IOException {
        return new Restore(store, into, InstantSource.system(), request, Restore.Listener.NONE).run();
    }

    private Standby standby() throws IOException {
        return Standby.open(store, writer, 32 << 10, System::nanoTime);
    }

    private BookKeeperStore broker() {
        return closedLater(cluster.openBroker("first"));
    }

    private static Machine.Contents contents(BookKeeperStore broker) {
        var contents = new Machine.Contents(new HashMap<>(), new HashMap<>());
        for (PartitionSpec spec : Source.partitions(broker.catalog().state())) {
            contents.messages().put(spec.ref(), StoreNode.readAll(broker.logs().find(spec.ref()), new ArrayList<>()));
            contents.offsets().put(spec.ref(), broker.offsets().list(spec));
        }
        return contents;
    }

    private static List<Gap> gaps(PartitionLog log) {
        List<Gap> gaps = new ArrayList<>();
        StoreNode.readAll(log, gaps);
        return gaps;
    }

    private static List<String> timesAndEpochs(PartitionLog log) {
        try (Slice slice = log.read(0, 10_000, 64 << 20, Visibility.TOPIC)) {
            return slice.runs().stream()
                    .map(run -> run.firstOffset() + " " + run.appendTimeMicros() + " " + run.epoch())
                    .toList();
        }
    }

    private Manifest newest() throws IOException {
        var commits = new Commits(store);
        return commits.state(commits.span().newest()).manifest();
    }

    private List<String> fetched() {
        return List.copyOf(store.requests).stream()
                .filter(request -> request.startsWith("GET data/"))
                .toList();
    }

    private void deleteBefore(int topic, long offset, Gap.Reason reason) {
        StoreNode.persist(machine.log(topic));
        assertThat(machine.log(topic).deleteSegments(offset, reason)).isNotEmpty();
    }

    private MessageBatch stamped(long sequence) {
        return TestBatches.stamped(sequence, List.of(TestBatches.record(sequence, new byte[300])));
    }

    private void assertUntouched() throws IOException {
        assertThat(metadata.getLatest("/keptlog/catalog")).isNull();
        assertThat(metadata.children("/managed-ledgers")).isEmpty();
        machine.append(0, 1);
        machine.commit();
    }

    @Test
    void everyMessageKeepsItsOffsetAndTimeAndProducersAndConsumersGoOn() throws IOException {
        machine.create();
        PartitionLog emptied = machine.create();
        machine.append(3, 3);
        emptied.sealActive(soon());
        deleteBefore(3, emptied.status().endOffset(), Gap.Reason.DELETION);
        deleteBefore(1, 20, Gap.Reason.RETENTION);
        MessageBatch keyed = TestBatches.batch(2, 10).once(new IdempotencyKey(1, 2, 3, 3_600));
        long keyedAt = machine.log(0).append(keyed, soon()).baseOffset();
        machine.log(0).append(stamped(0), soon());
        machine.log(0)
                .append(
                        TestBatches.batch(TestBatches.textRecords(machine.random, 9, 300))
                                .storedWith(StoredCompression.LZ4),
                        soon());
        machine.node.offsets.store(machine.log(1).spec(), Machine.READER, 30);
        for (int i = 0; i < 6; i++) {
            // Packs between mixed objects, and from the middle on a pack with frames on both sides of others.
            machine.append(1, i % 2 == 0 ? 1 : 12);
            machine.commit();
            if (i == 3) {
                machine.pass(Duration.ofDays(1));
                assertThat(machine.committer.repackAll()).isTrue();
            }
        }
        var news = new SnsTopicEntry("news", 1, new TreeMap<>(), new TreeMap<>(), new TreeMap<>())
                .with(new SnsTopicEntry.Subscription("id", "jobs", true, "", false));
        machine.node.catalog.change(state -> new CatalogChange.SnsTopicSaved(0, news));
        Machine.Contents archived = machine.commit();

        RestoreReport report = restore(ALL);

        assertThat(report.metadataUri()).isEqualTo(cluster.metadataUri());
        BookKeeperStore broker = broker();
        assertThat(broker.catalog().state().streams().get(0).snsTopics()).containsEntry("news", news);
        assertThat(contents(broker)).isEqualTo(archived);
        for (int topic = 0; topic < 4; topic++) {
            PartitionLog log = broker.logs().find(new PartitionRef(0, topic, 0));
            PartitionLog before = machine.log(topic);
            assertThat(timesAndEpochs(log)).isEqualTo(timesAndEpochs(before));
            assertThat(gaps(log)).isEqualTo(gaps(before));
            assertThat(log.status().savedBytes()).isEqualTo(before.status().savedBytes());
            assertThat(log.sealedSegments())
                    .hasSizeGreaterThanOrEqualTo(before.sealedSegments().size());
            PartitionLog.Appended appended = log.append(TestBatches.batch(1, 1), soon());
            assertThat(appended.baseOffset()).isEqualTo(before.status().endOffset());
            assertThat(appended.epoch()).isGreaterThan(report.epoch());
        }
        PartitionLog first = broker.logs().find(FIRST);
        assertThat(first.append(keyed, soon()).baseOffset()).isEqualTo(keyedAt);
        assertThat(first.append(stamped(0), soon()).duplicate()).isTrue();
        assertThat(first.append(stamped(1), soon()).duplicate()).isFalse();

        long end = machine.log(0).status().endOffset();
        long epoch = machine.log(0).status().epoch();
        assertThat(broker.reports().list().getFirst().restore().ends())
                .hasSize(4)
                .contains(new Restored.End(FIRST, first.spec().incarnation(), end));
        assertThat(first.cutSince(epoch, end)).isNull();
        assertThat(first.cutSince(epoch, end + 1)).isEqualTo(new Gap(end, end + 1, Gap.Reason.RECOVERY));
        assertThat(first.cutSince(first.status().epoch(), end + 1)).isNull();
        assertThat(metadata.children("/keptlog/restore/partitions")).isEmpty();
        assertThatThrownBy(() -> restore(ALL)).hasMessageContaining("is not empty");
    }

    @Test
    void aStandbyFollowsPurgesAndDeletionsAndTheTakeOverFetchesOnlyTheRest() throws IOException {
        try (Standby standby = standby()) {
            machine.create();
            for (int round = 0; round < 14; round++) {
                machine.log(0).append(stamped(round), soon());
                machine.append(1 + round % 2, 2);
                machine.commit();
                standby.catchUp();
            }
            deleteBefore(0, machine.log(0).sealedSegments().getFirst().endOffset(), Gap.Reason.RETENTION);
            PartitionSpec purged = machine.log(1).spec();
            var next = new PartitionSpec(purged.ref(), 99, purged.options());
            machine.node.store.prepare(List.of(next));
            machine.node.catalog.change(state ->
                    new CatalogChange.TopicsPurged(0, Map.of(1, List.of(new TopicEntry.PartitionEntry(0, 1, 99)))));
            machine.node.store.open(List.of(next));
            machine.node.catalog.change(state -> new CatalogChange.TopicDeleted(0, 2));
            machine.append(1, 20);
            machine.commit();
            standby.catchUp();
            assertThat(standby.status().behindBytes()).isZero();
            assertThat(metadata.children("/managed-ledgers")).hasSize(2);
        }
        assertThatThrownBy(() -> restore(ALL)).hasMessageContaining("is a standby");
        machine.log(0).append(stamped(14), soon());
        Machine.Contents last = machine.commit();
        store.requests.clear();

        assertThat(restore(writer(QuorumPolicy.DEFAULT), TAKE_OVER).tookOver()).isTrue();

        assertThat(fetched()).containsOnly("GET " + newest().mixed().getLast().key());
        BookKeeperStore broker = broker();
        assertThat(contents(broker)).isEqualTo(last);
        assertThat(gaps(broker.logs().find(FIRST))).isEqualTo(gaps(machine.log(0)));
        assertThat(broker.logs().find(FIRST).append(stamped(13), soon()).duplicate())
                .isTrue();
        machine.append(0, 1);
        assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class);
    }

    @Test
    void aPartitionWhoseMessagesAllExpireUnderTheStandbyIsTakenOver() throws IOException {
        PartitionLog emptied = machine.create();
        emptied.append(TestBatches.batch(5, 10), soon());
        machine.commit();
        try (Standby standby = standby()) {
            standby.catchUp();
            emptied.sealActive(soon());
            deleteBefore(2, 5, Gap.Reason.RETENTION);
            machine.commit();
            standby.catchUp();
        }
        Machine.Contents last = machine.commit();

        restore(writer(QuorumPolicy.DEFAULT), TAKE_OVER);

        BookKeeperStore broker = broker();
        assertThat(contents(broker)).isEqualTo(last);
        PartitionLog log = broker.logs().find(emptied.spec().ref());
        assertThat(log.append(TestBatches.batch(1, 1), soon()).baseOffset()).isEqualTo(5);
        assertThat(gaps(log)).containsExactly(new Gap(0, 5, Gap.Reason.RETENTION));
    }

    @Test
    void anyOrderOfAppendsDeletionsAndRestartsOfTheStandbyLeavesLogsThatABrokerCanTrim() throws IOException {
        var random = new Random(Long.getLong("restore.seed", 1));
        int topics = 24;
        IntStream.range(2, topics).forEach(topic -> machine.create());
        for (int start = 0; start < 2; start++) {
            try (Standby standby = standby()) {
                for (int round = 0; round < 3; round++) {
                    IntStream.range(0, topics).forEach(topic -> appendOrDelete(topic, random));
                    machine.commit();
                    standby.catchUp();
                }
            }
        }
        IntStream.range(0, topics).forEach(topic -> appendOrDelete(topic, random));
        Machine.Contents last = machine.commit();

        restore(writer(QuorumPolicy.DEFAULT), TAKE_OVER);

        BookKeeperStore broker = broker();
        assertThat(contents(broker)).isEqualTo(last);
        for (int topic = 0; topic < topics; topic++) {
            PartitionLog log = broker.logs().find(new PartitionRef(0, topic, 0));
            long first = machine.log(topic).status().firstOffset();
            for (var segment : log.sealedSegments()) {
                log.deleteSegments(segment.endOffset(), Gap.Reason.RETENTION);
                assertThat(log.status().firstOffset()).isEqualTo(Math.max(first, segment.endOffset()));
            }
            assertThat(log.append(TestBatches.batch(1, 1), soon()).baseOffset())
                    .isEqualTo(machine.log(topic).status().endOffset());
        }
    }

    private void appendOrDelete(int topic, Random random) {
        PartitionLog log = machine.log(topic);
        for (int steps = random.nextInt(4); steps > 0; steps--) {
            if (random.nextBoolean()) {
                machine.append(topic, random.nextBoolean() ? 1 : 8);
            } else {
                log.sealActive(soon());
                StoreNode.persist(log);
                log.deleteSegments(log.status().endOffset() - random.nextInt(2), Gap.Reason.RETENTION);
            }
        }
    }

    @Test
    void aStandbyOutlastsABookieAndTheTakeOverHasTheOffsetsOfIdlePartitions() throws Exception {
        try (Standby standby = standby()) {
            standby.catchUp();
            cluster.bookies().get(1).close();
            try {
                machine.append(0, 20);
                machine.commit();
                assertThatThrownBy(standby::catchUp).isInstanceOf(IOException.class);
            } finally {
                cluster.restart(1);
            }
            Awaitility.await()
                    .atMost(Duration.ofMinutes(2))
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .untilAsserted(standby::catchUp);
        }
        machine.node.offsets.store(machine.log(1).spec(), Machine.READER, 5);
        Machine.Contents last = machine.commit();

        restore(TAKE_OVER);

        assertThat(contents(broker())).isEqualTo(last);
    }

    @Test
    void aTakeOverOfAnEarlierMomentHasNothingThatTheStandbyWroteAfterIt() throws IOException {
        Machine.Contents earlier = machine.commit();
        Instant then = machine.now.get();
        machine.append(0, 1);
        machine.append(1, 30);
        machine.commit();
        try (Standby standby = standby()) {
            standby.catchUp();
        }

        restore(new RestoreRequest(null, then, null, false, true));

        assertThat(contents(broker())).isEqualTo(earlier);
    }

    @Test
    void aStandbyDropsTheFramesOfAHistoryThatAnotherHeirHasReplaced() throws IOException {
        Instant then = machine.now.get();
        machine.log(0).append(TestBatches.batch(1, 100), soon());
        machine.commit();
        try (Standby standby = standby()) {
            standby.catchUp();
        }
        var disk = new SimulatedFiles(4);
        new Restore(
                        store,
                        disk,
                        machine.clock,
                        new RestoreRequest(Machine.DATA, then, null, false, true),
                        Restore.Listener.NONE)
                .run();
        machine.close();
        machine = new Machine(store, disk);
        machine.now.set(then.plusSeconds(60));
        machine.log(0).append(TestBatches.batch(List.of(TestBatches.record(77, new byte[100]))), soon());
        machine.append(0, 2);
        machine.append(1, 1);
        Machine.Contents last = machine.commit();

        restore(TAKE_OVER);

        assertThat(contents(broker())).isEqualTo(last);
    }

    /** As a process that is killed: from one call on, nothing reaches the cluster. */
    private static <T> T dying(Class<T> type, T real, AtomicInteger callsLeft) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(), new Class<?>[] {type}, (self, method, arguments) -> {
                    if (callsLeft.getAndDecrement() <= 0) {
                        throw new Killed();
                    }
                    try {
                        Object result = method.invoke(real, arguments);
                        return result instanceof ClusterWriter.Log log
                                ? dying(ClusterWriter.Log.class, log, callsLeft)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                }));
    }

    private static final class Killed extends RuntimeException {}

    @Test
    void itCanBeKilledAgainAndAgainAndNoBrokerStartsBeforeItEnds() throws IOException {
        for (int i = 0; i < 10; i++) {
            machine.log(0).append(stamped(i), soon());
        }
        machine.node.offsets.store(machine.log(1).spec(), Machine.READER, 3);
        Machine.Contents archived = machine.commit();
        int kills = 0;
        for (int calls = 12; writer.isNew(); calls += calls < 20 ? 3 : 7) {
            BookKeeperWriter process = writer(QuorumPolicy.DEFAULT);
            try {
                restore(dying(ClusterWriter.class, process, new AtomicInteger(calls)), TAKE_OVER);
            } catch (Killed e) {
                kills++;
            }
            process.endSession();
            if (writer.isReserved()) {
                assertThatThrownBy(() -> new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, 4))
                        .as("the catalog of the last release")
                        .hasMessageContaining("has format 12");
                assertThatThrownBy(() -> cluster.startBroker("early", null)).hasMessageContaining("unfinished restore");
            }
        }

        assertThat(kills).isGreaterThan(5);
        BookKeeperStore broker = broker();
        assertThat(contents(broker)).isEqualTo(archived);
        assertThat(broker.logs().find(FIRST).append(stamped(9), soon()).duplicate())
                .isTrue();
        assertThat(broker.reports().list()).hasSize(1);
    }

    @Test
    void onlyTheSameRequestGetsTheReportOfARestoreThatWasKilledAtItsVeryEnd() throws IOException {
        var killedAtTheEnd = (ClusterWriter) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ClusterWriter.class}, (self, method, arguments) -> {
                    if (method.getName().equals("dropCheckpoints")) {
                        throw new Killed();
                    }
                    return method.invoke(writer, arguments);
                });
        assertThatThrownBy(() -> restore(killedAtTheEnd, ALL)).isInstanceOf(Killed.class);

        assertThatThrownBy(() -> restore(TAKE_OVER)).hasMessageContaining("is not empty");
        assertThat(restore(ALL).partitions()).isEqualTo(2);
    }

    @Test
    void aStandbyThatHasLostItsLockChangesNothingInTheClusterThatTookOver() throws IOException {
        Standby standby = closedLater(standby());
        standby.catchUp();
        // As the end of its session does.
        metadata.delete("/keptlog/restore/lock");
        Machine.Contents archived = machine.commit();
        restore(writer(QuorumPolicy.DEFAULT), TAKE_OVER);
        BookKeeperStore broker = broker();
        assertThat(contents(broker)).isEqualTo(archived);
        var disk = new SimulatedFiles(4);
        Machine.restore(store, disk, new RestoreRequest(Machine.DATA, null, null, false, true));
        machine.close();
        machine = new Machine(store, disk);
        machine.append(0, 1);
        machine.node.catalog.change(state -> new CatalogChange.TopicDeleted(0, 1));
        machine.commit();

        assertThatThrownBy(standby::catchUp).hasMessageContaining("lock");
        assertThatThrownBy(standby::catchUp).hasMessageContaining("Stop this standby");

        assertThat(contents(broker)).isEqualTo(archived);
    }

    @Test
    void whatDoesNotFitIsListedBeforeAnythingIsWrittenOrFenced() throws IOException {
        long at = machine.log(0)
                .append(TestBatches.batch(1, TOO_LARGE_BYTES), soon())
                .baseOffset();
        machine.commit();

        assertThatThrownBy(() -> restore(writer(new QuorumPolicy(3, 3, 2)), TAKE_OVER))
                .isInstanceOf(Restore.IncompatibleArchiveException.class)
                .hasMessageContaining("needs 3 bookies, but only 2")
                .hasMessageContaining("Partition 0 of 's/t0' has a message above")
                .hasMessageContaining("at offset " + at);

        assertUntouched();
    }

    @Test
    void aLargeBatchIsSplitAndAMessageThatIsTooLargeBecomesAGapOnRequest() throws IOException {
        List<byte[]> records = IntStream.range(0, 12)
                .mapToObj(i -> TestBatches.record(i, new byte[500_000]))
                .toList();
        machine.log(1).append(TestBatches.stamped(0, records), soon());
        List<byte[]> mixed = List.of(records.get(0), TestBatches.record(1, new byte[TOO_LARGE_BYTES]), records.get(1));
        long at = machine.log(0).append(TestBatches.batch(mixed), soon()).baseOffset() + 1;
        Machine.Contents archived = machine.commit();

        assertThat(restore(WITH_LOSS).lostMessages()).isOne();

        BookKeeperStore broker = broker();
        archived.messages().get(FIRST).removeIf(read -> read.offset() == at);
        assertThat(contents(broker)).isEqualTo(archived);
        assertThat(gaps(broker.logs().find(FIRST))).containsExactly(new Gap(at, at + 1, Gap.Reason.DAMAGE));
        assertThat(broker.logs().find(SECOND).append(stamped(11), soon()).duplicate())
                .isTrue();
        assertThat(broker.logs().find(SECOND).append(stamped(12), soon()).duplicate())
                .isFalse();
    }

    @Test
    void lostObjectsNeedADecisionAndAreReportedAtTheBeginningInTheMiddleAndAtTheEnd() throws IOException {
        List<Long> ends = new ArrayList<>(List.of(machine.log(1).status().endOffset()));
        for (int i = 0; i < 4; i++) {
            machine.append(1, 16);
            ends.add(machine.log(1).status().endOffset());
            machine.node.offsets.store(machine.log(1).spec(), Machine.READER, ends.getLast() - 1);
            machine.commit();
        }
        List<Read> all = machine.commit().messages().get(SECOND);
        List<ArchivedLog.Pack> packs = newest().logs().get(SECOND).packs();
        assertThat(packs).hasSize(5);
        List.of(0, 2, 4).forEach(i -> store.damage(packs.get(i).object().key()));

        assertThatThrownBy(() -> restore(ALL)).isInstanceOf(Restore.LossException.class);
        RestoreReport report = restore(WITH_LOSS);

        BookKeeperStore broker = broker();
        PartitionLog log = broker.logs().find(SECOND);
        List<Read> left = all.stream()
                .filter(read -> (read.offset() >= ends.get(0) && read.offset() < ends.get(1))
                        || (read.offset() >= ends.get(2) && read.offset() < ends.get(3)))
                .toList();
        assertThat(StoreNode.readAll(log, new ArrayList<>())).isEqualTo(left);
        assertThat(gaps(log))
                .containsExactly(
                        new Gap(0, ends.get(0), Gap.Reason.DAMAGE),
                        new Gap(ends.get(1), ends.get(2), Gap.Reason.DAMAGE));
        assertThat(report.lostMessages()).isEqualTo(all.size() - left.size());
        assertThat(broker.offsets().get(log.spec(), Machine.READER)).hasValue(ends.get(3) - 1);
        assertThat(broker.reports().list())
                .filteredOn(one -> SECOND.equals(one.partition()))
                .singleElement()
                .matches(RecoveryReport::needsAttention)
                .matches(one -> one.fromOffset() == 0 && one.toOffset() == ends.get(4));
    }

    @Test
    void aClusterThatWasOnlyStartedIsEmptyOnceItsBrokersHaveStopped() throws IOException {
        Machine.Contents archived = machine.commit();
        try (BookKeeperStore early = cluster.startBroker("early", null)) {
            assertThatThrownBy(() -> restore(TAKE_OVER)).hasMessageContaining("has a running broker");
            assertThat(early.catalog().latest().streams()).isEmpty();
        }

        restore(TAKE_OVER);

        assertThat(contents(broker())).isEqualTo(archived);
    }

    @Test
    void aSecondRestoreIsRefusedAndAnAbandonedOneLeavesNothing() throws IOException {
        try (Standby standby = standby()) {
            standby.catchUp();
            var settings = new BookKeeperWriter.Settings(
                    cluster.metadataUri(),
                    cluster.bookKeeperUri(),
                    null,
                    QuorumPolicy.DEFAULT,
                    RackPolicy.DEFAULT,
                    Duration.ofSeconds(2),
                    List.of());
            BookKeeperWriter second = closedLater(new BookKeeperWriter(settings, soon()));
            assertThatThrownBy(() -> restore(second, TAKE_OVER)).isInstanceOf(Restore.BusyException.class);
        }

        Restore.abandon(writer);

        assertUntouched();
        assertThatThrownBy(() -> Restore.abandon(writer)).hasMessageContaining("no unfinished restore");
    }
}
