// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.cache.CacheBuilder;
import com.google.common.collect.ImmutableSet;
import com.google.common.graph.Traverser;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.FoundLabels;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.LabelPage;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.OriginalSearch.Original;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the jobs of all messages in a stream that have a given id or key. Messages have no index, so a search has up to
 * two steps. Thread-safe.
 *
 * <p>First, if the server made the id, the id says when its message was sent. An {@link OriginalSearch} then finds
 * the original message with a few reads. The same holds for a UUID of version 7, except that its message may have
 * arrived much later, which a {@link StraySearch} covers.
 *
 * <p>Second, a <i>scan</i> reads messages from the newest to the oldest. It divides the past into periods, and finishes
 * one period in all partitions before it begins the next. It returns a page with a cursor whenever its time is over. If
 * the original was found, the scan looks for its copies, and reads only its dead letter topics unless a copy may have
 * gone elsewhere. Otherwise it reads all topics.
 *
 * <p>A copy may have gone elsewhere if a job was handed over, if a job has ended and may have been a dead letter, if a
 * job's copy is not in a present dead letter topic, or if the scan finds a copy that no unfinished job has. The scan
 * also reads all topics if no group has the message, or if the message was sent to a dead letter topic.
 */
public final class JobIdSearch {
    private static final int PAGE_MAX_MILLIS = 2_000;
    private static final int PAGE_MAX_JOBS = 100;
    private static final int REMEMBERED_PARTITIONS_MAX = 2_000;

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

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final JobLookup lookup;
    private final InstantSource clock;
    private final PartitionQuestions.OpenCalls openCalls = new PartitionQuestions.OpenCalls();

    /** By the incarnations of their partitions. Each starts afresh after a day, because its blocks only grow. */
    private final Map<Long, StrayIds> strays = CacheBuilder.newBuilder()
            .maximumSize(REMEMBERED_PARTITIONS_MAX)
            .expireAfterWrite(Duration.ofDays(1))
            .<Long, StrayIds>build()
            .asMap();

    public JobIdSearch(Catalog catalog, OpenLogs openLogs, JobLookup lookup, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lookup = lookup;
        this.clock = clock;
    }

    /** A partition that could not be searched completely. It may have jobs that the search has not found. */
    public record Unsearched(String topic, int partitionId, String reason) {}

    /**
     * @param jobs only those that this page has found
     * @param next null on the last page
     * @param complete whether this is the last page, and every page could search all its partitions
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
        return LongComputation.run(() -> cursor != null ? search.scan(cursor) : search.firstPage());
    }

    /**
     * Looks only for the original message, by the time in its id. So it finds neither copies nor messages whose
     * task has this id. The page has no cursor, and is never marked as complete.
     *
     * @param mayPoll the search leaves out all other topics
     */
    public Page findWithoutScan(Identifier stream, MessageSearch id, Predicate<TopicEntry> mayPoll) {
        return LongComputation.run(prepare(stream, id, mayPoll)::withoutScan);
    }

    private Search prepare(Identifier stream, MessageSearch wanted, Predicate<TopicEntry> mayPoll) {
        StreamEntry searched = CatalogLookup.stream(catalog.state(), stream, CatalogLookup.Missing.SPECIFIC);
        List<TopicPartition> partitions = searched.topics().values().stream()
                .filter(topic -> !topic.groups().isEmpty() && mayPoll.test(topic))
                .sorted(Comparator.comparingInt(TopicEntry::id))
                .flatMap(topic -> topic.specs().stream().map(partition -> new TopicPartition(topic, partition)))
                .toList();
        return new Search(searched, wanted, partitions);
    }

    /** Looks for the original messages of many ids in one topic. Call it inside a {@link LongComputation}. */
    OriginalSearch.Result findOriginals(TopicEntry topic, Collection<UUID> ids) {
        return findOriginals(
                topic.specs().stream()
                        .map(partition -> new TopicPartition(topic, partition))
                        .toList(),
                ids,
                Micros.now(clock));
    }

