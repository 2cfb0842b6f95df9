// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.read.EventCursor.Position;
import io.keptlog.service.read.EventPage.Part;
import io.keptlog.service.read.EventPage.PartitionGap;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Moves one reader's cursor through the partitions of a topic, and finds its gaps. A read that fails leaves the cursor where it was. For one thread,
 * except for {@link #wake}.
 */
public final class TopicReader implements AutoCloseable {
    /** No log tells of partitions that are added, so a sleeping reader looks at the catalog this often. */
    private static final long CATALOG_CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Catalog catalog;
    private final Function<PartitionSpec, PartitionLog> logs;
    private final ServiceObserver observer;
    private final @Nullable Integer only;
    private final Visibility visibility;
    private TopicEntry topic;
    private EventCursor cursor;
    private @Nullable TopicWatch watch;

    /** @param only the one partition to read; null for all */
    TopicReader(
            Catalog catalog,
            Function<PartitionSpec, PartitionLog> logs,
            ServiceObserver observer,
            TopicEntry topic,
            EventCursor cursor,
            @Nullable Integer only,
            Visibility visibility) {
        this.catalog = catalog;
        this.logs = logs;
        this.observer = observer;
        this.topic = topic;
        this.cursor = cursor;
        this.only = only;
        this.visibility = visibility;
    }

    /** @throws KeptlogException PARTITION_NOT_FOUND; BAD_REQUEST: they are too many for one cursor */
    static List<PartitionSpec> partitions(TopicEntry topic, @Nullable Integer only) {
        if (only != null) {
            return List.of(CatalogLookup.partition(topic, only));
        }
        if (topic.partitions().size() > EventCursor.PARTITIONS_MAX) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A cursor covers at most " + EventCursor.PARTITIONS_MAX + " partitions, and this topic has "
                            + topic.partitions().size() + ". Read each of them with partition_id.",
                    "partition_id");
        }
        return topic.specs();
    }

    /** Admits this reader as one that waits. From now on it can sleep, and reads only partitions that have changed. */
    void follow(WaitingClients readers, int userId) {
        watch = new TopicWatch(readers, userId, partitions(topic, only).size());
    }

    public String cursor() {
        return cursor.encode();
    }

    /** The next events, which the caller must close. If there are none, the next append ends the next {@link #sleep}. */
    public EventPage next(int limit, long maxBytes) {
        try {
            return read(catalog.state(), limit, maxBytes);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_NOT_FOUND) {
                throw e;
            }
            // A log may have been purged since it was looked up: try its successor.
            if (watch != null) {
                watch.forget();
            }
            return read(catalog.latest(), limit, maxBytes);
        }
    }

    private EventPage read(CatalogState state, int limit, long maxBytes) {
        adopt(state);
        if (cursor.positions().entrySet().stream().anyMatch(this::isElsewhere)) {
            // The cursor may come from a broker that has heard of a change first.
            adopt(catalog.latest());
        }
        var read = new PageBuilder(limit, maxBytes);
        boolean done = false;
        try {
            read.all(partitions(topic, only));
            done = true;
        } finally {
            if (!done) {
                read.parts.forEach(part -> part.slice().close());
            }
        }
        cursor = new EventCursor(
                cursor.topicMark(), cursor.wholeTopic(), read.firstPartition, read.positions, cursor.notBeforeMicros());
        observer.polled(limit - read.eventsLeft);
        return new EventPage(read.parts, read.gaps, cursor.encode());
    }

    private void adopt(CatalogState state) {
        TopicEntry now = state.findTopic(topic.streamId(), topic.id());
        if (now == null) {
            throw new KeptlogException(ErrorCode.NOT_FOUND, "The topic was deleted.", "topic_id");
        }
        if (watch != null && !now.partitions().equals(topic.partitions())) {
            watch.forget();
        }
        topic = now;
    }

    private boolean isElsewhere(Map.Entry<Integer, Position> position) {
        return isWanted(position.getKey())
                && (position.getKey() >= topic.partitions().size()
                        || !position.getValue().isIn(CatalogLookup.partition(topic, position.getKey())));
    }

    private boolean isWanted(int partition) {
        return only == null || only == partition;
    }

    /** One page while it is collected. */
    private final class PageBuilder {
        final SortedMap<Integer, Position> positions = new TreeMap<>(cursor.positions());
        final List<Part> parts = new ArrayList<>();
        final List<PartitionGap> gaps = new ArrayList<>();
        int firstPartition = cursor.firstPartition();
        int eventsLeft;
        long bytesLeft;

        PageBuilder(int limit, long maxBytes) {
            eventsLeft = limit;
            bytesLeft = maxBytes;
        }

        void all(List<PartitionSpec> partitions) {
            if (only == null) {
                SortedMap<Integer, Position> deleted = positions.tailMap(partitions.size());
                deleted.forEach(
                        (id, at) -> gaps.add(new PartitionGap(id, at.offset(), 0, PartitionGap.PARTITION_DELETED)));
                deleted.clear();
            }
            for (int i = 0; i < partitions.size() && eventsLeft > 0 && bytesLeft > 0; i++) {
                PartitionSpec partition = partitions.get((cursor.firstPartition() + i) % partitions.size());
                if ((watch == null || watch.mayHaveNews(partition.ref().partitionId())) && !tryOne(partition)) {
                    return;
                }
            }
        }

        /** Returns false if the page must end before this partition, because it may hold the very memory that the read lacks. */
        private boolean tryOne(PartitionSpec partition) {
            int gapsBefore = gaps.size();
            try {
                one(partition);
                return true;
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.SERVER_BUSY || parts.isEmpty()) {
                    throw e;
                }
                gaps.subList(gapsBefore, gaps.size()).clear();
                if (watch != null) {
                    watch.hasMore(partition.ref().partitionId());
                }
                return false;
            }
        }

        private void one(PartitionSpec partition) {
            int id = partition.ref().partitionId();
            Position at = positions.getOrDefault(id, Position.startOf(partition));
            if (!at.isIn(partition)) {
                gaps.add(new PartitionGap(id, at.offset(), 0, PartitionGap.PURGE));
                at = Position.startOf(partition);
            }
            PartitionLog log = logs.apply(partition);
            if (watch != null) {
                watch.beforeRead(id, log.watch(visibility));
            }
            long from = at.offset();
            Slice slice = log.read(from, eventsLeft, bytesLeft, visibility);
            // In a cluster, the question for a cut is a call to the owner, so it is only asked in a new epoch.
            if (at.epoch() != Position.NO_EPOCH && at.epoch() != slice.epoch()) {
                slice.close();
                Gap cut = log.cutSince(at.epoch(), from);
                if (cut != null) {
                    gaps.add(new PartitionGap(id, cut));
                    from = cut.fromOffset();
                }
                slice = log.read(from, eventsLeft, bytesLeft, visibility);
            }
            Gap missed = slice.gap();
            if (isTooEarly(slice)) {
                slice.close();
                if (missed != null) {
                    gaps.add(new PartitionGap(id, missed));
                }
                from = log.offsetAt(cursor.notBeforeMicros(), visibility);
                slice = log.read(from, eventsLeft, bytesLeft, visibility);
                if (isTooEarly(slice)) {
                    // These have arrived since the search, and the next read skips them.
                    slice.close();
                    if (watch != null) {
                        watch.hasMore(id);
                    }
                    positions.put(id, new Position(at.incarnation(), slice.epoch(), from));
                    return;
                }
                missed = slice.gap();
            }
            take(id, slice);
            long next = Math.max(missed == null ? from : missed.toOffset(), slice.nextOffset());
            if (missed != null) {
                gaps.add(new PartitionGap(id, missed));
            } else if (from > slice.endOffset()) {
                next = notBeyondTheEnd(id, from, log.status());
            }
            if (watch != null && next < slice.endOffset()) {
                watch.hasMore(id);
            }
            positions.put(id, new Position(at.incarnation(), slice.epoch(), next));
        }

        private boolean isTooEarly(Slice slice) {
            return slice.count() > 0 && slice.runs().getFirst().appendTimeMicros() < cursor.notBeforeMicros();
        }

        private void take(int id, Slice slice) {
            if (slice.count() == 0) {
                slice.close();
                return;
            }
            var part = new Part(id, slice);
            parts.add(part);
            eventsLeft -= slice.count();
            bytesLeft -= part.storedBytes();
            if (only == null) {
                firstPartition = (id + 1) % topic.partitions().size();
            }
        }

        /** After a restore, a log can end before events that the reader has seen. Their offsets will be given to others. */
        private long notBeyondTheEnd(int id, long offset, LogStatus status) {
            if (status.state() != LogStatus.State.OPEN || offset <= status.endOffset()) {
                return offset;
            }
            gaps.add(new PartitionGap(id, new Gap(status.endOffset(), offset, Gap.Reason.RECOVERY)));
            return status.endOffset();
        }
    }

    /** Sleeps until there may be more to read, at most this long. */
    public void sleep(long nanos) {
        var deadline = Deadline.inNanos(nanos);
        boolean woken = false;
        while (!woken && !deadline.passed() && topic.equals(catalog.state().findTopic(topic.streamId(), topic.id()))) {
            woken = following().sleep(Math.min(deadline.remainingNanos(), CATALOG_CHECK_NANOS));
        }
    }

    public void wake() {
        following().wake();
    }

    public boolean isStopping() {
        return following().isStopping();
    }

    private TopicWatch following() {
        return Objects.requireNonNull(watch, "the reader does not follow its topic");
    }

    @Override
    public void close() {
        if (watch != null) {
            watch.close();
        }
    }
}
