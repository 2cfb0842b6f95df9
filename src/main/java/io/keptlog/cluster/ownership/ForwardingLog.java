// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerSyncTarget;
import io.keptlog.cluster.ledgers.ReadMemory;
import io.keptlog.cluster.ledgers.StoredFrame;
import io.keptlog.cluster.ledgers.TruncationCheck;
import io.keptlog.cluster.metadata.RestoredEnds;
import io.keptlog.cluster.peer.PeerClient;
import io.keptlog.cluster.peer.PeerService;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.TailWatch;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A partition's log that works on any broker. Each call goes to the partition's owner, which is this broker or another
 * one that is called directly. Thread-safe.
 */
public final class ForwardingLog implements PartitionLog, LedgerSyncTarget {
    private static final int WATCH_MILLIS = 10_000;
    private static final long WATCH_RETRY_NANOS = 200_000_000;

    private final PartitionSpec spec;
    private final ClusterCatalogLease lease;
    private final PartitionOwnership ownership;
    private final PartitionRouter router;
    private final PeerClient peers;
    private final SharedBytes.Share unread;
    private final RestoredEnds restored;
    private final AtomicLong persistedEnd = new AtomicLong();
    private final TailWatch watch = new TailWatch(this::startWatching);
    private final AtomicBoolean watching = new AtomicBoolean();

    /**
     * @param unread the memory budget for messages that were fetched from other brokers, and that readers still hold
     */
    ForwardingLog(
            PartitionSpec spec,
            ClusterCatalogLease lease,
            PartitionOwnership ownership,
            PartitionRouter router,
            PeerClient peers,
            SharedBytes.Share unread,
            RestoredEnds restored) {
        this.restored = restored;
        this.spec = spec;
        this.lease = lease;
        this.ownership = ownership;
        this.router = router;
        this.peers = peers;
        this.unread = unread;
    }

    @Override
    public PartitionSpec spec() {
        return spec;
    }

    @Override
    public boolean appendsRemotely() {
        return true;
    }

    @Override
    public boolean isOwnedHere() {
        return ownership.find(spec) != null;
    }

    @Override
    public Slice.@Nullable Gap cutSince(long epoch, long offset) {
        Slice.Gap byRestore = restored.cutSince(spec, epoch, offset);
        return byRestore != null ? byRestore : TruncationCheck.cutSince(this, epoch, offset);
    }

    private <T> T ask(Deadline deadline, Function<PartitionLog, T> here, Function<String, T> there) {
        return router.readFromOwner(spec, deadline, owned -> here.apply(owned.log()), there);
    }

    private static Deadline readDeadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    @Override
    public Appended append(MessageBatch batch, Deadline deadline) {
        // Check the size here. gRPC would drop an oversized batch in transit, and the caller could not tell whether the
        // batch was stored.
        StoredFrame.requireFits(batch);
        // Dead letters and other background work have not passed the check at the beginning of a request.
        long lookedUpAt = CallerCheck.current().catchUp(lease.require(Duration.ofNanos(deadline.remainingNanos())));
        try {
            return append(batch, lookedUpAt, deadline);
        } catch (KeptlogException e) {
            if (!PeerService.isNewerCatalog(e)) {
                throw e;
            }
        }
        lease.refresh(deadline);
        long _ = CallerCheck.current().catchUp(lease.require());
        // The lookup is now newer than the request, so further changes must not refuse the send again.
        return append(batch, CatalogLease.NO_REVISION, deadline);
    }

