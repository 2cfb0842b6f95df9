// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Poll: finds the start, reads, and stores the consumer's offset if the request asks for it (auto-commit). Takes no lock of the append path.
 * Auto-committed offsets are written in the order of the polls, but the poll does not wait for them, and fails only if this consumer cannot have an offset at all.
 */
public final class PollService {
    private static final Logger LOG = LoggerFactory.getLogger(PollService.class);

    private final Catalog catalog;
    private final DurabilityStrategies strategies;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final ServiceObserver observer;
    private final Duration openTimeout;

    /** @param openTimeout how long a poll waits for a partition that is being created */
    public PollService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            DurabilityStrategies strategies,
            ServiceObserver observer,
            Duration openTimeout) {
        this.strategies = strategies;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.observer = observer;
        this.openTimeout = openTimeout;
    }

    /**
     * A client's request.
     *
     * @param partitionId unsigned 32-bit number
     * @param count maximum number of messages
     * @param maxBytes after this many stored bytes no further message is added; the first message is returned whatever its size
     * @param autoCommit whether to store the offset of the last message for the consumer
     * @param epoch the newest epoch that the reader has seen, or {@link #NO_EPOCH}; tells it which of the messages that it has seen a recovery
     *     has removed
     * @param minCount the reader would rather wait than get fewer messages. A poll that finds fewer, although it could have returned more, does
     *     not store the consumer's offset
     * @param context the incarnation of the partition that the reader means; null = the present one
     */
    public record PollRequest(
            Identifier stream,
            Identifier topic,
            long partitionId,
            ConsumerKey consumer,
            PollStart start,
            int count,
            long maxBytes,
            boolean autoCommit,
            Visibility visibility,
            long epoch,
            int minCount,
            @Nullable PartitionContext context) {
        /** The reader does not remember an epoch. */
        public static final long NO_EPOCH = -1;

        /** The same reader, continuing at this offset. */
        public PollRequest from(long offset, int nextCount, long nextMaxBytes, long nextEpoch) {
            return from(new PollStart(PollStart.Kind.OFFSET, offset), nextCount, nextMaxBytes, nextEpoch);
        }

        PollRequest from(PollStart nextStart, int nextCount, long nextMaxBytes, long nextEpoch) {
            return new PollRequest(
                    stream,
                    topic,
                    partitionId,
                    consumer,
                    nextStart,
                    nextCount,
                    nextMaxBytes,
                    autoCommit,
                    visibility,
                    nextEpoch,
                    1,
                    context);
        }

        /** The same, for a reader that would rather wait than get fewer messages or bytes. */
        public PollRequest waitingFor(int atLeast, long atMostBytes) {
            return new PollRequest(
                    stream,
                    topic,
                    partitionId,
                    consumer,
                    start,
                    count,
                    atMostBytes,
                    autoCommit,
                    visibility,
                    epoch,
                    atLeast,
                    context);
        }

        PollRequest withoutCommit() {
            return new PollRequest(
                    stream,
                    topic,
                    partitionId,
                    consumer,
                    start,
                    count,
                    maxBytes,
                    false,
                    visibility,
                    epoch,
                    minCount,
                    context);
        }

        /** The same, for a reader that takes what there is. */
        PollRequest withoutMinimum() {
            return minCount == 1 ? this : waitingFor(1, maxBytes);
        }

        /** Whether the reader gets this result at once, and does not wait for more. */
        boolean isSatisfiedBy(Slice slice, @Nullable Gap gap) {
            return gap != null || slice.count() >= Math.min(minCount, count) || (slice.count() > 0 && isFull(slice));
        }

        /** Whether the size limit keeps further messages out. */
        private boolean isFull(Slice slice) {
            return slice.nextOffset() < slice.endOffset()
                    || slice.runs().stream()
                                    .mapToLong(run -> run.records().byteSize())
                                    .sum()
                            >= maxBytes;
        }

        /** Whether the reader expects a certain offset, so that it must be told when that is missing. */
        private boolean expectsOffset() {
            return start.kind() == PollStart.Kind.OFFSET
                    || start.kind() == PollStart.Kind.RESUME
                    || start.kind() == PollStart.Kind.NEXT;
        }
    }

    /**
     * A poll's result. It pins memory of the log until the caller closes it. Not thread-safe.
     *
     * @param context the incarnation of the partition that was read
     * @param currentOffset offset of the newest visible message, 0 when there never was one
     * @param gap set when the messages that the reader expected are missing
     */
    public record Polled(
            int partitionId,
            PartitionContext context,
            Slice slice,
            long currentOffset,
            @Nullable Gap gap) implements AutoCloseable {
        /** Another result from the same read. */
        public Polled with(Slice otherSlice, @Nullable Gap otherGap) {
            return new Polled(partitionId, context, otherSlice, currentOffset, otherGap);
        }

        @Override
        public void close() {
            slice.close();
        }
    }

    public Polled poll(PollRequest request) {
        try {
            return poll(request, place(request), CallerCheck::ifOld);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_NOT_FOUND) {
                throw e;
            }
            // The log may have been purged since it was looked up: try its successor.
            return poll(request, place(request), CallerCheck::ifOld);
        }
    }

    public int partitionsCount(PollRequest request) {
        return CatalogLookup.topic(catalog.state(), request.stream(), request.topic(), Missing.PLAIN)
                .partitions()
                .size();
    }

    /** The partition that a poll names, at this moment. */
    record Place(TopicEntry topic, PartitionSpec partition, PartitionLog log) {}

    Place place(PollRequest request) {
        TopicEntry topic = CatalogLookup.topic(catalog.state(), request.stream(), request.topic(), Missing.PLAIN);
        PartitionSpec partition =
                CatalogLookup.meant(catalog, CatalogLookup.partition(topic, request.partitionId()), request.context());
        return new Place(
                topic,
                partition,
                openLogs.require(partition, Deadline.in(openTimeout), ErrorCode.PARTITION_READ_TIMEOUT));
    }

    /**
     * Polls this incarnation and no later one.
     *
     * @param check checks the caller after a read that has found messages, and before an offset is stored
     */
    Polled poll(PollRequest request, Place place, Consumer<CallerCheck> check) {
        long wanted = startOffset(request, place);
        Gap takenBack = takenBack(request, place, wanted);
        long from = takenBack == null ? wanted : takenBack.fromOffset();
        int count = Math.min(request.count(), Limits.POLL_COUNT_MAX);
        Slice slice = count == 0
                ? nothing(from, request.visibility(), place.log())
                : place.log().read(from, count, request.maxBytes(), request.visibility());
        if (isBeforeItsTime(request.start(), slice)) {
            slice.close();
            slice = nothing(from, request.visibility(), place.log());
        }
        Gap gap = takenBack != null ? takenBack : missed(request, slice);
        long lastSeen = lastSeen(request, slice, gap);
        if (lastSeen >= 0) {
            try {
                // The read may have waited for the partition's owner. Check the caller before the commit, so that a
                // refused poll skips no messages.
                check.accept(CallerCheck.current());
                if (request.autoCommit() && request.isSatisfiedBy(slice, gap)) {
                    commit(place, request.consumer(), lastSeen);
                }
            } catch (RuntimeException e) {
                slice.close();
                throw e;
            }
        }
        observer.polled(slice.count());
        return new Polled(
                place.partition().ref().partitionId(),
                PartitionContext.of(place.partition()),
                slice,
                Math.max(0, slice.endOffset() - 1),
                gap);
    }

    /**
     * Returns the offset that auto-commit stores, or -1. A consumer also passes deleted messages that no others follow,
     * so that it gets their gap once.
     */
    private static long lastSeen(PollRequest request, Slice slice, @Nullable Gap gap) {
        if (slice.count() > 0) {
            return slice.nextOffset() - 1;
        }
        if (gap == null || request.start().kind() != PollStart.Kind.NEXT) {
            return -1;
        }
        return gap.reason() == Gap.Reason.RECOVERY || gap.reason() == Gap.Reason.DAMAGE ? -1 : gap.toOffset() - 1;
    }

    /** When no message was as late as the timestamp, the read begins at the end, where earlier messages may have arrived since. */
    private static boolean isBeforeItsTime(PollStart start, Slice slice) {
        return start.kind() == PollStart.Kind.TIMESTAMP
                && slice.count() > 0
                && Long.compareUnsigned(slice.runs().getFirst().appendTimeMicros(), start.value()) < 0;
    }

    /** Messages lost to damage are always reported. Deleted ones are reported only if the reader expected a certain offset. */
    private static @Nullable Gap missed(PollRequest request, Slice slice) {
        Gap gap = slice.gap();
        return gap != null && (request.expectsOffset() || gap.reason() == Gap.Reason.DAMAGE) ? gap : null;
    }

    /** The result of a poll with {@code count=0}, by which some clients only look at the current offset. */
    private static Slice nothing(long from, Visibility visibility, PartitionLog log) {
        LogStatus status = log.status();
        return new Slice(List.of(), from, 0, visibleEnd(status, visibility), status.epoch(), null, () -> {});
    }

    private static long visibleEnd(LogStatus status, Visibility visibility) {
        return visibility == Visibility.PERSISTED
                ? Math.min(status.visibleEnd(), status.persistedEnd())
                : status.visibleEnd();
    }

    long startOffset(PollRequest request, Place place) {
        PartitionLog log = place.log();
        PollStart start = request.start();
        return switch (start.kind()) {
            // No partition ever has 2^63 messages: an offset above that is beyond every end.
            case OFFSET, RESUME -> start.value() < 0 ? Long.MAX_VALUE : start.value();
            case TIMESTAMP -> log.offsetAt(start.value(), request.visibility());
            case FIRST -> log.status().firstOffset();
            case LAST -> {
                LogStatus status = log.status();
                yield Math.max(
                        status.firstOffset(),
                        visibleEnd(status, request.visibility()) - Math.max(request.count(), start.value()));
            }
            case NEXT -> {
                OptionalLong stored = offsets.get(place.partition(), request.consumer());
                yield stored.isPresent() ? stored.getAsLong() + 1 : startWithoutOffset(request.consumer(), place);
            }
        };
    }

    /**
     * A new consumer begins at the oldest message. But one that reads the partitions that the topic had before this one
     * was added begins at 0, so that it gets a gap for what retention has deleted before it came.
     */
    private long startWithoutOffset(ConsumerKey consumer, Place place) {
        long first = place.log().status().firstOffset();
        TopicEntry topic = place.topic();
        return first > 0
                        && topic.partitionsOlderThan(place.partition().ref().partitionId()).stream()
                                .anyMatch(older -> mayHaveOffset(topic.spec(older), consumer))
                ? 0
                : first;
    }

    /** A partition that cannot tell must neither fail the poll of another one nor hide its gap. */
    private boolean mayHaveOffset(PartitionSpec partition, ConsumerKey consumer) {
        try {
            return offsets.get(partition, consumer).isPresent();
        } catch (KeptlogException e) {
            LOG.debug("A consumer's offset cannot be read: partition={}: {}", partition.ref(), e.reason());
            return true;
        }
    }

    /**
     * Messages that the reader has seen and that a recovery removed since; null if there are none. Their offsets may belong to other messages
     * by now. Known only for readers that remember an epoch or store their offset here.
     */
    @Nullable
    Gap takenBack(PollRequest request, Place place, long from) {
        if (request.start().kind() == PollStart.Kind.NEXT) {
            OptionalLong seen = offsets.takenBack(place.partition(), request.consumer());
            if (seen.isPresent() && seen.getAsLong() >= from) {
                return new Gap(from, seen.getAsLong() + 1, Gap.Reason.RECOVERY);
            }
        }
        Gap cut = request.epoch() == PollRequest.NO_EPOCH || !request.expectsOffset()
                ? null
                : place.log().cutSince(request.epoch(), from);
        return cut == null && request.start().kind() == PollStart.Kind.RESUME ? beyondTheEnd(from, place.log()) : cut;
    }

    /**
     * What is missing when a reader resumes beyond the end: recovery removed messages that it has seen, or they belonged to an earlier
     * incarnation. Their offsets will be given to other messages.
     */
    private static @Nullable Gap beyondTheEnd(long start, PartitionLog log) {
        long end = log.status().endOffset();
        return start > end ? new Gap(end, start, Gap.Reason.RECOVERY) : null;
    }

    /** Refuses a reader that would store its offset over that of another name, before it has read anything. */
    void requireOwnOffset(PollRequest request, Place place) {
        if (request.autoCommit() && request.consumer().name() != null) {
            var _ = offsets.get(place.partition(), request.consumer());
        }
    }

    private void commit(Place place, ConsumerKey consumer, long offset) {
        try {
            offsets.store(place.partition(), consumer, offset);
            strategies
                    .of(place.topic().options().consumerOffsetDurability())
                    .begin(offsets.syncTarget(place.partition()));
        } catch (KeptlogException e) {
            observer.autoCommitFailed();
            if (e.code() == ErrorCode.INVALID_IDENTIFIER || e.code() == ErrorCode.TOO_MANY_CONSUMER_OFFSETS) {
                // No later poll would store the offset either.
                throw e;
            }
            LOG.debug(
                    "Auto-commit failed: partition={} offset={}: {}",
                    place.partition().ref(),
                    offset,
                    e.reason());
        }
    }

    /**
     * Where a poll starts.
     *
     * @param value offset for OFFSET and RESUME, microseconds since the epoch for TIMESTAMP, for LAST the number of messages if it is more than
     *     one reply may have, otherwise unused; an unsigned 64-bit number
     */
    public record PollStart(Kind kind, long value) {
        /** Iggy's polling strategies. */
        public enum Kind {
            OFFSET,
            TIMESTAMP,
            FIRST,
            LAST,
            /** After the consumer's stored offset. */
            NEXT,
            /** At an offset, for a reader that has seen the message before it, which therefore must have existed. */
            RESUME
        }
    }
}
