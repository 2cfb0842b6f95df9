// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.ImmutableSet;
import com.google.common.graph.Traverser;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Routing;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the jobs of all messages in a stream that have an id or a key. An id that the server has made says when its message was
 * sent, so a few reads find the original. Only its dead letter topics are then scanned for copies, unless a copy may
 * have gone elsewhere. Messages have no index, so a key or any other id needs a scan. A scan begins with the most recent period
 * in all partitions, goes on with ever older ones, and returns a page whenever its time is over. In each partition, it
 * takes the newest messages of a period first. Thread-safe.
 */
public final class JobIdSearch {
    private static final int PAGE_MAX_MILLIS = 2_000;
    private static final int PAGE_MAX_JOBS = 100;

    /**
     * How far back each period of a scan reaches. One more period has all older messages. The first ones are short, so
     * that a busy partition does not delay the search for a message that was just sent to another.
     */
    private static final List<Duration> PERIODS = List.of(
            Duration.ofSeconds(2),
            Duration.ofSeconds(10),
            Duration.ofMinutes(1),
            Duration.ofMinutes(10),
            Duration.ofHours(3),
            Duration.ofDays(2),
            Duration.ofDays(14));

    /** The most by which the clocks of two brokers are assumed to differ, and a send to be delayed. */
    private static final Duration SKEW_MAX = Duration.ofMinutes(1);

    /** How far from the time in its id a message is looked for, in one attempt after another. */
    private static final List<Duration> HINT_DISTANCES =
            List.of(Duration.ofMillis(50), Duration.ofSeconds(2), SKEW_MAX);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final JobLookup lookup;
    private final InstantSource clock;

    public JobIdSearch(Catalog catalog, OpenLogs openLogs, JobLookup lookup, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lookup = lookup;
        this.clock = clock;
    }

    /** A partition that could not be read, so that it may have further jobs. */
    public record Unsearched(String topic, int partitionId, String reason) {}

    /**
     * @param jobs only those that this page has found
     * @param next null on the last page
     * @param complete whether this is the last page, and no page has left out a partition
     * @param searchedBackTo if further pages follow, all messages since this time have been searched. It is null while
     *     the first period is not finished
     */
    public record Page(
            List<FoundJob> jobs,
            @Nullable SearchCursor next,
            boolean complete,
            @Nullable Instant searchedBackTo,
            List<Unsearched> unsearched) {}

    /**
     * @param mayPoll the search leaves out all other topics
     * @param cursor null for the first page
     */
    public Page find(
            Identifier stream, MessageSearch wanted, Predicate<TopicEntry> mayPoll, @Nullable SearchCursor cursor) {
        Search search = prepare(stream, wanted, mayPoll);
        return LongComputation.run(() -> cursor != null ? search.scan(cursor) : search.begin());
    }

    /**
     * Looks only around the time in the id, so it finds no copy of the message and no task. The page has no cursor, and
     * is never complete.
     *
     * @param mayPoll the search leaves out all other topics
     */
    public Page findByHint(Identifier stream, MessageSearch id, Predicate<TopicEntry> mayPoll) {
        return LongComputation.run(prepare(stream, id, mayPoll)::hintOnly);
    }

    private Search prepare(Identifier stream, MessageSearch wanted, Predicate<TopicEntry> mayPoll) {
        StreamEntry searched = CatalogLookup.stream(catalog.state(), stream, CatalogLookup.Missing.SPECIFIC);
        List<Place> places = searched.topics().values().stream()
                .filter(topic -> !topic.groups().isEmpty() && mayPoll.test(topic))
                .sorted(Comparator.comparingInt(TopicEntry::id))
                .flatMap(topic -> topic.specs().stream().map(partition -> new Place(topic, partition)))
                .toList();
        lookup.requireUpgraded();
        return new Search(searched, wanted, places);
    }

    private record Place(TopicEntry topic, PartitionSpec partition) {
        int partitionId() {
            return partition.ref().partitionId();
        }

        Unsearched unsearched(String reason) {
            return new Unsearched(topic.name(), partitionId(), reason);
        }
    }

    private record Hit(Place place, long offset, long appendMicros) {}

    /** The work for one page. */
    private final class Search {
        private final StreamEntry stream;
        private final MessageSearch wanted;
        private final List<Place> places;
        private final List<FoundJob> jobs = new ArrayList<>();
        private final Map<PartitionSpec, Unsearched> unsearched = new LinkedHashMap<>();

        /** The partitions whose reads have failed. This page does not wait for them again. */
        private final Set<PartitionSpec> failed = new HashSet<>();

        /** The partition in which the time for the hint has run out; null if it has not. */
        private @Nullable Place hintEndedIn;

        Search(StreamEntry stream, MessageSearch wanted, List<Place> places) {
            this.stream = stream;
            this.wanted = wanted;
            this.places = places;
        }

