// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.read.EventCursor.Position;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the events of all partitions of a topic, from a cursor or a time. Thread-safe. */
public final class EventReadService {
    private static final Logger LOG = LoggerFactory.getLogger(EventReadService.class);
    /** Also for all pages of one read together. */
    private static final long PAGE_MAX_BYTES = 16L << 20;
    /** A read that has this much begins no further page. */
    private static final long NEXT_PAGES_BYTES = 4L << 20;
    /** Nor does one that pins this much: it would take the partition's share of memory, and then wait for itself. */
    private static final long NEXT_PAGES_HEAP_BYTES = 1L << 20;

    private static final int PAGES_MAX = 64;

    private final Catalog catalog;
    private final WaitingClients readers;
    private final ServiceObserver observer;
    private final InstantSource clock;
    private final Function<PartitionSpec, PartitionLog> logs;

    /** @param openTimeout how long a read waits for a partition that is being created */
    public EventReadService(
            Catalog catalog,
            OpenLogs openLogs,
            WaitingClients readers,
            ServiceObserver observer,
            InstantSource clock,
            Duration openTimeout) {
        this.catalog = catalog;
        this.readers = readers;
        this.observer = observer;
        this.clock = clock;
        this.logs =
                partition -> openLogs.require(partition, Deadline.in(openTimeout), ErrorCode.PARTITION_READ_TIMEOUT);
    }

    /** Where a reader without a cursor begins. */
    public sealed interface From {
        record First() implements From {}

        record Now() implements From {}

        record Time(Instant time) implements From {}

        record Ago(Duration duration) implements From {}
    }

    /**
     * @param partitionId unsigned 32-bit number; null for all partitions, or for the one of the cursor
     * @param cursor takes precedence over {@code from}
     * @param limit events in a page
     */
    public record ReadRequest(
            Identifier stream,
            Identifier topic,
            @Nullable Long partitionId,
            From from,
            @Nullable String cursor,
            int limit,
            Visibility visibility) {}

    /**
     * Reads one page. If there is nothing, waits until there is something, the time is over, or the server stops.
     *
     * @param sleepWrapper runs each wait. Afterwards it throws if the caller may no longer read here
     */
    public EventPage read(ReadRequest request, Duration wait, int userId, Consumer<Runnable> sleepWrapper) {
        return readPages(request, 1, wait, userId, sleepWrapper).getFirst();
    }

    /** The same, followed by the next pages for as long as they are full, and small together. The caller must close each. */
    public List<EventPage> readPages(
            ReadRequest request, int maxPages, Duration wait, int userId, Consumer<Runnable> sleepWrapper) {
        var deadline = Deadline.in(wait);
        try (TopicReader reader = reader(request)) {
            EventPage page = reader.next(request.limit(), PAGE_MAX_BYTES);
            if (page.isEmpty() && !wait.isZero() && request.limit() > 0) {
                reader.follow(readers, userId);
                page = reader.next(request.limit(), PAGE_MAX_BYTES);
                while (page.isEmpty() && !deadline.passed() && !reader.isStopping()) {
                    sleepWrapper.accept(() -> reader.sleep(deadline.remainingNanos()));
                    page = reader.next(request.limit(), PAGE_MAX_BYTES);
                }
            }
            return maxPages <= 1 ? List.of(page) : withNextPages(page, reader, request.limit(), maxPages);
        }
    }

    private static List<EventPage> withNextPages(EventPage first, TopicReader reader, int limit, int maxPages) {
        List<EventPage> pages = new ArrayList<>(List.of(first));
        long bytes = first.storedBytes();
        long heapBytes = first.pinnedHeapBytes();
        try {
            while (pages.size() < Math.min(maxPages, PAGES_MAX)
                    && bytes < NEXT_PAGES_BYTES
                    && heapBytes < NEXT_PAGES_HEAP_BYTES
                    && pages.getLast().count() == limit) {
                EventPage page = reader.next(limit, PAGE_MAX_BYTES - bytes);
                if (page.isEmpty()) {
                    break;
                }
                pages.add(page);
                bytes += page.storedBytes();
                heapBytes += page.pinnedHeapBytes();
            }
        } catch (KeptlogException e) {
            LOG.debug("A reply ends early; its reader meets the cause with its next read: {}", e.reason());
        } catch (RuntimeException | Error e) {
            pages.forEach(EventPage::close);
            throw e;
        }
        return pages;
    }

