// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.SyncTarget;
import java.util.NavigableMap;

/** The log of a partition on its owner. Reads are the same whether or not the owner can also write. Everything visible is persisted. */
public abstract class OwnedLog implements PartitionLog, LedgerSyncTarget, AutoCloseable {
    final LedgerReader reader;
    private final PartitionSpec spec;
    private final long epoch;
    private volatile long firstOffset;
    private volatile Gap.Reason trimReason;

    /**
     * @param trimReason why the messages before the first offset were deleted
     */
    OwnedLog(PartitionSpec spec, LedgerReader reader, long epoch, long firstOffset, Gap.Reason trimReason) {
        this.spec = spec;
        this.reader = reader;
        this.epoch = epoch;
        this.firstOffset = firstOffset;
        this.trimReason = trimReason;
    }

    @Override
    public PartitionSpec spec() {
        return spec;
    }

    @Override
    public SyncTarget syncTarget() {
        return this;
    }

    long firstOffset() {
        return firstOffset;
    }

    void trimmed(long newFirstOffset, Gap.Reason reason) {
        firstOffset = newFirstOffset;
        trimReason = reason;
    }

    /** Ledger → number of confirmed entries, oldest first, without empty ledgers. */
    public NavigableMap<Long, Long> entries() {
        return reader.entries();
    }

    @Override
    public Slice read(long fromOffset, int maxMessages, long maxBytes, Visibility visibility) {
        return reader.read(fromOffset, maxMessages, maxBytes, firstOffset, persistedEnd(), epoch, trimReason);
    }

    @Override
    public long offsetAt(long timestampMicros, Visibility visibility) {
        return reader.offsetAt(timestampMicros, firstOffset, persistedEnd());
    }

    /** Call this every so often: the share of each partition shrinks when more are opened. */
    public void trimCaches() {
        reader.trimCaches();
    }

    LogStatus status(long sizeBytes, LogStatus.State state) {
        long end = persistedEnd();
        int ledgers = Math.max(1, entries().size());
        return new LogStatus(firstOffset, end, end, end, epoch, ledgers, sizeBytes, AtRisk.NOTHING, state);
    }

    @Override
    public abstract void close();
}
