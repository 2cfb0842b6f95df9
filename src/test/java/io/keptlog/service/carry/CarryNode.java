// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static io.keptlog.service.ServiceFixture.id;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.reflect.Reflection;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.Slice;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.durability.DurabilityStrategy.PersistedStrategy;
import io.keptlog.durability.DurabilityStrategy.ReplicatedStrategy;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.DeletionWorker;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.service.groups.Backlogs;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.GroupReset;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupServices;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.LocalClaims;
import io.keptlog.service.read.OffsetService;
import io.keptlog.service.retention.DeletionGuard;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.retention.WaitingJobs;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.carry.CarryIndexes;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.log.LogSettings;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.tools.RepairPlan;
import io.keptlog.storage.tools.RepairPlanner;
import io.keptlog.storage.tools.Repairer;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.springframework.aop.support.AopUtils;

/**
 * The services of groups and retention over the real store on a simulated disk, with a clock that the test turns. Topic 0 has the jobs, in segments of 4 KiB,
 * and topic 1 takes dead letters. Nothing runs in the background.
 */
final class CarryNode implements AutoCloseable {
    static final Path DATA = SimulatedFiles.ROOT.resolve("data");
    static final PartitionRef JOBS = new PartitionRef(0, 0, 0);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final BufferPool POOL = new BufferPool();

    final Random random;
    SimulatedFiles disk;
    StoreNode store;
    ArchiveService archive = ArchiveService.NONE;
    DiskSpace space = DiskSpace.AMPLE;
    long memoryBytes = 1L << 30;
    long indexBytes = 1L << 30;
    /** If false, results are logged as 0.9.0 did, so that retention must carry their messages. */
    boolean labelsResults = true;

    /** Runs once, when retention or the cleaner has next been told which jobs a group needs. */
    Runnable afterAsking = () -> {};

    /** Runs once, between the next carrying and its deletion. */
    Runnable beforeDeleting = () -> {};

    OpenLogs openLogs;
    CatalogService catalog;
    GroupService groups;
    GroupStarts starts;
    GroupReset resets;
    private Backlogs backlogs;
    RetentionService retention;
    CarryCleaner cleaner;
    volatile long wallMillis = 1_800_000_000_000L;

    private final InstantSource clock = () -> Instant.ofEpochMilli(wallMillis);
    private ClaimCoordinator coordinator;
    ClaimRouter router;
    private ClaimService claims;
    private JobService jobs;
    DeadLetterService deadLetters;
    private GroupActions actions;
    private long millis = 1;
    private int boots;

    /** All that a worker sees of a message. */
    record Message(
            long offset, long id, long appendMicros, String key, String header, long deliverAt, String payload) {}

    record Claim(GroupName group, String id, List<Message> messages, int[] deliveries) {
        List<Long> offsets() {
            return messages.stream().map(Message::offset).toList();
        }
    }

    CarryNode(long seed, long expiryMicros, long maxBytes) {
        random = new Random(seed);
        disk = new SimulatedFiles(seed, SimulatedFiles.Options.HARSH);
        start();
        store.catalog.change(state -> new CatalogChange.UserCreated(
                new UserEntry(0, 1, "root", "hash", true, 0, null, Permissions.ROOT, new TreeMap<>())));
        store.create(Durability.PERSISTED, random);
        store.create(Durability.PERSISTED, random);
        var options = new TopicOptions(
                TopicOptions.Compression.NONE,
                expiryMicros,
                maxBytes,
                4096,
                Durability.PERSISTED,
                Durability.REPLICATED,
                1024,
                1 << 20,
                false,
                Set.of());
        store.catalog.change(state -> new CatalogChange.TopicUpdated(0, 0, "jobs", options));
    }

