// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.EndedOffsets;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Lists the finished jobs of a group, beginning with the newest message of all its partitions. A job is listed only
 * while its message is still in the log, except that lost jobs are listed without their messages. Thread-safe.
 */
public final class EndedJobs {
    /** An append time that sorts before all real ones. Lost jobs get it, because their messages and times are gone. */
    private static final long NO_TIME = Long.MAX_VALUE;

    private static final int FIRST_READ_MIN = 2;

    private final Catalog catalog;
    private final JobLookup lookup;

    public EndedJobs(Catalog catalog, JobLookup lookup) {
        this.catalog = catalog;
        this.lookup = lookup;
    }

    /**
     * Orders the jobs in the list, which is sorted by these three numbers in descending order. It is also the list's
     * cursor.
     */
    public record SortKey(long appendMicros, int partitionId, long offset) {
        public static final SortKey START = new SortKey(NO_TIME, Integer.MAX_VALUE, 0);

        private static final Comparator<SortKey> ORDER = Comparator.comparingLong(SortKey::appendMicros)
                .thenComparingInt(SortKey::partitionId)
                .thenComparingLong(SortKey::offset)
                .reversed();
    }

    /** @param key null for any key */
    public record Filter(JobEnd end, byte @Nullable [] key, MessageSearch search) {}

    /** @param next the sort key of the last job that this page has looked at; null if no job follows */
    public record Page(List<FoundJob> jobs, @Nullable SortKey next) {}

    /**
     * Lists the jobs that come after a sort key. If that takes long, the page may have fewer jobs than the limit
     * although more follow.
     */
    public Page list(GroupName name, Filter filter, SortKey after, int limit) {
        return LongComputation.run(() -> listInSlices(name, filter, after, limit));
    }

    private Page listInSlices(GroupName name, Filter filter, SortKey after, int limit) {
        Group group = Group.find(catalog.state(), name);
        var readers = new PriorityQueue<PartitionReader>(
                Comparator.comparing(reader -> reader.first().sortKey, SortKey.ORDER));
        int firstRead = Math.max(
                FIRST_READ_MIN, limit / Math.max(1, group.topic().partitions().size()) + 1);
        for (PartitionSpec partition : group.topic().specs()) {
            var reader = new PartitionReader(group, lookup.open(partition), filter, after, firstRead);
            if (reader.hasMore()) {
                readers.add(reader);
            }
        }
        var pageEnd = Deadline.inMillis(JobService.LISTING_MAX_MILLIS);
        var jobs = new ArrayList<FoundJob>();
        long bytes = 0;
        SortKey last = after;
        while (!readers.isEmpty()) {
            PartitionReader reader = readers.remove();
            Candidate next = reader.candidates.removeFirst();
            if (next.matches) {
                if (jobs.size() == limit || bytes >= JobService.PAGE_MAX_BYTES) {
                    return new Page(jobs, last);
                }
                jobs.add(reader.job(next.sortKey.offset));
                bytes += next.payloadBytes;
            }
            last = next.sortKey;
            if (reader.hasMore()) {
                readers.add(reader);
            }
            if (pageEnd.passed() && !readers.isEmpty()) {
                return new Page(jobs, last);
            }
        }
        return new Page(jobs, null);
    }

    /** A message that may belong in the list. Even if it does not match the filter, it moves the cursor forward. */
    private record Candidate(SortKey sortKey, boolean matches, int payloadBytes) {}

    /** Reads the candidates of one partition from the newest to the oldest, in batches that grow. */
    private final class PartitionReader {
        private final Group group;
        private final PartitionLog log;
        private final Filter filter;
        private final boolean isLost;
        private final Predicate<RecordReader> beforeStart;
        private final ArrayDeque<Candidate> candidates = new ArrayDeque<>();
        private final long fromOffset;
        private long toOffset;
        private int batch;
        private long historyMillis;
        private Map<Long, Skip> skips = Map.of();
        private Map<Long, UUID> survivorIds = Map.of();
        private Set<Long> maybeSkipped = Set.of();

