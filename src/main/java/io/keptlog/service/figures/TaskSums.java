// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.service.figures.CommonReasons.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The figures of one task at one moment, from one broker or from several. Brokers send this record to each other as
 * JSON, so the names of its components must not change.
 *
 * @param total the counts since the server began to count the task
 * @param recent the counts of the last hour, which is also the span of the two histograms
 * @param firstStep the number of that hour's first step with an event, or {@link Long#MAX_VALUE}
 * @param steps the counts of the last hour by the numbers of their steps, if the question has asked for them
 */
public record TaskSums(
        Counts total,
        Counts recent,
        long firstStep,
        Map<Long, Counts> steps,
        Histogram waits,
        Histogram runs,
        List<Reason> reasons) {
    public record Percentiles(long medianMillis, long p95Millis) {}

    /** Returns null if no wait was measured. */
    public @Nullable Percentiles waitTimes() {
        return percentiles(waits);
    }

    /** Returns null if no run time was measured. */
    public @Nullable Percentiles runTimes() {
        return percentiles(runs);
    }

    private static @Nullable Percentiles percentiles(Histogram times) {
        return times.count() == 0 ? null : new Percentiles(times.percentileMillis(50), times.percentileMillis(95));
    }

    /** Returns the sum of both. It reuses the parts of both, so neither may be used afterwards. */
    TaskSums plus(TaskSums other) {
        other.steps.forEach((number, counts) -> steps.merge(number, counts, Counts::add));
        waits.add(other.waits);
        runs.add(other.runs);
        var common = new CommonReasons();
        Stream.concat(reasons.stream(), other.reasons.stream()).forEach(common::add);
        return new TaskSums(
                total.add(other.total),
                recent.add(other.recent),
                Math.min(firstStep, other.firstStep),
                steps,
                waits,
                runs,
                common.commonestFirst());
    }
}
