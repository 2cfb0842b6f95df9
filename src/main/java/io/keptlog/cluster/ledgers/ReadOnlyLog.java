// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.TailWatch;
import java.util.List;
import java.util.Map;

/**
 * The log of a partition whose owner cannot create a ledger: it serves reads and refuses writes. {@code OwnershipBalancer} opens the partition again when
 * there are enough bookies.
 */
final class ReadOnlyLog extends OwnedLog {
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
    public Segments segments() {
        return reader.segments(null, Map.of());
    }

    @Override
    public void sealActive(Deadline deadline) {
        throw ClusterErrors.unavailable(reason);
    }

    @Override
    public void close() {
        reader.close();
        watch.end(ClusterErrors::notPrimary);
    }
}
