// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.producer.ProducerStates;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.bookkeeper.mledger.AsyncCallbacks.AddEntryCallback;
import org.apache.bookkeeper.mledger.ManagedLedgerConfig;
import org.apache.bookkeeper.mledger.ManagedLedgerException;
import org.apache.bookkeeper.mledger.Position;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.jspecify.annotations.Nullable;

/**
 * Writes frames that have their offsets, times and epochs already into a partition's managed ledger, as {@link LedgerAppender} would have stored them.
 * Nothing is stored behind a frame that has failed, so a crash leaves a log that the next restore can continue.
 */
final class RestoredLog implements ClusterWriter.Log, AddEntryCallback {
    private final PartitionSpec spec;
    private final ManagedLedgerImpl ledger;
    private final AddInterceptor interceptor;
    private final ProducerSnapshots snapshots;
    private final RestoredLedgers shared;
    private final ProducerStates producers;

    /** Whether the partition needs a snapshot of its producers. */
    private boolean producerSeen;
    /** The producers' state has the frames before this offset. */
    private long producersEnd;

    private long snapshotEnd;
    private TrimCheckpoint trimmed;
    private FrameChain end;
    /** See {@link StoredFrame#savedTotal}. */
    private long savedTotal;

    private CompletableFuture<?> lastAnswer = CompletableFuture.completedFuture(null);
    private volatile @Nullable ManagedLedgerException failure;

    static RestoredLog open(
            PartitionSpec spec,
            QuorumPolicy policy,
            ManagedLedgers ledgers,
            ProducerSnapshots snapshots,
            RestoredLedgers shared) {
        ManagedLedgerConfig config = ManagedLedgers.config(policy, true);
        var interceptor = new AddInterceptor(config);
        config.setManagedLedgerInterceptor(interceptor);
        ManagedLedgerImpl ledger;
        try {
            ledger = ledgers.open(PartitionStorage.name(spec), config, deadline());
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("Partition " + spec.ref() + " could not be opened", e);
        }
        try {
            return new RestoredLog(spec, ledger, interceptor, snapshots, shared);
        } catch (RuntimeException e) {
            ManagedLedgers.close(ledger, deadline());
            throw e;
        }
    }

    private RestoredLog(
            PartitionSpec spec,
            ManagedLedgerImpl ledger,
            AddInterceptor interceptor,
            ProducerSnapshots snapshots,
            RestoredLedgers shared) {
        this.spec = spec;
        this.ledger = ledger;
        this.interceptor = interceptor;
        this.snapshots = snapshots;
        this.shared = shared;
        this.trimmed = TrimCheckpoint.read(ledger.getProperties(), spec.incarnation());
        try (LedgerReader reader = shared.reader(spec, ledger, trimmed.chain(), deadline())) {
            this.end = reader.openedAt();
            this.savedTotal = reader.savedTotal();
        }
        ProducerSnapshots.Snapshot snapshot = snapshots.read();
        this.producerSeen = snapshot != null;
        this.snapshotEnd = snapshot == null ? 0 : snapshot.endOffset();
        this.producersEnd = snapshotEnd;
        this.producers = snapshot == null ? new ProducerStates() : new ProducerStates(snapshot.producers());
        producers.keys().open();
    }

    private static Deadline deadline() {
        return Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
    }

    @Override
    public FrameChain end() {
        return end;
    }

