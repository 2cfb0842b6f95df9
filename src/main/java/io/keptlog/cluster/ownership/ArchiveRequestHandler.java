// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.peer.ArchiveCalls;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.ArchivedCluster.Frame;
import io.keptlog.storage.ArchivedCluster.OffsetChanges;
import io.keptlog.storage.ArchivedCluster.OffsetsKnown;
import io.keptlog.storage.ArchivedCluster.Tail;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the archive leader's requests for the partitions that this broker owns. Thread-safe. */
final class ArchiveRequestHandler implements ArchiveCalls.Answers {
    private static final Logger LOG = LoggerFactory.getLogger(ArchiveRequestHandler.class);

    /**
     * The size at which an answer stops growing. Even with the largest possible record of claims on top, the answer's
     * JSON still fits into one message between brokers.
     */
    private static final int ANSWER_BYTES = 2 << 20;

    /** How long one request may wait for the locks of the offset ledgers, summed over all its partitions. */
    private static final int LOCKS_MILLIS = 500;

    private static final int OPENINGS_AT_ONCE = 100;

    private final PartitionOwnership ownership;
    private final ServedPartitions served;
    private final Executor executor;
    private final Set<OwnedPartition> opening = ConcurrentHashMap.newKeySet();
    private final Semaphore openings = new Semaphore(OPENINGS_AT_ONCE);
    private volatile @Nullable BiFunction<byte[], Deadline, byte[]> archiver;

    ArchiveRequestHandler(PartitionOwnership ownership, ServedPartitions served, Executor executor) {
        this.ownership = ownership;
        this.served = served;
        this.executor = executor;
    }

    void serve(BiFunction<byte[], Deadline, byte[]> answers) {
        archiver = answers;
    }

    /**
     * Returns where the logs of this broker's partitions end. It throws if this broker has no lease, and leaves out a
     * log that was fenced, because in both cases another owner may have confirmed later messages.
     */
    @Override
    public List<Tail> tails(Deadline deadline) {
        return ownership.current(ownership.open().stream()
                .map(owned -> Map.entry(owned, owned.log().tail()))
                .filter(taken -> isStillOwned(taken.getKey()))
                .map(Map.Entry::getValue)
                .toList());
    }

    /**
     * Call this after reading the end of the partition's log, because the partition may have been handed over since it
     * was listed.
     */
    private boolean isStillOwned(OwnedPartition owned) {
        LedgerLog writable = owned.writableLog();
        return ownership.find(owned.spec()) == owned && (writable == null || !writable.isFenced());
    }

    @Override
    public List<OffsetsKnown> marks(Deadline deadline) {
        List<OffsetsKnown> marks = new ArrayList<>();
        for (OwnedPartition owned : ownership.open()) {
            OffsetLedger ledger = owned.offsetsIfOpen();
            marks.add(new OffsetsKnown(
                    owned.spec().ref(), owned.spec().incarnation(), ledger == null ? 0 : ledger.currentMark()));
        }
        return ownership.current(marks);
    }

    @Override
    public List<OffsetChanges> offsets(List<OffsetsKnown> partitions, Deadline deadline) {
        var room = new AtomicLong(ANSWER_BYTES);
        var locks = Deadline.inMillis(LOCKS_MILLIS);
        List<OffsetChanges> answers = new ArrayList<>();
        for (OffsetsKnown known : partitions) {
            OwnedPartition owned = ownership.find(
                    new PartitionSpec(known.ref(), known.incarnation(), LogOptions.defaults(Durability.REPLICATED)));
            if (owned != null && room.get() > 0) {
                OffsetLedger ledger = owned.offsetsIfOpen();
                OffsetChanges changes = ledger == null ? null : ledger.changesSince(known, room, locks);
                if (changes == null) {
                    openOffsets(owned);
                } else {
                    answers.add(changes);
                }
            }
        }
        return ownership.current(answers);
    }

    /**
     * Opens the partition's consumer offsets in the background, so that a later request finds them open. The present
     * request does not wait, because opening can wait a long time for bookies.
     */
    private void openOffsets(OwnedPartition owned) {
        if (opening.add(owned)) {
            executor.execute(() -> {
                boolean mayOpen =
                        Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS).tryAcquire(openings);
                if (!mayOpen) {
                    opening.remove(owned);
                    return;
                }
                try {
                    var _ = owned.offsets();
                } catch (KeptlogException e) {
                    LOG.debug(
                            "the offsets of partition {} were not opened for the archive: {}",
                            owned.spec().ref(),
                            e.reason());
                } finally {
                    openings.release();
                    opening.remove(owned);
                }
            });
        }
    }

    @Override
    public List<Frame> frames(ArchiveCalls.Range range, Deadline deadline) {
        return served.readableLog(range.ref(), range.incarnation())
                .frames(range.fromOffset(), range.endOffset(), deadline);
    }

    @Override
    public byte[] archiver(byte[] request, Deadline deadline) {
        BiFunction<byte[], Deadline, byte[]> answers = archiver;
        if (answers == null) {
            throw ClusterErrors.notPrimary("This broker is still starting.");
        }
        return answers.apply(request, deadline);
    }
}