    /** Opens a reader that follows the topic, which the caller must close. */
    public TopicReader follow(ReadRequest request, int userId) {
        TopicReader reader = reader(request);
        reader.follow(readers, userId);
        return reader;
    }

    /**
     * One event, in a slice that the caller must close.
     *
     * @throws KeptlogException NOT_FOUND
     */
    public Slice one(Identifier stream, Identifier topic, long partitionId, long offset, Visibility visibility) {
        PartitionSpec partition = CatalogLookup.partition(catalog.state(), stream, topic, partitionId, Missing.PLAIN);
        Slice slice = logs.apply(partition).read(offset < 0 ? Long.MAX_VALUE : offset, 1, 1, visibility);
        if (slice.count() == 1 && slice.startOffset() == offset) {
            observer.polled(1);
            return slice;
        }
        slice.close();
        Slice.Gap gap = slice.gap();
        throw new KeptlogException(
                ErrorCode.NOT_FOUND,
                "Partition " + partitionId + " has no event at offset " + Long.toUnsignedString(offset)
                        + (gap == null
                                ? "; the next one gets offset " + slice.endOffset()
                                : " any more, because of " + gap.reason().wireName())
                        + ".",
                "offset");
    }

    private TopicReader reader(ReadRequest request) {
        TopicEntry topic = CatalogLookup.topic(catalog.state(), request.stream(), request.topic(), Missing.PLAIN);
        Integer named = request.partitionId() == null
                ? null
                : Integer.valueOf(CatalogLookup.partition(topic, request.partitionId())
                        .ref()
                        .partitionId());
        EventCursor cursor =
                request.cursor() == null ? start(topic, named, request) : resumed(topic, named, request.cursor());
        Integer only = cursor.wholeTopic() ? named : cursor.positions().firstKey();
        return new TopicReader(catalog, logs, observer, topic, cursor, only, request.visibility());
    }

    private static EventCursor resumed(TopicEntry topic, @Nullable Integer named, String text) {
        EventCursor cursor = EventCursor.decode(text);
        if (cursor.topicMark() != EventCursor.markOf(topic)) {
            throw EventCursor.invalid(
                    "The cursor belongs to another topic, or to a deleted one of the same name. Start again without it.");
        }
        if (named == null) {
            return cursor;
        }
        if (!cursor.wholeTopic() && !cursor.positions().containsKey(named)) {
            throw EventCursor.invalid(
                    "The cursor belongs to partition " + cursor.positions().firstKey() + ", not " + named + ".");
        }
        if (named < EventCursor.PARTITIONS_MAX || !cursor.wholeTopic()) {
            return cursor;
        }
        // A cursor of the whole topic has no room for this partition, which was added after it.
        var start = new TreeMap<>(Map.of(named, Position.startOf(CatalogLookup.partition(topic, named))));
        return new EventCursor(cursor.topicMark(), false, 0, start, cursor.notBeforeMicros());
    }

    private EventCursor start(TopicEntry topic, @Nullable Integer named, ReadRequest request) {
        var positions = new TreeMap<Integer, Position>();
        Instant now = clock.instant();
        for (PartitionSpec partition : TopicReader.partitions(topic, named)) {
            PartitionLog log = logs.apply(partition);
            LogStatus status = log.status();
            long offset = switch (request.from()) {
                case From.First ignored -> status.firstOffset();
                case From.Now ignored ->
                    request.visibility() == Visibility.PERSISTED
                            ? Math.min(status.visibleEnd(), status.persistedEnd())
                            : status.visibleEnd();
                case From.Time at -> log.offsetAt(micros(at.time()), request.visibility());
                case From.Ago ago -> log.offsetAt(micros(now.minus(ago.duration())), request.visibility());
            };
            positions.put(
                    partition.ref().partitionId(), new Position((int) partition.incarnation(), status.epoch(), offset));
        }
        long notBefore = request.from() instanceof From.Time at && at.time().isAfter(now) ? micros(at.time()) : 0;
        return new EventCursor(EventCursor.markOf(topic), named == null, 0, positions, notBefore);
    }

    private static long micros(Instant time) {
        return Math.max(0, TimeUnit.MICROSECONDS.convert(Duration.between(Instant.EPOCH, time)));
    }
}
