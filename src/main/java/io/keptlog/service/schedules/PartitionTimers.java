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
 * The active schedules of one partition. One pass at a time appends all jobs that are due, so that they share a sync. The
 * timers only say when to look: what is due is read from the log each time. Thread-safe.
 */
final class PartitionTimers {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionTimers.class);
    private static final long RETRY_MILLIS = 1_000;
    /**
     * A time in a schedule's entry is corrected only when it is at most this far in the future. If it is further ahead,
     * the present clock may be the wrong one, as on a machine that has just started in 1970.
     */
    private static final long CORRECTED_WITHIN_MILLIS = Duration.ofDays(1).toMillis();

    private final OpenLogs openLogs;
    private final ProduceService produce;
    private final JobStore store;
    private final InstantSource clock;
    private volatile @Nullable Thread passing;
    private volatile Plan plan;
    private volatile long dueAt;

    /** By the newest ids of their schedules. Only a pass uses them. */
    private Map<Long, Timer> timers = new HashMap<>();

    private volatile Map<String, String> failures = Map.of();

    /** @param clockChanges how often the clock has gone back, which outdates all timers */
    record Plan(TopicEntry topic, PartitionSpec partition, List<ScheduleEntry> schedules, int clockChanges) {}

    private static final class Timer {
        private @Nullable ScheduleEntry schedule;
        private int clockChanges;
        private long dueAt;
        /** The last job that this server has appended. */
        private @Nullable ScheduleStamp sent;

        /** Whether the sync of that job has failed or timed out, so that the next pass must wait for it again. */
        private boolean unconfirmed;
    }

    PartitionTimers(Plan plan, OpenLogs openLogs, ProduceService produce, JobStore store, InstantSource clock) {
        this.plan = plan;
        this.openLogs = openLogs;
        this.produce = produce;
        this.store = store;
        this.clock = clock;
    }

    synchronized void follow(Plan next) {
        if (!next.equals(plan)) {
            plan = next;
            dueAt = Long.MIN_VALUE;
        }
    }

    private synchronized void rest(Plan done, long until) {
        if (plan.equals(done)) {
            dueAt = until;
        }
    }

    /** Only one thread may call this. */
    void passIfDue(long now) {
        Thread running = passing;
        if (now < dueAt || (running != null && running.isAlive())) {
            return;
        }
        Plan present = plan;
        PartitionLog log = openLogs.findNow(present.partition);
        if (log != null && !log.isOwnedHere()) {
            failures = Map.of();
            rest(present, now + RETRY_MILLIS);
        } else {
            passing = Thread.ofVirtual().name("schedules").start(this::pass);
        }
    }

    void awaitPass(Deadline deadline) {
        Thread running = passing;
        if (running != null) {
            boolean unused = deadline.join(running);
        }
    }

    private void pass() {
        Plan present = plan;
        var failed = new HashMap<String, String>();
        try {
            List<Timer> all = timersOf(present);
            sendDueJobs(present, failed);
            rest(present, all.stream().mapToLong(timer -> timer.dueAt).min().orElse(Long.MAX_VALUE));
        } catch (RuntimeException e) {
            LOG.warn("The schedules of partition {} failed; they are tried again", present.partition.ref(), e);
            present.schedules.forEach(
                    one -> failed.put(one.name(), "An unexpected error occurred. The server's log has it."));
            rest(present, clock.millis() + RETRY_MILLIS);
        } finally {
            failures = failed;
        }
    }

    private List<Timer> timersOf(Plan present) {
        var next = new HashMap<Long, Timer>();
        for (ScheduleEntry schedule : present.schedules) {
            Timer timer = timers.get(schedule.newestId());
            if (timer == null) {
                timer = new Timer();
                // A purge gives the schedule the next id.
                Timer former = timers.get(schedule.newestId() - ScheduleStamp.SLOTS);
                timer.sent = former == null ? null : former.sent;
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

    private void sendDueJobs(Plan present, Map<String, String> failed) {
        // The clock is read before the log. So a server that pauses in between asks for no time after its successor's.
        long now = clock.millis();
        Deadline deadline = produce.writeDeadline();
        var sent = new ArrayList<Sent>();
        for (ScheduleEntry schedule : present.schedules) {
            Timer timer = Objects.requireNonNull(timers.get(schedule.newestId()));
            String former = failures.get(schedule.name());
            if (timer.dueAt > now || deadline.passed()) {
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
        }
        for (int i = 0; i < sent.size(); i++) {
            try {
                var unused = produce.await(sent.get(i).pending);
            } catch (KeptlogException e) {
                for (Sent one : sent.subList(i, sent.size())) {
                    failed.put(one.schedule.name(), e.reason());
                    one.timer.unconfirmed = true;
                    one.timer.dueAt = now + RETRY_MILLIS;
                }
                return;
            }
        }
    }

    private @Nullable Pending send(Plan present, ScheduleEntry schedule, Timer timer, long now, Deadline deadline) {
        PartitionLog log = openLogs.require(present.partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        if (timer.unconfirmed) {
            var unused = log.syncTarget().awaitPersisted(log.status().endOffset(), deadline);
            timer.unconfirmed = false;
        }
        ScheduleStamp last = store.lastBeforeAppend(present.topic, schedule, log, deadline);
        ScheduleStamp sent = timer.sent;
        ScheduleEntry.Moment lost = schedule.lost();
        if (last == null && sent != null && lost != null && sent.timeMillis() > lost.millis()) {
            // This job was stored while the purge was under way.
            last = new ScheduleStamp(sent.id(), sent.timeMillis(), sent.times(), 0);
        }
        Timetable timetable = Timetable.of(schedule.settings());
        // A job that this server has not made itself may come from a release with other zone rules.
        ZoneOffset lastOffset = last != null && !last.equals(sent) && timetable.needsOffset(last.timeMillis())
                ? store.offsetOfLastJob(schedule, log, deadline)
                : null;
        Standing standing = Standing.of(schedule, last, lastOffset, now);
        ScheduleStamp due = standing.due();
        Pending pending = null;
        if (due != null) {
            MessageBatch job = JobMessage.of(present.topic, schedule, due.timeMillis(), now)
                    .scheduled(due);
            pending = store.append(present.partition, schedule, job, deadline);
            if (pending == null) {
                timer.dueAt = now + RETRY_MILLIS;
                return null;
            }
            timer.sent = due;
        }
        timer.dueAt = timetable.next(standing.nextAfter()).orElse(Long.MAX_VALUE);
        return pending;
    }

    /** Corrects the schedule's entry if the schedule was set or purged while the clock was ahead. */
    private void correctClock(Plan present, ScheduleEntry schedule, Timer timer, long now) {
        ScheduleEntry.Moment lost = schedule.lost();
        long latest = Math.max(schedule.since().millis(), lost == null ? 0 : lost.millis());
        if (latest - now > CORRECTED_WITHIN_MILLIS) {
            timer.dueAt = Math.min(timer.dueAt, latest - CORRECTED_WITHIN_MILLIS);
        } else if (!schedule.withClockCorrected(now).equals(schedule)) {
            store.correctClock(present.topic, schedule, now);
        }
    }

    /** The schedules whose last attempt has failed. */
    Stream<Scheduler.Failure> failures() {
        TopicEntry topic = plan.topic;
        return failures.entrySet().stream()
                .map(one -> new Scheduler.Failure(topic.streamId(), topic.id(), one.getKey(), one.getValue()));
    }
}
