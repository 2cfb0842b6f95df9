// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import com.google.common.base.Throwables;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRecovery;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.OwnedLog;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ledgers.StaleMetadataCheck;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.PriorityExecutor;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog.Appended;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks which partitions this broker owns, and opens and closes them. To take a partition, a broker first acquires its
 * lock and then opens its log, which fences the former owner. That happens at the first request for the partition, or
 * when {@link OwnershipBalancer} asks for it. After a crash, the locks end with the broker's session. Thread-safe.
 * Methods throw NOT_PRIMARY if another broker owns the partition, and have then done nothing.
 */
public final class PartitionOwnership {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionOwnership.class);
    private static final int OPEN_WAIT_MILLIS = 40_000;

    /** How long a partition counts as moving after its move has begun. Nearly every move takes less time. */
    private static final int MOVE_MILLIS = 700;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final FitnessCheck fitness;
    private final PartitionStorage storage;
    private final StaleMetadataCheck staleMetadata;
    private final Executor executor;
    private final Executor moves;
    private final OwnedPartitions owned = new OwnedPartitions();

    /**
     * For each partition that could not be opened, the reason. The entry stays until an attempt to open the partition
     * succeeds.
     */
    private final Map<PartitionSpec, String> damaged = new ConcurrentHashMap<>();

    /**
     * The partitions whose locks this broker holds or may hold, by name. The broker keeps a lock when it drops the
     * partition or fails to open it.
     */
    private final Map<String, PartitionSpec> locked = new ConcurrentHashMap<>();

    private volatile boolean closed;
    private volatile Deadline moveEnds = Deadline.inMillis(0);

    public PartitionOwnership(
            ClusterCatalog catalog,
            Brokers brokers,
            FitnessCheck fitness,
            PartitionStorage storage,
            StaleMetadataCheck staleMetadata,
            Executor executor) {
        this.catalog = catalog;
        this.brokers = brokers;
        this.fitness = fitness;
        this.storage = storage;
        this.staleMetadata = staleMetadata;
        this.executor = executor;
        this.moves = new PriorityExecutor(executor);
    }

    /**
     * Returns the partition. If no broker owns it and it is in this broker's share, this broker first takes and opens
     * it.
     */
    @SuppressWarnings("ReferenceEquality")
    OwnedPartition acquire(PartitionSpec spec) {
        String name = PartitionStorage.name(spec);
        CompletableFuture<OwnedPartition> opening = owned.get(name);
        if (opening == null) {
            opening = open(name, spec);
        }
        try {
            OwnedPartition found = Deadline.inMillis(OPEN_WAIT_MILLIS).get(opening);
            LedgerLog log = found.writableLog();
            if (log != null && log.isFenced()) {
                drop(found);
                throw ClusterErrors.notPrimary();
            }
            if (owned.get(name) != opening) {
                throw ClusterErrors.notPrimary();
            }
            return found;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof KeptlogException refused) {
                throw refused;
            }
            throw new IllegalStateException("partition " + spec.ref() + " could not be opened", e.getCause());
        } catch (TimeoutException e) {
            throw ClusterErrors.unavailable("Partition " + spec.ref() + " is still being opened.");
        }
    }

    /** Appends to a partition that was {@link #acquire acquired}. The wait for the result is a {@link LeasedAppend}. */
    @SuppressWarnings("ReferenceEquality")
    Appended append(OwnedPartition partition, MessageBatch batch, Deadline deadline) {
        long session = brokers.session();
        if (owned.find(partition.name()) != partition || !exists(partition.spec())) {
            throw ClusterErrors.notPrimary();
        }
        Appended stored = partition.log().append(batch, deadline);
        return new Appended(
                stored.baseOffset(),
                stored.endOffset(),
                stored.epoch(),
                stored.duplicate(),
                new LeasedAppend(stored.syncTarget(), brokers, session),
                stored.timeMicros());
    }

    private CompletableFuture<OwnedPartition> open(String name, PartitionSpec spec) {
        var mine = new CompletableFuture<OwnedPartition>();
        CompletableFuture<OwnedPartition> other = owned.putIfAbsent(name, mine);
        if (other != null) {
            return other;
        }
        moves.execute(() -> {
            try {
                mine.complete(take(name, spec));
                damaged.remove(spec);
            } catch (RuntimeException e) {
                if (e instanceof KeptlogException refused) {
                    recordIfLasting(spec, refused);
                }
                owned.remove(name, mine);
                mine.completeExceptionally(e);
            }
        });
        return mine;
    }

    private void recordIfLasting(PartitionSpec spec, KeptlogException refusal) {
        if ((refusal.code() == ErrorCode.PARTITION_DAMAGED || LedgerRecovery.waitsForBookies(refusal))
                && !refusal.reason().equals(damaged.put(spec, refusal.reason()))) {
            LOG.warn("partition {} cannot be opened: {}", spec.ref(), refusal.reason());
        }
    }

    /**
     * Asks the bookies that have not answered again, in the background. See
     * {@link StaleMetadataCheck#retrySilentBookies}.
     */
    void retrySilentBookies() {
        staleMetadata.retrySilentBookies(executor);
    }

    private OwnedPartition take(String name, PartitionSpec spec) {
        if (closed || !brokers.leaseHolds()) {
            throw ClusterErrors.notPrimary("This broker is not accepting partitions right now.");
        }
        fitness.fitness().against(Duty.STAND_IN).ifPresent(finding -> {
            throw ClusterErrors.notPrimary(finding.text());
        });
        // Refuse a partition that is no longer in this broker's share. Requests for it keep arriving, and if they could
        // reopen it, this broker might never get to release its lock.
        if (!brokers.preferredOwner(name).equals(brokers.self())) {
            throw ClusterErrors.notPrimary();
        }
        long session = brokers.session();
        staleMetadata.checkNewBookies();
        // Note the lock before requesting it, because the request can succeed even if its answer is lost.
        boolean isNewHere = locked.put(name, spec) == null;
        if (!brokers.locks().lock(name)) {
            locked.remove(name);
            throw ClusterErrors.notPrimary();
        }
        if (isNewHere) {
            moveBegins();
        }
        try {
            OwnedLog log = storage.openLog(
                    spec, catalog.policy(spec.ref()), () -> brokers.leaseHolds() && brokers.session() == session);
            return new OwnedPartition(log, () -> openOffsets(spec));
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_NOT_FOUND) {
                unlock(name, spec);
            }
            throw e;
        }
    }

    private void unlock(String name, PartitionSpec spec) {
        brokers.locks().unlock(name);
        locked.remove(name);
        damaged.remove(spec);
    }

    /**
     * Releases the lock of each partition that is not open on this broker, if the partition is deleted or belongs to
     * another broker's share. No other broker could open the partition otherwise.
     */
    void releaseUnusedLocks() {
        Predicate<String> share = share();
        locked.forEach((name, spec) -> {
            if (!owned.contains(name) && !(exists(spec) && share.test(name))) {
                owned.whileClosed(name, () -> unlockIfPossible(name, spec), executor);
            }
        });
    }

    /** Returns a predicate that takes the name of a partition, and tells whether this broker should own it. */
    Predicate<String> share() {
        boolean mayOwn = fitness.fitness().against(Duty.STAND_IN).isEmpty();
        return name -> mayOwn && brokers.preferredOwner(name).equals(brokers.self());
    }

    private void unlockIfPossible(String name, PartitionSpec spec) {
        try {
            unlock(name, spec);
        } catch (KeptlogException e) {
            LOG.debug("the lock of partition {} was not released: {}", spec.ref(), e.reason());
        }
    }

    /**
     * Returns the partition if it is open on this broker, and otherwise null. It neither opens the partition nor waits.
     */
    @Nullable
    OwnedPartition find(PartitionSpec spec) {
        return owned.find(PartitionStorage.name(spec));
    }

    /** Returns all partitions that are open on this broker. */
    public List<OwnedPartition> open() {
        return owned.open();
    }

    /** Whether no other broker owns the partition now. */
    boolean isFree(PartitionSpec spec) {
        String ownerId = brokers.locks().lockHolder(PartitionStorage.name(spec));
        return ownerId == null || ownerId.equals(brokers.self().id());
    }

    /** Returns whether this broker has the partition open, or is opening or closing it. */
    boolean owns(PartitionSpec spec) {
        return owns(PartitionStorage.name(spec));
    }

    boolean owns(String name) {
        return owned.contains(name);
    }

    /** Returns whether this broker has no partition open, and is not opening or closing any. */
    boolean isEmpty() {
        return owned.isEmpty();
    }

    /** Stops this broker from taking any more partitions. */
    void stopTaking() {
        closed = true;
    }

    boolean isClosed() {
        return closed;
    }

    /**
     * Closes a partition that can no longer be used as it is, for example because it was fenced. This broker keeps the
     * lock, so that a later request can open the partition again.
     */
    void drop(OwnedPartition lost) {
        owned.leave(lost, lost::close, executor);
    }

    /**
     * Gives a partition up for a handover: answers the requests in flight, closes the partition, and releases its lock.
     */
    void release(OwnedPartition partition, Deadline deadline) {
        release(partition, deadline, /* withSnapshot= */ false);
    }

    /** @param withSnapshot whether to save the state of the producers at the end, which speeds up the next owner */
    void release(OwnedPartition partition, Deadline deadline, boolean withSnapshot) {
        owned.leave(
                partition,
                () -> {
                    LedgerLog log = partition.writableLog();
                    if (partition.drain(deadline) && withSnapshot && log != null) {
                        log.snapshotAtEnd();
                    }
                    partition.close();
                    unlock(partition.name(), partition.spec());
                },
                Runnable::run);
    }

    void moveBegins() {
        moveEnds = Deadline.inMillis(MOVE_MILLIS);
    }

    /** Returns whether a partition has begun to move to or from this broker within the last {@link #MOVE_MILLIS}. */
    public boolean isMoving() {
        return !moveEnds.passed();
    }

    /** Closes all partitions. Call this when the session has ended, because the locks have ended with it. */
    void dropAll() {
        owned.leaveAll(executor);
    }

    /** The partitions that could not be opened, and why. */
    Map<PartitionSpec, String> damaged() {
        damaged.keySet().removeIf(spec -> !exists(spec));
        return Map.copyOf(damaged);
    }

    /**
     * Returns a sentence for each partition that this broker could not open. Unlike {@link #damaged}, it leaves out the
     * partitions that another broker has taken since.
     */
    public Stream<String> whyNotOpened() {
        return damaged().entrySet().stream()
                .filter(one -> locked.containsKey(PartitionStorage.name(one.getKey())))
                .map(one -> "Partition " + one.getKey().ref() + " cannot be opened. " + one.getValue())
                .sorted();
    }

    /** Whether this incarnation of the partition is in the catalog, as far as this broker knows. */
    boolean exists(PartitionSpec spec) {
        PartitionSpec now = catalog.state().findPartition(spec.ref());
        return now != null && now.incarnation() == spec.incarnation();
    }

    /**
     * Works like {@link #acquire}, but also requires this broker's lease. Use it for a read whose answer would be wrong
     * if another broker had taken over, and pass the answer to {@link #current} afterwards.
     */
    OwnedPartition acquireForRead(PartitionSpec spec) {
        OwnedPartition found = acquire(spec);
        requireLease();
        return found;
    }

    /**
     * Opens the partition's consumer offsets, but only while this broker has its lease. Opening fences the last writer.
     * Without a lease, that writer could be a newer owner, which would go on reading its own copy of the offsets.
     */
    private OffsetLedger openOffsets(PartitionSpec spec) {
        requireLease();
        OffsetLedger opened;
        try {
            // Claims wait for these round trips as sends do for those of a move. Each of them has its own deadline.
            opened = CompletableFuture.supplyAsync(() -> storage.openOffsets(spec, catalog.policy(spec.ref())), moves)
                    .join();
        } catch (CompletionException e) {
            Throwables.throwIfUnchecked(Objects.requireNonNull(e.getCause()));
            throw e;
        }
        try {
            return current(opened);
        } catch (KeptlogException e) {
            opened.close();
            throw e;
        }
    }

    /** Returns a sentence that says that this broker has no room for more partition locks, or null if it has room. */
    @Nullable
    String lockShortage() {
        return brokers.locks().shortage();
    }

    private void requireLease() {
        if (!brokers.leaseHolds()) {
            throw ClusterErrors.notPrimary("This broker may have lost its session with the metadata store.");
        }
    }

    /**
     * Returns the answer if this broker still has its lease, and otherwise throws NOT_PRIMARY. Call this after
     * computing an answer, because the process may have been frozen meanwhile for longer than its session lasts.
     */
    <T> T current(T answer) {
        try {
            requireLease();
            return answer;
        } catch (KeptlogException e) {
            if (answer instanceof Slice slice) {
                slice.close();
            }
            throw e;
        }
    }

    /**
     * Returns the error to send for a refusal. If the refusal was decided from this broker's memory alone and the lease
     * has run out, it is replaced by NOT_PRIMARY, because a new owner might decide differently.
     */
    KeptlogException current(KeptlogException refusal) {
        boolean fromMemory = switch (refusal.code()) {
            case SEQUENCE_GAP,
                    PRODUCER_FENCED,
                    OFFSET_MISMATCH,
                    CONSUMER_OFFSET_NOT_FOUND,
                    INVALID_IDENTIFIER,
                    CLAIM_EXPIRED,
                    ACK_OUT_OF_ORDER,
                    INVALID_OFFSET,
                    NOT_FOUND,
                    TOO_MANY_CONSUMER_OFFSETS -> true;
            default -> false;
        };
        return fromMemory && !brokers.leaseHolds() ? ClusterErrors.notPrimary() : refusal;
    }

    List<LedgerReplication> ledgers(OwnedPartition owned) {
        LedgerLog log = owned.writableLog();
        return log != null ? log.ledgers() : storedLedgers(owned.spec());
    }

    /**
     * The ledgers as the metadata store describes them, whoever owns the partition and whether or not it can be opened.
     */
    List<LedgerReplication> storedLedgers(PartitionSpec spec) {
        return storage.ledgers(spec);
    }
}
