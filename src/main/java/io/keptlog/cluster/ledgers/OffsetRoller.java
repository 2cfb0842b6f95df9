// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import java.nio.charset.StandardCharsets;
import java.util.Iterator;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongConsumer;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.jspecify.annotations.Nullable;

/**
 * Decides which ledger holds a partition's consumer offsets. A value in the metadata store, the pointer, names that
 * ledger. To roll over, this class writes a snapshot to a new ledger, moves the pointer by compare-and-set, and deletes
 * the old ledger. A crash in between leaves a small ledger that nothing refers to. Callers must hold the lock of the
 * {@link OffsetLedger}.
 */
final class OffsetRoller {
    /** Without this limit, the last entries of a large snapshot would time out behind the others, at each attempt. */
    private static final int UNANSWERED_MAX_BYTES = 1 << 20;

    private static final int ENTRY_COST_MIN_BYTES = 1 << 10;
    private static final int WAIT_MILLIS = 20_000;
    private static final int RECOVER_AGAIN_MILLIS = 1_000;

    final String path;
    /** The quorums of the next ledger. This field needs no lock. */
    volatile QuorumPolicy policy;

    private final LedgerClient client;
    private final ClusterMetadata metadata;
    private final OffsetState state;
    private final OffsetWriter writer;
    private @Nullable Pointer pointer;
    /** Set if the former ledger is not {@link LedgerRecovery.End#complete}. The offsets can then only be read, and are opened again at this time. */
    private @Nullable Deadline recoverAgain;

    private record Pointer(long ledgerId, long version) {
        static @Nullable Pointer read(ClusterMetadata metadata, String path) {
            ClusterMetadata.Value value = metadata.get(path);
            return value == null ? null : new Pointer(Long.parseLong(value.text()), value.version());
        }

        static byte[] encode(long ledgerId) {
            return Long.toString(ledgerId).getBytes(StandardCharsets.UTF_8);
        }
    }

    OffsetRoller(
            LedgerClient client,
            ClusterMetadata metadata,
            String partition,
            QuorumPolicy policy,
            OffsetState state,
            OffsetWriter writer) {
        this.client = client;
        this.metadata = metadata;
        this.path = path(partition);
        this.policy = policy;
        this.state = state;
        this.writer = writer;
    }

    private static String path(String partition) {
        return ClusterMetadata.ROOT + "/offsets/" + partition;
    }

    static boolean exists(ClusterMetadata metadata, String partition) {
        return Pointer.read(metadata, path(partition)) != null;
    }

    /** Forgets the offsets of a deleted partition. Returns the ledger to delete, or null. */
    static @Nullable Long remove(ClusterMetadata metadata, String partition) {
        Pointer pointer = Pointer.read(metadata, path(partition));
        metadata.delete(path(partition));
        return pointer == null ? null : pointer.ledgerId();
    }

    /** Returns false until the partition's first offset is stored. */
    boolean hasLedger() {
        return pointer != null;
    }

    boolean mustRecoverAgain() {
        return recoverAgain != null && recoverAgain.passed();
    }

    /** Fences the former owner's ledger, reads it into the state, and rolls over. {@link OffsetLedger} describes the parameters. */
    void takeOver(EntryPosition highWaterMark, OffsetReplay replay, LongConsumer lost) {
        Pointer former = Pointer.read(metadata, path);
        pointer = former;
        if (former == null) {
            return;
        }
        boolean recovered = recover(former.ledgerId(), highWaterMark, replay, lost);
        try {
            roll();
        } catch (KeptlogException e) {
            if (!recovered || e.code() != ErrorCode.QUORUM_UNAVAILABLE) {
                throw e;
            }
            // With too few bookies for a new ledger, the offsets can still be read. A new version of the pointer then
            // stops the former owner from starting one.
            long version = metadata.replace(path, Pointer.encode(former.ledgerId()), former.version())
                    .orElseThrow(ClusterErrors::notPrimary);
            pointer = new Pointer(former.ledgerId(), version);
        }
    }

    /** Returns false if nothing is left of the offsets. */
    private boolean recover(long ledgerId, EntryPosition highWaterMark, OffsetReplay replay, LongConsumer lost) {
        var deadline = Deadline.inMillis(WAIT_MILLIS);
        // The ledger's snapshot was confirmed before the pointer named it, so it had at least one entry.
        var mark = new EntryPosition(ledgerId, highWaterMark.ledgerId() == ledgerId ? highWaterMark.entryId() : 0);
        LedgerRecovery.End end = LedgerRecovery.recover(client, ledgerId, mark, deadline);
        recoverAgain = end.complete() ? null : Deadline.inMillis(RECOVER_AGAIN_MILLIS);
        long read = replay.read(ledgerId, end.entries(), deadline);
        if (read < Math.max(end.entries(), mark.entryId() + 1)) {
            lost.accept(ledgerId);
        }
        state.restore(replay);
        return read > 0;
    }

    void roll() {
        roll(Deadline.inMillis(WAIT_MILLIS));
    }

    /** If the bookies fail or take too long, the present ledger stays. If the pointer cannot be moved, the writer is broken. */
    void roll(Deadline deadline) {
        if (recoverAgain != null) {
            throw ClusterErrors.unavailable("The newest consumer offsets need another bookie for their copies.");
        }
        CompletableFuture<WriteHandle> created = client.createLedger(policy, path.getBytes(StandardCharsets.UTF_8));
        WriteHandle fresh;
        long snapshotEnd;
        try {
            fresh = deadline.get(created);
            snapshotEnd = writeSnapshot(fresh, deadline);
        } catch (ExecutionException | TimeoutException e) {
            var ignored = created.thenCompose(unused -> client.deleteLedger(unused.getId()));
            throw ClusterErrors.unavailable("No ledger can be created for the consumer offsets", e);
        }
        Pointer former = pointer;
        pointer = movePointer(fresh.getId());
        writer.switchTo(fresh, snapshotEnd);
        if (former != null) {
            var ignored = client.deleteLedger(former.ledgerId());
        }
    }

    /** Returns the last entry. BookKeeper confirms entries in their order, so one stands for all before it. */
    private long writeSnapshot(WriteHandle to, Deadline deadline) throws ExecutionException, TimeoutException {
        Iterator<byte[]> parts = state.snapshot();
        long last = -1;
        for (long unanswered = 0; parts.hasNext(); ) {
            byte[] part = parts.next();
            CompletableFuture<Long> written = to.appendAsync(part);
            unanswered += Math.max(part.length, ENTRY_COST_MIN_BYTES);
            if (unanswered >= UNANSWERED_MAX_BYTES || !parts.hasNext()) {
                last = deadline.get(written);
                unanswered = 0;
            }
        }
        return last;
    }

    private Pointer movePointer(long ledgerId) {
        OptionalLong version;
        try {
            version =
                    metadata.replaceByUnique(path, Pointer.encode(ledgerId), pointer == null ? -1 : pointer.version());
        } catch (KeptlogException e) {
            // It may have moved, and then nobody would read further writes to the present ledger.
            writer.markBroken();
            throw e;
        }
        if (version.isEmpty()) {
            writer.markBroken();
            var ignored = client.deleteLedger(ledgerId);
            throw ClusterErrors.notPrimary("Another broker has taken over the consumer offsets.");
        }
        return new Pointer(ledgerId, version.getAsLong());
    }
}