    @Override
    public void append(FrameHeader archived, MemorySegment body) {
        requireNoFailure();
        if (archived.baseOffset() >= producersEnd) {
            producers.applied(archived);
            producerSeen |= archived.isRepeatable();
            producersEnd = archived.endOffset();
        }
        if (archived.baseOffset() < end.endOffset()) {
            return;
        }
        FrameHeader header = archived.behind(end);
        if (header.afterGap() && end.endOffset() <= trimmed.firstOffset()) {
            // A broker takes the first entry for the log's beginning, and needs to know why.
            store(new TrimCheckpoint(end, header.baseOffset(), Gap.Reason.DAMAGE));
        }
        byte[] frame = new byte[header.frameLength()];
        MemorySegment.copy(body, 0, MemorySegment.ofArray(frame), FrameHeader.HEADER_BYTES, header.bodyLength());
        savedTotal += BlockTable.savedBytes(header, MemorySegment.ofArray(frame));
        byte[] entry = StoredFrame.entry(frame, savedTotal);
        MemorySegment bytes = MemorySegment.ofArray(entry);
        end = end.after(header, header.write(bytes, 0, header.baseOffset()));
        var append = new PendingAppend(bytes, header, end, 0, new PendingAppend.Answer());
        ByteBuf buffer = shared.pending(entry);
        try {
            ledger.asyncAddEntry(buffer, header.count(), this, append);
        } finally {
            // The managed ledger has its own reference.
            buffer.release();
        }
        lastAnswer = append.answer;
    }

    @Override
    public void addComplete(Position position, ByteBuf ignored, Object context) {
        var append = (PendingAppend) context;
        append.answer.complete(new StoredFrame(
                MemorySegment.NULL,
                append.header,
                new StoredFrame.EntryPosition(position.getLedgerId(), position.getEntryId())));
    }

    @Override
    public void addFailed(ManagedLedgerException cause, Object context) {
        var append = (PendingAppend) context;
        interceptor.refuse(append.generation);
        if (failure == null) {
            failure = cause;
        }
        append.answer.completeExceptionally(cause);
    }

    private void requireNoFailure() {
        ManagedLedgerException cause = failure;
        if (cause != null) {
            throw ClusterErrors.unavailable(
                    "Partition " + spec.ref() + " cannot be written: " + ClusterErrors.inPlainWords(cause) + ".");
        }
    }

    /** The answers come in the order of the frames. */
    @Override
    public void flush() {
        requireNoFailure();
        var _ = ClusterErrors.await(
                lastAnswer,
                Deadline.inMillis(RestoredLedgers.WAIT_MILLIS),
                "Partition " + spec.ref() + " cannot be written");
        requireNoFailure();
    }

    @Override
    public void endSegment() {
        flush();
        interceptor.roll(ledger);
    }

    @Override
    public void save() {
        flush();
        if (producerSeen && producersEnd > snapshotEnd) {
            shared.requireLock();
            snapshots.store(new ProducerSnapshots.Snapshot(producersEnd, producers.snapshot()));
            snapshotEnd = producersEnd;
        }
    }

    @Override
    public void deleteBefore(FrameChain first, Gap.Reason reason) {
        long offset = first.endOffset();
        if (offset == 0 || offset < trimmed.firstOffset()) {
            return;
        }
        save();
        if (end.endOffset() < offset) {
            end = first;
        }
        var tail = new TrimCheckpoint(end, offset, reason);
        if (offset > trimmed.firstOffset()) {
            store(tail);
        }
        try (LedgerReader reader = shared.reader(spec, ledger, end, deadline())) {
            if (reader.firstOffset(deadline()) < offset) {
                ManagedLedgers.trim(ledger, reader.find(offset - 1, deadline()), tail.properties(), deadline());
            }
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The oldest ledgers of partition " + spec.ref() + " cannot be deleted", e);
        }
    }

    private void store(TrimCheckpoint tail) {
        var _ = ClusterErrors.await(
                ManagedLedgers.setProperties(ledger, tail.properties()),
                deadline(),
                "The first offset of partition " + spec.ref() + " cannot be stored");
        trimmed = tail;
    }

    @Override
    public void finish(ClusterWriter.Positions positions, long epoch) {
        save();
        Map.Entry<Long, Long> newest = ManagedLedgers.entries(ledger).lastEntry();
        shared.finish(
                spec,
                ManagedLedgers.policy(ledger.getConfig()),
                positions,
                epoch,
                newest == null
                        ? HighWaterMark.NONE
                        : HighWaterMark.ofMessages(
                                end.endOffset(),
                                new StoredFrame.EntryPosition(newest.getKey(), newest.getValue() - 1)));
    }

    @Override
    public void close() {
        producers.keys().close();
        ManagedLedgers.close(ledger, Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS));
    }
}
