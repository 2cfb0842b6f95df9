// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.domain.claims.TaskTotals;
import java.util.HashMap;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;

/** What one server has counted for one task of a queue. It takes at most 30 KB. The lock of its {@link QueueTally} guards it. */
final class TaskTally {
    static final long STEP_MILLIS = TimeUnit.MINUTES.toMillis(1);
    /** Histograms are large, so they have longer steps. */
    private static final long HISTOGRAM_STEP_MILLIS = TimeUnit.MINUTES.toMillis(10);

    private final Counts total = new Counts();
    private final LastHour<Counts> steps = new LastHour<>(STEP_MILLIS, Counts::new);
    private final LastHour<Histogram> waits = new LastHour<>(HISTOGRAM_STEP_MILLIS, Histogram::empty);
    private final LastHour<Histogram> runs = new LastHour<>(HISTOGRAM_STEP_MILLIS, Histogram::empty);
    private final CommonReasons reasons = new CommonReasons();
    private final long[] exportedWaits = TaskTotals.newBuckets();
    private final long[] exportedRuns = TaskTotals.newBuckets();

    /** {@link TaskRegistry} reads this field without the queue's lock. */
    volatile long usedAtMillis;

    TaskTally(long nowMillis) {
        this.usedAtMillis = nowMillis;
    }

    void count(TaskEvent event, int partitionId, long nowMillis) {
        if (usedAtMillis != nowMillis) {
            usedAtMillis = nowMillis;
        }
        total.count(event);
        steps.at(nowMillis).count(event);
        if (event.millis() != TaskEvent.NOT_MEASURED) {
            boolean isWait = event.kind() == TaskEvent.Kind.BEGAN;
            (isWait ? waits : runs).at(nowMillis).record(event.millis());
            (isWait ? exportedWaits : exportedRuns)[TaskTotals.bucketOf(event.millis())]++;
        }
        if (!event.reason().isEmpty()) {
            reasons.add(new CommonReasons.Reason(event.reason(), 1, nowMillis, partitionId, event.offset()));
        }
    }

    TaskTotals totals(QueueTally.Names names, String task) {
        return new TaskTotals(
                names.stream(),
                names.topic(),
                names.group(),
                task,
                total.done,
                total.failed,
                total.died,
                new TaskTotals.Times(exportedWaits.clone(), total.waitMillis),
                new TaskTotals.Times(exportedRuns.clone(), total.runMillis));
    }

    /** Returns a copy of the figures. */
    TaskSums sums(long untilMillis, boolean withSteps, boolean withReasons) {
        SortedMap<Long, Counts> hour = steps.upTo(untilMillis);
        var sums = new TaskSums(
                new Counts().add(total),
                new Counts(),
                hour.isEmpty() ? Long.MAX_VALUE : hour.firstKey(),
                new HashMap<>(),
                Histogram.empty(),
                Histogram.empty(),
                withReasons ? reasons.commonestFirst() : List.of());
        hour.forEach((number, counts) -> {
            sums.recent().add(counts);
            if (withSteps) {
                sums.steps().put(number, new Counts().add(counts));
            }
        });
        waits.upTo(untilMillis).values().forEach(sums.waits()::add);
        runs.upTo(untilMillis).values().forEach(sums.runs()::add);
        return sums;
    }
}
