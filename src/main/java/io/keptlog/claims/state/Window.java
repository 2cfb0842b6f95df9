// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Comparators;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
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
 * The unfinished jobs of one group in one partition, by offset. The window picks the next jobs to hand out, first in
 * first out for each key. A message before {@link #endOffset} that has no job in the window is finished. The jobs of a
 * key form a linked list, their <em>chain</em>, in the order in which they became due. Only the first job of a chain
 * can be ready. A job with a name that the group's order puts in no chain is in the chain of its namesakes, unless it is a
 * dead letter. So namesakes always share a chain, and never run at once. Not thread-safe.
 */
public final class Window {
    /** A group may always hold this many jobs, however short memory is. Its moved dead letters do not count. */
    public static final int JOBS_MIN = 128;

    private static final Comparator<Job> BY_OFFSET = (a, b) -> Long.compare(a.offset, b.offset);
    private static final long KEY_OF_PARTITION = 1;
    /**
     * A prefetching claim takes the later jobs of a key only within this many offsets of the key's first job. More
     * distant jobs would each cost a page to unpack and a read of the log.
     */
    private static final int PREFETCH_REACH = 8 * Page.JOBS_MAX;

    /**
     * With more keys than this, the first and last jobs of a key are rarely on pages that are unpacked. A fair group
     * then uses small pages.
     */
    private static final int FEW_KEYS = 256;

    public final KeyLines lines = new KeyLines(this);
    public final SkippedAhead ahead = new SkippedAhead();
    public final BatchHolds holds = new BatchHolds(this);

    private final JobPages pages = new JobPages(this::hasManyChainsInTurn);
    public final NameIndex names = new NameIndex(this, pages);
    private final KeyIndex firstOfKey = new KeyIndex();
    private final Order order;
    private long end;

    Window(Order order, long start) {
        this.order = order;
        this.end = start;
    }

    // --- queries ---

    /** Returns whether the group is finished with the message at this offset. */
    public boolean isFinished(long offset) {
        return offset < end ? get(offset) == null : ahead.contains(offset);
    }

    /** Returns the number of offsets that the group knows to be finished or unfinished. */
    public long knownOffsets() {
        return end + ahead.count();
    }

    /**
     * Returns the exclusive end of the window. Of the messages from this offset on, the group knows only which are
     * {@link #ahead skipped}.
     */
    public long endOffset() {
        return end;
    }

    /**
     * Returns the offset of the oldest unfinished message that was never moved to a dead letter topic, or the window's
     * end if there is none.
     */
    public long startOffset() {
        var inPartition = pages.having(JobCategory.IN_PARTITION);
        return inPartition.isEmpty()
                ? end
                : inPartition.iterator().next().summary.firstInPartition();
    }

    public @Nullable Job get(long offset) {
        pages.trim();
        return pages.get(offset);
    }

    public @Nullable Job next(JobCategory category, long offset) {
        return pages.next(category, offset);
    }

    /** Returns a lazy stream of the jobs in a category from this offset on, in the order of their offsets. */
    public Stream<Job> all(JobCategory category, long fromOffset) {
        return Stream.iterate(next(category, fromOffset), Objects::nonNull, job -> next(category, job.offset + 1));
    }

    /** Shows the visitor the jobs from {@code from} up to {@code to}, exclusive. The visitor must not use the window. */
    public void forEach(long from, long to, Consumer<Job> visitor) {
        pages.forEach(from, to, visitor);
    }

    public int count(JobCategory category) {
        return pages.count(category);
    }

    public boolean isOrdered() {
        return order != Order.NONE;
    }

    public long held() {
        return pages.held();
    }

    /** Returns how many of the held jobs wait behind a dead letter, and not behind a retry. */
    public long heldByDead() {
        return pages.heldByDead();
    }

    public boolean isHeld(Job job) {
        return job.isUntried() && job.before != Job.NONE && first(job).blocksItsKey();
    }

    /**
     * Returns the offset of the dead or retrying job that would hold a new job with this key, or null if there is none.
     */
    public @Nullable Long holderOf(long key) {
        Job first = firstWithKey(key);
        return first != null && first.blocksItsKey() ? Long.valueOf(first.offset) : null;
    }

    /** Returns the first of the jobs behind which the group's order would put a new job with this key, if there is one. */
    public @Nullable Job firstWithKey(long key) {
        long chain = chainOfKey(key);
        long first = chain == Job.NO_KEY ? Job.NONE : firstOf(chain);
        return first == Job.NONE ? null : require(first);
    }

    /** Returns the Unix time at which the next timer of a job ends, or {@link Long#MAX_VALUE} if no job has a timer. */
    public long nextDueMillis() {
        return pages.nextDueMillis();
    }

    /** Returns the Unix time at which the next job expires, or {@link Long#MAX_VALUE} if none can. */
    public long nextExpiryMillis() {
        return pages.nextExpiryMillis();
    }

    /** See {@link JobPages#expiredBy}. */
    public long[] expiredBy(long wallMillis, int max) {
        return pages.expiredBy(wallMillis, max);
    }

    /**
     * Returns a few pages of ready jobs as candidates for the job that has been ready for longest. They include the
     * first job without a {@link Job#dueMillis}, and the job with the earliest one.
     */
    public Stream<Job> readyLongest(long fromOffset) {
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

    /** Returns up to {@code max} jobs that have the greatest numbers of later jobs of their key waiting behind them. */
    public List<Progress.Blocking> blocking(int max) {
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

    /**
     * Returns the lowest offset of a copy in each partition of a dead letter topic. It looks at all jobs on the pages
     * that have any job of this category.
     */
    public Map<DeadLetterCopy.Partition, Long> oldestCopies(JobCategory category) {
        Map<DeadLetterCopy.Partition, Long> oldest = new HashMap<>();
        pages.having(category)
                .forEach(page ->
                        page.summary.oldestCopies().forEach((place, offset) -> oldest.merge(place, offset, Math::min)));
        return oldest;
    }

    /**
     * Returns the offsets of up to {@code max} moved dead letters, from {@code fromOffset} on, whose copies are at the
     * offsets {@code copies} in {@code place}.
     */
    public long[] movedTo(DeadLetterCopy.Partition place, OffsetRanges copies, long fromOffset, int max) {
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

    /**
     * Returns up to {@code max} ranges of finished messages, beginning at {@code fromOffset}. The array has two
     * elements for each range: its first offset and its exclusive end.
     */
    public long[] finishedRanges(long fromOffset, int max) {
        var bounds = LongStream.builder();
        long at = fromOffset;
        int jobsLeft = count(JobCategory.ALL);
        Job oldest = next(JobCategory.ALL, 0);
        boolean skipsJobs = oldest != null && oldest.offset < fromOffset;
        // If the search began before the oldest job, it knows how many jobs are left. It can stop once they fill all
        // remaining offsets, because no finished message can follow.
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

    /**
     * Describes which jobs to pick for one claim or receive.
     *
     * @param among the category of ready jobs from which the first job of each key is taken, beginning at
     *     {@code fromOffset}
     */
    public record PickRequest(int maxMessages, long maxBytes, Kind kind, JobCategory among, long fromOffset) {
        public PickRequest(int maxMessages, long maxBytes, Kind kind) {
            this(maxMessages, maxBytes, kind, JobCategory.READY_FRESH, 0);
        }

        public PickRequest ofFailing(long from) {
            return new PickRequest(maxMessages, maxBytes, kind, JobCategory.READY_FAILING, from);
        }

        public enum Kind {
            /** An ordinary claim, which takes the oldest jobs. */
            CLAIM,
            /**
             * A claim whose worker prefetches, and so does not begin all jobs at once. It gets jobs of as few keys as
             * possible, because no other worker can work on those keys meanwhile.
             */
            PREFETCH,
            /** A claim for the free slots of a worker. All its jobs start at once, so it takes no later job of a chain. */
            SLOTS,
            /** A claim for the free slots of a worker that prefetches. It takes its jobs as {@link #PREFETCH} does. */
            SLOTS_AND_PREFETCH,
            /**
             * An SQS receive. It takes jobs of as few keys as possible, and keeps the jobs of each key together, as SQS
             * does.
             */
            RECEIVE
        }
    }

    /** @param full whether the pick has reached one of its limits, so that reading more of the log would add no jobs */
    public record Pick(List<Job> jobs, boolean full) {}

    /**
     * Returns the jobs that one claim or receive can take. For a claim, they are in the order of their offsets.
     *
     * @param comesAlone tells whether a job must be the only one in its claim
     */
    public Pick pick(PickRequest wanted, Predicate<Job> comesAlone) {
        int maxMessages = wanted.maxMessages;
        var picked = new ArrayList<Job>();
        var followers = new PriorityQueue<>(BY_OFFSET);
        LongSupplier turns = null;
        if (lines.areUsed() && wanted.among == JobCategory.READY_FRESH) {
            boolean more;
            do {
                more = lines.lineUp(lines.fresh, maxMessages);
            } while (more && lines.limits.areOn());
            turns = lines.fresh.inTurn();
        } else if (lines.failingJobsGoByKey()) {
            turns = lines.failing.inTurn();
        }
        boolean inRounds = turns != null && (lines.isFair() || wanted.among == JobCategory.READY_FAILING);
        // The queues know only the first job of a chain, so the later ones are counted against their key's limits here.
        Multiset<Long> pickedKeys = lines.limits.areOn() && order == Order.KEY ? HashMultiset.create() : null;
        Job head = turns != null ? get(turns.getAsLong()) : next(wanted.among, wanted.fromOffset);
        long bytes = 0;
        boolean isAscending = true;
        long reach = Long.MAX_VALUE;
        boolean prefetches =
                wanted.kind == PickRequest.Kind.PREFETCH || wanted.kind == PickRequest.Kind.SLOTS_AND_PREFETCH;
        // A pick of failing jobs always counts as full, because reading more of the log cannot find failing jobs.
        boolean full = wanted.among == JobCategory.READY_FAILING;
        while (picked.size() < maxMessages) {
            Job next = followers.peek();
            if (head != null
                    && (next == null
                            || (wanted.kind == PickRequest.Kind.CLAIM && (inRounds || head.offset < next.offset)))) {
                next = head;
                reach = prefetches ? head.offset + PREFETCH_REACH : reach;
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
            isAscending &= picked.isEmpty() || picked.getLast().offset < next.offset;
            picked.add(next);
            if (wanted.kind == PickRequest.Kind.SLOTS
                    || (pickedKeys != null && pickedKeys.add(next.key, 1) + 1 >= lines.limits.room(next.key))) {
                continue;
            }
            if (next.after >= reach) {
                full = true;
                continue;
            }
            // A worker runs the jobs of a claim in the order of their offsets. So if the key's next job has a lower
            // offset, because it became due late, that job must wait for the next claim.
            Job follower = next.after > next.offset && picked.size() < maxMessages ? get(next.after) : null;
            if (follower != null && follower.phase == Phase.WAITING && !names.hasNamesake(follower)) {
                followers.add(follower);
            }
        }
        if (!isAscending && (wanted.kind != PickRequest.Kind.RECEIVE || order == Order.NONE)) {
            picked.sort(BY_OFFSET);
        }
        return new Pick(picked, full || picked.size() == maxMessages);
    }

    // --- updates ---

    /** Extends the window to this offset. Each message that is added becomes a job that has not been read yet. */
    public void extendTo(long offset) {
        while (end < offset) {
            pages.append(end);
            end = ahead.pass(end + 1);
            pages.trim();
        }
    }

    /** Makes a finished message before the window's end a job again, which has not been read yet. */
    public void revive(long offset) {
        pages.insert(offset);
        pages.trim();
    }

    /** Adds the key, size and time of a message that was read from the log. */
    void read(Job seen) {
        extendTo(seen.offset);
        boolean isNext = seen.offset == end;
        Job known = isNext ? pages.append(end) : pages.get(seen.offset);
        if (isNext) {
            end = ahead.pass(end + 1);
        }
        if (known != null && !known.read) {
            update(known, job -> {
                job.read = true;
                job.key = seen.key;
                job.name = seen.name;
                job.payloadBytes = seen.payloadBytes;
                job.batch = job.batch == null ? seen.batch : job.batch;
                if (job.mark.isUntouched()) {
                    job.phase = seen.phase;
                    job.dueMillis = seen.dueMillis;
                    job.expiresMillis = seen.expiresMillis;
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
                    same.name = null;
                    same.payloadBytes = 0;
                    same.phase = Phase.WAITING;
                    same.dueMillis = 0;
                    same.expiresMillis = 0;
                });
            }
        }
    }

    /**
     * Makes every job whose timer ends by this Unix time a waiting job. Jobs of one key that become due together keep
     * the order of their offsets.
     *
     * @return how many of the timers were leases of SQS receives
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

    /** Shows the visitor each job whose SQS lease {@link #wake} would end. */
    public void forEachExpiredReceive(long wallMillis, Consumer<Job> visitor) {
        if (count(JobCategory.RECEIVED) == 0) {
            return;
        }
        for (long page : pages.pagesDueBy(wallMillis)) {
            for (long offset :
                    pages.offsetsOnPage(page, job -> job.phase == Phase.RECEIVED && job.dueMillis <= wallMillis)) {
                visitor.accept(require(offset));
            }
        }
    }

    /**
     * Moves the ends of all back-offs and SQS leases by this amount. Call it after the wall clock was set, so that they
     * keep their length.
     *
     * @return whether there was any back-off or lease to move
     */
    public boolean shiftTimers(long millis) {
        for (JobCategory category : List.of(JobCategory.BACKOFF, JobCategory.RECEIVED)) {
            all(category, 0).forEach(job -> pages.edit(job.offset).dueMillis += millis);
        }
        return count(JobCategory.BACKOFF) + count(JobCategory.RECEIVED) > 0;
    }

    /**
     * Changes the job at this offset, which must exist, and updates the chain of its key, the {@link NameIndex}, the {@link KeyLines} and their limits to match.
     */
    void update(long offset, Consumer<Job> change) {
        update(require(offset), change);
    }

    /** Changes the jobs at these offsets one by one, and ignores the offsets that have none. */
    void update(OffsetRanges offsets, Consumer<Job> change) {
        for (int range = 0; range < offsets.ranges(); range++) {
            for (long offset = offsets.from(range); offset < offsets.to(range); offset++) {
                Job job = get(offset);
                if (job != null) {
                    update(job, change);
                }
            }
        }
    }

    /** @param job must be the one that the pages have just returned, or else the wrong page is marked as changed */
    private void update(Job job, Consumer<Job> change) {
        long offset = job.offset;
        pages.editLast();
        long chainBefore = chain(job);
        long keyBefore = job.key;
        NameIndex.Before nameBefore = NameIndex.before(job);
        FairQueue lineBefore = lines.lineOf(job);
        long runningBefore = lines.limits.runningKey(job);
        count(job, chainBefore, -1);
        boolean wasAlive = job.isAlive();
        change.accept(job);
        names.update(job, nameBefore);
        holds.changed(job, wasAlive);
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
        boolean changesLine = lines.lineOf(job) != lineBefore || job.key != keyBefore;
        if (changesLine) {
            if (lineBefore != null) {
                lineBefore.remove(keyBefore, offset, job.phase.isRunning());
            }
            lines.join(job);
        }
        long runningNow = lines.limits.runningKey(job);
        if (runningNow != runningBefore) {
            lines.limits.addRunning(runningBefore, -1);
            lines.limits.addRunning(runningNow, 1);
        }
        if (changesLine && lineBefore != null) {
            lines.alternate(lineBefore, keyBefore, job.phase.isRunning());
        }
        lines.shrink();
        pages.trim();
    }

    /**
     * Removes the jobs in a range of offsets as finished, and extends the window to the end of the range.
     *
     * @param to the exclusive end of the range
     * @param which only the jobs in this category are removed
     */
    public void finish(long from, long to, JobCategory which) {
        holds.changed(from, to);
        extendTo(from);
        long at = from;
        while (at < Math.min(to, end)) {
            Job job = next(which, at);
            if (job == null || job.offset >= to) {
                break;
            }
            if (isIndexed(job)) {
                update(job.offset, same -> same.read = false);
            }
            at = pages.remove(job.offset, later -> later.offset < to && which.has(later) && !isIndexed(later));
        }
        end = ahead.pass(Math.max(end, to));
    }

    /** Returns whether a chain, the index of names, a line or a limit may know the job. */
    private boolean isIndexed(Job job) {
        return chain(job) != Job.NO_KEY
                || job.name != null
                || lines.lineOf(job) != null
                || lines.limits.runningKey(job) != Job.NO_KEY;
    }

    /** Replaces the offsets beyond the window's end that must not become jobs. */
    void skipAhead(OffsetRanges offsets) {
        ahead.replace(offsets);
        end = ahead.pass(end);
    }

    /**
     * Drops all jobs from {@code logEnd} on, and makes the window end at that offset. Call this after a recovery has
     * truncated the log, because new messages will reuse those offsets.
     */
    public void cutAt(long logEnd) {
        ahead.replace(OffsetRanges.NONE);
        finish(logEnd, end, JobCategory.ALL);
        end = logEnd;
    }

    private boolean hasManyChainsInTurn() {
        return lines.isFair() && firstOfKey.size() > FEW_KEYS;
    }

    // --- chains ---

    /**
     * Returns the key of the chain in which the job must wait for earlier jobs, or {@link Job#NO_KEY} if the job
     * belongs in no chain.
     */
    private long chain(Job job) {
        if (!job.read || !job.phase.isOrderedByKey()) {
            return Job.NO_KEY;
        }
        return job.name != null && isChainedByName(job) ? job.name.chain(job.key) : chainOfKey(job.key);
    }

    /** Returns whether the job's chain is that of its name. Such a chain keeps its jobs apart, but promises no order. */
    public boolean isChainedByName(Job job) {
        return job.name != null && job.name.isExclusive() && job.isAlive() && chainOfKey(job.key) == Job.NO_KEY;
    }

    private long chainOfKey(long key) {
        return switch (order) {
            case KEY -> key;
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

    /** Returns the first job of this job's chain. The job must be in a chain. */
    public Job first(Job job) {
        return require(firstOf(chain(job)));
    }

    /**
     * Adds a job to the follower counts that the first job of its chain keeps, or subtracts it if {@code sign} is -1.
     */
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
            lines.join(next);
        }
        unlink(job);
    }

    private static void unlink(Job job) {
        job.before = Job.NONE;
        job.after = Job.NONE;
        job.last = Job.NONE;
        job.followers = 0;
        job.untriedFollowers = 0;
    }

    // --- snapshots and memory ---

    /** Packs all pages for a snapshot. See {@link JobPages#packAll}. */
    public List<byte[]> packAll() {
        return pages.packAll();
    }

    /** Fills a new window from the pages of a snapshot. */
    void load(List<byte[]> packed, long snapshotEnd) {
        end = snapshotEnd;
        for (byte[] page : packed) {
            for (Job job : pages.load(page)) {
                if (job.before == Job.NONE && chain(job) != Job.NO_KEY) {
                    firstOfKey.add(chain(job), job.offset);
                }
                names.update(job, null);
            }
            pages.trim();
        }
    }

    /** Does what {@link #load} does, for pages that were packed while the group had another order. */
    void loadAndChain(List<byte[]> packed, long snapshotEnd) {
        end = snapshotEnd;
        for (byte[] page : packed) {
            List<Job> jobs = JobCodec.unpack(page);
            jobs.forEach(Window::unlink);
            pages.load(JobCodec.pack(jobs)).forEach(job -> names.update(job, null));
            pages.trim();
        }
        Predicate<Job> holdsName = job -> job.phase.isRunning() && isChainedByName(job);
        all(JobCategory.RUNNING, 0).filter(holdsName).forEach(this::addToChain);
        all(JobCategory.ALL, 0).filter(holdsName.negate()).forEach(this::addToChain);
    }

    private void addToChain(Job unchained) {
        if (chain(unchained) != Job.NO_KEY) {
            Job job = pages.edit(unchained.offset);
            join(job, chain(job));
            count(job, chain(job), 1);
            pages.trim();
        }
    }

    public void packOpenPages() {
        pages.closeAll();
    }

    /** Returns the size of the packed pages that are not part of the last snapshot. */
    public long packedBytes() {
        return pages.packedBytes();
    }

    /** See {@link JobPages#shrink}. */
    public void shrinkPages() {
        pages.shrink();
    }

    /** Returns about how many jobs were packed since the last snapshot. See {@link JobPages#packedJobs}. */
    public long packedJobs() {
        return pages.packedJobs();
    }

    long heapBytes() {
        return pages.heapBytes() + firstOfKey.heapBytes() + names.heapBytes() + lines.heapBytes() + ahead.heapBytes();
    }
}