    private OriginalSearch.Result findOriginals(List<TopicPartition> partitions, Collection<UUID> ids, long nowMicros) {
        OriginalSearch.Result near;
        try (var questions = new PartitionQuestions(openCalls, isRemote(partitions))) {
            near = new OriginalSearch(ids, nowMicros, questions, this::open, this::findLabels).run(partitions);
        }
        List<UUID> ofSenders = ids.stream()
                .filter(id -> TimedIds.isOfSender(id.getMostSignificantBits()) && TimedIds.hasTime(id))
                .filter(id -> !near.found().containsKey(id))
                .toList();
        if (ofSenders.isEmpty()) {
            return near;
        }
        try (var questions = new PartitionQuestions(openCalls, isRemote(partitions))) {
            return near.and(new StraySearch(ofSenders, questions, new StraySources())
                    .run(partitions.stream()
                            .filter(where -> !near.hasFailed(where))
                            .toList()));
        }
    }

    private final class StraySources implements StraySearch.Sources {
        @Override
        public MessageScan messages(TopicPartition where) {
            return open(where);
        }

        @Override
        public LabelPage labels(TopicPartition where, ClaimCall.ReadLabels call) {
            Map<Long, JobLabel> labels = new HashMap<>();
            long next = call.toOffset();
            for (GroupEntry group : groupsWithLabels(where, call.fromOffset())) {
                LabelPage ofGroup = lookup.call(where.partition(), group, call);
                labels.putAll(ofGroup.byOffset());
                next = Math.min(next, ofGroup.nextOffset());
            }
            return new LabelPage(labels, next);
        }

        @Override
        public StrayIds strays(PartitionSpec partition) {
            return strays.computeIfAbsent(partition.incarnation(), first -> new StrayIds());
        }
    }

    /** Returns the groups that have results in this partition, unless retention has deleted nothing from this offset on. */
    private List<GroupEntry> groupsWithLabels(TopicPartition where, long fromOffset) {
        var logs = where.topic().partitions().get(where.partitionId()).resultLogs();
        if (logs.isEmpty()
                || !catalog.uses(Format.BEGUN_JOBS)
                || lookup.open(where.partition()).status().firstOffset() <= fromOffset) {
            return List.of();
        }
        return logs.stream()
                .map(log -> Objects.requireNonNull(where.topic().groups().get(log.groupId())))
                .toList();
    }

    private FoundLabels findLabels(TopicPartition where, ClaimCall.FindLabels call) {
        Map<Long, JobLabel> labels = new HashMap<>();
        boolean complete = true;
        for (GroupEntry group : groupsWithLabels(where, 0)) {
            FoundLabels ofGroup = lookup.call(where.partition(), group, call);
            labels.putAll(ofGroup.byOffset());
            complete &= ofGroup.complete();
        }
        return new FoundLabels(labels, complete);
    }

    /** Returns whether the partitions may be on other machines. */
    private boolean isRemote(List<TopicPartition> partitions) {
        return partitions.stream()
                .flatMap(where -> Stream.ofNullable(openLogs.findNow(where.partition())))
                .limit(1)
                .anyMatch(PartitionLog::appendsRemotely);
    }

    private MessageScan open(TopicPartition where) {
        return new MessageScan(lookup.open(where.partition()), () -> openLogs.carryLog(catalog, where.partition()));
    }

    /** The state of a search while it builds one page. */
    private final class Search {
        private final StreamEntry stream;
        private final MessageSearch wanted;
        private final List<TopicPartition> partitions;
        private final List<FoundJob> jobs = new ArrayList<>();
        private final Map<PartitionSpec, Unsearched> unsearched = new LinkedHashMap<>();

        /** The partitions whose reads have failed. This page does not wait for them again. */
        private final Set<PartitionSpec> failed = new HashSet<>();

        /** The partitions that {@link #leaveOutSilent} has asked. */
        private final Set<PartitionSpec> contacted = new HashSet<>();

        /** A partition that the search for the original had no time to finish; null if there is none. */
        private @Nullable TopicPartition timedOutIn;

        Search(StreamEntry stream, MessageSearch wanted, List<TopicPartition> partitions) {
            this.stream = stream;
            this.wanted = wanted;
            this.partitions = partitions;
        }

