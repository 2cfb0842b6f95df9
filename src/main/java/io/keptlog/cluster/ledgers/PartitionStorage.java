// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Scheduler;
import com.google.common.base.Throwables;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.ledgers.PartitionRecords.PartitionRecord;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.cluster.metadata.RestoredEnds;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.PriorityExecutor;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.producer.ProducerStates;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.mledger.ManagedLedgerConfig;
import org.apache.bookkeeper.mledger.ManagedLedgerInfo;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, opens and deletes the ledgers and metadata of partitions. Opening a log fences its former owner, recovers the last ledger, finds the end of the log
 * and starts a new ledger. If the bookies have less than the {@link HighWaterMark}, the loss is reported and the log goes on at the mark.
 * If there are too few bookies for a new ledger, the partition is opened read-only. Thread-safe.
 */
public final class PartitionStorage {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionStorage.class);

    private static final int WARM_UP_ROUNDS = 10;
    private static final int WARM_UP_MILLIS = 3_000;
    private static final int FENCE_MILLIS = 1_000;

    private final ClusterMetadata metadata;
    private final LedgerClient client;
    private final BookieMonitor bookieMonitor;
    private final SharedBytes pendingBytes;
    private final InstantSource clock;
    private final ClusterReports reports;
    private final PartitionRecords records;
    private final ReadMemory readMemory;
    private final ConsumerLimit consumerLimit;
    private final Executor background = new PriorityExecutor(Thread::startVirtualThread);
    private final AtomicLong offsetWrites = new AtomicLong();

    /** Partly read consumer offsets, by partition name. After a failed opening, the next attempt continues from there. */
    private final Cache<String, OffsetReplay> unfinishedReplays = Caffeine.newBuilder()
            .expireAfterWrite(Duration.ofMinutes(1))
            .scheduler(Scheduler.systemScheduler())
            .build();

    /**
     * @param readMemory memory for all partitions
     */
    public PartitionStorage(
            ClusterMetadata metadata,
            LedgerClient client,
            BookieMonitor bookieMonitor,
            SharedBytes pendingBytes,
            InstantSource clock,
            ReadMemory readMemory,
            ConsumerLimit consumerLimit) {
        this.consumerLimit = consumerLimit;
        this.metadata = metadata;
        this.client = client;
        this.bookieMonitor = bookieMonitor;
        this.pendingBytes = pendingBytes;
        this.clock = clock;
        this.reports = new ClusterReports(metadata);
        this.records = new PartitionRecords(metadata);
        this.readMemory = readMemory;
    }

    /** The name of a partition's managed ledger, and of everything else that is stored for this incarnation. */
    public static String name(PartitionSpec spec) {
        return name(spec.ref(), spec.incarnation());
    }

    public static String name(PartitionRef ref, long incarnation) {
        return "keptlog-" + ref.toString().replace('/', '-') + "-" + Long.toHexString(incarnation);
    }

    /** Creates the record, before the catalog names the partition. Does nothing if it exists. */
    public void create(PartitionSpec spec) {
        records.create(spec);
    }

    /** Deletes the record of a partition without ledgers. */
    public void discard(PartitionSpec spec) {
        records.delete(spec);
    }

    /** See {@link PartitionRecords#restored}. */
    void recordRestore(PartitionSpec spec, long epoch, HighWaterMark mark) {
        records.restored(spec, epoch, mark);
    }

    LossReports losses(PartitionSpec spec) {
        return new LossReports(spec, reports, clock);
    }

    /** Where the partitions ended that a restore has brought into this cluster. */
    public RestoredEnds restoredEnds() {
        return reports.restoredEnds();
    }

    /** Opens a partition without a lease. Use it only where no other broker can take the partition. */
    OwnedLog openLog(PartitionSpec spec, QuorumPolicy policy) {
        return openLog(spec, policy, () -> true);
    }

    /**
     * @param leaseHolds whether it is certain that no other broker has taken the partition since this call began
     * @throws KeptlogException PARTITION_DAMAGED: ledgers are missing, or the last entry is not readable as a frame; QUORUM_UNAVAILABLE;
     *     PARTITION_NOT_FOUND
     */
    public OwnedLog openLog(PartitionSpec spec, QuorumPolicy policy, BooleanSupplier leaseHolds) {
        String name = name(spec);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        // The mark is read before the ledgers are, because a later owner may raise it beyond what this one finds.
        PartitionRecord record = records.find(spec);
        if (record == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + spec.ref() + " does not exist.", "partition_id");
        }

        List<Long> ledgers = ledgerIds(name, deadline);
        LedgerMetadata newest = newestLedger(spec, record, ledgers, deadline);
        boolean complete = ledgers.isEmpty() || recoverLast(spec, record, ledgers.getLast(), deadline);
        EntryReader entries = entryReader(spec);
        if (newest != null && newest.isClosed() && newest.getLastEntryId() >= 0) {
            // After a hand-over, the first and the last entry can be read while the next ledger is created.
            Stream.of(
                            new EntryPosition(record.newestLedger(), newest.getLastEntryId()),
                            new EntryPosition(ledgers.getFirst(), 0))
                    .forEach(end -> background.execute(() -> entries.readAhead(end, deadline)));
        }
        OwnedLog log = null;
        try {
            log = complete
                    ? openLog(spec, policy, record, entries, leaseHolds, deadline)
                    : openReadOnly(
                            spec,
                            record.mark(),
                            entries,
                            Objects.requireNonNullElse(
                                    client.bookies().shortage(policy, deadline),
                                    "The newest entries need another bookie for their copies"));
            return log;
        } finally {
            if (log == null) {
                entries.close();
            }
        }
    }

    private EntryReader entryReader(PartitionSpec spec) {
        return new EntryReader(client, spec, readMemory.arriving().share());
    }

    /** Oldest first. */
    private List<Long> ledgerIds(String name, Deadline deadline) {
        ManagedLedgerInfo info = client.managedLedgers().info(name, deadline);
        return info == null
                ? List.of()
                : info.ledgers.stream().map(ledger -> ledger.ledgerId).toList();
    }

    /** This must come before the library opens the ledger, which makes its end final. Returns {@link LedgerRecovery.End#complete}. */
    private boolean recoverLast(PartitionSpec spec, PartitionRecord record, long ledgerId, Deadline deadline) {
        // A record of release 0.2.0 has no mark, but says which ledger has entries.
        EntryPosition mark = record.newestLedger() > record.mark().messages().ledgerId()
                ? new EntryPosition(record.newestLedger(), 0)
                : record.mark().messages();
        LedgerRecovery.End end = LedgerRecovery.recover(client, ledgerId, mark, deadline);
        if (end.entries() == 0 && ledgerId == record.newestLedger()) {
            // The bookies have lost all of it, and the library is about to delete it as an empty ledger.
            records.forgetNewestLedger(spec);
        }
        return end.complete();
    }

    private OwnedLog openLog(
            PartitionSpec spec,
            QuorumPolicy policy,
            PartitionRecord record,
            EntryReader entries,
            BooleanSupplier leaseHolds,
            Deadline deadline) {
        String name = name(spec);
        // A managed ledger that is missing later is damage, and must not be replaced by an empty one.
        ManagedLedgerConfig config = ManagedLedgers.config(policy, record.openings() == 0);
        // Retention may go by the time at which the library closes a ledger, and the machine's clock may be wrong.
        config.setClock(clock.withZone(ZoneOffset.UTC));
        var interceptor = new AddInterceptor(config);
        config.setManagedLedgerInterceptor(interceptor);
        try {
            ManagedLedgerImpl ledger = client.managedLedgers().open(name, config, deadline);
            try {
                return recover(spec, policy, record.mark(), ledger, interceptor, entries, leaseHolds, deadline);
            } catch (RuntimeException e) {
                // The library would return this instance to the next caller, however old it is by then.
                ManagedLedgers.close(ledger, Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS));
                throw e;
            }
        } catch (ExecutionException e) {
            if (ManagedLedgers.isMissing(e.getCause())) {
                throw new KeptlogException(
                        ErrorCode.PARTITION_DAMAGED,
                        "The list of ledgers of partition " + spec.ref() + " is missing from the metadata store.");
            }
            return openReadOnly(spec, record.mark(), entries, shortage(spec, policy, e));
        } catch (TimeoutException e) {
            throw ClusterErrors.unavailable("Partition " + spec.ref() + " could not be opened", e);
        }
    }

    /** The newest ledger with messages; null if there is none any more. If BookKeeper has lost it, the library would drop it from the list and continue without its entries. */
    private @Nullable LedgerMetadata newestLedger(
            PartitionSpec spec, PartitionRecord record, List<Long> ledgers, Deadline deadline) {
        long newest = record.newestLedger();
        if (!ledgers.contains(newest)) {
            return null;
        }
        LedgerMetadata found = client.find(newest, deadline);
        if (found == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_DAMAGED,
                    "Ledger " + newest + " of partition " + spec.ref()
                            + " had messages, but BookKeeper does not know it any more.");
        }
        return found;
    }

    private LedgerLog recover(
            PartitionSpec spec,
            QuorumPolicy policy,
            HighWaterMark mark,
            ManagedLedgerImpl ledger,
            AddInterceptor interceptor,
            EntryReader entries,
            BooleanSupplier leaseHolds,
            Deadline deadline) {
        // None of these needs the others, and each takes several round trips.
        CompletableFuture<Long> opening = inBackground(() -> records.countOpening(spec));
        var producers = new ProducerSnapshots(
                client, metadata, () -> ManagedLedgers.policy(ledger.getConfig()), name(spec), leaseHolds);
        CompletableFuture<Optional<ProducerSnapshots.Snapshot>> snapshot =
                inBackground(() -> Optional.ofNullable(producers.read()));
        TrimCheckpoint trimmed = TrimCheckpoint.read(ledger.getProperties(), spec.incarnation());
        LossReports losses = losses(spec);
        var reader = new LedgerReader(
                entries,
                () -> ManagedLedgers.entries(ledger),
                trimmed.chain(),
                mark,
                losses::gap,
                readMemory,
                deadline);
        try {
            var check = new LossCheck(reader, trimmed, mark, losses);
            HighWaterMark saved = mark;
            if (check.hasNewLoss()) {
                // The producers and the consumers may have got further than the mark.
                long end = Math.max(producers.dropIfBeyond(check.firstLostOffset()), consumedEnd(spec, policy));
                saved = check.skipLoss(end, deadline);
                records.raise(spec, saved);
                snapshot = snapshot.thenApplyAsync(dropped -> Optional.ofNullable(producers.read()), background);
            } else {
                var _ = check.skipLoss(0, deadline);
            }
            FrameChain tail = reader.openedAt();
            long epoch = Math.max(result(opening, deadline), tail.epoch() + 1);
            var appender = new LedgerAppender(
                    ledger,
                    interceptor,
                    reader,
                    new AppendBudget(pendingBytes.share(), System::nanoTime),
                    clock,
                    spec.incarnation(),
                    epoch,
                    tail,
                    producerStates(
                            losses,
                            producers,
                            result(snapshot, deadline).orElse(null),
                            reader,
                            trimmed.firstOffset(),
                            tail.endOffset(),
                            deadline));
            return new LedgerLog(
                    spec,
                    client,
                    bookieMonitor,
                    saved,
                    raised -> records.raise(spec, raised),
                    ledger,
                    appender,
                    new LedgerRoller(
                            ledger,
                            appender,
                            interceptor,
                            client,
                            spec.options().segmentSizeBytes()),
                    new LedgerListLimit(
                            name(spec),
                            ledger.getLedgersInfo(),
                            metadata.limits().valueMaxBytes()),
                    reader,
                    producers,
                    () -> OffsetRoller.exists(metadata, name(spec)),
                    trimmed.firstOffset(),
                    trimmed.reason());
        } catch (RuntimeException e) {
            reader.close();
            throw e;
        }
    }

    /** Opens the consumer offsets, which also reports at once if they have gone back. Returns 0 if their bookies are down. */
    private long consumedEnd(PartitionSpec spec, QuorumPolicy policy) {
        try (OffsetLedger offsets = openOffsets(spec, policy)) {
            return offsets.consumedEnd();
        } catch (KeptlogException e) {
            LOG.warn("partition {}: its consumer offsets cannot be compared with its end: {}", spec.ref(), e.reason());
            return 0;
        }
    }

    private <T> CompletableFuture<T> inBackground(Supplier<T> work) {
        return CompletableFuture.supplyAsync(work, background);
    }

    private static <T> T result(CompletableFuture<T> work, Deadline deadline) {
        try {
            return deadline.get(work);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof KeptlogException refused
                    ? refused
                    : ClusterErrors.unavailable("The partition cannot be opened", e);
        } catch (TimeoutException e) {
            throw ClusterErrors.unavailable("The partition cannot be opened", e);
        }
    }

    /** The newest snapshot, and the frames after it. */
    private static ProducerStates producerStates(
            LossReports losses,
            ProducerSnapshots snapshots,
            ProducerSnapshots.@Nullable Snapshot snapshot,
            LedgerReader reader,
            long firstOffset,
            long endOffset,
            Deadline deadline) {
        if (snapshot == null) {
            return new ProducerStates();
        }
        // Messages are deleted only after a snapshot of their producers, so that one must have been lost.
        boolean forgotten = snapshot.endOffset() < firstOffset;
        if (forgotten) {
            losses.producers(firstOffset, endOffset);
        }
        var states = new ProducerStates(snapshot.producers());
        snapshots.replay(reader, Math.max(snapshot.endOffset(), firstOffset), endOffset, states, deadline);
        if (forgotten) {
            snapshots.restored(new ProducerSnapshots.Snapshot(endOffset, states.snapshot()));
        }
        return states;
    }

    /**
     * Why no new ledger could be created.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: the opening failed for another reason
     */
    private String shortage(PartitionSpec spec, QuorumPolicy policy, ExecutionException failure) {
        String shortage = client.bookies().shortage(policy, Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS));
        if (shortage != null) {
            return shortage;
        }
        // The list of bookies may be newer than the failure.
        if (failure.toString().contains("Not enough non-faulty bookies")) {
            return "A new ledger needs " + policy.ensembleSize() + " bookies, but BookKeeper found fewer";
        }
        throw ClusterErrors.unavailable("Partition " + spec.ref() + " could not be opened", failure);
    }

    private OwnedLog openReadOnly(PartitionSpec spec, HighWaterMark mark, EntryReader entryReader, String shortage) {
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        ManagedLedgerInfo info = client.managedLedgers().info(name(spec), deadline);
        var entries = new TreeMap<Long, Long>();
        long sizeBytes = 0;
        for (ManagedLedgerInfo.LedgerInfo one : info == null ? List.<ManagedLedgerInfo.LedgerInfo>of() : info.ledgers) {
            sizeBytes += one.size == null ? 0 : one.size;
            // The library deletes an empty ledger at once, but lists it until it can create the next one.
            long count = one.entries == null || one.entries == 0
                    ? LedgerRecovery.recover(client, one.ledgerId, mark.messages(), deadline)
                            .entries()
                    : one.entries;
            if (count > 0) {
                entries.put(one.ledgerId, count);
            }
        }
        TrimCheckpoint trimmed = TrimCheckpoint.read(info == null ? null : info.properties, spec.incarnation());
        LossReports losses = losses(spec);
        var reader =
                new LedgerReader(entryReader, () -> entries, trimmed.chain(), mark, losses::gap, readMemory, deadline);
        try {
            var _ = new LossCheck(reader, trimmed, mark, losses).skipLoss(0, deadline);
            return new ReadOnlyLog(
                    spec,
                    reader,
                    trimmed.firstOffset(),
                    trimmed.reason(),
                    sizeBytes,
                    shortage + "; the partition is read-only until then.");
        } catch (RuntimeException e) {
            reader.close();
            throw e;
        }
    }

    /** Fences the former owner's ledger of consumer offsets, and reads it. */
    public OffsetLedger openOffsets(PartitionSpec spec, QuorumPolicy policy) {
        PartitionRecord record = records.find(spec);
        OffsetReplay replay = Objects.requireNonNullElseGet(
                unfinishedReplays.asMap().remove(name(spec)), () -> new OffsetReplay(client));
        try {
            return new OffsetLedger(
                    client,
                    metadata,
                    name(spec),
                    policy,
                    bookieMonitor,
                    consumerLimit,
                    offsetWrites,
                    record == null ? EntryPosition.NONE : record.mark().offsets(),
                    replay,
                    losses(spec)::consumerOffsets);
        } catch (KeptlogException e) {
            unfinishedReplays.put(name(spec), replay);
            throw e;
        }
    }

    /**
     * Opens, uses and deletes partitions that are in no catalog. Afterwards, the code is loaded and the bookies are connected, so that the first real partitions open faster.
     * A crash meanwhile leaves a few tiny ledgers.
     */
    public void warmUp(QuorumPolicy policy) {
        var end = Deadline.inMillis(WARM_UP_MILLIS);
        for (int i = 0; i < WARM_UP_ROUNDS && !end.passed(); i++) {
            var deadline = Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
            var spec = new PartitionSpec(
                    new PartitionRef(0, 0, 0),
                    ThreadLocalRandom.current().nextLong(),
                    LogOptions.defaults(Durability.REPLICATED));
            create(spec);
            try {
                try (OwnedLog log = openLog(spec, policy);
                        var batch = new BatchBuilder(new BufferPool(), 0)) {
                    batch.begin();
                    batch.end(0, 1, 0);
                    var _ = log.append(batch.build(), deadline).awaitReplicated(deadline);
                }
                try (OffsetLedger offsets = openOffsets(spec, policy)) {
                    var _ = offsets.awaitReplicated(
                            offsets.store(new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1), 0, deadline), deadline);
                }
                openLog(spec, policy).close();
                openOffsets(spec, policy).close();
            } finally {
                delete(spec);
            }
        }
    }

    /** The ledgers as the metadata store describes them. */
    public List<LedgerReplication> ledgers(PartitionSpec spec) {
        return client.storedLedgers(name(spec), Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS));
    }

    /**
     * Whether a ledger of the partition is closed before entries that were confirmed, and no owner has dealt with that yet. Any
     * bookie may have them, also one that the ledger does not name.
     */
    public boolean lacksConfirmedEntries(PartitionSpec spec) {
        PartitionRecord record = records.find(spec);
        HighWaterMark mark = record == null ? HighWaterMark.NONE : record.mark();
        return (mark.endsAt(mark.messages()) && isClosedBefore(mark.messages())) || isClosedBefore(mark.offsets());
    }

    private boolean isClosedBefore(EntryPosition entry) {
        LedgerMetadata ledger = entry.ledgerId() < 0
                ? null
                : client.find(entry.ledgerId(), Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS));
        return ledger != null && ledger.isClosed() && ledger.getLastEntryId() < entry.entryId();
    }

    /** Deletes everything that is stored for a partition. May be repeated. */
    public void delete(PartitionSpec spec) {
        String name = name(spec);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        fenceOwner(name, deadline);
        client.managedLedgers().delete(name, deadline);
        Stream.concat(
                        Stream.ofNullable(OffsetRoller.remove(metadata, name)),
                        ProducerSnapshots.remove(metadata, name).stream())
                .forEach(id ->
                        ClusterErrors.await(client.deleteLedger(id), deadline, "Ledger " + id + " cannot be deleted"));
        client.acceptedLosses().delete(spec);
        discard(spec);
        client.scrubRecords().delete(spec);
    }

    /**
     * Bookies accept entries for a deleted ledger, so an owner that has missed the deletion would go on acknowledging sends.
     * Bookies that are away must not prevent the deletion.
     */
    private void fenceOwner(String name, Deadline deadline) {
        ManagedLedgerInfo info = client.managedLedgers().info(name, deadline);
        LedgerMetadata last =
                info == null || info.ledgers.isEmpty() ? null : client.find(info.ledgers.getLast().ledgerId, deadline);
        if (last == null || last.isClosed()) {
            return;
        }
        // The remaining bookies are then too few for a quorum, so a paused one costs no time.
        var fenced = new CountDownLatch(last.getEnsembleSize() - last.getAckQuorumSize() + 1);
        for (String bookie : LedgerRecovery.lastEnsemble(last)) {
            var _ = new BookieCopies(client).fence(bookie, last.getLedgerId()).whenComplete((header, failure) -> {
                if (failure == null || LedgerClient.isAbsentFromBookies(Throwables.getRootCause(failure))) {
                    fenced.countDown();
                }
            });
        }
        if (!Deadline.inMillis(FENCE_MILLIS).await(fenced)) {
            LOG.info("{} is deleted, although too few bookies have confirmed that its owner is fenced.", name);
        }
    }
}
