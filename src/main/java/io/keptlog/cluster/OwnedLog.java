// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.TailWatch;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;

/** The log of a partition on its owner. Reads are the same whether or not the owner can also write. Everything visible is persisted. */
abstract class OwnedLog implements PartitionLog, LedgerSyncTarget, AutoCloseable {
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
    NavigableMap<Long, Long> entries() {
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

    LogStatus status(long sizeBytes, LogStatus.State state) {
        long end = persistedEnd();
        int ledgers = Math.max(1, entries().size());
        return new LogStatus(firstOffset, end, end, end, epoch, ledgers, sizeBytes, AtRisk.NOTHING, state);
    }

    @Override
    public abstract void close();

    /** Refuses writes with a reason. {@link OwnershipBalancer} opens the partition again when there are enough bookies. */
    static final class ReadOnlyLog extends OwnedLog {
        private final long endOffset;
        private final long sizeBytes;
        private final String reason;
        private final TailWatch watch = new TailWatch();

        ReadOnlyLog(
                PartitionSpec spec,
                LedgerReader reader,
                long firstOffset,
                Gap.Reason trimReason,
                long sizeBytes,
                String reason) {
            super(spec, reader, reader.openedAt().epoch(), firstOffset, trimReason);
            this.endOffset = reader.openedAt().endOffset();
            this.sizeBytes = sizeBytes;
            this.reason = reason;
        }

        @Override
        public Appended append(MessageBatch batch, Deadline deadline) {
            throw ClusterErrors.unavailable(reason);
        }

        @Override
        public List<SealedSegment> deleteSegments(long end, Gap.Reason why) {
            throw ClusterErrors.unavailable(reason);
        }

        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            if (end > endOffset) {
                throw ClusterErrors.unavailable(reason);
            }
            return Evidence.ON_STABLE_STORAGE;
        }

        @Override
        public long persistedEnd() {
            return endOffset;
        }

        @Override
        public TailWatch watch(Visibility visibility) {
            return watch;
        }

        @Override
        public LogStatus status() {
            return status(sizeBytes, LogStatus.State.READ_ONLY);
        }

        @Override
        public List<SealedSegment> sealedSegments() {
            return reader.sealedSegments(null, Map.of());
        }

        @Override
        public void close() {
            reader.close();
            watch.end(ClusterErrors::notPrimary);
        }
    }
}
