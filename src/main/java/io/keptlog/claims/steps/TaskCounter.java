// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.state.JobEvents;
import io.keptlog.claims.state.JobEvents.Event;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.GroupPartition.Group;
import io.keptlog.claims.steps.TaskCache.Known;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.TaskEvent;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds the task and the duration to the {@link JobEvents} of one group in one partition, and passes them on. It reads
 * a job's message only if the {@link TaskCache} lacks the job, for example after a restart. Thread-safe.
 */
public final class TaskCounter {
    private static final Logger LOG = LoggerFactory.getLogger(TaskCounter.class);

    /** The parts that all groups of a server share. */
    public record Shared(TaskCache cache, TaskEvent.Listener listener) {}

    /** A step whose record has been appended. */
    record Stored(List<Event> events, Group group, Now now) {}

    private final GroupPartition partition;
    private final ClaimEnvironment environment;
    private final JobTimer timer;
    private final Shared shared;
    private final TaskCache.Owner cacheOwner = new TaskCache.Owner();

    public TaskCounter(GroupPartition partition, ClaimEnvironment environment, JobTimer timer, Shared shared) {
        this.partition = partition;
        this.environment = environment;
        this.timer = timer;
        this.shared = shared;
    }

    TaskCache.Cursor cursor() {
        return shared.cache.new Cursor(cacheOwner);
    }

    /** Counts the events of a step. Call it outside the group's lock, because it may read the log. */
    void count(Stored step) {
        List<Event> events = step.events;
        Group group = step.group;
        if (events.isEmpty() || shared.listener.equals(TaskEvent.Listener.NONE)) {
            return;
        }
        var counted = new ArrayList<TaskEvent>(events.size());
        var unknown = new ArrayList<Event>();
        var measure = new Measure(group.options().delayMillis(), step.now, counted);
        TaskCache.Cursor cache = cursor();
        for (Event event : events) {
            if (cacheOwner.knowsOfNoTaskAt(event.offset())) {
                continue;
            }
            Known job = cache.find(event.offset());
            if (job == null) {
                unknown.add(event);
            } else {
                measure.add(event, job);
            }
        }
        if (!unknown.isEmpty()) {
            Map<Long, Known> read = read(unknown, cache);
            unknown.forEach(event -> measure.add(event, read.get(event.offset())));
        }
        if (!counted.isEmpty()) {
            shared.listener.count(group.topic(), group.entry(), partition.ref().partitionId(), counted);
        }
    }

    private Map<Long, Known> read(List<Event> events, TaskCache.Cursor cache) {
        long[] offsets =
                events.stream().mapToLong(Event::offset).sorted().distinct().toArray();
        var found = new HashMap<Long, Known>();
        try {
            environment.actions().get().read(partition.log(), offsets, (message, offset) -> {
                cache.remember(offset, message);
                Optional.ofNullable(cache.find(offset)).ifPresent(job -> found.put(offset, job));
            });
        } catch (KeptlogException e) {
            LOG.debug("Jobs are not counted, because their tasks cannot be read: {}: {}", partition, e.reason());
        }
        return found;
    }

    /** Measures the events of one step. The jobs of a claim follow each other, so it asks the timer once for each claim. */
    private final class Measure {
        private final long delayMillis;
        private final Now now;
        private final List<TaskEvent> counted;
        private @Nullable Mark lastRun;
        private long lastRunMillis;

        Measure(long delayMillis, Now now, List<TaskEvent> counted) {
            this.delayMillis = delayMillis;
            this.now = now;
            this.counted = counted;
        }

        void add(Event event, @Nullable Known job) {
            if (job != null && !job.task().equals(TaskCache.NO_TASK)) {
                counted.add(
                        new TaskEvent(job.task(), event.kind(), event.offset(), millis(event, job), event.reason()));
            }
        }

        private long millis(Event event, Known job) {
            if (event.kind() == TaskEvent.Kind.BEGAN) {
                return Math.max(0, now.wallMillis() - Math.max(event.dueMillis(), job.appendMillis() + delayMillis));
            }
            Mark run = event.run();
            if (run == null) {
                return TaskEvent.NOT_MEASURED;
            }
            if (!run.equals(lastRun)) {
                Now started = timer.started(partition.log().spec(), partition.groupId(), run);
                lastRun = run;
                lastRunMillis = started == null ? TaskEvent.NOT_MEASURED : Math.max(0, now.millis() - started.millis());
            }
            return lastRunMillis;
        }
    }
}
