// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.Range;
import com.google.common.primitives.Longs;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall.Decide;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.groups.JobService.Selection;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * One call that retries or skips jobs, piece by piece in each partition. For one thread.
 *
 * <p>A group knows neither the tasks of its jobs nor a bound. With one of those, each piece is first counted by the
 * group, then narrowed here, and finally decided by its offsets. The group tests the other conditions again at that
 * moment.
 */
final class Decision {
    private final Decide.Action action;
    private final Selection selection;
    private final boolean dryRun;
    private final BiFunction<PartitionSpec, Decide, Decided> group;
    private final BiFunction<PartitionSpec, long[], JobMessages> messages;
    private final JobBound counted = new JobBound();
    private JobBound left = new JobBound();
    private long count;
    private @Nullable String limit;

    Decision(
            Decide.Action action,
            Selection selection,
            boolean dryRun,
            BiFunction<PartitionSpec, Decide, Decided> group,
            BiFunction<PartitionSpec, long[], JobMessages> messages) {
        this.action = action;
        this.selection = selection;
        this.dryRun = dryRun;
        this.group = group;
        this.messages = messages;
    }

    /** Returns false if the time was over before the last job. */
    boolean run(Map<PartitionSpec, JobChoice> choices, Deadline enough) {
        JobBound given = selection.bound();
        left = given == null ? JobBound.all(choices.keySet()) : given.copy();
        for (Map.Entry<PartitionSpec, JobChoice> entry : choices.entrySet()) {
            PartitionSpec partition = entry.getKey();
            Range<Long> span = left.span(partition);
            for (Long next = span == null ? null : span.lowerEndpoint(); span != null && next != null; ) {
                if (enough.passed()) {
                    return false;
                }
                Decided piece = decidePiece(partition, before(span.upperEndpoint(), entry.getValue()), next);
                next = piece.nextOffset();
                if (piece.limit() == null) {
                    left.removeBefore(partition, Objects.requireNonNullElse(next, Long.MAX_VALUE));
                } else {
                    limit = piece.limit();
                }
            }
            for (JobBound.Block block : left.blocks(partition)) {
                if (!decideBlock(partition, before(block.to(), entry.getValue()), block, enough)) {
                    return false;
                }
            }
        }
        return true;
    }

    /**
     * Decides all jobs of a block, or none if its matches have changed since the count. Returns false if the time was
     * over first.
     */
    private boolean decideBlock(PartitionSpec partition, JobChoice choice, JobBound.Block block, Deadline enough) {
        long[] offsets = new long[0];
        String hindrance = null;
        for (Long next = block.from(); next != null; ) {
            if (enough.passed()) {
                return false;
            }
            Decided piece = group.apply(partition, new Decide(action, choice, next, true));
            offsets = Longs.concat(offsets, withTask(partition, Objects.requireNonNull(piece.counted())));
            hindrance = piece.limit();
            next = piece.nextOffset();
        }
        if (block.isOf(offsets)) {
            take(partition, choice, offsets);
        } else if (hindrance != null) {
            limit = hindrance;
            return true;
        }
        left.remove(partition, block);
        return true;
    }

    long count() {
        return count;
    }

    /** Returns the limit that has kept the group from reading some of its jobs, or null if it has seen them all. */
    @Nullable
    String limit() {
        return limit;
    }

    /** Returns the jobs that a dry run has counted, or those that another call has not reached. */
    JobBound bound() {
        return dryRun ? counted : left;
    }

    private static JobChoice before(long end, JobChoice choice) {
        Long given = choice.beforeOffset();
        return end == Long.MAX_VALUE || (given != null && given <= end)
                ? choice
                : new JobChoice(
                        null, choice.state(), choice.key(), choice.reason(), null, end, choice.sentBeforeOffset());
    }

    private Decided decidePiece(PartitionSpec partition, JobChoice choice, long fromOffset) {
        boolean narrows = !selection.groupCanChoose();
        Decided piece = group.apply(partition, new Decide(action, choice, fromOffset, dryRun || narrows));
        long[] offsets = Objects.requireNonNullElse(piece.counted(), new long[0]);
        if (narrows) {
            long[] inBound = Arrays.stream(offsets)
                    .filter(offset -> left.contains(partition, offset))
                    .toArray();
            take(partition, choice, withTask(partition, inBound));
        } else {
            counted.add(partition, offsets);
            count += piece.count();
        }
        return piece;
    }

    /** Counts these jobs in a dry run, and otherwise decides them. */
    private void take(PartitionSpec partition, JobChoice choice, long[] offsets) {
        if (dryRun) {
            counted.add(partition, offsets);
        }
        count += dryRun ? offsets.length : decide(partition, choice, offsets);
    }

    private long[] withTask(PartitionSpec partition, long[] offsets) {
        String task = selection.task();
        if (task == null || offsets.length == 0) {
            return offsets;
        }
        var ofTask = MessageSearch.forTask(task);
        var matches = LongStream.builder();
        List<Gap> _ = messages.apply(partition, offsets).forEach((index, message, attributes) -> {
            LongComputation.awaitTimeSlice();
            if (ofTask.matches(message)) {
                matches.add(offsets[index]);
            }
        });
        return matches.build().toArray();
    }

    private long decide(PartitionSpec partition, JobChoice choice, long[] offsets) {
        // Without a state, the end offset is what limits the choice to the states of a backlog.
        Long end = choice.state() == null ? choice.beforeOffset() : null;
        var named = new JobChoice(
                Longs.asList(offsets),
                choice.state(),
                choice.key(),
                choice.reason(),
                null,
                end,
                choice.sentBeforeOffset());
        long decided = 0;
        for (Long next = offsets.length == 0 ? null : Long.valueOf(0); next != null; ) {
            Decided part = group.apply(partition, new Decide(action, named, next, false));
            decided += part.count();
            next = part.nextOffset();
        }
        return decided;
    }
}
