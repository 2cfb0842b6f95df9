// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.claims.TaskTotals;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.DoubleStream;

/**
 * Exports the counters and histograms of all tasks. It reads them at each scrape, because a timer of Micrometer would
 * have to record every job a second time. Thread-safe.
 */
public final class TaskMeters implements MultiCollector {
    private static final double MILLIS_PER_SECOND = 1_000;
    private static final double[] BOUNDS_SECONDS = DoubleStream.concat(
                    TaskTotals.BOUNDS_MILLIS.stream().mapToDouble(millis -> (double) millis / MILLIS_PER_SECOND),
                    DoubleStream.of(Double.POSITIVE_INFINITY))
            .toArray();

    private final Supplier<List<TaskTotals>> totals;

    public TaskMeters(Supplier<List<TaskTotals>> totals) {
        this.totals = totals;
    }

    @Override
    public MetricSnapshots collect() {
        List<TaskTotals> tasks = totals.get();
        if (tasks.isEmpty()) {
            return MetricSnapshots.of();
        }
        return MetricSnapshots.of(
                counter("keptlog_task_done_jobs", "Jobs of a task that workers have finished", tasks, TaskTotals::done),
                counter(
                        "keptlog_task_failed_tries",
                        "Deliveries of a task's jobs that ended in a retry, a dead letter or an expired lease",
                        tasks,
                        TaskTotals::failed),
                counter(
                        "keptlog_task_died_jobs",
                        "Jobs of a task that have become dead letters",
                        tasks,
                        TaskTotals::died),
                histogram(
                        "keptlog_task_wait_seconds",
                        "Time from when a job was due to its first delivery",
                        tasks,
                        TaskTotals::waits),
                histogram(
                        "keptlog_task_run_seconds",
                        "Time from a delivery to the worker's report of a success or a failure",
                        tasks,
                        TaskTotals::runs));
    }

    private static CounterSnapshot counter(
            String name, String help, List<TaskTotals> tasks, ToLongFunction<TaskTotals> count) {
        CounterSnapshot.Builder counter = CounterSnapshot.builder().name(name).help(help);
        for (TaskTotals task : tasks) {
            counter.dataPoint(CounterDataPointSnapshot.builder()
                    .labels(labels(task))
                    .value((double) count.applyAsLong(task))
                    .build());
        }
        return counter.build();
    }

    private static HistogramSnapshot histogram(
            String name, String help, List<TaskTotals> tasks, Function<TaskTotals, TaskTotals.Times> timesOf) {
        HistogramSnapshot.Builder histogram =
                HistogramSnapshot.builder().name(name).help(help);
        for (TaskTotals task : tasks) {
            TaskTotals.Times times = timesOf.apply(task);
            histogram.dataPoint(HistogramDataPointSnapshot.builder()
                    .labels(labels(task))
                    .classicHistogramBuckets(ClassicHistogramBuckets.of(BOUNDS_SECONDS, times.buckets()))
                    .sum((double) times.sumMillis() / MILLIS_PER_SECOND)
                    .build());
        }
        return histogram.build();
    }

    private static Labels labels(TaskTotals task) {
        return Labels.of("stream", task.stream(), "topic", task.topic(), "group", task.group(), "task", task.task());
    }
}
