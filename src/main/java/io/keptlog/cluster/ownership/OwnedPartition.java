// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.OffsetRewriter;
import io.keptlog.cluster.ledgers.OwnedLog;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ledgers.ReplayCost;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A partition that this broker owns, with its log and its consumer offsets. The offsets are opened when they are first
 * needed. Thread-safe.
 */
public final class OwnedPartition {
    private static final Logger LOG = LoggerFactory.getLogger(OwnedPartition.class);

    private final OwnedLog log;
    private final String name;
    private final Supplier<OffsetLedger> openOffsets;
    /**
     * True while the partition's background maintenance is running. A run may wait for bookies, and this flag keeps a
     * second run from starting meanwhile.
     */
    final AtomicBoolean maintaining = new AtomicBoolean();

    /**
     * The partition's consumer offsets, or null if they are not open. The field is written only under this object's
     * monitor.
     */
    private volatile @Nullable OffsetLedger offsets;

    /**
     * Whether the partition is closing or closed. It is set before taking the monitor, because otherwise each request
     * that is waiting for the monitor could first make another slow attempt to open the offsets.
     */
    private volatile boolean closed;

    public OwnedPartition(OwnedLog log, Supplier<OffsetLedger> openOffsets) {
        this.log = log;
        this.name = PartitionStorage.name(log.spec());
        this.openOffsets = openOffsets;
    }

    public PartitionSpec spec() {
        return log.spec();
    }

    /** Returns the name under which the partition's ledgers, metadata and lock are stored. */
    String name() {
        return name;
    }

    public OwnedLog log() {
        return log;
    }

    /** Returns the log for writing, or null while the partition is read-only. */
    public @Nullable LedgerLog writableLog() {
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

    /**
     * Moves the consumer offsets to a new ledger if the present one uses a doubtful bookie or is a former owner's; see
     * {@link OffsetRewriter#rewriteIfOn}. Offsets that are not open yet are opened first.
     */
    public void rewriteOffsetsIfOn(Predicate<String> doubtful) {
        offsets().rewriter().rewriteIfOn(doubtful);
    }

    /** Returns the consumer offsets if they are open, and otherwise null. It never waits. */
    @Nullable
    OffsetLedger offsetsIfOpen() {
        return offsets;
    }

    /**
     * Saves the high-water mark if it has moved; see {@link LedgerLog#saveHighWaterMark}. Returns whether it sent a
     * request to the metadata store, even one that failed. After a failure, the next call tries again.
     */
    boolean saveHighWaterMark() {
        try {
            return log instanceof LedgerLog writable && writable.saveHighWaterMark(offsets);
        } catch (KeptlogException e) {
            LOG.debug("the high-water mark of partition {} was not saved: {}", spec().ref(), e.reason());
            return true;
        }
    }

    /** Returns the {@link ReplayCost#total} of the messages and the consumer offsets together. It never waits. */
    long writtenCost() {
        OffsetLedger open = offsets;
        return (log instanceof LedgerLog writable ? writable.writtenCost() : 0)
                + (open == null ? 0 : open.cost().total());
    }

    /** Returns the longer of the two replays that the next owner would make after a kill. It never waits. */
    long replayCost() {
        OffsetLedger open = offsets;
        return log instanceof LedgerLog writable
                ? Math.max(writable.replayCost(), open == null ? 0 : open.cost().sinceSnapshot())
                : 0;
    }

    /** Takes snapshots of the producers and of the consumer offsets, where the next owner would gain from them. */
    void shortenReplay() {
        if (log instanceof LedgerLog writable && !closed && writable.canCreateLedger()) {
            writable.shortenReplay();
            OffsetLedger open = offsets;
            if (open != null) {
                open.rewriter().shortenReplay();
            }
        }
    }

    boolean hasUnsavedHighWaterMark() {
        return log instanceof LedgerLog writable && writable.hasUnsavedHighWaterMark(offsets);
    }

    /**
     * Makes the partition refuse new messages and offsets, and waits for the writes in flight. Returns whether all of
     * them were answered by the deadline.
     */
    boolean drain(Deadline deadline) {
        LedgerLog writable = writableLog();
        boolean messages = writable == null || writable.drain(deadline);
        closed = true;
        OffsetLedger open;
        synchronized (this) {
            open = offsets;
        }
        return (open == null || open.drain(deadline)) && messages;
    }

    void close() {
        closed = true;
        synchronized (this) {
            if (offsets != null) {
                offsets.close();
            }
            log.close();
        }
    }
}
