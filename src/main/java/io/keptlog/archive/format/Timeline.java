// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Maps a point in time to a commit, for restores and retention. The commits' numbers give their order. Their times come
 * from clocks that may have been wrong, so a time is trusted only as far as that order and the reader's own clock agree
 * with it.
 *
 * <p>A writer begins a full manifest whenever its clock has moved back, or forward by an hour. So it is enough to read
 * one commit of each manifest.
 */
public final class Timeline {
    /** Two correct clocks are assumed to differ by less than this. */
    private static final Duration SKEW = Duration.ofMinutes(1);

    private final Commits commits;
    private final Instant now;

    /** Oldest first. */
    private final List<Run> runs;

    /** Commits that follow each other, and whose times do not decrease. */
    public record Run(long first, Instant from, long last, Instant to) {}

    /**
     * The last commit at or before a time. The two numbers are equal unless a clock was wrong, and 0 stands for none.
     *
     * @param certain neither this commit nor any before it was made after the time
     * @param possible all commits after this one were made after the time
     */
    public record Position(long certain, long possible) {}

    /** A stretch of time without a commit. A clock that jumps ahead leaves one, and so does a server that is stopped or idle. */
    public record Pause(Instant from, Instant to) {
        public Duration length() {
            return Duration.between(from, to);
        }
    }

    private Timeline(Commits commits, Instant now, List<Run> runs) {
        this.commits = commits;
        this.now = now;
        this.runs = runs;
    }

    /** Reads the times of the commits in this span, and leaves out commits that are missing or damaged. */
    public static Timeline read(Commits commits, Commits.Span span, Instant now) throws IOException {
        List<Run> runs = new ArrayList<>();
        for (Commits.Stored stored = commits.readableUpTo(span.oldest(), span.newest());
                stored != null;
                stored = commits.readableUpTo(span.oldest(), runs.getLast().first - 1)) {
            Commit.Header last = stored.header();
            // The first commit of a take-over builds on the old server's manifest, but has the time of another machine.
            // So it forms a run of its own.
            Run run = last.lineageStart() == last.number()
                    ? new Run(last.number(), last.time(), last.number(), last.time())
                    : new Run(
                            Math.max(span.oldest(), last.base()),
                            Instant.ofEpochMilli(last.baseTimeMillis()),
                            last.number(),
                            last.time());
            runs.add(run);
        }
        return new Timeline(commits, now, runs.reversed());
    }

    /** Returns whether a time is further in the future than a difference between correct clocks explains. */
    public static boolean isInFuture(Instant time, Instant now) {
        return time.isAfter(now.plus(SKEW));
    }

    public Position at(Instant time) throws IOException {
        boolean believeFuture = hasFutureUpTo(time);
        long certain = 0;
        long possible = 0;
        boolean passed = false;
        boolean mayBeEarlier = false;
        for (Run run : runs) {
            long last = lastUpTo(run, time);
            if (last > 0) {
                certain = passed ? certain : last;
                possible = last;
                mayBeEarlier = true;
            }
            if (last == run.last) {
                continue;
            }
            if (believeFuture || !isInFuture(last == 0 ? run.from : timeAfter(run, last), now)) {
                passed = true;
                mayBeEarlier = false;
            } else if (!time.isBefore(now)) {
                // The requested time is now or later. Every existing commit was made by then, even if it is dated in
                // the future.
                certain = passed ? certain : run.last;
                possible = run.last;
            } else if (mayBeEarlier) {
                possible = run.last;
            }
        }
        return new Position(certain, possible);
    }

    /**
     * Returns whether the requested time is in the future, and some commit is dated between now and that time. Future
     * dates are then taken as they are, because the user has copied the time from a listing, or this machine's clock is
     * behind.
     */
    private boolean hasFutureUpTo(Instant time) throws IOException {
        for (Run run : runs) {
            long last = isInFuture(time, now) && isInFuture(run.to, now) ? lastUpTo(run, time) : 0;
            if (last > 0 && isInFuture(commits.read(last).header().time(), now)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the number of the run's last commit at or before this time, or 0 if all its intact commits are later. */
    private long lastUpTo(Run run, Instant time) throws IOException {
        if (!run.to.isAfter(time)) {
            return run.last;
        }
        long found = 0;
        for (long low = run.first, high = run.last; low <= high && !run.from.isAfter(time); ) {
            long middle = (low + high) >>> 1;
            Commits.Stored stored = commits.readableUpTo(low, middle);
            if (stored != null && stored.header().time().isAfter(time)) {
                high = stored.header().number() - 1;
            } else {
                found = stored == null ? found : stored.header().number();
                low = middle + 1;
            }
        }
        return found;
    }

    private Instant timeAfter(Run run, long number) throws IOException {
        Commits.Stored next = commits.readIfIntact(number + 1);
        return next == null ? run.from : next.header().time();
    }

    /** Returns one range that covers all runs with commits dated in the future, or null if there are none. */
    public @Nullable Run future() {
        List<Run> ahead = runs.stream().filter(run -> isInFuture(run.to, now)).toList();
        return ahead.isEmpty()
                ? null
                : new Run(ahead.getFirst().first, ahead.getFirst().from, ahead.getLast().last, ahead.getLast().to);
    }

    /**
     * The longest pause that ended after a time, or null.
     *
     * @param watchedSince the caller's clock is known not to have jumped since this time, so later time does not count
     *     towards any pause
     */
    public @Nullable Pause longestPause(Instant endedAfter, Instant watchedSince) {
        List<Pause> pauses = new ArrayList<>();
        Instant latest = null;
        for (Run run : runs) {
            if (isInFuture(run.from, now)) {
                continue;
            }
            if (latest != null) {
                pauses.add(new Pause(latest, run.from.isBefore(watchedSince) ? run.from : watchedSince));
            }
            latest = latest == null || run.to.isAfter(latest) ? run.to : latest;
        }
        if (latest != null) {
            pauses.add(new Pause(latest, watchedSince));
        }
        return pauses.stream()
                .filter(pause -> pause.length().isPositive() && pause.to.isAfter(endedAfter))
                .max(Comparator.comparing(Pause::length))
                .orElse(null);
    }
}
