// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.claims.TaskEvent;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** The counters and histograms of one task of a queue. Thread-safe. */
public final class TaskMeters implements TaskEvent.Meters {
    private final MeterRegistry registry;
    private final Tags tags;
    private final Counter done;
    private final Counter failed;
    private final Counter died;
    private final Timer wait;
    private final Timer run;

    public TaskMeters(MeterRegistry registry, String stream, String topic, String group, String task) {
        this.registry = registry;
        tags = Tags.of("stream", stream, "topic", topic, "group", group, "task", task);
        done = counter("keptlog.task.done.jobs", "Jobs of a task that workers have finished");
        failed = counter(
                "keptlog.task.failed.tries",
                "Deliveries of a task's jobs that ended in a retry, a dead letter or an expired lease");
        died = counter("keptlog.task.died.jobs", "Jobs of a task that have become dead letters");
        wait = histogram("keptlog.task.wait", "Time from when a job was due to its first delivery");
        run = histogram("keptlog.task.run", "Time from a delivery to the worker's report of a success or a failure");
    }

    private Counter counter(String name, String description) {
        return Counter.builder(name).description(description).tags(tags).register(registry);
    }

    private Timer histogram(String name, String description) {
        return Timer.builder(name)
                .description(description)
                .tags(tags)
                .serviceLevelObjectives(JobDurations.BUCKETS)
                .register(registry);
    }

    @Override
    public void count(TaskEvent event) {
        switch (event.kind()) {
            case BEGAN -> {}
            case DONE -> done.increment();
            case FAILED -> failed.increment();
            case DIED -> died.increment();
        }
        if (event.millis() != TaskEvent.NOT_MEASURED) {
            (event.kind() == TaskEvent.Kind.BEGAN ? wait : run).record(event.millis(), TimeUnit.MILLISECONDS);
        }
    }

    @Override
    public void remove() {
        List.of(done, failed, died, wait, run).forEach(registry::remove);
    }
}