    private void start() {
        store = new StoreNode(
                disk,
                DATA,
                Thread.ofPlatform().daemon().factory(),
                clock,
                LogSettings.defaults().withFlushAgeMillis(3_600_000));
        var strategies = new DurabilityStrategies(new ReplicatedStrategy(), new PersistedStrategy());
        openLogs = new OpenLogs(store.store, new CarryIndexes(indexBytes));
        var creator = new PartitionCreator(store.catalog, store.store, openLogs);
        var resizes = new ResizeGate(store.catalog, CatalogLease.OF_ONE_NODE, clock);
        catalog = new CatalogService(
                store.catalog,
                openLogs,
                creator,
                resizes,
                new DeletionWorker(store.catalog, store.store, store.offsets),
                clock,
                Optional.empty());
        starts = new GroupStarts(store.catalog, openLogs, store.reports, clock);
        groups = new GroupService(store.catalog, openLogs, store.offsets, starts, clock, 20);

        coordinator = new ClaimCoordinator(new ClaimEnvironment(
                store.catalog,
                strategies,
                () -> actions,
                () -> new Now(millis, wallMillis),
                () -> random,
                "boot " + boots,
                memoryBytes,
                PATIENCE));
        router = new LocalClaims(openLogs, store.offsets::claims, coordinator);
        deadLetters = new DeadLetterService(
                store.catalog,
                openLogs,
                new ProduceService(
                        store.catalog,
                        openLogs,
                        ArchiveService.NONE,
                        resizes,
                        strategies,
                        ServiceObserver.NONE,
                        PATIENCE),
                POOL);
        var services = new GroupServices(
                store.catalog, openLogs, router, store.reports, deadLetters, creator, POOL, DiskSpace.AMPLE);
        actions = Reflection.newProxy(
                GroupActions.class,
                (proxy, method, arguments) -> !labelsResults && method.getName().equals("labels")
                        ? Map.of()
                        : AopUtils.invokeJoinpointUsingReflection(services, method, arguments));
        claims = new ClaimService(store.catalog, openLogs, router, starts, new WaitingClients(10, 10), PATIENCE);
        jobs = new JobService(store.catalog, openLogs, router, claims, PATIENCE);
        var offsets = new OffsetService(store.catalog, openLogs, store.offsets, strategies, PATIENCE);
        backlogs = new Backlogs(store.catalog, openLogs, offsets, jobs, clock);
        resets = new GroupReset(groups, offsets, openLogs, router, store.catalog, clock, PATIENCE);
        var needs = new Needs(store.catalog, this::ask, clock);
        var copies = new RetriedCopies(store.catalog, router);
        var carrier = new Carrier(store.catalog, openLogs, needs, creator, archive, copies, POOL);
        retention = new RetentionService(
                store.catalog,
                openLogs,
                store.offsets,
                store.reports,
                archive,
                interrupted(carrier),
                space,
                ServiceObserver.NONE,
                clock,
                Duration.ofHours(1));
        cleaner = new CarryCleaner(
                store.catalog,
                openLogs,
                needs,
                carrier,
                copies,
                new DeletionGuard(store.catalog, openLogs, store.reports, archive),
                archive,
                space,
                POOL,
                Duration.ofHours(1));
    }

    private <R> R ask(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        R reply = router.call(partition, groupId, call, deadline);
        Runnable once = afterAsking;
        afterAsking = () -> {};
        once.run();
        return reply;
    }

    private WaitingJobs interrupted(Carrier carrier) {
        return Reflection.newProxy(WaitingJobs.class, (proxy, method, arguments) -> {
            Object result = AopUtils.invokeJoinpointUsingReflection(carrier, method, arguments);
            if (result instanceof WaitingJobs.Cleared) {
                Runnable once = beforeDeleting;
                beforeDeleting = () -> {};
                once.run();
            }
            return result;
        });
    }

    void kill() {
        disk = disk.processKill();
        store.close();
        start();
    }

    void repairFirstBatch(PartitionLog log, RepairPlan.Mode mode) throws IOException {
        try (var file = disk.open(
                PartitionPaths.inPlace(DATA, log.spec().ref()).log(log.status().firstOffset()),
                FileLayer.Mode.READ_WRITE)) {
            file.write(MemorySegment.ofArray(new byte[] {1, 2, 3, 4}), 4096 + 96 + 150);
        }
        repair(log.spec(), mode);
    }

    void deleteAllSegments(PartitionLog log) {
        log.sealActive(Deadline.in(PATIENCE));
        log.deleteSegments(log.status().endOffset(), Slice.Gap.Reason.RETENTION);
    }

    /** Kills the server, repairs the log as the command does, and starts the server again. */
    void repair(PartitionSpec spec, RepairPlan.Mode mode) throws IOException {
        disk = disk.processKill();
        store.close();
        var journals = new JournalEnvironment(Thread.ofPlatform().daemon().factory(), clock, StoreObserver.NONE);
        try (DataDirectory held = DataDirectory.open(disk, DATA, clock);
                FileRecoveryReports reports = FileRecoveryReports.open(held, journals)) {
            var clean = CleanShutdownFile.read(disk, DATA).end(spec.ref(), spec.incarnation());
            var _ = new Repairer(disk, held.root(), reports, clock)
                    .apply(RepairPlanner.plan(disk, DATA, spec, clean, mode));
        }
        start();
    }

    /** Kills the server, and starts it without the journal that has the offsets and claims. */
    void loseOffsets() throws IOException {
        lose("offsets");
    }

    /** The same for the recovery reports, which a restore does not bring back. */
    void loseReports() throws IOException {
        lose("reports");
    }

    private void lose(String journal) throws IOException {
        disk = disk.processKill();
        store.close();
        DurableFiles.deleteTree(disk, DATA.resolve(journal));
        start();
    }

    void cutPower() {
        disk = disk.powerCut(random);
        store.close();
        boots++;
        start();
    }

    @Override
    public void close() {
        store.close();
    }

    void passes(Duration time) {
        millis += time.toMillis();
        wallMillis = clock.instant().plus(time).toEpochMilli();
        coordinator.tick();
    }

    void cleanUp() {
        retention.round();
        cleaner.round();
    }

    /** Cleans up, lets the grace period of finished jobs pass, and cleans up again. */
    void cleanUpAfter(Duration grace) {
        cleanUp();
        passes(grace);
        cleanUp();
    }

    TopicEntry topic() {
        return store.catalog.state().findTopic(0, 0);
    }

    PartitionLog log() {
        return store.store.find(JOBS);
    }

