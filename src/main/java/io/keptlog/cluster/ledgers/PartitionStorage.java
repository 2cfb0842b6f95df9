// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.bookies.BookieMonitor;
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
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.producer.ProducerStates;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.apache.bookkeeper.mledger.ManagedLedgerConfig;
import org.apache.bookkeeper.mledger.ManagedLedgerInfo;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, opens and deletes the ledgers and metadata of partitions. Opening a log fences its former owner, recovers the last ledger, finds the end of the log
 * and starts a new ledger. If there are too few bookies for a new ledger, the partition is opened read-only. Thread-safe.
 */
public final class PartitionStorage {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionStorage.class);
    private static final String RECORDS = ClusterMetadata.ROOT + "/partitions/";
    private static final int WARM_UP_ROUNDS = 10;
    private static final int WARM_UP_MILLIS = 3_000;

    private final ClusterMetadata metadata;
    private final LedgerClient client;
    private final BookieMonitor bookieMonitor;
    private final SharedBytes pendingBytes;
    private final InstantSource clock;
    private final ClusterReports reports;
    private final ReadMemory readMemory;
    private final ConsumerLimit consumerLimit;
    private final Executor background = new PriorityExecutor(Thread::startVirtualThread);
    private final AtomicLong offsetWrites = new AtomicLong();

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
        this.readMemory = readMemory;
    }

    /** The name of a partition's managed ledger, and of everything else that is stored for this incarnation. */
    public static String name(PartitionSpec spec) {
        return "keptlog-" + spec.ref().toString().replace('/', '-') + "-" + Long.toHexString(spec.incarnation());
    }

    /**
     * The durable record of a partition, stored as {@code openings} or {@code openings,ledger}.
     *
     * @param openings how often the partition was opened for writing
     * @param newestLedger the newest ledger that is known to have messages, or −1
     */
    private record PartitionRecord(long openings, long newestLedger) {
        private static PartitionRecord parse(byte[] stored) {
            String[] parts = new String(stored, StandardCharsets.UTF_8).split(",", -1);
            return new PartitionRecord(Long.parseLong(parts[0]), parts.length > 1 ? Long.parseLong(parts[1]) : -1);
        }

        private byte[] bytes() {
            return (openings + (newestLedger < 0 ? "" : "," + newestLedger)).getBytes(StandardCharsets.UTF_8);
        }
    }

    /** Creates the record, before the catalog names the partition. Does nothing if it exists. */
    public void create(PartitionSpec spec) {
        metadata.create(RECORDS + name(spec), new PartitionRecord(0, -1).bytes());
    }

    /** Deletes the record of a partition without ledgers. */
    public void discard(PartitionSpec spec) {
        metadata.delete(RECORDS + name(spec));
    }

    private PartitionRecord change(PartitionSpec spec, UnaryOperator<PartitionRecord> next) {
        return PartitionRecord.parse(
                metadata.update(RECORDS + name(spec), stored -> next.apply(PartitionRecord.parse(stored))
                        .bytes()));
    }

    /** Returns the number of this opening. It is stored already, and larger than all before. */
    private long countOpening(PartitionSpec spec) {
        return change(spec, r -> new PartitionRecord(r.openings() + 1, r.newestLedger()))
                .openings();
    }

    /** Stores that a ledger has messages, as evidence for the next opening: such a ledger must not be missing. */
    private void recordLedger(PartitionSpec spec, long ledgerId) {
        change(spec, r -> new PartitionRecord(r.openings(), Math.max(r.newestLedger(), ledgerId)));
    }

    /**
     * Stores that a restore has written the partition's ledgers.
     *
     * @param epoch every opening gets a higher one
     */
    void recordRestore(PartitionSpec spec, long epoch, long newestLedger) {
        change(spec, r -> new PartitionRecord(epoch, newestLedger));
    }

    /** Where the partitions ended that a restore has brought into this cluster. */
    public RestoredEnds restoredEnds() {
        return reports.restoredEnds();
    }

    /**
     * @throws KeptlogException PARTITION_DAMAGED: ledgers are missing, or the last entry is not readable as a frame; QUORUM_UNAVAILABLE;
     *     PARTITION_NOT_FOUND
     */
    public OwnedLog openLog(PartitionSpec spec, QuorumPolicy policy) {
        String name = name(spec);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        ClusterMetadata.Value stored = metadata.get(RECORDS + name);
        if (stored == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + spec.ref() + " does not exist.", "partition_id");
        }
        PartitionRecord record = PartitionRecord.parse(stored.bytes());
        LedgerMetadata newest = newestLedger(spec, record, deadline);
        EntryReader entries = entryReader(spec);
        if (newest != null && newest.isClosed() && newest.getLastEntryId() >= 0) {
            readEndsAhead(name, entries, new EntryPosition(record.newestLedger(), newest.getLastEntryId()), deadline);
        }
        OwnedLog log = null;
        try {
            log = openLog(spec, policy, record, entries, deadline);
            return log;
        } finally {
            if (log == null) {
                entries.close();
            }
        }
    }

    private EntryReader entryReader(PartitionSpec spec) {
        return new EntryReader(client, spec.incarnation(), readMemory.arriving().share());
    }

    /** After a hand-over, the first and the last entry are known already, and can be read while the next ledger is created. */
    private void readEndsAhead(String name, EntryReader entries, EntryPosition last, Deadline deadline) {
        background.execute(() -> entries.readAhead(last, deadline));
        background.execute(() -> {
            try {
                ManagedLedgerInfo info = client.managedLedgers().info(name, deadline);
                long oldest =
                        info == null || info.ledgers.isEmpty() ? Long.MAX_VALUE : info.ledgers.getFirst().ledgerId;
                if (oldest <= last.ledgerId()) {
                    entries.readAhead(new EntryPosition(oldest, 0), deadline);
                }
            } catch (KeptlogException e) {
                LOG.debug("the first entry of {} was not read ahead: {}", name, e.reason());
            }
        });
    }

    private OwnedLog openLog(
            PartitionSpec spec, QuorumPolicy policy, PartitionRecord record, EntryReader entries, Deadline deadline) {
        String name = name(spec);
        // A managed ledger that is missing later is damage, and must not be replaced by an empty one.
        ManagedLedgerConfig config = ManagedLedgers.config(policy, record.openings() == 0);
        var interceptor = new AddInterceptor(config);
        config.setManagedLedgerInterceptor(interceptor);
        try {
            ManagedLedgerImpl ledger = client.managedLedgers().open(name, config, deadline);
            try {
                return recover(spec, ledger, interceptor, entries, deadline);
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
            return openReadOnly(spec, entries, shortage(spec, policy, e));
        } catch (TimeoutException e) {
            throw ClusterErrors.unavailable("Partition " + spec.ref() + " could not be opened", e);
        }
    }

    /** The newest ledger with messages; null if there is none any more. If BookKeeper has lost it, the library would drop it from the list and continue without its entries. */
    private @Nullable LedgerMetadata newestLedger(PartitionSpec spec, PartitionRecord record, Deadline deadline) {
        long newest = record.newestLedger();
        LedgerMetadata found = newest < 0 ? null : client.find(newest, deadline);
        if (newest < 0 || found != null) {
            return found;
        }
        ManagedLedgerInfo info = client.managedLedgers().info(name(spec), deadline);
        if (info != null && info.ledgers.stream().anyMatch(ledger -> ledger.ledgerId == newest)) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_DAMAGED,
                    "Ledger " + newest + " of partition " + spec.ref()
                            + " had messages, but BookKeeper does not know it any more.");
        }
        return null;
    }

    private LedgerLog recover(
            PartitionSpec spec,
            ManagedLedgerImpl ledger,
            AddInterceptor interceptor,
            EntryReader entries,
            Deadline deadline) {
        // None of these needs the others, and each takes several round trips.
        CompletableFuture<Long> opening = inBackground(() -> countOpening(spec));
        var producers =
                new ProducerSnapshots(client, metadata, () -> ManagedLedgers.policy(ledger.getConfig()), name(spec));
        CompletableFuture<Optional<ProducerSnapshots.Snapshot>> snapshot =
                inBackground(() -> Optional.ofNullable(producers.read()));
        TrimCheckpoint trimmed = TrimCheckpoint.read(ledger.getProperties(), spec.incarnation());
        var reader =
                new LedgerReader(entries, () -> ManagedLedgers.entries(ledger), trimmed.chain(), readMemory, deadline);
        try {
            FrameChain tail = reader.openedAt();
            Slice.Gap before = beforeFirstMessage(spec, reader, trimmed, deadline);
            long firstOffset = before.toOffset();
            long epoch = Math.max(result(opening, deadline), tail.epoch() + 1);
            var appender = new LedgerAppender(
                    ledger,
                    interceptor,
                    reader,
                    pendingBytes,
                    clock,
                    spec.incarnation(),
                    epoch,
                    tail,
                    producerStates(
                            spec,
                            producers,
                            result(snapshot, deadline).orElse(null),
                            reader,
                            firstOffset,
                            tail.endOffset(),
                            deadline));
            return new LedgerLog(
                    spec,
                    client,
                    bookieMonitor,
                    id -> recordLedger(spec, id),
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
                    firstOffset,
                    before.reason());
        } catch (RuntimeException e) {
            reader.close();
            throw e;
        }
    }

    /** The offsets that cannot be read any more, and why. Reports those that the metadata does not know to be deleted. */
    private Slice.Gap beforeFirstMessage(
            PartitionSpec spec, LedgerReader reader, TrimCheckpoint trimmed, Deadline deadline) {
        List<Long> lost = reader.skipLostLedgers(deadline);
        long firstOffset = Math.max(trimmed.firstOffset(), reader.firstOffset(deadline));
        if (lost.isEmpty() || firstOffset == trimmed.firstOffset()) {
            return new Slice.Gap(0, firstOffset, trimmed.reason());
        }
        if (reports.list().stream()
                .noneMatch(r -> r.incarnation() == spec.incarnation()
                        && r.found() == RecoveryReport.Found.MISSING_SEGMENT
                        && r.toOffset() == firstOffset)) {
            reports.add(lostMessages(spec, trimmed.firstOffset(), firstOffset, lost.getLast()));
        }
        return new Slice.Gap(0, firstOffset, Slice.Gap.Reason.DAMAGE);
    }

    private RecoveryReport lostMessages(PartitionSpec spec, long fromOffset, long toOffset, long lastLedger) {
        return new RecoveryReport(
                clock.instant(),
                spec.ref(),
                spec.incarnation(),
                RecoveryReport.Found.MISSING_SEGMENT,
                RecoveryReport.Action.REPORTED,
                fromOffset,
                toOffset,
                -1,
                -1,
                true,
                null,
                "The bookies no longer have the oldest ledgers of this partition, up to ledger " + lastLedger
                        + ". If you have restored a backup of ZooKeeper, they may have been deleted after that backup.");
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
    private ProducerStates producerStates(
            PartitionSpec spec,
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
            reports.add(forgottenProducers(spec, firstOffset, endOffset));
        }
        var states = new ProducerStates(snapshot.producers());
        reader.replay(
                Math.max(snapshot.endOffset(), firstOffset),
                endOffset,
                deadline,
                frame -> snapshots.replay(frame, states));
        if (forgotten) {
            snapshots.restored(new ProducerSnapshots.Snapshot(endOffset, states.snapshot()));
        }
        return states;
    }

    private RecoveryReport forgottenProducers(PartitionSpec spec, long firstOffset, long endOffset) {
        return new RecoveryReport(
                clock.instant(),
                spec.ref(),
                spec.incarnation(),
                RecoveryReport.Found.FORGOTTEN_PRODUCERS,
                RecoveryReport.Action.REBUILT,
                firstOffset,
                endOffset,
                -1,
                -1,
                false,
                null,
                "The snapshot of idempotent producers does not exist any more. Their state was restored from the remaining messages, from offset "
                        + firstOffset
                        + " on. A batch that was stored before that offset is stored again if it is sent again.");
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

    private OwnedLog openReadOnly(PartitionSpec spec, EntryReader entryReader, String shortage) {
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        ManagedLedgerInfo info = client.managedLedgers().info(name(spec), deadline);
        var entries = new TreeMap<Long, Long>();
        long sizeBytes = 0;
        for (ManagedLedgerInfo.LedgerInfo one : info == null ? List.<ManagedLedgerInfo.LedgerInfo>of() : info.ledgers) {
            sizeBytes += one.size == null ? 0 : one.size;
            long count = one.entries == null || one.entries == 0 ? recover(one.ledgerId, deadline) : one.entries;
            if (count > 0) {
                entries.put(one.ledgerId, count);
            }
        }
        TrimCheckpoint trimmed = TrimCheckpoint.read(info == null ? null : info.properties, spec.incarnation());
        var reader = new LedgerReader(entryReader, () -> entries, trimmed.chain(), readMemory, deadline);
        try {
            Slice.Gap before = beforeFirstMessage(spec, reader, trimmed, deadline);
            return new ReadOnlyLog(
                    spec,
                    reader,
                    before.toOffset(),
                    before.reason(),
                    sizeBytes,
                    shortage + "; the partition is read-only until then.");
        } catch (RuntimeException e) {
            reader.close();
            throw e;
        }
    }

    /** Fences a ledger and returns how many entries it has. */
    private long recover(long ledgerId, Deadline deadline) {
        // The library deletes an empty ledger at once, but lists it until it can create the next one.
        // The loss of one with messages is found by newestLedger.
        if (client.find(ledgerId, deadline) == null) {
            return 0;
        }
        ReadHandle handle = ClusterErrors.await(
                client.openLedger(ledgerId, true), deadline, "Ledger " + ledgerId + " cannot be recovered");
        var ignored = handle.closeAsync();
        return handle.getLastAddConfirmed() + 1;
    }

    /** Fences the former owner's ledger of consumer offsets, and reads it. */
    public OffsetLedger openOffsets(PartitionSpec spec, QuorumPolicy policy) {
        return new OffsetLedger(
                client,
                metadata,
                name(spec),
                policy,
                bookieMonitor,
                consumerLimit,
                offsetWrites,
                ledgerId -> reports.add(lostOffsets(spec, ledgerId)));
    }

    private RecoveryReport lostOffsets(PartitionSpec spec, long ledgerId) {
        return new RecoveryReport(
                clock.instant(),
                spec.ref(),
                spec.incarnation(),
                RecoveryReport.Found.JOURNAL_DAMAGE,
                RecoveryReport.Action.REPORTED,
                -1,
                -1,
                -1,
                -1,
                true,
                null,
                "The consumer offsets of this partition are lost, because the bookies have nothing of ledger "
                        + ledgerId
                        + ". This can happen after a backup of ZooKeeper was restored. Consumers start again at the first message.");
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
                    var unused = log.append(batch.build(), deadline).awaitReplicated(deadline);
                }
                try (OffsetLedger offsets = openOffsets(spec, policy)) {
                    var unused = offsets.awaitReplicated(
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

    /** Deletes everything that is stored for a partition. May be repeated. */
    public void delete(PartitionSpec spec) {
        String name = name(spec);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        client.managedLedgers().delete(name, deadline);
        Stream.concat(
                        Stream.ofNullable(OffsetLedger.remove(metadata, name)),
                        ProducerSnapshots.remove(metadata, name).stream())
                .forEach(id ->
                        ClusterErrors.await(client.deleteLedger(id), deadline, "Ledger " + id + " cannot be deleted"));
        discard(spec);
    }
}
