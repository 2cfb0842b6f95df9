// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.ResultOffsets;
import io.keptlog.domain.claims.Unfinished;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.Micros;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/**
 * Finds out which messages of a partition must outlive their segments: the unfinished jobs of its groups, the jobs whose
 * results have no label yet, and the events that have not had their time. Thread-safe.
 */
public final class Needs {
    private static final int ASKING_MAX_MILLIS = 5_000;

    private final Catalog catalog;
    private final ClaimRouter router;
    private final InstantSource clock;

    public Needs(Catalog catalog, ClaimRouter router, InstantSource clock) {
        this.catalog = catalog;
        this.router = router;
        this.clock = clock;
    }

    long nowMicros() {
        return Micros.now(clock);
    }

    /** With the groups that other brokers have just made. */
    TopicEntry latestTopic(PartitionSpec partition) {
        var state = catalog.latest();
        TopicEntry topic =
                state.findTopic(partition.ref().streamId(), partition.ref().topicId());
        if (topic == null || !state.has(partition)) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + partition.ref() + " was deleted or purged.");
        }
        return topic;
    }

    /** The reply ends behind {@code fromOffset}, unless the range is empty. */
    Unfinished of(PartitionSpec partition, GroupEntry group, long fromOffset, long toOffset) {
        var deadline = Deadline.inMillis(ASKING_MAX_MILLIS);
        var call = new ClaimCall.ListUnfinished(fromOffset, toOffset);
        do {
            Unfinished reply = router.call(partition, group.id(), call, Deadline.inMillis(ASKING_MAX_MILLIS));
            if (reply.endOffset() > fromOffset || fromOffset >= toOffset) {
                return reply;
            }
        } while (!deadline.passed());
        throw KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "Group '" + group.name() + "' is still reading its jobs.", 1);
    }

    /**
     * What all groups together need in the first part of a range; see {@link Unfinished}.
     *
     * @param withResults the jobs whose results are kept without a label, in ascending order. Only its message identifies such a job
     * @param dueAfterMillis an event whose time is later is needed too, for the groups that have not begun
     */
    record Page(
            long[] offsets,
            long[] withResults,
            long endOffset,
            long unseenOffset,
            Map<Long, DeadLetterCopy> copies,
            long dueAfterMillis) {
        boolean includes(long offset, long deliverAtMillis) {
            return mustRun(offset, deliverAtMillis) || Arrays.binarySearch(withResults, offset) >= 0;
        }

        Page withoutResults() {
            return new Page(offsets, new long[0], endOffset, unseenOffset, copies, dueAfterMillis);
        }

        /** Returns whether the message is needed for more than a result. */
        boolean mustRun(long offset, long deliverAtMillis) {
            return deliverAtMillis > dueAfterMillis
                    || offset >= unseenOffset
                    || Arrays.binarySearch(offsets, offset) >= 0;
        }
    }

    /** @param dueAfterMillis from {@link #dueAfterMillis} */
    Page page(TopicEntry topic, PartitionSpec partition, long fromOffset, long toOffset, long dueAfterMillis) {
        var offsets = LongStream.builder();
        var withResults = LongStream.builder();
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        long end = toOffset;
        long unseen = Long.MAX_VALUE;
        for (GroupEntry group : topic.groups().values()) {
            if (group.protectsJobs()) {
                Unfinished one = of(partition, group, fromOffset, end);
                Arrays.stream(one.offsets()).forEach(offsets);
                copies.putAll(one.copies());
                end = Math.min(end, one.endOffset());
                unseen = Math.min(unseen, one.unseenOffset());
            }
            // This question comes second, so that a job that ends between the two is in one of the replies.
            if (fromOffset < end && group.protectsJobs()) {
                ResultOffsets results = results(partition, group, fromOffset, end);
                Arrays.stream(results.offsets()).forEach(withResults);
                end = Math.min(end, results.endOffset());
            }
        }
        return new Page(before(end, offsets), before(end, withResults), end, unseen, copies, dueAfterMillis);
    }

    private ResultOffsets results(PartitionSpec partition, GroupEntry group, long fromOffset, long toOffset) {
        return router.call(
                partition,
                group.id(),
                new ClaimCall.ListResults(fromOffset, toOffset),
                Deadline.inMillis(ASKING_MAX_MILLIS));
    }

    /** Records a loss in each group that has results in this range, because their jobs are about to be deleted. */
    void giveUpResults(TopicEntry topic, PartitionSpec partition, long fromOffset, long toOffset) {
        for (GroupEntry group : topic.groups().values()) {
            if (group.protectsJobs()
                    && results(partition, group, fromOffset, toOffset).offsets().length > 0) {
                boolean _ = router.call(
                        partition,
                        group.id(),
                        new ClaimCall.NoteResultLoss(ResultLoss.Cause.DISK_SPACE),
                        Deadline.inMillis(ASKING_MAX_MILLIS));
            }
        }
    }

    private static long[] before(long end, LongStream.Builder offsets) {
        return offsets.build()
                .filter(offset -> offset < end)
                .sorted()
                .distinct()
                .toArray();
    }

    /**
     * Events that are due after this Unix time are kept. If every group protects its own jobs, it is the present. Otherwise the first
     * worker may be late, so an event stays about as long as a message would that was appended at its time.
     *
     * @param keptOffset the oldest message that stays in the partition
     */
    long dueAfterMillis(TopicEntry topic, PartitionLog log, long keptOffset) {
        if (topic.soleQueue() != null) {
            // A delayed message that was purged is not kept for a group that may come later.
            return Long.MAX_VALUE;
        }
        long now = clock.millis();
        TopicOptions options = topic.options();
        if (!options.hasRetention()
                || (!topic.groups().isEmpty()
                        && topic.groups().values().stream().allMatch(GroupEntry::protectsJobs))) {
            return now;
        }
        long expired = options.messageExpiryMicros() == TopicOptions.NEVER
                ? 0
                : Math.max(0, now - Long.divideUnsigned(options.messageExpiryMicros(), 1_000));
        if (options.maxTopicSizeBytes() == TopicOptions.UNLIMITED) {
            return expired;
        }
        try (Slice oldest = log.read(keptOffset, 1, 1, Visibility.TOPIC)) {
            return oldest.count() == 0
                    ? expired
                    : Math.clamp(
                            TimeUnit.MICROSECONDS.toMillis(
                                    oldest.runs().getFirst().appendTimeMicros()),
                            expired,
                            now);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return expired;
        }
    }
}