        /** The append time of the previous candidate. It is used for the next one if that one's message is gone. */
        private long micros;

        PartitionReader(Group group, PartitionLog log, Filter filter, SortKey after, int firstRead) {
            this.group = group;
            this.log = log;
            this.filter = filter;
            this.batch = firstRead;
            isLost = filter.end == JobEnd.LOST;
            boolean isUnknown = filter.end == JobEnd.FINISHED;
            beforeStart = isUnknown ? GroupStart.before(group.entry(), log) : message -> false;
            fromOffset = isLost
                    ? 0
                    : Math.max(log.status().firstOffset(), isUnknown ? GroupStart.passed(group.entry(), log) : 0);
            int partitionId = log.spec().ref().partitionId();
            // Among messages with the same time, higher partitions come first. So they have already listed their
            // messages with the cursor's time.
            micros = partitionId > after.partitionId ? after.appendMicros - 1 : after.appendMicros;
            if (partitionId == after.partitionId) {
                toOffset = after.offset;
            } else if (isLost) {
                toOffset = partitionId > after.partitionId ? 0 : Long.MAX_VALUE;
            } else {
                toOffset = micros >= NO_TIME - 1 ? Long.MAX_VALUE : log.offsetAt(micros + 1, Visibility.TOPIC);
            }
        }

        Candidate first() {
            return candidates.getFirst();
        }

        boolean hasMore() {
            if (candidates.isEmpty() && toOffset > fromOffset) {
                read();
            }
            return !candidates.isEmpty();
        }

        private void read() {
            LongComputation.awaitTimeSlice();
            EndedOffsets found = lookup.call(
                    log.spec(), group.entry(), new ClaimCall.ListEnded(filter.end, fromOffset, toOffset, batch));
            batch = Math.min(JobService.JOBS_MAX, 2 * batch);
            historyMillis = found.historyMillis();
            skips = found.skips();
            maybeSkipped = found.maybeSkipped();
            survivorIds = lookup.survivorIds(group, log, skips.values().stream().map(Skip::survivor));
            toOffset = found.searchedFrom();
            boolean isEmpty = found.offsets().length == 0;
            if (isEmpty && toOffset <= fromOffset) {
                return;
            }
            // If this batch has no job, add a candidate that does not match, so that the cursor still moves past the
            // offsets that were searched.
            long[] offsets = isEmpty
                    ? new long[] {toOffset}
                    : Arrays.stream(found.offsets()).sorted().toArray();
            var read = new HashMap<Long, Candidate>();
            List<Gap> _ = lookup.messages(log, offsets, Map.of())
                    .forEach((index, message, attributes) -> read.put(
                            offsets[index],
                            new Candidate(
                                    sortKey(message.timestampMicros(), offsets[index]),
                                    matches(message),
                                    message.payloadLength())));
            boolean matchesWithoutMessage = isLost && filter.key == null && filter.search.equals(MessageSearch.ANY);
            for (int i = offsets.length - 1; i >= 0; i--) {
                Candidate one = read.getOrDefault(
                        offsets[i], new Candidate(sortKey(micros, offsets[i]), matchesWithoutMessage, 0));
                micros = one.sortKey.appendMicros;
                candidates.addLast(isEmpty ? new Candidate(one.sortKey, false, 0) : one);
            }
        }

        private SortKey sortKey(long appendMicros, long offset) {
            return new SortKey(isLost ? NO_TIME : appendMicros, log.spec().ref().partitionId(), offset);
        }

        private boolean matches(RecordReader message) {
            LongComputation.awaitTimeSlice();
            return message.isFor(group.entry().id())
                    && !beforeStart.test(message)
                    && !(maybeSkipped.contains(message.offset()) && Skip.canHappenTo(message.jobOptions()))
                    && (filter.key == null || Arrays.equals(filter.key, message.routingKey()))
                    && filter.search.matches(message);
        }

        FoundJob job(long offset) {
            return lookup.job(
                    group,
                    log,
                    offset,
                    new JobStatus(null, filter.end, false, historyMillis).withSkip(skips.get(offset)),
                    survivorIds);
        }
    }
}
