// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.search;

import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.JobName;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobState;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds jobs by state, key, reason or offset, for an operator's list or decision. Each search stops after a short time,
 * so that workers can get the group's lock between two searches. A search changes nothing.
 */
public final class JobSearch {
    private static final long STEP_NANOS = 20_000_000;
    private static final int CLOCK_EVERY = 256;

    private final ClaimState state;
    private final JobChoice choice;
    private final long key;
    private final @Nullable String reason;

    public JobSearch(ClaimState state, JobChoice choice) {
        this.state = state;
        this.choice = choice;
        this.key = Job.keyHash(choice.key());
        this.reason = choice.reason() == null ? null : choice.reason().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns whether the choice may match messages that the group has not read yet, so that the log must be read
     * first.
     */
    public static boolean needsTheLog(JobChoice choice) {
        return choice.key() != null || canInclude(choice, 0);
    }

    /** Returns whether the choice can match a message at or after this offset that was never delivered. */
    public static boolean canInclude(JobChoice choice, long fromOffset) {
        List<Long> offsets = choice.offsets();
        return (offsets == null || offsets.getLast() >= fromOffset)
                && fromOffset < endOf(choice)
                && (choice.state() == null
                        || choice.state() == JobState.SCHEDULED
                        || choice.state() == JobState.HELD
                        || choice.state() == JobState.READY);
    }

    private static long endOf(JobChoice choice) {
        return Objects.requireNonNullElse(choice.beforeOffset(), Long.MAX_VALUE);
    }

    /** @param nextOffset the offset at which the next search must continue, or null if the search is complete */
    public record Found(List<Job> jobs, @Nullable Long nextOffset) {}

    /** @param stop this search ignores the jobs from this offset on; {@link Long#MAX_VALUE} to search all jobs */
    public Found find(long fromOffset, long stop, int max, Predicate<Job> wanted) {
        long beganNanos = System.nanoTime();
        var found = new ArrayList<Job>();
        int looked = 0;
        long end = endOf(choice);
        for (Iterator<Job> jobs = candidates(fromOffset); jobs.hasNext(); ) {
            Job job = jobs.next();
            if (job.offset >= Math.min(stop, end)) {
                break;
            }
            if (++looked % CLOCK_EVERY == 0 && System.nanoTime() - beganNanos > STEP_NANOS) {
                return new Found(found, job.offset);
            }
            if (matches(job) && wanted.test(job)) {
                if (found.size() == max) {
                    return new Found(found, job.offset);
                }
                found.add(job);
            }
        }
        return new Found(found, stop >= end ? null : Long.valueOf(Math.max(fromOffset, stop)));
    }

    private Iterator<Job> candidates(long fromOffset) {
        Window window = state.window;
        List<Long> offsets = choice.offsets();
        if (offsets != null) {
            return offsets.stream()
                    .filter(offset -> offset >= fromOffset)
                    .map(window::get)
                    .filter(Objects::nonNull)
                    .iterator();
        }
        JobState wanted = choice.state();
        JobCategory category = wanted == null ? JobCategory.ALL : JobStates.category(wanted, window);
        return window.all(
                        category, wanted == JobState.HELD && JobStates.held(window) == 0 ? Long.MAX_VALUE : fromOffset)
                .iterator();
    }

    /** A job without a key is found by its name, which an earlier release has also stored as its key. */
    private boolean hasKey(Job job) {
        return job.key == Job.NO_KEY
                ? job.name != null && JobName.ownKey(job.name.id(), key) == Job.NO_KEY
                : job.key == key;
    }

    private boolean matches(Job job) {
        if ((choice.key() != null && !hasKey(job))
                || (reason != null
                        && !shownReason(job).text().toLowerCase(Locale.ROOT).contains(reason))) {
            return false;
        }
        Long sentBefore = choice.sentBeforeOffset();
        if (sentBefore != null && state.window.names.later.lastSend(job.offset) >= sentBefore) {
            return false;
        }
        JobState found = JobStates.of(job, state.window);
        if (choice.state() != null) {
            return found == choice.state();
        }
        if (choice.beforeOffset() != null) {
            return found != null
                    && found != JobState.RUNNING
                    && found != JobState.SCHEDULED
                    && job.phase != Phase.MOVED;
        }
        // If the choice names jobs by their offsets, they match in any state.
        return choice.offsets() != null || (found == JobState.READY ? choice.searchesReady() : found != null);
    }

    public JobPage list(
            long fromOffset, long stop, int limit, long wallMillis, Function<Job, JobPage.@Nullable Running> running) {
        Found found = find(fromOffset, stop, limit, job -> JobStates.of(job, state.window) != null);
        return new JobPage(
                found.jobs.stream()
                        .map(job -> listed(job, wallMillis, running.apply(job)))
                        .toList(),
                found.nextOffset);
    }

    /** Returns the id of the user who has claimed or received the job, or null if the job is not running. */
    private @Nullable Integer userOf(Job job) {
        if (job.phase == Phase.RECEIVED) {
            return job.userId;
        }
        Change.Claim claim = job.phase == Phase.CLAIMED ? state.claims.openWithMark(job.mark) : null;
        return claim == null ? null : Integer.valueOf(claim.userId());
    }

    public JobPage.Listed listed(Job job, long wallMillis, JobPage.@Nullable Running running) {
        JobState jobState = Objects.requireNonNull(JobStates.of(job, state.window));
        boolean comes = jobState == JobState.SCHEDULED || jobState == JobState.RETRYING;
        return new JobPage.Listed(
                job.offset,
                jobState,
                job.deliveries,
                job.payloadBytes,
                comes ? Long.valueOf(job.dueMillis == 0 ? wallMillis : job.dueMillis) : null,
                shownReason(job).is(Reason.Cause.NONE) ? null : job.reason.text(),
                userOf(job),
                job.phase == Phase.MOVED,
                job.copy,
                running,
                jobState == JobState.HELD ? holderOf(job) : null);
    }

    private @Nullable Long holderOf(Job held) {
        return held.phase == Phase.HELD
                ? state.batches.holdingLetter(held.batchOffset(), held.offset)
                : Long.valueOf(state.window.first(held).offset);
    }

    /** A running job has a reason only for its worker, who is told why it came back. */
    private static Reason shownReason(Job job) {
        return job.phase.isRunning() ? Reason.NONE : job.reason;
    }
}
