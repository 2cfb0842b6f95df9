// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.OwnedLog;
import io.keptlog.cluster.ledgers.PartitionStorage;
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

/** A partition that this broker owns: its log and its consumer offsets, which are opened when they are first needed. Thread-safe. */
public final class OwnedPartition {
    private static final Logger LOG = LoggerFactory.getLogger(OwnedPartition.class);

    private final OwnedLog log;
    private final Supplier<OffsetLedger> openOffsets;
    /** Maintenance may wait for bookies; only one runs at a time. */
    final AtomicBoolean maintaining = new AtomicBoolean();

    /** Changed under this object's monitor. */
    private volatile @Nullable OffsetLedger offsets;

    /** Set outside the monitor, or each request that waits for it could first try another slow opening. */
    private volatile boolean closed;

    public OwnedPartition(OwnedLog log, Supplier<OffsetLedger> openOffsets) {
        this.log = log;
        this.openOffsets = openOffsets;
    }

    public PartitionSpec spec() {
        return log.spec();
    }

    /** The name of everything that is stored for this partition. */
    String name() {
        return PartitionStorage.name(spec());
    }

    public OwnedLog log() {
        return log;
    }

    /** Null while the partition is read-only. */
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

    /** See {@link OffsetLedger#rewriteIfOn}. Offsets that are not open yet are opened, which rewrites them too. */
    public void rewriteOffsetsIfOn(Predicate<String> doubtful) {
        offsets().rewriteIfOn(doubtful);
    }

    /** Null unless they are open. Never waits. */
    @Nullable
    OffsetLedger offsetsIfOpen() {
        return offsets;
    }

    /** See {@link LedgerLog#saveHighWaterMark}. Returns whether it has sent a request; after a failure, the next call tries again. */
    boolean saveHighWaterMark() {
        try {
            return log instanceof LedgerLog writable && writable.saveHighWaterMark(offsets);
        } catch (KeptlogException e) {
            LOG.debug("the high-water mark of partition {} was not saved: {}", spec().ref(), e.reason());
            return true;
        }
    }

    boolean hasUnsavedHighWaterMark() {
        return log instanceof LedgerLog writable && writable.hasUnsavedHighWaterMark(offsets);
    }

    /** Refuses new messages and offsets. Returns whether those in flight were answered in time. */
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