    @Override
    public @Nullable ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        return requireOwned().log().lastScheduled(scheduleId, deadline);
    }

    private OwnedPartition requireOwned() {
        OwnedPartition owned = ownership.find(spec);
        if (owned == null) {
            throw ClusterErrors.notPrimary();
        }
        return owned;
    }

    /** Another owner cannot ask {@code stillWanted}, so the batch is never forwarded. */
    @Override
    public @Nullable Appended appendIf(MessageBatch batch, Deadline deadline, BooleanSupplier stillWanted) {
        return router.<Optional<Appended>>callOwner(
                        spec,
                        deadline,
                        owned -> stillWanted.getAsBoolean()
                                ? Optional.of(ownership.append(owned, batch, deadline))
                                : Optional.empty(),
                        address -> Optional.empty())
                .orElse(null);
    }

    private Appended append(MessageBatch batch, long lookedUpAt, Deadline deadline) {
        if (batch.schedule() != null) {
            // A former owner must not forward the job, because it was decided on a state that may be outdated.
            return ownership.append(requireOwned(), batch, deadline);
        }

        return router.callOwner(spec, deadline, owned -> ownership.append(owned, batch, deadline), address -> {
            PeerClient.Stored stored = peers.append(address, spec, batch, lookedUpAt, deadline);
            persistedEnd.accumulateAndGet(stored.persistedEnd(), Math::max);
            return new Appended(
                    stored.baseOffset(),
                    stored.endOffset(),
                    stored.epoch(),
                    stored.duplicate(),
                    new ForwardedAppend(stored.evidence()),
                    stored.timeMicros());
        });
    }

    /**
     * The sync target of a batch that another broker has appended. That broker has already waited for the replication,
     * so waiting here returns at once.
     */
    private final class ForwardedAppend implements LedgerSyncTarget {
        private final Evidence evidence;

        ForwardedAppend(Evidence evidence) {
            this.evidence = evidence;
        }

        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            return evidence;
        }

        @Override
        public long persistedEnd() {
            return ForwardingLog.this.persistedEnd();
        }
    }

    @Override
    public SyncTarget syncTarget() {
        return this;
    }

    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        try {
            Evidence evidence = CallerCheck.without(() -> router.callOwner(
                    spec,
                    deadline,
                    owned -> owned.log().awaitReplicated(end, deadline),
                    address -> peers.awaitReplicated(address, spec, end, deadline)));
            if (evidence.durability() == Durability.PERSISTED) {
                persistedEnd.accumulateAndGet(end, Math::max);
            }
            return evidence;
        } catch (RuntimeException e) {
            throw ClusterErrors.afterAppend(e);
        }
    }

    /**
     * Returns the persisted end as far as this broker knows it, without asking the owner. The value is needed for the
     * receipt of a write that has already succeeded, so this call must not fail.
     */
    @Override
    public long persistedEnd() {
        OwnedPartition owned = ownership.find(spec);
        return owned == null
                ? persistedEnd.get()
                : persistedEnd.accumulateAndGet(owned.log().persistedEnd(), Math::max);
    }

    @Override
    public Slice read(long fromOffset, int maxMessages, long maxBytes, Visibility visibility) {
        Deadline deadline = readDeadline();
        return ask(
                deadline,
                log -> log.read(fromOffset, maxMessages, maxBytes, visibility),
                address -> counted(peers.read(address, spec, fromOffset, maxMessages, maxBytes, deadline)));
    }

    private Slice counted(Slice slice) {
        long bytes = slice.heapBytes();
        if (!unread.tryTake(bytes)) {
            throw ReadMemory.noMemory();
        }
        return slice.whenClosed(() -> unread.giveBack(bytes));
    }

    @Override
    public long offsetAt(long timestampMicros, Visibility visibility) {
        Deadline deadline = readDeadline();
        return ask(
                deadline,
                log -> log.offsetAt(timestampMicros, visibility),
                address -> peers.offsetAt(address, spec, timestampMicros, deadline));
    }

    @Override
    public LogStatus status() {
        Deadline deadline = readDeadline();
        return ask(deadline, PartitionLog::status, address -> peers.status(address, spec, deadline));
    }

    @Override
    public Segments segments() {
        Deadline deadline = readDeadline();
        return ask(deadline, PartitionLog::segments, address -> peers.segments(address, spec, deadline));
    }

    /**
     * Seals the active segment if this broker owns the partition, and otherwise does nothing. The call need not be
     * forwarded, because retention runs on every broker, including the owner.
     */
    @Override
    public void sealActive(Deadline deadline) {
        OwnedPartition owned = ownership.find(spec);
        if (owned != null) {
            owned.log().sealActive(deadline);
        }
    }

    @Override
    public List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason) {
        Deadline deadline = readDeadline();
        return router.callOwner(
                spec,
                deadline,
                owned -> owned.log().deleteSegments(endOffset, reason),
                address -> peers.deleteSegments(address, spec, endOffset, reason, deadline));
    }

    /** Another owner cannot ask {@code stillWanted}, so retention is left to it. It runs on every broker. */
    @Override
    public List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason, BooleanSupplier stillWanted) {
        Deadline deadline = readDeadline();
        return router.callOwner(
                spec,
                deadline,
                owned -> owned.log().deleteSegments(endOffset, reason, stillWanted),
                address -> reason == Gap.Reason.DELETION && stillWanted.getAsBoolean()
                        ? peers.deleteSegments(address, spec, endOffset, reason, deadline)
                        : List.of());
    }

    /**
     * Returns the state of the partition's replicas as its owner knows it.
     *
     * @param here supplies that state if this broker is the owner
     */
    public KeptDepth keptDepth(Function<PartitionSpec, KeptDepth> here, Deadline deadline) {
        return ask(deadline, log -> here.apply(log.spec()), address -> peers.auditedCopies(address, spec, deadline));
    }

    /**
     * The ledgers as the owner knows them, or as the metadata store describes them if the partition cannot be opened.
     */
    public List<LedgerReplication> ledgers() {
        Deadline deadline = readDeadline();
        try {
            return router.readFromOwner(
                    spec, deadline, ownership::ledgers, address -> peers.ledgers(address, spec, deadline));
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED && e.code() != ErrorCode.QUORUM_UNAVAILABLE) {
                throw e;
            }
            return ownership.storedLedgers(spec);
        }
    }

    @Override
    public TailWatch watch(Visibility visibility) {
        return watch;
    }

    /**
     * Starts a virtual thread that watches the owner for new messages, unless one is running. That one thread serves
     * all readers that wait on this broker, and it ends when no reader is waiting.
     */
    private void startWatching() {
        if (!watching.get() && watching.compareAndSet(false, true)) {
            var _ = Thread.ofVirtual().name("forwarded-watch").start(this::watchOwner);
        }
    }

    private void watchOwner() {
        long known = 0;
        while (watch.isWatched()) {
            try {
                long end = awaitEndBeyond(known, Deadline.inMillis(WATCH_MILLIS));
                if (end != known) {
                    known = end;
                    watch.tell();
                }
            } catch (RuntimeException e) {
                // Wake the readers, so that they call the owner themselves and get the error.
                watch.tell();
                LockSupport.parkNanos(this, WATCH_RETRY_NANOS);
            }
        }
        watching.set(false);
        if (watch.isWatched()) {
            startWatching();
        }
    }

    private long awaitEndBeyond(long known, Deadline deadline) {
        return ask(
                deadline,
                log -> log.watch(Visibility.TOPIC).awaitBeyond(known, log.syncTarget()::persistedEnd, deadline),
                address -> peers.awaitBeyond(address, spec, known, deadline));
    }
}
