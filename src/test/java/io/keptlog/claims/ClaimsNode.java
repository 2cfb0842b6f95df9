// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Range;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.CopyState;
import io.keptlog.claims.steps.DeadLetterActions;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobCounts;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.claims.Settled;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.TaskName;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.durability.DurabilityStrategy.PersistedStrategy;
import io.keptlog.durability.DurabilityStrategy.ReplicatedStrategy;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.UpgradingCatalog;
import io.keptlog.storage.carry.CarryLog;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.journal.SmallJournals;
import io.keptlog.storage.results.ResultLog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * One group on one partition of the file store, with clocks that the test turns. It can be stopped, killed and cut off from power. That hits the simulated
 * disk of the group's journal. The log and the catalog have another one, so that the test chooses which messages are lost.
 */
final class ClaimsNode implements AutoCloseable, GroupActions, DeadLetterActions {
    static final int USER = 7;
    static final long LEASE = 30_000;
    static final ConsumerKey GROUP = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, 0);
    static final DeadLetterCopy.Partition COPIES = new DeadLetterCopy.Partition(1, 0, 5, DeadLetterCopy.SOURCE);
    private static final BufferPool POOL = new BufferPool();

    final UpgradingCatalog catalog;
    final PartitionSpec spec;
    /** The key of each message in the log; null for none. */
    final List<String> keys = new ArrayList<>();

    /** The time of delivery of each message; 0 for none. */
    final List<Long> times = new ArrayList<>();

    final List<DeadLetter> deadLetters = new ArrayList<>();
    /** Messages in the middle of the log that {@link #missing} cannot read, and those that it finds missing. */
    final Set<Long> damaged = new HashSet<>();

    final Map<Long, Gap.Reason> holes = new HashMap<>();
    /** The offsets that each recovery report names. */
    final List<Range<Long>> reports = new ArrayList<>();

    final List<TaskEvent> taskEvents = Collections.synchronizedList(new ArrayList<>());
    /** The task of the next messages; null for none. */
    String task;

    int messagesReadAgain;
    boolean reportsUnreadable;
    PartitionLog log;
    FileOffsetStore offsets;
    boolean deadLetterTopicFails;
    boolean writeFailsAfterCopying;
    long firstKeptCopy;
    Runnable beforeMovingResults = () -> {};
    long memoryBytes = 1L << 30;
    long millis = 1;
    long wallMillis = 1_800_000_000_000L;

    private final Random random;
    private final StoreNode messages;
    private SimulatedFiles disk;
    private DataDirectory data;
    private ClaimCoordinator coordinator;
    private int boots;
    private long copies;

    ClaimsNode(long seed, Durability ofOffsets, GroupOptions options) {
        random = new Random(seed);
        disk = new SimulatedFiles(seed, SimulatedFiles.Options.HARSH);
        messages = StoreNode.simulated(new SimulatedFiles(seed), () -> Instant.ofEpochMilli(wallMillis));
        catalog = new UpgradingCatalog(messages.catalog);
        TopicOptions plain = TopicOptions.DEFAULT;
        catalog.change(state -> new CatalogChange.StreamCreated(0, 1, "shop", Map.of()));
        catalog.change(state -> new CatalogChange.TopicCreated(
                0, 0, 1, "orders", TestOptions.withOffsets(plain, ofOffsets), List.of(new PartitionEntry(0, 1, 99))));
        catalog.change(state -> new CatalogChange.TopicCreated(0, 1, 1, "dead", plain, List.of()));
        catalog.change(state -> new CatalogChange.GroupCreated(0, 0, new GroupEntry(0, 1, "billing", options, true)));
        spec = catalog.state().findTopic(0, 0).specs().getFirst();
        createLog();
        start();
    }

    /** Replaces the log, if there is one, with an empty one. */
    private void createLog() {
        messages.store.prepare(List.of(spec));
        messages.store.open(List.of(spec));
        log = messages.store.find(spec.ref());
    }

    private void start() {
        data = DataDirectory.open(disk, SimulatedFiles.ROOT.resolve("data"), InstantSource.system());
        offsets = new SmallJournals(Thread.ofVirtual().factory(), InstantSource.system())
                .offsets(data, messages.reports, 3_600_000);
        offsets.clamp(spec, log.status().firstOffset(), log.status().endOffset());
        coordinator = new ClaimCoordinator(
                environment(),
                JobTimer.Listener.NONE,
                Ending.Listener.NONE,
                (topic, group, partitionId, events) -> taskEvents.addAll(events));
    }

    ClaimEnvironment environment() {
        return new ClaimEnvironment(
                catalog,
                new DurabilityStrategies(new ReplicatedStrategy(), new PersistedStrategy()),
                () -> this,
                () -> new Now(millis, wallMillis),
                () -> random,
                "boot " + boots,
                memoryBytes,
                Duration.ofMinutes(1));
    }

    void restart(boolean alsoTheMachine) {
        coordinator.close();
        offsets.close();
        data.close();
        boots += alsoTheMachine ? 1 : 0;
        start();
    }

    void kill() {
        disk = disk.processKill();
        abandon();
        start();
    }

    /** @param kept the log loses the messages from this offset on */
    void cutPower(int kept) {
        disk = disk.powerCut(random);
        abandon();
        boots++;
        if (kept < keys.size()) {
            shortenLog(kept);
        }
        start();
    }

    private void shortenLog(int kept) {
        List<String> left = new ArrayList<>(keys.subList(0, kept));
        List<Long> leftTimes = new ArrayList<>(times.subList(0, kept));
        keys.clear();
        times.clear();
        createLog();
        if (kept > 0) {
            produce(left, leftTimes);
        }
    }

    private void abandon() {
        try {
            offsets.close();
        } catch (KeptlogException diskIsOff) {
            if (diskIsOff.code() != ErrorCode.SYNC_FAILED) {
                throw diskIsOff;
            }
        }
    }

    @Override
    public void close() {
        abandon();
        messages.close();
    }

    void passes(long time) {
        millis += time;
        wallMillis += time;
    }

    void tick() {
        coordinator.tick();
    }

    GroupOptions options() {
        return catalog.state().findTopic(0, 0).groups().get(0).options();
    }

    void set(GroupOptions options) {
        catalog.change(state -> new CatalogChange.GroupUpdated(
                0, 0, state.findTopic(0, 0).groups().get(0).with(options)));
    }

    /** One message of ten bytes for each key. */
    void produce(String... newKeys) {
        produceFor(0, newKeys);
    }

    void produceFor(long deliverAtMillis, String... newKeys) {
        produce(Arrays.asList(newKeys), Collections.nCopies(newKeys.length, deliverAtMillis));
    }

    /** Appends one message for each key. The last one waits for the others. */
    void produceBatch(String... newKeys) {
        produceBatch(Collections.nCopies(newKeys.length, 0L), newKeys);
    }

    void produceBatch(List<Long> newTimes, String... newKeys) {
        produce(Arrays.asList(newKeys), newTimes, JobOptions.NONE.asLastOf(newKeys.length - 1));
    }

    void produce(List<String> newKeys, List<Long> newTimes) {
        produce(newKeys, newTimes, JobOptions.NONE);
    }

    void produce(List<String> newKeys, List<Long> newTimes, JobOptions ofLast) {
        try (var batch = new BatchBuilder(POOL, 1024)) {
            for (int i = 0; i < newKeys.size(); i++) {
                String key = newKeys.get(i);
                batch.attributes(
                        new EventAttributes(null, null, task == null ? List.of() : List.of(TaskName.header(task)))
                                .withKey(key == null ? null : key.getBytes(UTF_8))
                                .withDeliverAt(newTimes.get(i))
                                .withJobOptions(i == newKeys.size() - 1 ? ofLast : JobOptions.NONE));
                batch.begin();
                batch.payload(new byte[10], 0, 10);
                batch.end(0, 1, 0);
            }
            log.append(batch.build(), Deadline.inMillis(60_000));
        }
        keys.addAll(newKeys);
        times.addAll(newTimes);
    }

    <R> R call(ClaimCall<R> call) {
        return call(call, Deadline.inMillis(60_000));
    }

    <R> R call(ClaimCall<R> call, Deadline deadline) {
        return coordinator.call(log, offsets.claims(spec, 0), 0, call, deadline);
    }

    Grant claim(int max) {
        return call(new ClaimCall.Claim(USER, max, Long.MAX_VALUE, LEASE));
    }

    Settled ack(Grant claim, Long... some) {
        return call(new ClaimCall.Acknowledge(USER, claim.token(), some.length == 0 ? null : List.of(some)));
    }

    Settled release(Grant claim, Outcome outcome, Long... some) {
        return call(new ClaimCall.Release(
                USER, claim.token(), outcome, some.length == 0 ? null : List.of(some), null, null, null));
    }

    Progress progress() {
        return call(new ClaimCall.Inspect());
    }

    JobCounts counts() {
        return progress().jobs();
    }

    static JobChoice all(JobState state) {
        return new JobChoice(null, state, null, null);
    }

    static JobChoice named(long... offsets) {
        return new JobChoice(LongStream.of(offsets).boxed().toList(), null, null, null);
    }

    List<JobPage.Listed> list(JobChoice choice) {
        var jobs = new ArrayList<JobPage.Listed>();
        for (Long next = 0L; next != null; ) {
            JobPage page = call(new ClaimCall.ListJobs(choice, next, 1_000));
            jobs.addAll(page.jobs());
            next = page.nextOffset();
        }
        return jobs;
    }

    int decide(ClaimCall.Decide.Action action, JobChoice choice) {
        int count = 0;
        for (Long next = 0L; next != null; ) {
            Decided decided = call(new ClaimCall.Decide(action, choice, next, false));
            count += decided.count();
            next = decided.nextOffset();
        }
        return count;
    }

    /** The bytes that the group's journal has written. */
    long writtenBytes() {
        return disk.writtenBytes();
    }

    long storedOffset() {
        return offsets.get(spec, GROUP).orElse(-1);
    }

    @Override
    public List<Optional<DeadLetterCopy>> copyDeadLetters(
            TopicEntry topic, GroupEntry group, PartitionLog source, List<DeadLetter> letters) {
        if (deadLetterTopicFails) {
            throw new KeptlogException(ErrorCode.NO_SPACE, "the disk is full");
        }
        deadLetters.addAll(letters);
        if (writeFailsAfterCopying) {
            disk.failNth(SimulatedFiles.Call.WRITE, 1);
        }
        return letters.stream()
                .map(letter -> Optional.of(new DeadLetterCopy(COPIES, copies++)))
                .toList();
    }

    @Override
    public <R> R callGroup(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        return call(call, deadline);
    }

    @Override
    public DeadLetterActions deadLetters() {
        return this;
    }

    @Override
    public long firstKeptCopy(int streamId, DeadLetterCopy.Partition place) {
        return firstKeptCopy;
    }

    @Override
    public LetterOwner ownerOf(int streamId, GroupEntry source, DeadLetterCopy.Partition place) {
        return new LetterOwner.Source();
    }

    @Override
    public Map<Long, CopyState> findCopies(
            PartitionSpec source, GroupEntry group, PartitionSpec place, Map<Long, Long> originals) {
        throw new AssertionError("no queue owns a dead letter here");
    }

    @Override
    public CarryLog carryLog(PartitionSpec partition) {
        return null;
    }

    @Override
    public ResultLog resultLog(PartitionSpec partition, int groupId) {
        PartitionSpec results = catalog.state().findResultLog(partition, groupId);
        return results == null ? null : new ResultLog(messages.store.find(results.ref()), POOL);
    }

    @Override
    public boolean isFullForResults(PartitionSpec partition) {
        return false;
    }

    @Override
    public ResultLog createResultLog(PartitionSpec partition, int groupId) {
        beforeMovingResults.run();
        new PartitionCreator(catalog, messages.store, new OpenLogs(messages.store)).addResultLog(partition, groupId);
        return resultLog(partition, groupId);
    }

    /** Deletes everything that was moved to the result log so far, as retention does. */
    void deleteLoggedResults() {
        PartitionLog results =
                messages.store.find(catalog.state().findResultLog(spec, 0).ref());
        results.sealActive(Deadline.inMillis(60_000));
        results.deleteSegments(Long.MAX_VALUE, Gap.Reason.RETENTION);
    }

    @Override
    public List<StartOffset.Loss> losses(CarryLog carry) {
        return List.of();
    }

    @Override
    public List<Range<Long>> reportedOffsets(PartitionRef partition, long incarnation) {
        if (reportsUnreadable) {
            throw new KeptlogException(ErrorCode.SERVER_BUSY, "The metadata store does not answer.");
        }
        return List.copyOf(reports);
    }

    @Override
    public long reportsVersion() {
        return reports.size();
    }

    @Override
    public void awaitDeletion(PartitionSpec partition) {}

    @Override
    public <T> T rewinding(PartitionSpec partition, Deadline deadline, Supplier<T> step) {
        return step.get();
    }

    @Override
    public List<Gap> missing(PartitionLog source, long[] jobs, Map<Long, DeadLetterCopy> ofJobs) {
        var gaps = new ArrayList<Gap>();
        long first = source.status().firstOffset();
        for (long offset : jobs) {
            if (damaged.contains(offset)) {
                throw new KeptlogException(ErrorCode.PARTITION_DAMAGED, "A checksum is wrong.");
            }
            if (holes.containsKey(offset)) {
                gaps.add(new Gap(offset, offset + 1, holes.get(offset)));
            }
            if (offset >= first) {
                continue;
            }
            try (Slice slice = source.read(offset, 1, 1, Durability.Visibility.TOPIC)) {
                if (slice.gap() != null
                        && (!ofJobs.containsKey(offset) || ofJobs.get(offset).offset() < firstKeptCopy)) {
                    boolean goesOn = !gaps.isEmpty() && gaps.getLast().toOffset() == offset;
                    gaps.add(new Gap(
                            goesOn ? gaps.removeLast().fromOffset() : offset,
                            offset + 1,
                            slice.gap().reason()));
                }
            }
        }
        return gaps;
    }

    @Override
    public void read(PartitionLog partition, long[] offsets, ObjLongConsumer<RecordReader> visitor) {
        messagesReadAgain += offsets.length;
        for (long offset : offsets) {
            try (Slice slice = partition.read(offset, 1, 1, Durability.Visibility.TOPIC)) {
                for (Slice.RecordRun run : slice.runs()) {
                    for (var message = new RecordReader(run); message.next(); ) {
                        visitor.accept(message, message.offset());
                    }
                }
            }
        }
    }

    @Override
    public Map<Long, JobLabel> labels(PartitionLog partition, long[] offsets) {
        return Arrays.stream(offsets)
                .boxed()
                .collect(Collectors.toMap(offset -> offset, offset -> new JobLabel(new UUID(0, offset), 0, "task")));
    }

    @Override
    public void pause(TopicEntry topic, GroupEntry group, String reason) {
        set(group.options().pausedBecause(reason));
    }
}
