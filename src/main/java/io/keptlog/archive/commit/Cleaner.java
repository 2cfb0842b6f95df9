// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import com.google.common.collect.Comparators;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Timeline;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The archive's retention: deletes the commits that are older than {@code keptlog.archive.keep}, and the objects that
 * only they need. The newest state is never deleted, however old it is. It deletes commits before their objects, oldest
 * first, so a crash leaves only unused objects, which the next run deletes.
 *
 * <p>A clock that jumps ahead makes every commit look old, and cannot be told from a server that was stopped for that
 * long. So the longest pause between commits does not count towards their age. This applies only to pauses that ended
 * within the time for which commits are kept.
 */
public final class Cleaner {
    private static final Duration GRACE_MIN = Duration.ofHours(1);
    private static final Duration GRACE_MAX = Duration.ofDays(1);
    private static final int KEYS_IN_MEMORY_MAX = 50_000;

    private final ObjectStore store;
    private final Commits commits;
    private final Lineage lineage;
    private final Throttle throttle;

    /** @param problems what is wrong with the clock, one sentence each */
    public record Result(long deletedObjects, List<String> problems) {
        static final Result NOTHING = new Result(0, List.of());
    }

    Cleaner(ObjectStore store, Lineage lineage, Throttle throttle) {
        this.store = store;
        this.commits = new Commits(store);
        this.lineage = lineage;
        this.throttle = throttle;
    }

    /**
     * Returns how long an expired commit is still kept, so that a restore from it has time to finish. A lower
     * {@code keep} shortens this time too, so that operators can free a full archive quickly.
     */
    public static Duration grace(Duration keep) {
        return Comparators.max(GRACE_MIN, Comparators.min(keep, GRACE_MAX));
    }

    /** @param steadySince the clock is known not to have jumped since then */
    Result clean(Instant now, Instant steadySince, Duration keep) throws IOException {
        Commits.Span span = commits.span();
        if (!lineage.owns(span)) {
            return Result.NOTHING;
        }
        Duration age = keep.plus(grace(keep));
        Timeline timeline = Timeline.read(commits, span, now);
        Timeline.Pause pause = timeline.longestPause(now.minus(age), steadySince);
        Timeline.Run future = timeline.future();
        List<String> problems = new ArrayList<>();
        if (pause != null && pause.length().compareTo(age) > 0) {
            problems.add("The archive has no commit between " + pause.from() + " and " + pause.to()
                    + ". In case the clock has jumped ahead, the clean-up does not count that time until "
                    + pause.to().plus(age) + ".");
        }
        if (future != null) {
            problems.add("Commits from " + future.first() + " to " + future.last() + " are dated in the future, up to "
                    + future.to() + ": the clock is behind, or was ahead. They expire with the commits after them."
                    + " To restore one, use --commit instead of --until.");
        }
        long expired = timeline.at(now.minus(age).minus(pause == null ? Duration.ZERO : pause.length()))
                .certain();
        long floor = expired == 0 ? 0 : commits.read(expired).header().base();
        return new Result(floor < span.oldest() ? 0 : deleteBelow(floor, span), problems);
    }

    /** @return the number of objects that were deleted */
    private long deleteBelow(long floor, Commits.Span span) throws IOException {
        Set<String> needed = needed(floor, span.newest());
        for (long number = span.oldest(); number < floor; number++) {
            delete(Commit.key(number));
        }
        long deleted = floor - span.oldest();
        List<String> garbage = new ArrayList<>();
        do {
            garbage.clear();
            // An object's key has the number of the only commit that can have added it. If that number is above the
            // floor, the object is in use or too young to judge, so it stays.
            store.list(DataObject.PREFIX, key -> {
                if (DataObject.isKey(key) && DataObject.commitOf(key) <= floor && !needed.contains(key)) {
                    garbage.add(key);
                }
                return garbage.size() < KEYS_IN_MEMORY_MAX;
            });
            for (String key : garbage) {
                delete(key);
            }
            deleted += garbage.size();
        } while (garbage.size() == KEYS_IN_MEMORY_MAX);
        return deleted;
    }

    /**
     * Returns the keys of older objects that are still needed: those in the full manifest of the commit {@code floor},
     * and those that a later take-over has brought back by restoring an earlier commit.
     */
    private Set<String> needed(long floor, long newest) throws IOException {
        Set<String> needed = new HashSet<>();
        commits.read(floor).commit().change().objects().forEach(object -> needed.add(object.key()));
        for (Commits.Stored one = commits.readableUpTo(floor, newest);
                one != null && one.header().lineageStart() > floor; ) {
            long start = one.header().lineageStart();
            commits.read(start).commit().change().objects().forEach(object -> needed.add(object.key()));
            one = commits.readableUpTo(floor, start - 1);
        }
        return needed;
    }

    /**
     * Deletes one object, after checking that no other writer has taken the archive over. A take-over can restore an
     * expired commit, whose objects are then needed again.
     */
    private void delete(String key) throws IOException {
        throttle.before(0);
        lineage.requireOpen();
        lineage.requireNoSuccessor();
        lineage.requireOpen();
        store.delete(key);
    }
}