        Page firstPage() {
            long nowMicros = Micros.now(clock);
            Original original = findOriginal(nowMicros);
            if (original == null) {
                return scan(SearchCursor.first(nowMicros));
            }
            // The scan must read all topics if the original is no group's job, or if the text may be the id of a task.
            // It must also do so for a message that was sent straight to a dead letter topic, because a move task may
            // have copied it to any queue. Only the group that moved it knows that, and it may have been deleted.
            jobs.addAll(
                    lookup.ofMessage(original.where().topic(), original.where().partition(), original.offset()));
            // A sender may have given its own id to other messages too, in any topic and at any time.
            boolean isSenders =
                    TimedIds.isOfSender(Objects.requireNonNull(wanted.id()).getMostSignificantBits());
            return scan(SearchCursor.forCopies(
                    nowMicros,
                    isSenders ? 0 : original.appendMicros() - micros(OriginalSearch.SKEW_MAX),
                    original.where().topic().id(),
                    original.where().partitionId(),
                    original.offset(),
                    isSenders
                            || jobs.isEmpty()
                            || isDeadLetterTopic(original.where().topic().id())
                            || (wanted.idText() != null && wanted.idText().hasMoreThanUuid())));
        }

        Page withoutScan() {
            Original original = findOriginal(Micros.now(clock));
            if (timedOutIn != null) {
                unsearched.putIfAbsent(
                        timedOutIn.partition(),
                        timedOutIn.unsearched(
                                "The search without a scan ran out of time here. Search again with a scan."));
            }
            return original == null
                    ? new Page(List.of(), null, false, null, List.copyOf(unsearched.values()))
                    : new Page(
                            lookup.ofMessage(
                                    original.where().topic(), original.where().partition(), original.offset()),
                            null,
                            false,
                            null,
                            List.of());
        }

        /** Looks for the original message around the time in the id, and returns null if it finds none. */
        private @Nullable Original findOriginal(long nowMicros) {
            UUID id = wanted.id();
            if (id == null) {
                return null;
            }
            OriginalSearch.Result result = findOriginals(partitions, List.of(id), nowMicros);
            result.failures().forEach(failure -> fail(failure.where(), failure.error()));
            timedOutIn = result.timedOutIn();
            return result.found().get(id);
        }

        /**
         * Asks these partitions all at once whether they answer, so that a scan waits only once for the silent ones.
         *
         * @return the time that it has waited, in nanoseconds
         */
        private long leaveOutSilent(List<TopicPartition> covered) {
            if (!isRemote(partitions)) {
                return 0;
            }
            try (var questions = new PartitionQuestions(openCalls, true)) {
                covered.stream()
                        .filter(where -> !failed.contains(where.partition()) && contacted.add(where.partition()))
                        .forEach(where -> questions.add(
                                where.partition(),
                                0,
                                () -> lookup.open(where.partition()).status().visibleEnd(),
                                end -> readPartition(where, end)));
                boolean more = true;
                while (more) {
                    more = questions.handleNext();
                }
                return questions.waitedNanos();
            }
        }

