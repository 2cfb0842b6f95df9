// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import com.google.common.collect.Range;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.NeededResults;
import io.keptlog.storage.results.ResultIndex;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the results of a batch beyond the group's {@code result_expiry}, for as long as its last job is unfinished.
 * Retention deletes only the oldest segments of a result log, so it asks this class first. The class then writes those
 * results again at the log's end, and one waiting batch keeps no other results. Thread-safe.
 */
public final class BatchResults {
    /** No result lasts longer than this after its acknowledgement, even if its last job never ends. */
    static final long KEPT_MAX_MILLIS = TimeUnit.DAYS.toMillis(30);

    /** One call looks at about this many jobs. It reads results until it has so many bytes, or has taken so long. */
    private static final int JOBS_PER_CALL = 10_000;

    private static final int BYTES_PER_CALL = 4 << 20;
    private static final int READING_MAX_MILLIS = 1_000;

    private final StepExecutor executor;
    private final ResultStore results;
    private final UnreadBatch unread;

    public BatchResults(StepExecutor executor, ResultStore results, UnreadBatch unread) {
        this.executor = executor;
        this.results = results;
        this.unread = unread;
    }

    /**
     * Some of the jobs whose last jobs are unfinished.
     *
     * @param nextOffset null if the window has no further ones
     */
    private record Awaited(long[] offsets, @Nullable Long nextOffset, ResultIndex index, long readEnd, long nowMillis) {

        static Awaited from(long fromOffset, ClaimMachine machine) {
            Window window = machine.state().window;
            ResultIndex index = machine.state().results.index();
            var offsets = LongStream.builder();
            Long next = null;
            int looked = 0;
            for (Job last = window.next(JobCategory.LAST, fromOffset + 1);
                    last != null && last.batchOffset() < index.endOffset();
                    last = window.next(JobCategory.LAST, last.offset + 1)) {
                if (looked >= JOBS_PER_CALL) {
                    next = last.batchOffset();
                    break;
                }
                LongStream.range(Math.max(fromOffset, last.batchOffset()), last.offset)
                        .forEach(offsets);
                looked += 1 + Objects.requireNonNull(last.batch).total;
            }
            return new Awaited(
                    offsets.build().toArray(),
                    next,
                    index,
                    window.endOffset(),
                    machine.now().wallMillis());
        }
    }

    /**
     * A result that this call has written again still counts as needed at its old position. Retention thus deletes that
     * position only in a later round, when the index that finds the copy is durable.
     */
    public NeededResults keep(ClaimCall.KeepResults call, Deadline deadline) {
        return call.renews() && !results.isDiskFull()
                ? results.withoutMoves(deadline, () -> keep(call, true, deadline))
                : keep(call, false, deadline);
    }

    private NeededResults keep(ClaimCall.KeepResults call, boolean renews, Deadline deadline) {
        Step<Awaited> step =
                executor.step(Caller.READ_ONLY, deadline, machine -> Awaited.from(call.fromOffset(), machine));
        // A crash must bring back neither a last job that has ended, nor an older index.
        executor.awaitLasting(step, deadline);
        Awaited awaited = step.result();
        NavigableMap<Long, Long> positions = results.locate(awaited.index, offsetsOf(awaited, call), deadline);
        positions.values().removeIf(position -> position >= call.endPosition());
        if (!renews) {
            return new NeededResults(first(positions, call), awaited.nextOffset);
        }
        var renewed = new TreeMap<Long, JobResult>();
        Long nextOffset = awaited.nextOffset;
        long bytes = 0;
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        for (long offset : positions.keySet()) {
            if (bytes >= BYTES_PER_CALL || (enough.passed() && offset > positions.firstKey())) {
                nextOffset = offset;
                break;
            }
            JobResult result = Objects.requireNonNullElse(
                    results.findLogged(awaited.index, offset, deadline), JobResult.nothing(awaited.nowMillis));
            bytes += result.json().length;
            if (result.endedMillis() > awaited.nowMillis - KEPT_MAX_MILLIS) {
                renewed.put(offset, result);
            }
        }
        if (!renewed.isEmpty()) {
            results.writeAgain(awaited.index, renewed, step.group().topic().options(), deadline);
        }
        positions.keySet().retainAll(renewed.keySet());
        return new NeededResults(first(positions, call), nextOffset);
    }

    private long[] offsetsOf(Awaited awaited, ClaimCall.KeepResults call) {
        if (awaited.nextOffset != null) {
            return awaited.offsets;
        }
        Range<Long> begun = unread.jobsBefore(awaited.readEnd);
        return LongStream.concat(
                        LongStream.of(awaited.offsets),
                        LongStream.range(Math.max(call.fromOffset(), begun.lowerEndpoint()), begun.upperEndpoint()))
                .toArray();
    }

    private static long first(NavigableMap<Long, Long> positions, ClaimCall.KeepResults call) {
        return positions.values().stream().reduce(call.endPosition(), Math::min);
    }
}
