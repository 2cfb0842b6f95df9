// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.cluster.Brokers.Broker;
import io.keptlog.cluster.peer.LocalPartitions;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Which partitions this broker owns, and calls to the brokers that own the others. To take a partition, a broker first acquires its lock and then opens its log, which
 * fences the former owner. It does so at the first request, or when {@link OwnershipBalancer} says so. After a crash, the locks end with the session.
 * Thread-safe. Throws NOT_PRIMARY if another broker owns the partition; nothing was done then.
 */
final class PartitionOwnership implements LocalPartitions {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionOwnership.class);
    private static final int OPEN_WAIT_MILLIS = 40_000;
    private static final int FIRST_RETRY_MILLIS = 12;
    private static final int RETRY_MAX_MILLIS = 200;
    private static final int OPEN_RETRY_MILLIS = 50;

    /** Longer than nearly every move. */
    static final int MOVE_MILLIS = 700;

    private static final int DRAIN_MILLIS = 2_000;
    private static final int PREPARE_MILLIS = 1_000;
    private static final int OPEN_ATTEMPTS = 5;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final PartitionStorage storage;
    private final Successor successor;
    private final Executor executor;
    private final Executor moves;
    private final OwnedPartitions owned = new OwnedPartitions();
    /** The owners of other partitions. An outdated one costs one more request. */
    private final Cache<String, Broker> otherOwners = Caffeine.newBuilder()
            .maximumSize(100_000)
            .expireAfterWrite(Duration.ofSeconds(2))
            .build();

    /** Why partitions could not be opened, until an opening succeeds. */
    private final Map<PartitionSpec, String> damaged = new ConcurrentHashMap<>();

    /** The partitions whose locks this broker may hold, by name. A lock stays when its partition is dropped or cannot be opened. */
    private final Map<String, PartitionSpec> locked = new ConcurrentHashMap<>();

    private volatile boolean closed;
    private volatile Deadline moveEnds = Deadline.inMillis(0);

    PartitionOwnership(
            ClusterCatalog catalog, Brokers brokers, PartitionStorage storage, Successor successor, Executor executor) {
        this.catalog = catalog;
        this.brokers = brokers;
        this.storage = storage;
        this.successor = successor;
        this.executor = executor;
        this.moves = new PriorityExecutor(executor);
    }

    /** Makes another broker open a partition that nobody owns. */
    interface Successor {
        /**
         * Connects to the broker and lets it read the catalog, while the partitions still have their owner.
         *
         * @throws KeptlogException it does not answer
         */
        void prepare(String peerAddress, Deadline deadline);

        /**
         * Returns when the partition is open.
         *
         * @throws KeptlogException it is not open yet
         */
        void open(String peerAddress, PartitionSpec spec, Deadline deadline);
    }

    /** The broker to send requests to; null if it is this one. */
    private @Nullable Broker otherOwner(PartitionSpec spec) {
        String name = PartitionStorage.name(spec);
        if (owned.contains(name)) {
            return null;
        }
        Broker known = otherOwners.getIfPresent(name);
        if (known != null) {
            return known;
        }
        String ownerId = brokers.lockHolder(name);
        if (ownerId == null) {
            Broker preferred = brokers.preferredOwner(name);
            return preferred.id().equals(brokers.self().id()) ? null : preferred;
        }
        if (ownerId.equals(brokers.self().id())) {
            return null;
        }
        Broker owner = brokers.find(ownerId);
        if (owner == null) {
            throw ClusterErrors.notPrimary(
                    "The broker that owned this partition is gone. Another one will take over in a few seconds.");
        }
        otherOwners.put(name, owner);
        return owner;
    }

    /** Call this when the owner of a partition has changed, or has refused a request. */
    void forgetOtherOwner(String name) {
        otherOwners.invalidate(name);
    }

    /** Returns the partition, and takes it first if no broker owns it. */
    OwnedPartition acquire(PartitionSpec spec) {
        String name = PartitionStorage.name(spec);
        CompletableFuture<OwnedPartition> opening = owned.get(name);
        if (opening == null) {
            opening = open(name, spec);
        }
        try {
            OwnedPartition found = Deadline.inMillis(OPEN_WAIT_MILLIS).get(opening);
            LedgerLog log = found.writableLog();
            if (log != null && log.lost()) {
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
                if (e instanceof KeptlogException refused && refused.code() == ErrorCode.PARTITION_DAMAGED) {
                    damaged.put(spec, refused.reason());
                }
                owned.remove(name, mine);
                mine.completeExceptionally(e);
            }
        });
        return mine;
    }

    private OwnedPartition take(String name, PartitionSpec spec) {
        if (closed || !brokers.leaseHolds()) {
            throw ClusterErrors.notPrimary("This broker is not accepting partitions right now.");
        }
        // A broker that doesn't know the new owner yet may still send requests to this one, which must not take the
        // partition back.
        if (!brokers.preferredOwner(name).equals(brokers.self()) && !brokers.holdsLock(name)) {
            throw ClusterErrors.notPrimary();
        }
        // Before the request, whose answer may be lost.
        boolean isNewHere = locked.put(name, spec) == null;
        if (!brokers.lock(name)) {
            locked.remove(name);
            throw ClusterErrors.notPrimary();
        }
        if (isNewHere) {
            moveEnds = Deadline.inMillis(MOVE_MILLIS);
        }
        try {
            OwnedLog log = storage.openLog(spec, catalog.policy(spec.ref()));
            return new OwnedPartition(log, () -> openOffsets(spec));
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_NOT_FOUND) {
                unlock(name, spec);
            }
            throw e;
        }
    }

    private void unlock(String name, PartitionSpec spec) {
        brokers.unlock(name);
        locked.remove(name);
        damaged.remove(spec);
    }

    /** Releases the locks of partitions that are not open here and belong to another broker's share, or are deleted. Nobody else could open them otherwise. */
    void releaseUnusedLocks() {
        locked.forEach((name, spec) -> {
            if (!owned.contains(name)
                    && !(exists(spec) && brokers.preferredOwner(name).equals(brokers.self()))) {
                owned.whileClosed(name, () -> unlockIfPossible(name, spec), executor);
            }
        });
    }

    private void unlockIfPossible(String name, PartitionSpec spec) {
        try {
            unlock(name, spec);
        } catch (KeptlogException e) {
            LOG.debug("the lock of partition {} was not released: {}", spec.ref(), e.reason());
        }
    }

    /** The partition if it is open here. Neither opens it nor waits. */
    @Nullable
    OwnedPartition find(PartitionSpec spec) {
        return owned.find(PartitionStorage.name(spec));
    }

    /** All partitions that are open here. */
    List<OwnedPartition> open() {
        return owned.open();
    }

    /** Whether no other broker owns the partition now. */
    boolean isFree(PartitionSpec spec) {
        String ownerId = brokers.lockHolder(PartitionStorage.name(spec));
        return ownerId == null || ownerId.equals(brokers.self().id());
    }

    /** Whether the partition is open here, or on its way in or out. */
    boolean owns(PartitionSpec spec) {
        return owned.contains(PartitionStorage.name(spec));
    }

    /** Closes a partition that is of no use any more. The lock stays with the session, so that a later request can open it again. */
    void drop(OwnedPartition lost) {
        owned.leave(lost, lost::close, executor);
    }

    /** Hands a partition over: answers everything in flight, then closes it, then releases the lock. */
    void release(OwnedPartition partition, Deadline deadline) {
        owned.leave(
                partition,
                () -> {
                    partition.drain(deadline);
                    partition.close();
                    unlock(partition.name(), partition.spec());
                },
                Runnable::run);
    }

    /**
     * Hands partitions over to the brokers that should own them, and waits until those have opened them. Moves few at a time.
     *
     * @param lastStart all moves start before it, even if that takes more at a time; null if there is no hurry
     * @param mayMove is asked right before each move; after a no, the remaining partitions stay
     */
    void handOver(
            List<OwnedPartition> partitions,
            Predicate<OwnedPartition> mayMove,
            @Nullable Deadline lastStart,
            Deadline deadline) {
        long start = System.nanoTime();
        var paced = new PacedMoves(moves);
        int left = partitions.size();
        for (OwnedPartition partition : partitions) {
            Deadline due = lastStart == null ? deadline : Deadline.inNanos(lastStart.remainingNanos() / left--);
            if (!paced.awaitTurn(due, deadline) || !mayMove.test(partition)) {
                break;
            }
            paced.start(() -> handOver(partition, deadline));
        }
        if (!paced.awaitAll(deadline)) {
            LOG.info("Not all partitions were handed over in time; their next owners recover them.");
        }
        LongSummaryStatistics durations = paced.durations();
        if (durations.getCount() > 0) {
            LOG.info(
                    "Partitions handed over: count={} duration_ms={} longest_ms={}",
                    durations.getCount(),
                    TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start),
                    durations.getMax());
        }
    }

    /** Prepares the next owner of partitions, which takes it a few round trips to the metadata store. Returns whether it has answered. */
    boolean prepare(Broker next) {
        if (next.equals(brokers.self())) {
            return false;
        }
        try {
            successor.prepare(next.peerAddress(), Deadline.inMillis(PREPARE_MILLIS));
            return true;
        } catch (KeptlogException e) {
            LOG.debug("broker {} does not answer yet: {}", next.name(), e.reason());
            return false;
        }
    }

    /** Whether a partition has just begun to come or go. */
    boolean isMoving() {
        return !moveEnds.passed();
    }

    private void handOver(OwnedPartition partition, Deadline deadline) {
        moveEnds = Deadline.inMillis(MOVE_MILLIS);
        try {
            release(partition, Deadline.inMillis(DRAIN_MILLIS));
            Broker next = brokers.preferredOwner(partition.name());
            if (!next.equals(brokers.self())) {
                open(next, partition.spec(), deadline);
            }
        } catch (KeptlogException e) {
            LOG.debug("partition {} was not handed over: {}", partition.spec().ref(), e.reason());
        }
    }

    private void open(Broker next, PartitionSpec spec, Deadline deadline) {
        for (int attempt = 1; ; attempt++) {
            try {
                successor.open(next.peerAddress(), spec, deadline);
                return;
            } catch (KeptlogException e) {
                // It may have tried just before the lock was released.
                if (e.code() != ErrorCode.NOT_PRIMARY || attempt == OPEN_ATTEMPTS || deadline.passed()) {
                    throw e;
                }
                pause(OPEN_RETRY_MILLIS, deadline, e);
            }
        }
    }

    /**
     * Takes no more partitions, and hands over all that are open or being opened.
     *
     * @param lastStart when the last move should start at the latest
     */
    void leave(Deadline lastStart, Deadline deadline) {
        closed = true;
        while (!owned.isEmpty() && !deadline.passed()) {
            List<OwnedPartition> left = owned.open();
            left.stream()
                    .map(partition -> brokers.preferredOwner(partition.name()))
                    .distinct()
                    .forEach(this::prepare);
            handOver(left, partition -> true, lastStart, deadline);
            LockSupport.parkNanos(this, TimeUnit.MILLISECONDS.toNanos(FIRST_RETRY_MILLIS));
        }
    }

    /** Closes all partitions, because the session has ended and the locks with it. */
    void dropAll() {
        owned.leaveAll(executor);
        otherOwners.invalidateAll();
    }

    /** The partitions that could not be opened, and why. */
    Map<PartitionSpec, String> damaged() {
        damaged.keySet().removeIf(spec -> !exists(spec));
        return Map.copyOf(damaged);
    }

    /** Whether this incarnation of the partition is in the catalog, as far as this broker knows. */
    boolean exists(PartitionSpec spec) {
        PartitionSpec now = catalog.state().findPartition(spec.ref());
        return now != null && now.incarnation() == spec.incarnation();
    }

    /** As {@link #acquire}, for answers that another owner could contradict. Pass the answer to {@link #current}. */
    private OwnedPartition acquireForRead(PartitionSpec spec) {
        OwnedPartition found = acquire(spec);
        requireLease();
        return found;
    }

    /** Opening fences the last writer. Without a lease, that may be a newer owner, who would go on reading its own offsets. */
    private OffsetLedger openOffsets(PartitionSpec spec) {
        requireLease();
        OffsetLedger opened = storage.openOffsets(spec, catalog.policy(spec.ref()));
        try {
            return current(opened);
        } catch (KeptlogException e) {
            opened.close();
            throw e;
        }
    }

    boolean isCutOff() {
        return brokers.isCutOff();
    }

    private void requireLease() {
        if (!brokers.leaseHolds()) {
            throw ClusterErrors.notPrimary("This broker may have lost its session with the metadata store.");
        }
    }

    /** Checks the lease again after an answer was found: the process may have been frozen for longer than its session lasts. */
    @Override
    public <T> T current(T answer) {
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

    /** The same for refusals that no bookie was asked about. */
    @Override
    public KeptlogException current(KeptlogException refusal) {
        boolean fromMemory =
                switch (refusal.code()) {
                    case SEQUENCE_GAP, PRODUCER_FENCED, OFFSET_MISMATCH, CONSUMER_OFFSET_NOT_FOUND -> true;
                    default -> false;
                };
        return fromMemory && !brokers.leaseHolds() ? ClusterErrors.notPrimary() : refusal;
    }

    /**
     * Calls the owner of a partition, which is this broker or one hop away. While ownership moves, calls that certainly had no effect are repeated
     * until the deadline.
     *
     * @param here the call on this broker
     * @param there the call to the broker with an address
     */
    <T> T callOwner(
            PartitionSpec spec, Deadline deadline, Function<OwnedPartition, T> here, Function<String, T> there) {
        return route(spec, deadline, () -> here.apply(acquire(spec)), there);
    }

    /** As {@link #callOwner}, for answers that another owner could contradict. */
    <T> T readFromOwner(
            PartitionSpec spec, Deadline deadline, Function<OwnedPartition, T> here, Function<String, T> there) {
        return route(spec, deadline, () -> current(here.apply(acquireForRead(spec))), there);
    }

    private <T> T route(PartitionSpec spec, Deadline deadline, Supplier<T> here, Function<String, T> there) {
        for (int retryMillis = FIRST_RETRY_MILLIS; ; retryMillis = Math.min(RETRY_MAX_MILLIS, retryMillis * 5 / 4)) {
            try {
                Broker other = otherOwner(spec);
                return other == null ? callHere(here) : there.apply(other.peerAddress());
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.PRODUCE_TIMEOUT && !exists(spec)) {
                    throw new KeptlogException(
                            ErrorCode.PARTITION_NOT_FOUND,
                            "Partition " + spec.ref() + " has been deleted.",
                            "partition_id");
                }
                boolean isLastBroker = closed && brokers.sharing().isEmpty();
                if (e.code() != ErrorCode.NOT_PRIMARY || isLastBroker || deadline.passed()) {
                    throw e;
                }
                forgetOtherOwner(PartitionStorage.name(spec));
                pause(retryMillis, deadline, e);
            }
        }
    }

    private <T> T callHere(Supplier<T> here) {
        try {
            return here.get();
        } catch (KeptlogException e) {
            throw current(e);
        }
    }

    private static void pause(int millis, Deadline deadline, KeptlogException last) {
        try {
            Thread.sleep(Math.min(millis, Math.max(1, deadline.remainingNanos() / 1_000_000)));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw last;
        }
    }

    /** Another broker may know a partition that this one has not heard of yet. */
    private PartitionSpec spec(PartitionRef ref, long incarnation) {
        PartitionSpec spec = catalog.state().findPartition(ref);
        if (spec == null || spec.incarnation() != incarnation) {
            spec = catalog.refresh().findPartition(ref);
        }
        if (spec == null || spec.incarnation() != incarnation) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + ref + " does not exist.", "partition_id");
        }
        return spec;
    }

    @Override
    public void catalogChanged() {
        catalog.refresh();
    }

    @Override
    public PartitionLog log(PartitionRef ref, long incarnation) {
        return acquire(spec(ref, incarnation)).log();
    }

    @Override
    public PartitionLog readableLog(PartitionRef ref, long incarnation) {
        return acquireForRead(spec(ref, incarnation)).log();
    }

    @Override
    public OffsetLedger offsets(PartitionRef ref, long incarnation) {
        return acquireForRead(spec(ref, incarnation)).offsets();
    }

    @Override
    public List<LedgerReplication> ledgers(PartitionRef ref, long incarnation) {
        return ledgers(acquireForRead(spec(ref, incarnation)));
    }

    List<LedgerReplication> ledgers(OwnedPartition owned) {
        LedgerLog log = owned.writableLog();
        return log != null ? log.ledgers() : storedLedgers(owned.spec());
    }

    /** The ledgers as the metadata store describes them, whoever owns the partition and whether or not it can be opened. */
    List<LedgerReplication> storedLedgers(PartitionSpec spec) {
        return storage.ledgers(spec);
    }

    /** A partition that this broker owns: its log and its consumer offsets, which are opened when they are first needed. Thread-safe. */
    static final class OwnedPartition {
        private final OwnedLog log;
        private final Supplier<OffsetLedger> openOffsets;
        /** Maintenance may wait for bookies; only one runs at a time. */
        final AtomicBoolean maintaining = new AtomicBoolean();

        private @Nullable OffsetLedger offsets;
        private boolean closed;

        OwnedPartition(OwnedLog log, Supplier<OffsetLedger> openOffsets) {
            this.log = log;
            this.openOffsets = openOffsets;
        }

        PartitionSpec spec() {
            return log.spec();
        }

        /** The name of everything that is stored for this partition. */
        String name() {
            return PartitionStorage.name(spec());
        }

        OwnedLog log() {
            return log;
        }

        /** Null while the partition is read-only. */
        @Nullable
        LedgerLog writableLog() {
            return log instanceof LedgerLog writable ? writable : null;
        }

        synchronized OffsetLedger offsets() {
            if (closed) {
                throw ClusterErrors.notPrimary();
            }
            if (offsets != null && offsets.broken()) {
                offsets.close();
                offsets = null;
            }
            if (offsets == null) {
                offsets = openOffsets.get();
            }
            return offsets;
        }

        /** Refuses new messages and offsets. Returns whether those in flight were answered in time. */
        boolean drain(Deadline deadline) {
            LedgerLog writable = writableLog();
            boolean messages = writable == null || writable.drain(deadline);
            OffsetLedger open;
            synchronized (this) {
                closed = true;
                open = offsets;
            }
            return (open == null || open.drain(deadline)) && messages;
        }

        synchronized void close() {
            closed = true;
            if (offsets != null) {
                offsets.close();
            }
            log.close();
        }
    }

    /**
     * The partitions that this broker opens, owns or closes, by name. While one is being closed, nobody here may take it again: the lock is still this
     * broker's, so a new owner would lose it without notice, and the library would return the ledger that is being closed. Thread-safe.
     */
    static final class OwnedPartitions {
        private final Map<String, CompletableFuture<OwnedPartition>> byName = new ConcurrentHashMap<>();

        /** The partition, when it is open; a failure with NOT_PRIMARY while it is being closed. */
        @Nullable
        CompletableFuture<OwnedPartition> get(String name) {
            return byName.get(name);
        }

        /** Null unless the partition is open. */
        @Nullable
        OwnedPartition find(String name) {
            CompletableFuture<OwnedPartition> now = byName.get(name);
            return now != null && isOpen(now) ? now.join() : null;
        }

        boolean isEmpty() {
            return byName.isEmpty();
        }

        boolean contains(String name) {
            return byName.containsKey(name);
        }

        @Nullable
        CompletableFuture<OwnedPartition> putIfAbsent(String name, CompletableFuture<OwnedPartition> opening) {
            return byName.putIfAbsent(name, opening);
        }

        void remove(String name, CompletableFuture<OwnedPartition> opening) {
            byName.remove(name, opening);
        }

        /** Runs the last action for a partition and then forgets it. Does nothing if it is being closed already. */
        void leave(OwnedPartition partition, Runnable last, Executor executor) {
            String name = partition.name();
            CompletableFuture<OwnedPartition> now = byName.get(name);
            if (now == null || !isOpen(now) || now.join() != partition) {
                return;
            }
            CompletableFuture<OwnedPartition> leaving = leaving();
            if (byName.replace(name, now, leaving)) {
                executor.execute(() -> finish(name, leaving, last));
            }
        }

        /** Runs an action while nobody here can take the partition. Does nothing if it is open, or on its way in or out. */
        void whileClosed(String name, Runnable action, Executor executor) {
            CompletableFuture<OwnedPartition> leaving = leaving();
            if (byName.putIfAbsent(name, leaving) == null) {
                executor.execute(() -> finish(name, leaving, action));
            }
        }

        /** Closes all partitions, also those that are still being opened, because their locks are gone. */
        void leaveAll(Executor executor) {
            byName.forEach((name, opening) -> {
                CompletableFuture<OwnedPartition> leaving = leaving();
                if (!opening.isCompletedExceptionally() && byName.replace(name, opening, leaving)) {
                    var ignored = opening.whenCompleteAsync(
                            (lost, e) -> finish(name, leaving, lost == null ? () -> {} : lost::close), executor);
                }
            });
        }

        private static CompletableFuture<OwnedPartition> leaving() {
            return CompletableFuture.failedFuture(ClusterErrors.notPrimary());
        }

        private void finish(String name, CompletableFuture<OwnedPartition> leaving, Runnable last) {
            try {
                last.run();
            } finally {
                byName.remove(name, leaving);
            }
        }

        private static boolean isOpen(CompletableFuture<OwnedPartition> one) {
            return one.isDone() && !one.isCompletedExceptionally();
        }

        List<OwnedPartition> open() {
            return byName.values().stream()
                    .filter(OwnedPartitions::isOpen)
                    .map(CompletableFuture::join)
                    .toList();
        }
    }
}
