// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the jobs of a {@link Window} by their names, except for dead letters. Most names have one such job, which takes
 * one slot of a {@link KeyIndex}. Only {@link #later} is stored, because the jobs have their names. Not thread-safe.
 */
public final class NameIndex {
    private static final int SET_ENTRY_BYTES = 72;
    private static final int NAME_OBJECT_BYTES = 64;
    private static final Comparator<Entry> BY_KEY =
            Comparator.comparingLong(Entry::key).thenComparingLong(Entry::offset);

    public record Entry(long key, long offset) {
        public static Entry of(Job job) {
            return new Entry(job.key, job.offset);
        }
    }

    /** What the index must know about a job from before its change. */
    record Before(JobName name, long key, boolean wasRunning) {}

    public final LaterSends later = new LaterSends();

    /**
     * The jobs that {@code NameRules} must look at, because they or a namesake are new or have stopped running. After
     * the group is loaded, it looks at them again, which does no harm.
     */
    public final NavigableSet<Long> undecided = new TreeSet<>();

    private final Window window;
    private final JobPages pages;

    /** The job of each id that has only one. It is null until the first name is added. */
    private @Nullable KeyIndex single;

    /** All jobs of the other ids, whatever their keys are. */
    private final Map<ByteString, NavigableSet<Entry>> several = new HashMap<>();

    private long jobs;
    private long longestIdBytes;
    private boolean hasSharedNames;

    NameIndex(Window window, JobPages pages) {
        this.window = window;
        this.pages = pages;
    }

    /** Returns the name under which the job belongs in the index in its present state, or null. */
    private static @Nullable JobName nameOf(Job job) {
        return job.name != null && job.read && job.isAlive() ? job.name : null;
    }

    /** Returns the argument for {@link #update}, which is null for a job that is not in the index. */
    static @Nullable Before before(Job job) {
        JobName name = nameOf(job);
        return name == null ? null : new Before(name, job.key, job.phase.isRunning());
    }

    public boolean isEmpty() {
        return jobs == 0;
    }

    /** Returns whether the window may have jobs whose names are not {@link JobName#isExclusive exclusive}. */
    public boolean hasSharedNames() {
        return hasSharedNames;
    }

    /** Returns the jobs of this id with all keys. The set is valid until the window changes. */
    public NavigableSet<Entry> all(ByteString id) {
        NavigableSet<Entry> all = several.get(id);
        if (all == null) {
            all = new TreeSet<>(BY_KEY);
            long only = find(id);
            if (only != Job.NONE) {
                all.add(Entry.of(require(only)));
            }
        }
        return all;
    }

    /** Returns the jobs of this id and key, by their offsets. The set is valid until the window changes. */
    public NavigableSet<Entry> namesakes(ByteString id, long key) {
        return withKey(all(id), key);
    }

    private static NavigableSet<Entry> withKey(NavigableSet<Entry> all, long key) {
        return all.subSet(new Entry(key, 0), true, new Entry(key, Long.MAX_VALUE), true);
    }

    /** Returns the job's namesakes and the job itself, or null if it has no namesake. */
    private @Nullable NavigableSet<Entry> withNamesakes(Job job) {
        JobName name = nameOf(job);
        NavigableSet<Entry> all = name == null ? null : several.get(name.id());
        NavigableSet<Entry> alike = all == null ? null : withKey(all, job.key);
        return alike == null || alike.first().equals(alike.last()) ? null : alike;
    }

    boolean hasNamesake(Job job) {
        return withNamesakes(job) != null;
    }

    /** Returns whether this job or a later namesake is undecided, so that the job may still give way. */
    public boolean isInDoubt(Job job) {
        NavigableSet<Entry> alike = undecided.isEmpty() ? null : withNamesakes(job);
        return undecided.contains(alike == null ? job.offset : alike.last().offset);
    }

    private long find(ByteString id) {
        return single == null
                ? Job.NONE
                : single.find(
                        hash(id),
                        window.endOffset(),
                        offset -> id.equals(
                                Objects.requireNonNull(require(offset).name).id()));
    }

    private Job require(long offset) {
        return Objects.requireNonNull(pages.get(offset));
    }

    private static long hash(ByteString id) {
        return Job.keyHash(id.toByteArray());
    }

    /**
     * Follows a change of a job.
     *
     * @param before what {@link #before} has returned before the change, or null for a job that is new to the window
     */
    void update(Job job, @Nullable Before before) {
        if (before == null && job.name == null) {
            return;
        }
        hasSharedNames |= job.name != null && !job.name.isExclusive();
        JobName now = nameOf(job);
        boolean stays = before != null && now != null && before.key == job.key;
        if (before != null && !stays) {
            remove(before.name.id(), new Entry(before.key, job.offset));
        }
        if (now != null && !stays) {
            add(now.id(), Entry.of(job));
        }
        if (now != null && (before == null || !stays || (before.wasRunning && !job.phase.isRunning()))) {
            reconsider(job);
        }
    }

    /** Marks the job and its later namesakes as undecided, if one of them may have to give way. */
    private void reconsider(Job job) {
        NavigableSet<Entry> alike = withNamesakes(job);
        if (alike != null) {
            alike.tailSet(Entry.of(job)).forEach(entry -> undecided.add(entry.offset));
        } else if (later.replacing(job.offset) != null) {
            undecided.add(job.offset);
        }
    }

    private void add(ByteString id, Entry entry) {
        jobs++;
        longestIdBytes = Math.max(longestIdBytes, id.size());
        single = Objects.requireNonNullElseGet(single, KeyIndex::new);
        NavigableSet<Entry> all = all(id);
        if (all.isEmpty()) {
            single.add(hash(id), entry.offset);
            return;
        }
        if (several.putIfAbsent(id, all) == null) {
            single.remove(hash(id), all.first().offset);
        }
        all.add(entry);
    }

    private void remove(ByteString id, Entry entry) {
        jobs--;
        undecided.remove(entry.offset);
        KeyIndex index = Objects.requireNonNull(single);
        NavigableSet<Entry> all = several.get(id);
        if (all == null) {
            index.remove(hash(id), entry.offset);
            return;
        }
        all.remove(entry);
        if (all.size() == 1) {
            several.remove(id);
            index.add(hash(id), all.first().offset);
        }
    }

    void apply(Change.SentLater change) {
        change.byJob().forEach((offset, send) -> {
            later.put(offset, send);
            Job job = window.get(offset);
            if (job == null) {
                return;
            }
            if (send.replaces() && nameOf(job) != null && !job.phase.isRunning()) {
                undecided.add(offset);
            } else if (job.expiresMillis != 0) {
                window.update(offset, later::extendExpiry);
            }
        });
    }

    /** Applies {@link Change.NamesExclusive}. Running jobs go first in their chains, and then those that have run. */
    void makeExclusive() {
        List<Predicate<Job>> inTurn =
                List.of(job -> job.phase.isRunning(), job -> !job.mark.isUntouched(), job -> true);
        for (Predicate<Job> goesNow : inTurn) {
            window.all(JobCategory.ALL, 0)
                    .filter(job -> job.name != null && !job.name.isExclusive() && goesNow.test(job))
                    .forEach(job -> window.update(job.offset, JobName::makeExclusive));
        }
        hasSharedNames = false;
    }

    /** The size includes the names of the jobs on unpacked pages. */
    long heapBytes() {
        if (single == null) {
            return later.heapBytes();
        }
        long nameObjects = Math.min(jobs, pages.openJobs()) + several.size();
        long setEntries = jobs - single.size() + several.size() + undecided.size();
        return single.heapBytes()
                + later.heapBytes()
                + (NAME_OBJECT_BYTES + longestIdBytes) * nameObjects
                + SET_ENTRY_BYTES * setEntries;
    }
}