        /** Scans from the cursor until all periods are done, the page is full, or its time is over. */
        Page scan(SearchCursor start) {
            var pageEnd = Deadline.inMillis(PAGE_MAX_MILLIS);
            Set<Integer> deadLetterTopics = deadLetterTopicsOf(start.originalTopicId());
            SearchCursor at = start;
            while (true) {
                SearchCursor period = at;
                List<TopicPartition> covered = partitions.stream()
                        .filter(where -> period.covers(
                                deadLetterTopics.contains(where.topic().id())))
                        .toList();
                pageEnd = new Deadline(pageEnd.atNanos() + leaveOutSilent(covered));
                Deadline end = pageEnd;
                for (TopicPartition where : covered) {
                    SearchCursor here = at.inPartition(where.topic().id(), where.partitionId());
                    // An earlier page has done this partition for this period.
                    if (here == null) {
                        continue;
                    }
                    Long stop = readPartition(where, () -> scanPeriod(where, open(where), here, end));
                    // The page ends here. The next one continues inside this partition, or with the next partition.
                    if (stop != null || pageEnd.passed()) {
                        return unfinishedPage(withOtherTopicsIfNeeded(
                                stop != null ? here.withOffset(stop) : here.nextPartition(), deadLetterTopics));
                    }
                }
                at = withOtherTopicsIfNeeded(at, deadLetterTopics);
                if (isLastPeriod(at) && !at.needsOtherTopics()) {
                    return new Page(
                            jobs,
                            null,
                            !start.hasUnsearched() && unsearched.isEmpty(),
                            null,
                            List.copyOf(unsearched.values()));
                }
                // After the oldest period of the dead letter topics, start again with the newest period of the others.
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

        private boolean isDeadLetterTopic(int topicId) {
            return stream.topics().keySet().stream()
                    .anyMatch(source -> targetsOf(source).contains(topicId));
        }

        private List<Integer> targetsOf(int topicId) {
            return Stream.ofNullable(stream.topics().get(topicId))
                    .flatMap(topic -> topic.groups().values().stream())
                    .flatMap(group -> Stream.ofNullable(group.options().deadLetterTopic()))
                    .map(GroupOptions.DeadLetterTopic::topicId)
                    .toList();
        }

        /** Extends the scan beyond the dead letter topics if one of this page's jobs may have a copy elsewhere. */
        private SearchCursor withOtherTopicsIfNeeded(SearchCursor cursor, Set<Integer> deadLetterTopics) {
            return jobs.stream()
                            .anyMatch(job -> mayHaveCopiesElsewhere(job, deadLetterTopics)
                                    || (deadLetterTopics.contains(job.topic().id()) && !isPresentLetter(job)))
                    ? cursor.withOtherTopics()
                    : cursor;
        }

        /**
         * Returns whether an unfinished job of this page has this one's message as its copy. A move task may have taken
         * any other copy, and after a reset or lost offsets neither of the two jobs shows that.
         */
        private boolean isPresentLetter(FoundJob letter) {
            var copy = new DeadLetterCopy(
                    new DeadLetterCopy.Partition(
                            letter.topic().id(),
                            letter.partitionId(),
                            letter.partition().incarnation()),
                    letter.offset());
            return jobs.stream()
                    .flatMap(job -> Stream.ofNullable(job.status().open()))
                    .anyMatch(open -> copy.isSameAs(open.copy()));
        }

        /**
         * Scans one partition for one period, and adds the jobs that it finds to the page.
         *
         * @return the offset below which the next page must continue, or null if the partition is done for this period
         */
        private @Nullable Long scanPeriod(
                TopicPartition where, MessageScan scan, SearchCursor cursor, Deadline pageEnd) {
            if (scan.endsAtDamage()) {
                unsearched.put(
                        where.partition(),
                        where.unsearched(
                                "The partition is damaged, and the messages behind the damage cannot be read."));
            }
            long end = Math.min(cursor.offset(), scan.offsetAt(periodEnd(cursor), false));
            var backwards = new BackwardScan(
                    scan,
                    scan.offsetAt(Math.max(periodStart(cursor), cursor.sinceMicros()), isLastPeriod(cursor)),
                    end,
                    wanted::matches,
                    damage -> unsearched.put(where.partition(), where.unsearched(damage)));
            while (backwards.hasMore()) {
                for (long offset : backwards.next()) {
                    if (jobs.size() >= PAGE_MAX_JOBS) {
                        return offset + 1;
                    }
                    if (!cursor.isOriginal(where.topic().id(), where.partitionId(), offset)) {
                        LongComputation.awaitTimeSlice();
                        jobs.addAll(lookup.ofMessage(where.topic(), where.partition(), offset));
                    }
                }
                if (backwards.hasMore() && pageEnd.passed()) {
                    return backwards.searchedFrom();
                }
            }
            return null;
        }

        private Page unfinishedPage(SearchCursor next) {
            return new Page(
                    jobs,
                    unsearched.isEmpty() ? next : next.withUnsearched(),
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
        private @Nullable Long readPartition(TopicPartition where, Supplier<@Nullable Long> work) {
            LongComputation.awaitTimeSlice();
            try {
                return failed.contains(where.partition()) ? null : work.get();
            } catch (KeptlogException e) {
                fail(where, e);
                return null;
            }
        }

        private void fail(TopicPartition where, KeptlogException error) {
            failed.add(where.partition());
            unsearched.put(where.partition(), where.unsearched(error.reason()));
        }
    }

    /** Returns whether a job may have a copy outside these dead letter topics. */
    private static boolean mayHaveCopiesElsewhere(FoundJob job, Set<Integer> deadLetterTopics) {
        JobStatus status = job.status();
        JobPage.Listed open = status.open();
        DeadLetterCopy copy = open == null ? null : open.copy();
        boolean mayHaveMoved = status.wasMoved()
                || (status.end() == JobEnd.FINISHED && job.group().claimed());
        // The job was handed to another queue, or its known copy is in another topic, or it has ended and may have
        // been a dead letter. An ended job does not remember its copy, and its group may have had another dead letter
        // topic then.
        return status.end() == JobEnd.HANDED_OVER
                || (copy != null && !deadLetterTopics.contains(copy.place().topicId()))
                || mayHaveMoved;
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
