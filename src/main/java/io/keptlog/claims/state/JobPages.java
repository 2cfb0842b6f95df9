// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.claims.state.Page.Summary;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The memory layout of a {@link Window}: its jobs, sorted by offset and split into {@link Page}s. Only the most
 * recently used pages hold objects. The others are packed into bytes, so a waiting job takes little heap and no
 * processor time. Not thread-safe.
 *
 * <p>The caller may change a job after {@link #edit} or {@link #editLast}, but only until it next calls a method other than
 * {@link #get}, {@link #edit} and {@link #append}.
 */
final class JobPages {
    private static final int OPEN_MAX = 32;

    /** So many further pages stay open for running jobs, which will soon change again. */
    private static final int OPEN_FOR_RUNNING_MAX = 64;
    /**
     * The number of jobs on a small page. Changing one job unpacks and packs its whole page, so jobs that are used in a
     * scattered order get small pages.
     */
    private static final int SMALL_PAGE_JOBS = 16;
    /**
     * Small pages are made only while there are fewer pages than this, which is enough for the jobs that
     * {@code Lookahead} reads. More small pages would multiply the memory of jobs that wait for a long time.
     */
    private static final int SMALL_PAGES_MAX = 10_000;

    private static final int PAGE_BYTES = 400;
    private static final int OPEN_JOB_BYTES = 100;

    private final TreeMap<Long, Page> pages = new TreeMap<>();
    /** For each {@link JobCategory}, the pages that have jobs of that category, keyed by the page's first offset. */
    private final List<TreeMap<Long, Page>> having = JobCategory.VALUES.stream()
            .map(category -> new TreeMap<Long, Page>())
            .toList();

    private final TreeSet<Page> byDue = new TreeSet<>(
            Comparator.<Page>comparingLong(p -> p.summary.nextDueMillis()).thenComparingLong(p -> p.from));
    private final TreeSet<Page> byExpiry = new TreeSet<>(
            Comparator.<Page>comparingLong(p -> p.summary.nextExpiryMillis()).thenComparingLong(p -> p.from));
    /** The pages that are unpacked, from the least recently used to the most recently used. */
    private final LinkedHashSet<Page> open = new LinkedHashSet<>();
    /** The unpacked pages that have changed since their summary was last computed. */
    private final LinkedHashSet<Page> changed = new LinkedHashSet<>();

    /** The pages that were packed since the last snapshot, and that {@link #shrink} has not seen since. */
    private final Set<Page> copies = new HashSet<>();

    private final int[] totals = new int[JobCategory.VALUES.size()];
    private final BooleanSupplier scattered;
    private long held;
    private long heldByDead;
    private long packedBytes;
    private long packedJobs;
    /**
     * The most recently used open page, or null if it is not known. It saves a search, because most calls are about a
     * neighbour of the previous job.
     */
    private @Nullable Page recent;

    /** Null, or a page that is among the {@link #changed} ones and not packed. Most changes follow one on the same page. */
    private @Nullable Page lastChanged;

    /** The page with the highest offsets, or null if it is not known. It saves a search for each new job. */
    private @Nullable Page last;

    /** @param scattered tells whether consecutive changes are likely to affect jobs with distant offsets */
    JobPages(BooleanSupplier scattered) {
        this.scattered = scattered;
    }

    private int pageJobs() {
        return pages.size() < SMALL_PAGES_MAX && scattered.getAsBoolean() ? SMALL_PAGE_JOBS : Page.JOBS_MAX;
    }

    // --- single jobs ---

    @Nullable
    Job get(long offset) {
        Page page = pageOf(offset);
        return page == null ? null : find(page, offset);
    }

    /** Returns the job at this offset for the caller to change, and marks its page as changed. The job must exist. */
    Job edit(long offset) {
        Page page = Objects.requireNonNull(pageOf(offset));
        Job job = Objects.requireNonNull(find(page, offset));
        change(page);
        return job;
    }

    /** Works like {@link #edit} for the job that {@link #get} or {@link #append} has just returned, without searching for it again. No other call may come in between. */
    void editLast() {
        change(Objects.requireNonNull(recent));
    }

    /** @param offset the offset of the new job, which must be higher than that of every other job */
    Job append(long offset) {
        Page page = pages.isEmpty() ? null : lastPage();
        if (page == null || open(page).size() >= pageJobs()) {
            page = add(offset);
        }
        var job = new Job(offset);
        open(page).add(job);
        change(page);
        return job;
    }

    /** Adds a job at an offset that has none, in any place. */
    void insert(long offset) {
        Page page = pageOf(offset);
        if (page == null || (open(page).size() >= Page.JOBS_MAX && !page.spans(offset))) {
            page = add(offset);
        }
        List<Job> jobs = open(page);
        jobs.add(Page.indexOf(jobs, offset), new Job(offset));
        change(page);
    }

    private Page lastPage() {
        last = last != null ? last : pages.lastEntry().getValue();
        return last;
    }

    private Page add(long from) {
        var page = new Page(from);
        pages.put(from, page);
        last = null;
        return page;
    }

    /**
     * Removes the job at this offset, which must exist, and the jobs behind it on its page for as long as they pass the
     * test. Returns the offset after the last job that it has removed.
     */
    long remove(long offset, Predicate<Job> goesToo) {
        Page page = Objects.requireNonNull(pageOf(offset));
        List<Job> jobs = open(page);
        int from = Page.indexOf(jobs, offset);
        int to = from + 1;
        while (to < jobs.size() && goesToo.test(jobs.get(to))) {
            to++;
        }
        long end = jobs.get(to - 1).offset + 1;
        jobs.subList(from, to).clear();
        change(page);
        if (jobs.isEmpty()) {
            drop(page);
        }
        return end;
    }

    private @Nullable Page pageOf(long offset) {
        if (recent != null && recent.spans(offset)) {
            return recent;
        }
        Map.Entry<Long, Page> entry = pages.floorEntry(offset);
        return entry == null ? null : entry.getValue();
    }

    private @Nullable Job find(Page page, long offset) {
        List<Job> jobs = open(page);
        int index = Page.indexOf(jobs, offset);
        return index < jobs.size() && jobs.get(index).offset == offset ? jobs.get(index) : null;
    }

    // --- searching ---

    /** The first job at or after this offset. */
    @Nullable
    Job next(long offset) {
        return next(JobCategory.ALL, offset);
    }

    /** The first job of this category at or after this offset. */
    @Nullable
    Job next(JobCategory category, long offset) {
        trim();
        Job near = recent != null && recent.spans(offset) ? nextOn(recent, category, offset) : null;
        return near != null ? near : search(category, offset);
    }

    /** See {@link Window#forEach}. */
    void forEach(long from, long to, Consumer<Job> visitor) {
        long at = from;
        for (Job first; at < to && (first = next(at)) != null && first.offset < to; ) {
            List<Job> jobs = Objects.requireNonNull(recent).open();
            int end = Page.indexOf(jobs, to);
            for (int index = Page.indexOf(jobs, first.offset); index < end; index++) {
                visitor.accept(jobs.get(index));
            }
            at = end < jobs.size() ? to : jobs.getLast().offset + 1;
        }
    }

    private @Nullable Job search(JobCategory category, long offset) {
        TreeMap<Long, Page> candidates = pages;
        if (category != JobCategory.ALL) {
            refresh();
            candidates = having.get(category.index());
        }
        for (Map.Entry<Long, Page> entry = startAt(candidates, offset);
                entry != null;
                entry = candidates.higherEntry(entry.getKey())) {
            Job job = nextOn(entry.getValue(), category, offset);
            if (job != null) {
                return job;
            }
        }
        return null;
    }

    private @Nullable Job nextOn(Page page, JobCategory category, long offset) {
        List<Job> jobs = open(page);
        for (int index = Page.indexOf(jobs, offset); index < jobs.size(); index++) {
            if (category.has(jobs.get(index))) {
                return jobs.get(index);
            }
        }
        return null;
    }

    private Map.@Nullable Entry<Long, Page> startAt(TreeMap<Long, Page> candidates, long offset) {
        Long from = pages.floorKey(offset);
        return candidates.ceilingEntry(from == null ? offset : from);
    }

    /** Finds the page that contains this offset, and returns the offsets of its jobs that pass the test. */
    long[] offsetsOnPage(long offset, Predicate<Job> test) {
        trim();
        Page page = pageOf(offset);
        return page == null
                ? new long[0]
                : open(page).stream().filter(test).mapToLong(job -> job.offset).toArray();
    }

    /** Returns the first offset of each page that has a job whose timer ends by this Unix time, in ascending order. */
    long[] pagesDueBy(long wallMillis) {
        refresh();
        return byDue.stream()
                .takeWhile(page -> page.summary.nextDueMillis() <= wallMillis)
                .mapToLong(page -> page.from)
                .sorted()
                .toArray();
    }

    /** Returns the Unix time at which the next timer of a job ends, or {@link Long#MAX_VALUE} if no job has a timer. */
    long nextDueMillis() {
        refresh();
        return byDue.isEmpty() ? Long.MAX_VALUE : byDue.first().summary.nextDueMillis();
    }

    /** Returns the Unix time at which the next job expires, or {@link Long#MAX_VALUE} if none can. */
    long nextExpiryMillis() {
        refresh();
        return byExpiry.isEmpty() ? Long.MAX_VALUE : byExpiry.first().summary.nextExpiryMillis();
    }

    /**
     * Returns the offsets of jobs that have expired by this Unix time. It takes the pages whose jobs have expired first,
     * until it has looked at about {@code max} jobs.
     */
    long[] expiredBy(long wallMillis, int max) {
        refresh();
        var chosen = LongStream.builder();
        int jobs = 0;
        for (Page page : byExpiry) {
            if (jobs >= max || page.summary.nextExpiryMillis() > wallMillis) {
                break;
            }
            chosen.add(page.from);
            jobs += page.summary.count(JobCategory.ALL);
        }
        return chosen.build()
                .flatMap(from ->
                        Arrays.stream(offsetsOnPage(from, job -> job.canExpire() && job.expiresMillis <= wallMillis)))
                .toArray();
    }

    /**
     * Returns the pages that have jobs of this category. Callers may read the summaries of the pages, but not their
     * jobs.
     */
    Collection<Page> having(JobCategory category) {
        refresh();
        return having.get(category.index()).values();
    }

    /**
     * Returns the pages that have jobs of this category, beginning at the page that contains the offset. Callers may
     * read the summaries of the pages, but not their jobs.
     */
    Collection<Page> having(JobCategory category, long offset) {
        refresh();
        return having.get(category.index())
                .tailMap(Objects.requireNonNullElse(pages.floorKey(offset), offset))
                .values();
    }

    int count(JobCategory category) {
        refresh();
        return totals[category.index()];
    }

    long held() {
        refresh();
        return held;
    }

    long heldByDead() {
        refresh();
        return heldByDead;
    }

    // --- packing ---

    private List<Job> open(Page page) {
        if (page != recent) {
            open.addLast(page);
            recent = page;
        }
        return page.open();
    }

    private void change(Page page) {
        if (page == lastChanged) {
            return;
        }
        if (page.isPacked()) {
            packedBytes -= page.ownBytes();
            page.markChanged();
            copies.remove(page);
        }
        changed.add(page);
        lastChanged = page;
    }

    private void drop(Page page) {
        change(page);
        summarize(page, Summary.EMPTY);
        changed.remove(page);
        lastChanged = null;
        open.remove(page);
        recent = null;
        last = null;
        pages.remove(page.from);
    }

    private void refresh() {
        lastChanged = null;
        while (!changed.isEmpty()) {
            Page page = changed.removeFirst();
            summarize(page, Summary.of(page.open()));
        }
    }

    private void summarize(Page page, Summary now) {
        Summary before = page.summary;
        for (JobCategory category : JobCategory.VALUES) {
            totals[category.index()] += now.count(category) - before.count(category);
            if (now.count(category) == 0 && before.count(category) > 0) {
                having.get(category.index()).remove(page.from);
            } else if (now.count(category) > 0 && before.count(category) == 0) {
                having.get(category.index()).put(page.from, page);
            }
        }
        held += now.held() - before.held();
        heldByDead += now.heldByDead() - before.heldByDead();
        if (before.nextDueMillis() != Long.MAX_VALUE) {
            byDue.remove(page);
        }
        if (before.nextExpiryMillis() != Long.MAX_VALUE) {
            byExpiry.remove(page);
        }
        page.summary = now;
        if (now.nextExpiryMillis() != Long.MAX_VALUE) {
            byExpiry.add(page);
        }
        if (now.nextDueMillis() != Long.MAX_VALUE) {
            byDue.add(page);
        }
    }

    /** Packs the least recently used pages until at most {@link #OPEN_MAX} are open, besides those for running jobs. */
    void trim() {
        while (open.size() > OPEN_MAX && open.size() > OPEN_MAX + pagesForRunningJobs()) {
            close(open.getFirst());
        }
    }

    /** Leaves out the jobs of SQS receives, which can run for hours. The totals may lack the last changes. */
    private int pagesForRunningJobs() {
        int claimed = totals[JobCategory.RUNNING.index()] - totals[JobCategory.RECEIVED.index()];
        return Math.min(OPEN_FOR_RUNNING_MAX, claimed / Page.JOBS_MAX);
    }

    void closeAll() {
        while (!open.isEmpty()) {
            close(open.getFirst());
        }
    }

    /**
     * Packs a page and drops its objects. A changed page is first merged into the previous page if the jobs of both fit
     * on one, so that scattered jobs do not leave many small pages.
     */
    private void close(Page page) {
        Page closing = page;
        Map.Entry<Long, Page> lower = pages.lowerEntry(page.from);
        if (!page.isPacked() && lower != null) {
            Page earlier = lower.getValue();
            int size = earlier.jobs != null ? earlier.jobs.size() : earlier.summary.count(JobCategory.ALL);
            if (size + page.open().size() <= pageJobs()) {
                earlier.open().addAll(page.open());
                change(earlier);
                drop(page);
                closing = earlier;
            }
        }
        lastChanged = null;
        if (changed.remove(closing)) {
            summarize(closing, Summary.of(closing.open()));
        }
        if (!closing.isPacked()) {
            copies.add(closing);
            packedBytes += closing.pack().length;
            packedJobs += Math.max(SMALL_PAGE_JOBS, closing.open().size());
        }
        closing.jobs = null;
        open.remove(closing);
        recent = null;
    }

    /**
     * Keeps only the differences of changed pages from the last snapshot. That frees most of what a new snapshot would
     * free, and writes nothing. Otherwise each scattered change would cost the bytes of several pages on the disk.
     */
    void shrink() {
        for (Page page : copies) {
            packedBytes -= page.ownBytes();
            page.shrink();
            packedBytes += page.ownBytes();
        }
        copies.clear();
    }

    // --- snapshots ---

    /**
     * Packs all pages for a snapshot, and returns them in the order of their offsets. From now on, the caller accounts
     * for the memory of these arrays, and must not change them.
     */
    List<byte[]> packAll() {
        closeAll();
        var all = new ArrayList<byte[]>(pages.size());
        for (Page page : pages.values()) {
            all.add(page.pack());
            page.storedAs(all.getLast());
        }
        copies.clear();
        packedBytes = 0;
        packedJobs = 0;
        return all;
    }

    /**
     * Adds a page that {@link #packAll} has produced, after all existing pages.
     *
     * @return the jobs on the page. The page does not keep these objects, so read them at once and do not change them
     */
    List<Job> load(byte[] packed) {
        List<Job> jobs = JobCodec.unpack(packed);
        Page page = add(jobs.getFirst().offset);
        page.storedAs(packed);
        summarize(page, Summary.of(jobs));
        return jobs;
    }

    /** Returns the size of the packed pages that are not part of the last snapshot. */
    long packedBytes() {
        return packedBytes;
    }

    /**
     * Returns how many jobs were packed since the last snapshot, where each packed page counts as at least a small
     * page. This estimates the cost of a replay, which would pack about as many.
     */
    long packedJobs() {
        return packedJobs;
    }

    /** Returns the number of jobs on the pages that are unpacked. */
    long openJobs() {
        long openJobs = 0;
        for (Page page : open) {
            openJobs += page.open().size();
        }
        return openJobs;
    }

    long heapBytes() {
        return packedBytes + (long) PAGE_BYTES * pages.size() + OPEN_JOB_BYTES * openJobs();
    }
}
