// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the jobs of the active schedules of one partition. This happens in passes, of which only one runs at a time. A
 * pass appends all jobs that are due before it waits for any, so that they share one sync. A schedule's timer only says
 * when to look at it again. Whether a job is due is decided from the log each time. Thread-safe.
 */
final class PartitionTimers {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionTimers.class);
    private static final long RETRY_MILLIS = 1_000;

    /**
     * A pass lets other threads use its carrier whenever it has examined this many schedules, which takes at most a few
     * milliseconds. After a start, all partitions examine all their schedules at once, and would otherwise hold up sends.
     * A pass is no {@link io.keptlog.domain.LongComputation}, because due jobs must not wait behind searches.
     */
    private static final int SCHEDULES_PER_YIELD = 20;
    /**
     * A time in the future in a schedule's entry is corrected only once it is at most this far away. If it is further
     * away, the present clock may be the wrong one, as on a machine that has just started with the year 1970.
     */
    private static final long CORRECTED_WITHIN_MILLIS = Duration.ofDays(1).toMillis();

    private final OpenLogs openLogs;
    private final ProduceService produce;
    private final JobStore store;
    private final InstantSource clock;
    private volatile @Nullable Thread passThread;
    private volatile Plan plan;
    /** When the earliest timer expires, in Unix milliseconds. */
    private volatile long dueAt;

    /** The timer of each schedule, by {@link ScheduleEntry#newestId}. Only the thread of a pass uses this map. */
    private Map<Long, Timer> timers = new HashMap<>();

    /** Why the last attempt failed, by the name of the schedule. */
    private volatile Map<String, String> failures = Map.of();

    /**
     * The schedules that this partition must serve, according to one state of the catalog.
     *
     * @param clockChanges how often the clock has been set back. All timers are computed again when this number changes
     */
    record Plan(TopicEntry topic, PartitionSpec partition, List<ScheduleEntry> schedules, int clockChanges) {}

    private static final class Timer {
        private @Nullable ScheduleEntry schedule;
        private int clockChanges;
        private long dueAt;
        /** The stamp of the last job that this server has appended for the schedule. */
        private @Nullable ScheduleStamp lastAppended;

        /** True if the sync of that job has failed or timed out, so that the next pass must wait for it again. */
        private boolean unconfirmed;
    }

    PartitionTimers(Plan plan, OpenLogs openLogs, ProduceService produce, JobStore store, InstantSource clock) {
        this.plan = plan;
        this.openLogs = openLogs;
        this.produce = produce;
        this.store = store;
        this.clock = clock;
    }

    /** Switches to the given schedules. If anything has changed, a pass is due at once. */
    synchronized void follow(Plan next) {
        if (!next.equals(plan)) {
            plan = next;
            dueAt = Long.MIN_VALUE;
        }
    }

    /**
     * Sets the time of the next pass. It does nothing if the plan has changed meanwhile, because a pass is then due at
     * once.
     */
    private synchronized void idleUntil(Plan done, long until) {
        if (plan.equals(done)) {
            dueAt = until;
        }
    }

    /**
     * Starts a pass on a new thread if a timer has expired and no pass is running. Only the scheduler's thread may call
     * this.
     */
    void passIfDue(long now) {
        Thread running = passThread;
        if (now < dueAt || (running != null && running.isAlive())) {
            return;
        }
        Plan present = plan;
        PartitionLog log = openLogs.findNow(present.partition);
        if (log != null && !log.isOwnedHere()) {
            // Another broker owns the partition and makes its jobs. Check again soon, in case the partition moves here.
            failures = Map.of();
            idleUntil(present, now + RETRY_MILLIS);
        } else {
            passThread = Thread.ofVirtual().name("schedules").start(this::pass);
        }
    }

    void awaitPass(Deadline deadline) {
        Thread running = passThread;
        if (running != null) {
            boolean _ = deadline.join(running);
        }
    }

    private void pass() {
        Plan present = plan;
        var failed = new HashMap<String, String>();
        try {
            List<Timer> all = timersOf(present);
            sendDueJobs(present, failed);
            idleUntil(
                    present, all.stream().mapToLong(timer -> timer.dueAt).min().orElse(Long.MAX_VALUE));
        } catch (RuntimeException e) {
            LOG.warn("The schedules of partition {} failed; they are tried again", present.partition.ref(), e);
            present.schedules.forEach(
                    one -> failed.put(one.name(), "An unexpected error occurred. The server's log has it."));
            idleUntil(present, clock.millis() + RETRY_MILLIS);
        } finally {
            failures = failed;
        }
    }

    /**
     * Brings the timers in line with the plan, and returns them. The timer of a new or changed schedule expires at
     * once.
     */
    private List<Timer> timersOf(Plan present) {
        var next = new HashMap<Long, Timer>();
        for (ScheduleEntry schedule : present.schedules) {
            Timer timer = timers.get(schedule.newestId());
            if (timer == null) {
                timer = new Timer();
                // A purge gives the schedule a new id. Keep what was appended under the old one, so that it is not
                // repeated.
                Timer former = timers.get(schedule.previousId());
                timer.lastAppended = former == null ? null : former.lastAppended;
            }
            if (!schedule.equals(timer.schedule) || timer.clockChanges != present.clockChanges) {
                timer.schedule = schedule;
                timer.clockChanges = present.clockChanges;
                timer.dueAt = Long.MIN_VALUE;
            }
            next.put(schedule.newestId(), timer);
        }
        timers = next;
        return List.copyOf(next.values());
    }

    private record Sent(ScheduleEntry schedule, Timer timer, Pending pending) {}

    // A virtual thread that yields really gives up its carrier, so the call is more than a hint to the system.
    @SuppressWarnings("ThreadPriorityCheck")
    private void sendDueJobs(Plan present, Map<String, String> failed) {
        // Read the clock before the log. If this server stalls in between and another one takes over the partition, the
        // job made here cannot be for a later time than the other server's jobs.
        long now = clock.millis();
        Deadline deadline = produce.writeDeadline();
        var sent = new ArrayList<Sent>();
        int examined = 0;
        for (ScheduleEntry schedule : present.schedules) {
            Timer timer = Objects.requireNonNull(timers.get(schedule.newestId()));
            String former = failures.get(schedule.name());
            if (timer.dueAt > now || deadline.passed()) {
                // This pass does not try the schedule, so its earlier failure still stands.
                if (former != null) {
                    failed.put(schedule.name(), former);
                }
                continue;
            }
            try {
                Pending pending = send(present, schedule, timer, now, deadline);
                if (pending != null) {
                    sent.add(new Sent(schedule, timer, pending));
                }
                correctClock(present, schedule, timer, now);
            } catch (KeptlogException e) {
                failed.put(schedule.name(), e.reason());
                timer.dueAt = now + RETRY_MILLIS;
            }
            if (++examined % SCHEDULES_PER_YIELD == 0) {
                Thread.yield();
            }
        }
        for (int i = 0; i < sent.size(); i++) {
            try {
                var _ = produce.await(sent.get(i).pending);
            } catch (KeptlogException e) {
                // The remaining jobs wait for the same disk, so report them too instead of waiting for each.
                for (Sent one : sent.subList(i, sent.size())) {
                    failed.put(one.schedule.name(), e.reason());
                    one.timer.unconfirmed = true;
                    one.timer.dueAt = now + RETRY_MILLIS;
                }
                return;
            }
        }
    }

    /**
     * Appends the schedule's job if one is due, and sets its timer. Returns the append to wait for, or null if there is
     * none.
     */
    private @Nullable Pending send(Plan present, ScheduleEntry schedule, Timer timer, long now, Deadline deadline) {
        PartitionLog log = openLogs.require(present.partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        if (timer.unconfirmed) {
            var _ = log.syncTarget().awaitPersisted(log.status().endOffset(), deadline);
            timer.unconfirmed = false;
        }
        ScheduleStamp last = store.lastBeforeAppend(present.topic, schedule, log, deadline);
        ScheduleStamp appended = timer.lastAppended;
        ScheduleEntry.TimeAndCount lost = schedule.lost();
        if (last == null && appended != null && lost != null && appended.timeMillis() > lost.millis()) {
            // The purge deleted a job that was appended after the purge had noted its time. Continue from that job.
            last = new ScheduleStamp(appended.id(), appended.timeMillis(), appended.times(), 0);
        }
        Timetable timetable = Timetable.of(schedule.settings());
        // A job that this server has not made itself may come from a release with other zone rules.
        ZoneOffset lastOffset = last != null && !last.equals(appended) && timetable.needsOffset(last.timeMillis())
                ? store.offsetOfLastJob(schedule, log, deadline)
                : null;
        NextJob next = NextJob.of(schedule, last, lastOffset, now);
        ScheduleStamp due = next.due();
        Pending pending = null;
        if (due != null) {
            MessageBatch job = JobMessage.of(present.topic, schedule, due.timeMillis(), now, store.keepsMeantTimes())
                    .scheduled(due);
            pending = store.append(present.partition, schedule, job, deadline);
            if (pending == null) {
                // The catalog has changed since this plan was made. The next plan decides what is due.
                timer.dueAt = now + RETRY_MILLIS;
                return null;
            }
            timer.lastAppended = due;
        }
        timer.dueAt = timetable.next(next.upcomingAfter()).orElse(Long.MAX_VALUE);
        return pending;
    }

    /** Corrects the schedule's entry if the schedule was set or purged while the clock was ahead. */
    private void correctClock(Plan present, ScheduleEntry schedule, Timer timer, long now) {
        ScheduleEntry.TimeAndCount lost = schedule.lost();
        long latest = Math.max(schedule.since().millis(), lost == null ? 0 : lost.millis());
        if (latest - now > CORRECTED_WITHIN_MILLIS) {
            timer.dueAt = Math.min(timer.dueAt, latest - CORRECTED_WITHIN_MILLIS);
        } else if (!schedule.withClockCorrected(now).equals(schedule)) {
            store.correctClock(present.topic, schedule, now);
        }
    }

    /** Returns the schedules whose last attempt to store a job has failed, with the reasons. */
    Stream<Scheduler.Failure> failures() {
        TopicEntry topic = plan.topic;
        return failures.entrySet().stream()
                .map(one -> new Scheduler.Failure(topic.streamId(), topic.id(), one.getKey(), one.getValue()));
    }
}