        Page begin() {
            long nowMicros = Micros.now(clock);
            Hit hit = byHint(nowMicros);
            if (hit == null) {
                return scan(SearchCursor.first(nowMicros));
            }
            jobs.addAll(lookup.ofMessage(hit.place.topic, hit.place.partition, hit.offset));
            return scan(SearchCursor.forCopies(
                    nowMicros,
                    hit.appendMicros - micros(SKEW_MAX),
                    hit.place.topic.id(),
                    hit.place.partitionId(),
                    hit.offset,
                    jobs.isEmpty()
                            || (wanted.idText() != null && wanted.idText().hasMoreThanUuid())));
        }

        Page hintOnly() {
            Hit hit = byHint(Micros.now(clock));
            if (hintEndedIn != null) {
                unsearched.putIfAbsent(
                        hintEndedIn.partition,
                        hintEndedIn.unsearched(
                                "The search without a scan ran out of time here. Search again with a scan."));
            }
            return hit == null
                    ? new Page(List.of(), null, false, null, List.copyOf(unsearched.values()))
                    : new Page(
                            lookup.ofMessage(hit.place.topic, hit.place.partition, hit.offset),
                            null,
                            false,
                            null,
                            List.of());
        }

        /** Looks for the original message around the time in the id, and first in the topic to which the id points. */
        private @Nullable Hit byHint(long nowMicros) {
            UUID id = wanted.id();
            long madeMicros = id == null ? Long.MAX_VALUE : TimeUnit.MILLISECONDS.toMicros(TimedIds.millis(id));
            if (id == null || !TimedIds.hasTheForm(id) || madeMicros > nowMicros + micros(SKEW_MAX)) {
                return null;
            }
            List<Place> likeliestFirst = places.stream()
                    .sorted(Comparator.comparing(place -> !TimedIds.pointsToTopic(id, place.topic.id())))
                    .toList();
            // Waits for a place do not count, because other searches must not make the hint miss its message.
            long endNanos = Deadline.inMillis(PAGE_MAX_MILLIS).atNanos();
            BooleanSupplier isOver = () -> new Deadline(endNanos + LongComputation.waitedNanos()).passed();
            for (Duration distance : HINT_DISTANCES) {
                // With one clock, a message is appended after its id was made. So the first attempt looks only forward.
                long fromMicros =
                        distance.equals(HINT_DISTANCES.getFirst()) ? madeMicros : madeMicros - micros(distance);
                for (Place place : likeliestFirst) {
                    Hit hit = between(
                            place,
                            fromMicros,
                            madeMicros + micros(distance),
                            distance.equals(HINT_DISTANCES.getLast()),
                            isOver);
                    if (hit != null) {
                        return hit;
                    }
                    if (isOver.getAsBoolean()) {
                        hintEndedIn = place;
                        return null;
                    }
                }
            }
            return null;
        }

        private @Nullable Hit between(
                Place place, long fromMicros, long toMicros, boolean orCarried, BooleanSupplier isOver) {
            var hits = new ArrayList<Hit>();
            search(place, scan -> {
                long end = scan.offsetAt(toMicros, false);
                for (long at = scan.offsetAt(fromMicros, orCarried);
                        at < end && hits.isEmpty() && !isOver.getAsBoolean(); ) {
                    at = scan.visitSome(at, end, message -> {
                        if (wanted.isIdOf(message) && !isCopy(message, place.topic)) {
                            hits.add(new Hit(place, message.offset(), message.timestampMicros()));
                        }
                    });
                }
                return null;
            });
            return hits.isEmpty() ? null : hits.getFirst();
        }

        Page scan(SearchCursor start) {
            var enough = Deadline.inMillis(PAGE_MAX_MILLIS);
            Set<Integer> deadLetterTopics = deadLetterTopicsOf(start.originalTopicId());
            SearchCursor at = start;
            while (true) {
                for (Place place : places) {
                    SearchCursor here = at.in(place.topic.id(), place.partitionId());
                    if (here == null || !at.covers(deadLetterTopics.contains(place.topic.id()))) {
                        continue;
                    }
                    Long stop = search(place, scan -> scanPeriod(place, scan, here, enough));
                    if (stop != null || enough.passed()) {
                        return unfinishedPage(
                                widened(stop != null ? here.at(stop) : here.nextPartition(), deadLetterTopics));
                    }
                }
                at = widened(at, deadLetterTopics);
                if (isLastPeriod(at) && !at.needsOtherTopics()) {
                    return new Page(
                            jobs,
                            null,
                            !start.hasSkipped() && unsearched.isEmpty(),
                            null,
                            List.copyOf(unsearched.values()));
                }
                at = isLastPeriod(at) ? at.toOtherTopics() : at.nextPeriod();
            }
        }

        /**
         * Returns the topics to which the groups of a topic now send their dead letters, directly or through each
         * other.
         */
        private Set<Integer> deadLetterTopicsOf(int topicId) {
            return ImmutableSet.copyOf(Traverser.forGraph(this::targetsOf).breadthFirst(targetsOf(topicId)));
        }

