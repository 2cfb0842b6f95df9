// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a job's message can still be read before the job is handed out. This is needed after retention has deleted the message's segment, when it should
 * be in the partition's carry log, for the jobs from before a restart, for each repeated delivery of a queue, and after a reply that could not be sent.
 * If the message is gone, the job counts as lost. If the message is damaged, the job
 * is postponed, and holds up only its key until a repair or an operator's decision. Use it inside a step.
 */
final class PayloadCheck {

    private static final long DAMAGED_PAUSE_MILLIS = 60_000;
    /** Where one job is lost, so many of the oldest are checked with it. */
    private static final int CHECKED_AFTER_LOSS = 10_000;

    private final PartitionLog log;
    private final Supplier<GroupActions> actions;
    private long damagedOffset = Job.NONE;
    private String damage = "";

    PayloadCheck(PartitionLog log, Supplier<GroupActions> actions) {
        this.log = log;
        this.actions = actions;
    }

    /**
     * @param readable the offsets that have passed before; gets those that pass now
     * @param lose is told of the jobs whose messages are gone
     * @return whether all picked jobs can be handed out. If not, pick again
     */
    boolean check(ClaimMachine machine, List<Job> picked, Set<Long> readable, Consumer<Gap> lose) {
        // A queue may have no limit of deliveries, so a message that nobody can read would come forever.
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
            // The damaged one is put off when its turn comes.
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
        }
        picked.forEach(lose);
    }

    private static boolean onlyWaits(Job job) {
        return job.copy == null && !job.phase.isRunning() && job.phase != Phase.DEAD;
    }

    /** The ranges of those of these jobs that wait for a worker, and whose messages will not come back. */
    List<Gap> goneWhileWaiting(List<Job> jobs) {
        return goneForGood(
                jobs.stream().filter(PayloadCheck::onlyWaits).toList(),
                log.status().firstOffset());
    }

    /** Messages behind the readable end of the log may still come back. */
    private List<Gap> goneForGood(List<Job> jobs, long firstOffset) {
        return gone(jobs).stream()
                .filter(gap -> gap.fromOffset() < firstOffset || gap.reason() != Gap.Reason.RECOVERY)
                .toList();
    }

    /** The ranges of those of these jobs whose messages are nowhere. */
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

    /** @param jobs ascending */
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

    /** Finds the first damaged one by halves. */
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

    /** Null if none of their messages is damaged. */
    @Nullable
    String damageIn(List<Job> jobs) {
        try {
            List<Gap> unused = missing(jobs);
            return null;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return e.reason();
        }
    }

    /** Null unless the job that was put off last still waits for that reason. */
    @Nullable
    String hindrance(Window window) {
        Job job = damagedOffset == Job.NONE ? null : window.get(damagedOffset);
        return job == null || !job.reason.is(Reason.Cause.DAMAGED)
                ? null
                : "The job at offset " + damagedOffset + " cannot run, and is tried again each minute. " + damage;
    }
}
