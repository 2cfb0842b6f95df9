// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Comparators;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.Progress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The unfinished jobs of one group in one partition, by offset. It picks the next ones to hand out, first in first out for each key.
 * A message before {@link #endOffset} that has
 * no job here is finished. The jobs of a key form a linked list, their <em>chain</em>, in the order in which they became due. Only the first of a chain is ready.
 * Not thread-safe.
 */
final class Window {
    private static final Comparator<Job> BY_OFFSET = (a, b) -> Long.compare(a.offset, b.offset);
    private static final long KEY_OF_PARTITION = 1;
    /** The memory budget is checked again after so many jobs have joined the fair queue. */
    private static final int LINED_UP_AT_ONCE = 16_384;
    /** A prefetch follows a key over at most this many offsets. Beyond that, each job would cost a page and a read of its own. */
    private static final int PREFETCH_REACH = 8 * Page.JOBS_MAX;

    /** The chains of more keys than this rarely begin and end on pages that are open. */
    private static final int FEW_KEYS = 256;

    private final JobPages pages = new JobPages(this::hasManyChainsInTurn);
    private final KeyIndex firstOfKey = new KeyIndex();
    private final Order order;
    private long end;
    // Both are empty unless the group is fair.
    private final FairQueue freshTurns = new FairQueue(JobCategory.READY_FRESH);
    private final FairQueue failingTurns = new FairQueue(JobCategory.READY_FAILING);
    private boolean fair;

    Window(Order order, long start) {
        this.order = order;
        this.end = start;
    }

    // --- queries ---

    /** The group knows nothing of the messages from this offset on. */
    long endOffset() {
        return end;
    }

    /** The oldest message that is not finished, and was not moved. */
    long startOffset() {
        var inPartition = pages.having(JobCategory.IN_PARTITION);
        return inPartition.isEmpty()
                ? end
                : inPartition.iterator().next().summary.firstInPartition();
    }

    @Nullable
    Job get(long offset) {
        pages.trim();
        return pages.get(offset);
    }

    @Nullable
    Job next(JobCategory category, long offset) {
        return pages.next(category, offset);
    }

    /** Ascending, and lazy. */
    Stream<Job> all(JobCategory category, long fromOffset) {
        return Stream.iterate(next(category, fromOffset), Objects::nonNull, job -> next(category, job.offset + 1));
    }

    int count(JobCategory category) {
        return pages.count(category);
    }

    long held() {
        return pages.held();
    }

    boolean isHeld(Job job) {
        return job.isUntried() && job.before != Job.NONE && first(job).blocksItsKey();
    }

    /** Unix time; {@link Long#MAX_VALUE} if no job waits for its time. */
    long nextDueMillis() {
        return pages.nextDueMillis();
    }

    /** Some ready jobs, with the first that has no {@link Job#dueMillis} and the one that has the earliest. */
    Stream<Job> readyLongest(long fromOffset) {
        return pages.having(JobCategory.READY, fromOffset).stream()
                .collect(Collectors.partitioningBy(
                        page -> page.summary.readySinceMillis() == 0,
                        Collectors.minBy(Comparator.comparingLong(page -> page.summary.readySinceMillis()))))
                .values()
                .stream()
                .flatMap(Optional::stream)
                .flatMap(page ->
                        all(JobCategory.READY, Math.max(page.from, fromOffset)).limit(Page.JOBS_MAX));
    }

    /** The jobs behind which most others wait. */
    List<Progress.Blocking> blocking(int max) {
        return pages.having(JobCategory.ALL).stream()
                .filter(page -> page.summary.followersMax() > 0)
                .collect(Comparators.greatest(max, Comparator.comparingInt((Page page) -> page.summary.followersMax())))
                .stream()
                .flatMapToLong(page -> Arrays.stream(pages.offsetsOnPage(page.from, job -> job.followers > 0)))
                .distinct()
                .mapToObj(offset -> new Progress.Blocking(offset, require(offset).followers))
                .sorted(Comparator.comparingInt(one -> -one.waiting()))
                .limit(max)
                .toList();
    }

    /** The lowest offset of a copy in each partition of a dead letter topic, among the pages that have jobs of this category. */
    Map<DeadLetterCopy.Partition, Long> oldestCopies(JobCategory category) {
        Map<DeadLetterCopy.Partition, Long> oldest = new HashMap<>();
        pages.having(category)
                .forEach(page ->
                        page.summary.oldestCopies().forEach((place, offset) -> oldest.merge(place, offset, Math::min)));
        return oldest;
    }

    /** The moved dead letters from this offset on whose copies are among these.  */
    long[] movedTo(DeadLetterCopy.Partition place, OffsetRanges copies, long fromOffset, int max) {
        long[] candidates = pages.having(JobCategory.MOVED, fromOffset).stream()
                .filter(page -> page.summary.oldestCopies().getOrDefault(place, Long.MAX_VALUE) < copies.end())
                .mapToLong(page -> page.from)
                .toArray();
        Predicate<Job> wanted = job -> job.phase == Phase.MOVED
                && job.offset >= fromOffset
                && job.copy != null
                && job.copy.place().equals(place)
                && copies.contains(job.copy.offset());
        return Arrays.stream(candidates)
                .flatMap(page -> Arrays.stream(pages.offsetsOnPage(page, wanted)))
                .limit(max)
                .toArray();
    }

    /** The first offset and the exclusive end of up to {@code max} ranges of finished messages, from this offset on. */
    long[] finishedRanges(long fromOffset, int max) {
        var bounds = LongStream.builder();
        long at = fromOffset;
        int jobsLeft = count(JobCategory.ALL);
        Job oldest = next(JobCategory.ALL, 0);
        boolean skipsJobs = oldest != null && oldest.offset < fromOffset;
        // A search that skips no job can stop as soon as the remaining jobs fill the remaining offsets.
        for (int ranges = 0; ranges < max && at < end && (skipsJobs || end - at > jobsLeft); jobsLeft--) {
            Job job = next(JobCategory.ALL, at);
            long unfinished = job == null ? end : job.offset;
            if (unfinished > at) {
                bounds.add(at).add(unfinished);
                ranges++;
            }
            at = unfinished + 1;
        }
        return bounds.build().toArray();
    }

    /** @param among the ready jobs that may begin a key, from {@code fromOffset} on */
    record PickRequest(int maxMessages, long maxBytes, Kind kind, JobCategory among, long fromOffset) {
        PickRequest(int maxMessages, long maxBytes, Kind kind) {
            this(maxMessages, maxBytes, kind, JobCategory.READY_FRESH, 0);
        }

        PickRequest ofFailing(long from) {
            return new PickRequest(maxMessages, maxBytes, kind, JobCategory.READY_FAILING, from);
        }

        enum Kind {
            /** Takes the oldest jobs. */
            CLAIM,
            /** The worker needs only one job now. It gets as few keys as possible, because no other worker can have those. */
            PREFETCH,
            /** Takes as few keys as possible too, and keeps the jobs of each together, as SQS does. */
            RECEIVE
        }
    }

    /** @param full whether a limit of the claim keeps further jobs out */
    record Pick(List<Job> jobs, boolean full) {}

    /**
     * The jobs that one claim or receive can take. Those of a claim are ascending.
     *
     * @param comesAlone whether a job must have its claim to itself
     */
    Pick pick(PickRequest wanted, Predicate<Job> comesAlone) {
        int maxMessages = wanted.maxMessages;
        var picked = new ArrayList<Job>();
        var followers = new PriorityQueue<>(BY_OFFSET);
        LongSupplier turns = null;
        if (fair && wanted.among == JobCategory.READY_FRESH) {
            boolean unused = lineUp(freshTurns, maxMessages);
            turns = freshTurns.inTurn();
        } else if (failingJobsGoByKey()) {
            turns = failingTurns.inTurn();
        }
        Job head = turns != null ? get(turns.getAsLong()) : next(wanted.among, wanted.fromOffset);
        long bytes = 0;
        long reach = Long.MAX_VALUE;
        // Reading the log finds no further failing jobs.
        boolean full = wanted.among == JobCategory.READY_FAILING;
        while (picked.size() < maxMessages) {
            Job next = followers.peek();
            if (head != null
                    && (next == null
                            || (wanted.kind == PickRequest.Kind.CLAIM
                                    && (turns != null || head.offset < next.offset)))) {
                next = head;
                reach = wanted.kind == PickRequest.Kind.PREFETCH ? head.offset + PREFETCH_REACH : reach;
                head = picked.size() + 1 == maxMessages
                        ? null
                        : turns != null ? get(turns.getAsLong()) : next(wanted.among, head.offset + 1);
            } else {
                followers.poll();
            }
            if (next == null) {
                break;
            }
            bytes += next.payloadBytes;
            if (comesAlone.test(next) || bytes > wanted.maxBytes) {
                if (picked.isEmpty()) {
                    picked.add(next);
                }
                full = true;
                break;
            }
            picked.add(next);
            if (next.after >= reach) {
                full = true;
                continue;
            }
            // A worker takes the jobs of a claim by offset, so one that became due late waits for the next claim.
            Job follower = next.after > next.offset && picked.size() < maxMessages ? get(next.after) : null;
            if (follower != null && follower.phase == Phase.WAITING) {
                followers.add(follower);
            }
        }
        if (wanted.kind != PickRequest.Kind.RECEIVE || order == Order.NONE) {
            picked.sort(BY_OFFSET);
        }
        return new Pick(picked, full || picked.size() == maxMessages);
    }

    // --- updates ---

    /** The messages from the end up to this offset become jobs that are not read yet. */
    void extendTo(long offset) {
        while (end < offset) {
            pages.append(end++);
            pages.trim();
        }
    }

    /** Adds the key, size and time of a message that was read from the log. */
    void read(Job seen) {
        extendTo(seen.offset + 1);
        Job known = pages.get(seen.offset);
        if (known != null && !known.read) {
            update(seen.offset, job -> {
                job.read = true;
                job.key = seen.key;
                job.payloadBytes = seen.payloadBytes;
                if (job.mark.isUntouched()) {
                    job.phase = seen.phase;
                    job.dueMillis = seen.dueMillis;
                }
            });
        }
    }

    /** Forgets the key, size and time of the jobs from this offset on that were never delivered. */
    void unread(long fromOffset) {
        for (Job job = pages.next(fromOffset); job != null; job = pages.next(job.offset + 1)) {
            if (job.mark.isUntouched() && job.read) {
                update(job.offset, same -> {
                    same.read = false;
                    same.key = Job.NO_KEY;
                    same.payloadBytes = 0;
                    same.phase = Phase.WAITING;
                    same.dueMillis = 0;
                });
            }
        }
    }

    /**
     * Ends the timers up to this time. Jobs of a key that become due together keep the order of their offsets.
     *
     * @return how many leases have run out
     */
    int wake(long wallMillis) {
        int expiredLeases = 0;
        for (long page : pages.pagesDueBy(wallMillis)) {
            for (long offset : pages.offsetsOnPage(page, job -> job.hasTimer() && job.dueMillis <= wallMillis)) {
                boolean expired = require(offset).phase == Phase.RECEIVED;
                expiredLeases += expired ? 1 : 0;
                update(offset, job -> {
                    job.phase = Phase.WAITING;
                    job.reason = expired ? Reason.LEASE_EXPIRED : job.reason;
                });
            }
        }
        return expiredLeases;
    }

    /**
     * Call after the wall clock was set, so that back-offs and leases keep their length.
     *
     * @return whether there were any
     */
    boolean shiftTimers(long millis) {
        for (JobCategory category : List.of(JobCategory.BACKOFF, JobCategory.RECEIVED)) {
            all(category, 0).forEach(job -> pages.edit(job.offset).dueMillis += millis);
        }
        return count(JobCategory.BACKOFF) + count(JobCategory.RECEIVED) > 0;
    }

    /** Changes a job that exists, and keeps its chain in step. */
    void update(long offset, Consumer<Job> change) {
        Job job = pages.edit(offset);
        long chainBefore = chain(job);
        long keyBefore = job.key;
        FairQueue lineBefore = lineOf(job);
        count(job, chainBefore, -1);
        change.accept(job);
        long chainNow = chain(job);
        if (chainNow != chainBefore) {
            if (chainBefore != Job.NO_KEY) {
                leave(job, chainBefore);
            }
            if (chainNow != Job.NO_KEY) {
                join(job, chainNow);
            }
        }
        count(job, chainNow, 1);
        if (lineOf(job) != lineBefore) {
            if (lineBefore != null) {
                lineBefore.remove(keyBefore, offset, job.phase.isRunning());
            }
            joinLine(job);
        }
        limit(freshTurns);
        limit(failingTurns);
        pages.trim();
    }

    /**
     * Finishes messages.
     *
     * @param to exclusive
     * @param which of the jobs between them
     */
    void finish(long from, long to, JobCategory which) {
        extendTo(from);
        long at = from;
        while (at < Math.min(to, end)) {
            Job job = next(which, at);
            if (job == null || job.offset >= to) {
                break;
            }
            if (chain(job) != Job.NO_KEY || lineOf(job) != null) {
                update(job.offset, same -> same.read = false);
            }
            pages.remove(job.offset);
            at = job.offset + 1;
        }
        end = Math.max(end, to);
    }

    /** Call after a recovery has truncated the log, because other messages will get the offsets from this one on. */
    void cutAt(long logEnd) {
        finish(logEnd, end, JobCategory.ALL);
        end = logEnd;
    }

    // --- fair turns ---

    /** With the order {@code partition}, no job may pass another, so there are no turns. */
    void setFair(boolean on) {
        if (fair && !on) {
            freshTurns.clear();
            failingTurns.clear();
        }
        fair = on && order != Order.PARTITION;
    }

    boolean isFair() {
        return fair;
    }

    private boolean hasManyChainsInTurn() {
        return fair && firstOfKey.size() > FEW_KEYS;
    }

    boolean hasKeysInLine() {
        return freshTurns.hasSeveralKeysWith(failingTurns);
    }

    /** If the group cannot see all of them, they go by offset, because those in sight could fail for ever. */
    boolean failingJobsGoByKey() {
        return hasKeysInLine() && failingTurns.jobs() == count(JobCategory.READY_FAILING);
    }

    /** How many keys have fresh jobs for each key that has failing ones; at least 1. */
    int freshKeysPerFailingKey() {
        return Math.max(1, freshTurns.keys() / Math.max(1, failingTurns.keys()));
    }

    /** Adds the next ready jobs to the fair queues, until each has so many. Returns whether it must be called again. */
    boolean lineUp(int jobs) {
        return fair && (lineUp(freshTurns, jobs) || lineUp(failingTurns, jobs));
    }

    private boolean lineUp(FairQueue line, int jobs) {
        for (int added = 0; line.jobs() < jobs && line.endOffset < end; added++) {
            if (added == LINED_UP_AT_ONCE) {
                return true;
            }
            Job job = line.jobs() == count(line.category) ? null : next(line.category, line.endOffset);
            line.endOffset = job == null ? end : job.offset + 1;
            if (job != null) {
                line.add(job.key, job.offset);
            }
        }
        return false;
    }

    private @Nullable FairQueue lineOf(Job job) {
        return freshTurns.covers(job) ? freshTurns : failingTurns.covers(job) ? failingTurns : null;
    }

    private void joinLine(Job job) {
        FairQueue line = lineOf(job);
        if (line != null) {
            line.add(job.key, job.offset);
        }
    }

    /** Millions of jobs can become due at once. The queue then begins again with the oldest. */
    private static void limit(FairQueue line) {
        if (line.jobs() > Lookahead.JOBS_MAX + LINED_UP_AT_ONCE) {
            line.clear();
        }
    }

    // --- chains ---

    /** {@link Job#NO_KEY} if the job belongs in none. */
    private long chain(Job job) {
        if (!job.read || !job.phase.isOrderedByKey()) {
            return Job.NO_KEY;
        }
        return switch (order) {
            case KEY -> job.key;
            case PARTITION -> KEY_OF_PARTITION;
            case NONE -> Job.NO_KEY;
        };
    }

    private Job require(long offset) {
        return Objects.requireNonNull(pages.get(offset));
    }

    private long firstOf(long chain) {
        return firstOfKey.find(chain, end, offset -> chain(require(offset)) == chain);
    }

    /** The first of the chain, which the job must be in. */
    Job first(Job job) {
        return require(firstOf(chain(job)));
    }

    /** Adds a job to the counts of the first of its chain, or takes it out of them. */
    private void count(Job job, long chain, int sign) {
        if (job.before != Job.NONE) {
            count(pages.edit(firstOf(chain)), job, sign);
        }
    }

    private static void count(Job first, Job follower, int sign) {
        first.followers += follower.phase == Phase.WAITING || follower.phase == Phase.BACKOFF ? sign : 0;
        first.untriedFollowers += follower.isUntried() ? sign : 0;
    }

    private void join(Job job, long chain) {
        long firstOffset = firstOf(chain);
        if (firstOffset == Job.NONE) {
            firstOfKey.add(chain, job.offset);
            return;
        }
        Job first = pages.edit(firstOffset);
        Job last = first.last == Job.NONE ? first : pages.edit(first.last);
        last.after = job.offset;
        job.before = last.offset;
        first.last = job.offset;
    }

    private void leave(Job job, long chain) {
        if (job.after != Job.NONE) {
            pages.edit(job.after).before = job.before;
        }
        if (job.before != Job.NONE) {
            pages.edit(job.before).after = job.after;
            if (job.after == Job.NONE) {
                Job first = pages.edit(firstOf(chain));
                first.last = first.offset == job.before ? Job.NONE : job.before;
            }
        } else if (job.after == Job.NONE) {
            firstOfKey.remove(chain, job.offset);
        } else {
            Job next = pages.edit(job.after);
            next.last = job.last == next.offset ? Job.NONE : job.last;
            next.followers = job.followers;
            next.untriedFollowers = job.untriedFollowers;
            count(next, next, -1);
            firstOfKey.replace(chain, job.offset, next.offset);
            joinLine(next);
        }
        job.before = Job.NONE;
        job.after = Job.NONE;
        job.last = Job.NONE;
        job.followers = 0;
        job.untriedFollowers = 0;
    }

    // --- snapshots and memory ---

    /** See {@link JobPages#packAll}. */
    List<byte[]> packAll() {
        return pages.packAll();
    }

    /** Fills a new window from the pages of a snapshot. */
    void load(List<byte[]> packed, long snapshotEnd) {
        for (byte[] page : packed) {
            for (Job job : pages.load(page)) {
                if (job.before == Job.NONE && chain(job) != Job.NO_KEY) {
                    firstOfKey.add(chain(job), job.offset);
                }
            }
        }
        end = snapshotEnd;
    }

    void packOpenPages() {
        pages.closeAll();
    }

    /** See {@link JobPages#packedBytes}. */
    long packedBytes() {
        return pages.packedBytes();
    }

    /** See {@link JobPages#packedJobs}. */
    long packedJobs() {
        return pages.packedJobs();
    }

    long heapBytes() {
        return pages.heapBytes() + firstOfKey.heapBytes() + freshTurns.heapBytes() + failingTurns.heapBytes();
    }
}