    long first() {
        return log().status().firstOffset();
    }

    /** Null if there is none. */
    PartitionLog carryLog() {
        PartitionSpec spec = store.catalog.state().findCarryLog(log().spec());
        return spec == null ? null : store.store.find(spec.ref());
    }

    long carriedBytes() {
        return carryLog() == null ? 0 : carryLog().status().sizeBytes();
    }

    static GroupName name(String group) {
        return new GroupName(id(0), id(0), new Identifier.Name(group));
    }

    void group(String name, String... options) {
        Map<String, String> all = new TreeMap<>(Map.of("pause_after", "0"));
        for (int i = 0; i < options.length; i += 2) {
            all.put(options[i], options[i + 1]);
        }
        groups.create(id(0), id(0), name, all, 0);
    }

    /** A message of about 300 bytes, persisted. */
    Message send(String key, long deliverAtMillis) {
        return send(key, deliverAtMillis, null);
    }

    /** @param messageId null for a random one */
    Message send(String key, long deliverAtMillis, UUID messageId) {
        String payload = Long.toString(random.nextLong()).repeat(10);
        String header = "h" + random.nextInt();
        long id = messageId == null ? random.nextLong() : messageId.getLeastSignificantBits();
        try (var batch = new BatchBuilder(POOL, 1024)) {
            batch.attributes(new EventAttributes(
                            key.getBytes(UTF_8),
                            null,
                            List.of(new EventAttributes.Header("trace".getBytes(UTF_8), header.getBytes(UTF_8))))
                    .withDeliverAt(deliverAtMillis));
            batch.begin();
            batch.payload(payload.getBytes(UTF_8), 0, payload.length());
            batch.end(messageId == null ? 0 : messageId.getMostSignificantBits(), id, 0);
            PartitionLog.Appended appended = log().append(batch.build(), Deadline.in(PATIENCE));
            appended.awaitPersisted(Deadline.in(PATIENCE));
            try (var slice = log().read(appended.baseOffset(), 1, 1, Durability.Visibility.TOPIC)) {
                long micros = slice.runs().getFirst().appendTimeMicros();
                return new Message(appended.baseOffset(), id, micros, key, header, deliverAtMillis, payload);
            }
        }
    }

    /** Null if there is nothing to claim. */
    Claim claim(String group, int max) {
        return claim(name(group), max);
    }

    Claim claim(GroupName group, int max) {
        Claimed claimed = claims.claim(
                new ClaimRequest(group, 0, max, null, Long.MAX_VALUE, Duration.ZERO, null, null, null), Runnable::run);
        if (claimed == null) {
            return null;
        }
        var messages = new ArrayList<Message>();
        var gaps = claimed.messages()
                .forEach((index, message, attributes) -> messages.add(new Message(
                        claimed.grant().offsets()[index],
                        message.idLow(),
                        message.timestampMicros(),
                        new String(attributes.key(), UTF_8),
                        new String(attributes.headers().getFirst().value(), UTF_8),
                        message.deliverAtMillis(),
                        new String(
                                message.records()
                                        .asSlice(message.payloadPosition(), message.payloadLength())
                                        .toArray(ValueLayout.JAVA_BYTE),
                                UTF_8))));
        if (!gaps.isEmpty()) {
            throw new AssertionError("a claim lacks messages: " + gaps);
        }
        return new Claim(group, claimed.claimId(), messages, claimed.grant().deliveries());
    }

    void ack(Claim claim) {
        claims.settle(claim.group, claim.id, token -> new ClaimCall.Acknowledge(0, token, null));
    }

    /** Gives each job of the claim this JSON as its result. */
    void ack(Claim claim, String result) {
        List<JobValue> results = claim.offsets().stream()
                .map(offset -> new JobValue(offset, result.getBytes(UTF_8)))
                .toList();
        claims.settle(claim.group, claim.id, token -> new ClaimCall.Acknowledge(0, token, null, null, results));
    }

    void release(Claim claim, Outcome outcome, Long delayMillis) {
        claims.settle(
                claim.group,
                claim.id,
                token -> new ClaimCall.Release(0, token, outcome, null, delayMillis, null, null));
    }

    /** Runs all that can be claimed now. */
    List<Message> work(String group) {
        var done = new ArrayList<Message>();
        for (Claim claim = claim(group, 50); claim != null; claim = claim(group, 50)) {
            done.addAll(claim.messages);
            ack(claim);
        }
        return done;
    }

    long decide(String group, Action action, JobState state) {
        return jobs.decide(
                        name(group), action, new JobService.Selection(null, state, null, null, null, null, null), false)
                .count();
    }

    long skipBefore(String group, String time) {
        var backlog = new JobService.Selection(
                null, null, null, null, backlogs.beforeTime(name(group), time, null), null, null);
        return backlogs.skip(name(group), backlog, false).count();
    }

    Progress progress(String group) {
        int groupId = groups.get(id(0), id(0), new Identifier.Name(group)).id();
        return router.call(log().spec(), groupId, new ClaimCall.Inspect(), Deadline.in(PATIENCE));
    }

    long clearLost(String group) {
        return jobs.clearLost(name(group));
    }
}