        private List<Integer> targetsOf(int topicId) {
            return Stream.ofNullable(stream.topics().get(topicId))
                    .flatMap(topic -> topic.groups().values().stream())
                    .flatMap(group -> Stream.ofNullable(group.options().deadLetterTopic()))
                    .map(GroupOptions.DeadLetterTopic::topicId)
                    .toList();
        }

        private SearchCursor widened(SearchCursor cursor, Set<Integer> deadLetterTopics) {
            return jobs.stream().anyMatch(job -> mayHaveCopiesElsewhere(job, deadLetterTopics))
                    ? cursor.widened()
                    : cursor;
        }

        /**
         * Returns the offset below which the next page must go on, or null if the partition is finished for this period.
         */
        private @Nullable Long scanPeriod(Place place, MessageScan scan, SearchCursor cursor, Deadline enough) {
            if (scan.endsAtDamage()) {
                unsearched.put(
                        place.partition,
                        place.unsearched(
                                "The partition is damaged, and the messages behind the damage cannot be read."));
            }
            long end = Math.min(cursor.offset(), scan.offsetAt(periodEnd(cursor), false));
            var backwards = new BackwardScan(
                    scan,
                    scan.offsetAt(Math.max(periodStart(cursor), cursor.sinceMicros()), isLastPeriod(cursor)),
                    end,
                    wanted::matches,
                    damage -> unsearched.put(place.partition, place.unsearched(damage)));
            while (backwards.hasMore()) {
                for (long offset : backwards.next()) {
                    if (jobs.size() >= PAGE_MAX_JOBS) {
                        return offset + 1;
                    }
                    if (!cursor.hasReported(place.topic.id(), place.partitionId(), offset)) {
                        LongComputation.awaitTimeSlice();
                        jobs.addAll(lookup.ofMessage(place.topic, place.partition, offset));
                    }
                }
                if (backwards.hasMore() && enough.passed()) {
                    return backwards.searchedFrom();
                }
            }
            return null;
        }

        private Page unfinishedPage(SearchCursor next) {
            return new Page(
                    jobs,
                    unsearched.isEmpty() ? next : next.skipping(),
                    false,
                    next.period() == 0 || next.isAmongDeadLetterTopics()
                            ? null
                            : Instant.EPOCH.plus(periodEnd(next), ChronoUnit.MICROS),
                    List.copyOf(unsearched.values()));
        }

        /**
         * Runs a search in one partition. If the partition cannot be read, the page says so, and the others are still
         * searched.
         */
        private @Nullable Long search(Place place, Function<MessageScan, @Nullable Long> work) {
            LongComputation.awaitTimeSlice();
            try {
                return failed.contains(place.partition)
                        ? null
                        : work.apply(new MessageScan(
                                lookup.open(place.partition), () -> openLogs.carryLog(catalog, place.partition)));
            } catch (KeptlogException e) {
                failed.add(place.partition);
                unsearched.put(place.partition, place.unsearched(e.reason()));
                return null;
            }
        }
    }

    /**
     * A dead letter names its origin. A moved message has a recipient, as has a copy of SNS, whose id points to its own
     * topic.
     */
    private static boolean isCopy(RecordReader message, TopicEntry topic) {
        Routing routing = message.attributes().routing();
        return routing instanceof Routing.Origin
                || (routing != null
                        && !TimedIds.pointsToTopic(new UUID(message.idHigh(), message.idLow()), topic.id()));
    }

    private static boolean mayHaveCopiesElsewhere(FoundJob job, Set<Integer> deadLetterTopics) {
        JobStatus status = job.status();
        JobPage.Listed open = status.open();
        DeadLetterCopy copy = open == null ? null : open.copy();
        boolean mayHaveMoved = status.wasMoved()
                || (status.end() == JobEnd.FINISHED && job.group().claimed());
        return status.end() == JobEnd.HANDED_OVER
                || (copy != null && !deadLetterTopics.contains(copy.place().topicId()))
                || (mayHaveMoved && job.group().options().deadLetterTopic() == null);
    }

    private static long periodStart(SearchCursor cursor) {
        return cursor.period() < PERIODS.size() ? cursor.beganMicros() - micros(PERIODS.get(cursor.period())) : 0;
    }

    private static long periodEnd(SearchCursor cursor) {
        return cursor.period() == 0
                ? Long.MAX_VALUE
                : cursor.beganMicros() - micros(PERIODS.get(Math.min(cursor.period(), PERIODS.size()) - 1));
    }

    private static boolean isLastPeriod(SearchCursor cursor) {
        return periodStart(cursor) <= cursor.sinceMicros();
    }

    private static long micros(Duration duration) {
        return TimeUnit.MICROSECONDS.convert(duration);
    }
}
