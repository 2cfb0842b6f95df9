// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a job's message can still be read before the job is handed out. The check is needed in four cases:
 * retention has deleted the message's segment, so that the message should be in the carry log; the job is from before a
 * restart; an SQS queue delivers the job again; or an earlier reply with the job could not be sent. If the message is
 * gone, the job counts as lost. If the message is damaged, the job is postponed, and holds up only its own key until a
 * repair or an operator's decision. Use this class only inside a step, which holds the group's lock.
 */
final class PayloadCheck {

    private static final long DAMAGED_PAUSE_MILLIS = 60_000;
    /** When one job turns out to be lost, up to this many of the oldest waiting jobs are checked for loss too. */
    private static final int CHECKED_AFTER_LOSS = 10_000;

    private static final int FOUND_MAX = 2_000;

    private final PartitionLog log;
    private final Supplier<GroupActions> actions;
    /** The jobs from before a restart whose messages {@link #hasMessage} has found, so that it need not read them for every send. */
    private final Set<Long> foundInPlace = new HashSet<>();

    private long damagedOffset = Job.NONE;
    private String damage = "";

    PayloadCheck(PartitionLog log, Supplier<GroupActions> actions) {
        this.log = log;
        this.actions = actions;
    }

    /**
     * @param readable the offsets that have already passed the check. This call adds those that pass now
     * @param lose is called with each range of jobs whose messages are gone
     * @return whether all picked jobs can be handed out. If not, the caller must pick again
     */
    boolean check(ClaimMachine machine, List<Job> picked, Set<Long> readable, Consumer<Gap> lose) {
        // An SQS queue may have no limit of deliveries, so its redeliveries are checked too. Otherwise an unreadable
        // message would be redelivered forever.
        boolean isQueue = machine.options().queue() != null;
        long firstOffset = picked.isEmpty() ? 0 : log.status().firstOffset();
        var doubtful = new ArrayList<Job>();
        for (Job job : picked) {
            boolean wasUnreadable = job.reason.is(Reason.Cause.UNSENT) || job.reason.is(Reason.Cause.DAMAGED);
            if ((job.offset < Math.max(firstOffset, machine.state().replayedEnd())
                            || wasUnreadable
                            || (isQueue && job.deliveries > 0))
                    && !readable.contains(job.offset)) {
                doubtful.add(job);
            }
        }
        if (doubtful.isEmpty()) {
            return true;
        }
        doubtful.sort(Comparator.comparingLong(job -> job.offset));
        List<Gap> gone;
        try {
            gone = goneForGood(doubtful, firstOffset);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            putOffDamaged(machine, doubtful, e);
            return false;
        }
        if (gone.isEmpty()) {
            doubtful.forEach(job -> readable.add(job.offset));
            return true;
        }
        loseAll(machine, gone, firstOffset, lose);
        return false;
    }

    private void loseAll(ClaimMachine machine, List<Gap> picked, long firstOffset, Consumer<Gap> lose) {
        try {
            gone(machine.state()
                            .window
                            .all(JobCategory.ALL, 0)
                            .takeWhile(job -> job.offset < firstOffset)
                            .filter(PayloadCheck::onlyWaits)
                            .limit(CHECKED_AFTER_LOSS)
                            .toList())
                    .forEach(lose);
        } catch (KeptlogException e) {
            // Ignore damage here. The damaged job is postponed later, when it is picked.
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
        }
        picked.forEach(lose);
    }

    private static boolean onlyWaits(Job job) {
        return job.copy == null && !job.phase.isRunning() && job.phase != Phase.DEAD;
    }

    /**
     * Returns the offset ranges of the given jobs that are waiting for a worker and whose messages are gone for good.
     */
    List<Gap> goneWhileWaiting(List<Job> jobs) {
        return goneForGood(
                jobs.stream().filter(PayloadCheck::onlyWaits).toList(),
                log.status().firstOffset());
    }

    /**
     * Returns the offset ranges of the given jobs whose messages are gone for good. It leaves out messages beyond the
     * readable end of the log, because those may still come back.
     */
    private List<Gap> goneForGood(List<Job> jobs, long firstOffset) {
        return gone(jobs).stream()
                .filter(gap -> gap.fromOffset() < firstOffset || gap.reason() != Gap.Reason.RECOVERY)
                .toList();
    }

    /** Returns the offset ranges of the given jobs whose messages cannot be found anywhere. */
    private List<Gap> gone(List<Job> jobs) {
        var gone = new ArrayList<Gap>();
        int next = 0;
        for (Gap gap : jobs.isEmpty() ? List.<Gap>of() : missing(jobs)) {
            int first = next;
            while (next < jobs.size() && jobs.get(next).offset < gap.toOffset()) {
                next++;
            }
            OffsetRanges ranges =
                    OffsetRanges.of(jobs.subList(first, next).stream().filter(job -> job.offset >= gap.fromOffset()));
            for (int range = 0; range < ranges.ranges(); range++) {
                gone.add(new Gap(ranges.from(range), ranges.to(range), gap.reason()));
            }
        }
        return gone;
    }

    /** @param jobs the jobs whose messages to look for, in ascending order of their offsets */
    private List<Gap> missing(List<Job> jobs) {
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        for (Job job : jobs) {
            if (job.copy != null) {
                copies.put(job.offset, job.copy);
            }
        }
        return actions.get()
                .missing(log, jobs.stream().mapToLong(job -> job.offset).toArray(), copies);
    }

    /** Finds the first of these jobs whose message is damaged, by binary search, and postpones that job. */
    private void putOffDamaged(ClaimMachine machine, List<Job> jobs, KeptlogException cause) {
        List<Job> suspects = jobs;
        while (suspects.size() > 1) {
            List<Job> half = suspects.subList(0, suspects.size() / 2);
            suspects = damageIn(half) != null ? half : suspects.subList(half.size(), suspects.size());
        }
        damagedOffset = suspects.getFirst().offset;
        damage = cause.reason();
        machine.putOff(suspects.getFirst(), DAMAGED_PAUSE_MILLIS, Reason.DAMAGED);
    }

    /** Returns whether the message of a waiting job still exists. It returns false if that cannot be found out now. */
    boolean hasMessage(ClaimMachine machine, Job job) {
        boolean isInPlace = job.offset >= log.status().firstOffset();
        if (isInPlace && (job.offset >= machine.state().replayedEnd() || foundInPlace.contains(job.offset))) {
            return true;
        }
        if (foundInPlace.size() >= FOUND_MAX) {
            foundInPlace.clear();
        }
        try {
            boolean exists = missing(List.of(job)).isEmpty();
            if (exists && isInPlace) {
                foundInPlace.add(job.offset);
            }
            return exists;
        } catch (KeptlogException unreadable) {
            // The error is reported when the job is picked.
            return false;
        }
    }

    /** Returns the error text if the message of any of these jobs is damaged, and otherwise null. */
    @Nullable
    String damageIn(List<Job> jobs) {
        try {
            List<Gap> _ = missing(jobs);
            return null;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return e.reason();
        }
    }

    /**
     * Returns a sentence for operators if the job that was last postponed for damage is still waiting because of that
     * damage, and otherwise null.
     */
    @Nullable
    String hindrance(Window window) {
        Job job = damagedOffset == Job.NONE ? null : window.get(damagedOffset);
        return job == null || !job.reason.is(Reason.Cause.DAMAGED)
                ? null
                : "The job at offset " + damagedOffset + " cannot run, and is tried again each minute. " + damage;
    }
}
