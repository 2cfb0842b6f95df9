// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import com.google.common.primitives.Longs;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.ReportRules.NotKept;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.ResultTable;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.FoundLabels;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.LabelPage;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.ResultOffsets;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.storage.results.LabelSearch;
import io.keptlog.storage.results.ResultIndex;
import io.keptlog.storage.results.ResultLog;
import io.keptlog.storage.results.ResultLog.LostNodeException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the pending results of one group in one partition to its result log, and finds a result in either place. A
 * result is stored in the record of its acknowledgement, so the two are equally durable. Moving it keeps those records,
 * and the heap, small. No read or write of the result log happens under the group's lock. Thread-safe.
 */
public final class ResultStore {
    private static final Logger LOG = LoggerFactory.getLogger(ResultStore.class);

    /**
     * Results wait in memory and in the group's records until a background task moves them to the result log. It does so
     * when they take this much heap, or after {@link #PENDING_MAX_MILLIS}.
     */
    private static final int MOVE_AT_BYTES = 64 << 10;

    private static final long PENDING_MAX_MILLIS = 10_000;

    /** After a move has failed, the next one waits for this time. */
    private static final long AFTER_FAILURE_MILLIS = 1_000;

    /** These errors can last until an operator acts. Jobs are then finished without their results, instead of waiting for that. */
    private static final Map<ErrorCode, ResultLoss.Cause> LASTING = Map.of(
            ErrorCode.NO_SPACE, ResultLoss.Cause.DISK_SPACE,
            ErrorCode.TOO_MANY_PARTITIONS, ResultLoss.Cause.PARTITION_LIMIT,
            ErrorCode.PARTITION_DAMAGED, ResultLoss.Cause.DAMAGE,
            ErrorCode.PARTITION_FENCED, ResultLoss.Cause.DAMAGE,
            ErrorCode.CATALOG_FENCED, ResultLoss.Cause.DAMAGE,
            ErrorCode.SYNC_FAILED, ResultLoss.Cause.DAMAGE);

    private static final int LISTED_MAX = 10_000;
    private static final int SEARCH_MAX_MILLIS = 1_000;

    private record Failure(KeptlogException cause, long retryAtMillis) {}

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final ClaimEnvironment environment;
    private final UnreadBatch unread;
    private final ResultLabels labels;
    private final ReentrantLock moving = new ReentrantLock();

    /** The monotonic time of the last move, or of the last check that found nothing to move. */
    private volatile long emptyAtMillis;

    /** Null unless the last move has failed. */
    private volatile @Nullable Failure failure;

    public ResultStore(
            GroupPartition partition, StepExecutor executor, ClaimEnvironment environment, UnreadBatch unread) {
        this.unread = unread;
        this.labels = new ResultLabels(partition, environment);
        this.partition = partition;
        this.executor = executor;
        this.environment = environment;
        this.emptyAtMillis = environment.nowMillis();
    }

    /** Returns whether an acknowledgement may add results now. Call it only inside a step. */
    public static boolean hasRoom(ClaimMachine machine) {
        return machine.state().results.heapBytes()
                < (machine.intake.isMemoryShort() ? MOVE_AT_BYTES : ResultTable.PENDING_MAX_BYTES);
    }

    /** Returns whether new results must be dropped, because they would take the space that workers need to finish jobs. */
    public boolean isDiskFull() {
        return environment.actions().get().isFullForResults(partition.log().spec());
    }

    /** Returns whether the background work should call {@link #move}. It does not take the group's lock. */
    public boolean isMoveDue() {
        long bytes = executor.status().pendingResultBytes();
        long nowMillis = environment.nowMillis();
        if (bytes == 0) {
            emptyAtMillis = nowMillis;
            return false;
        }
        return recentFailure() == null && (bytes >= MOVE_AT_BYTES || nowMillis - emptyAtMillis >= PENDING_MAX_MILLIS);
    }

    private @Nullable KeptlogException recentFailure() {
        Failure last = failure;
        return last != null && environment.nowMillis() < last.retryAtMillis ? last.cause : null;
    }

    /**
     * Makes room for the results of an acknowledgement, unless another thread has just done so.
     *
     * @return null if it has worked, or else the reason why results cannot be kept until an operator acts
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED if the worker should try again
     */
    public @Nullable NotKept makeRoom(Deadline deadline) {
        try {
            KeptlogException recent = recentFailure();
            if (recent != null) {
                return lastingReason(recent);
            }
            move(MOVE_AT_BYTES, deadline);
            return null;
        } catch (KeptlogException e) {
            return lastingReason(e);
        }
    }

    private static NotKept lastingReason(KeptlogException e) {
        ResultLoss.Cause cause = LASTING.get(e.code());
        if (cause != null) {
            return new NotKept(cause, e.reason());
        }
        throw KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                "Results cannot be stored right now, so nothing was acknowledged. " + e.reason(),
                1);
    }

    /** Moves the pending results to the result log, or the first ones if their messages take long to read. If that fails, they stay pending. */
    public void move(Deadline deadline) {
        move(1, deadline);
    }

    private void move(long minBytes, Deadline deadline) {
        lock(deadline);
        try {
            Step<Pending> taken =
                    executor.step(Caller.READ_ONLY, deadline, machine -> Pending.of(machine.state().results, minBytes));
            Pending all = taken.result();
            if (!all.results.isEmpty()) {
                var pending = new Pending(all.base, labels.add(all.results, all.base));
                TopicOptions options = taken.group().topic().options();
                try {
                    ResultIndex index = write(log -> log.add(pending.base, pending.results, options, deadline));
                    executor.run(Caller.READ_ONLY, deadline, machine -> pending.replaceBy(index, machine));
                    emptyAtMillis = environment.nowMillis();
                } catch (LostNodeException e) {
                    // The results stay pending, so the next move follows at once.
                    repair(pending.base, deadline);
                }
            }
        } finally {
            moving.unlock();
        }
    }

    private void lock(Deadline deadline) {
        if (!deadline.tryLock(moving)) {
            throw KeptlogException.retryable(ErrorCode.TRANSIENT_NOT_ACCEPTED, "The result log is slow.", 1);
        }
    }

    /**
     * Repairs an index that has lost a node, unless the group has another one by now. The deadline limits only the wait
     * for the beginning, because a repair that gave up would have to read the same log again.
     */
    private void repair(ResultIndex damaged, Deadline deadline) {
        lock(deadline);
        try {
            Step<ResultIndex> present = executor.step(
                    Caller.READ_ONLY,
                    deadline,
                    machine -> machine.state().results.index());
            if (!present.result().equals(damaged)) {
                return;
            }
            KeptlogException recent = recentFailure();
            if (recent != null) {
                throw recent;
            }
            ResultIndex repaired =
                    write(log -> log.repair(damaged, present.group().topic().options(), environment.writeTimeout()));
            executor.run(Caller.READ_ONLY, Deadline.in(environment.writeTimeout()), machine -> {
                if (machine.state().results.index().equals(damaged)) {
                    machine.ends.results.logged(OffsetRanges.NONE, repaired);
                    machine.ends.results.noteLoss(ResultLoss.Cause.DAMAGE);
                }
            });
            LOG.warn("The index of a damaged result log was rebuilt from the intact results: {}", partition);
        } finally {
            moving.unlock();
        }
    }

    private ResultIndex write(Function<ResultLog, ResultIndex> writing) {
        try {
            ResultIndex index = writing.apply(
                    environment.actions().get().createResultLog(partition.log().spec(), partition.groupId()));
            failure = null;
            return index;
        } catch (KeptlogException e) {
            Failure last = failure;
            if (LASTING.containsKey(e.code()) && (last == null || last.cause.code() != e.code())) {
                LOG.warn(
                        "The results of a group cannot be written to their log, so new ones will soon be dropped: {}: {}",
                        partition,
                        e.reason());
            }
            failure = new Failure(e, environment.nowMillis() + AFTER_FAILURE_MILLIS);
            throw e;
        }
    }

    /** A copy of the pending results, and the index that the result log had at that moment. */
    private record Pending(ResultIndex base, NavigableMap<Long, JobResult> results) {
        static Pending of(ResultTable table, long minBytes) {
            return new Pending(
                    table.index(), table.heapBytes() < minBytes ? new TreeMap<>() : new TreeMap<>(table.pending()));
        }

        /** Does nothing if a reset or a recovery has removed any of the results meanwhile, because the new index would bring them back. */
        void replaceBy(ResultIndex index, ClaimMachine machine) {
            ResultTable table = machine.state().results;
            NavigableMap<Long, JobResult> present = table.pending();
            if (table.index().equals(base)
                    && results.entrySet().stream().allMatch(one -> isSame(one.getValue(), present.get(one.getKey())))) {
                machine.ends.results.logged(OffsetRanges.of(Longs.toArray(results.keySet())), index);
            }
        }

        private static boolean isSame(JobResult moved, @Nullable JobResult present) {
            return present != null
                    && moved.endedMillis() == present.endedMillis()
                    && Arrays.equals(moved.json(), present.json());
        }
    }

    /**
     * A lookup holds the facts about one job's result that are in memory. {@link #find} reads the rest later, outside
     * the group's step.
     *
     * @param mayBeDropped whether the job's result, if it has none now, may have been dropped
     * @param isAwaited whether the job is in the batch of an unfinished last job that the group has read
     * @param readEnd the group has read the messages before this offset
     */
    record Lookup(
            long offset,
            @Nullable JobResult pending,
            ResultIndex index,
            boolean mayBeDropped,
            boolean isAwaited,
            long readEnd,
            long nowMillis,
            long expiryMillis) {
        static Lookup of(ClaimMachine machine, long offset) {
            ResultTable table = machine.state().results;
            return new Lookup(
                    offset,
                    table.pending().get(offset),
                    table.index(),
                    table.mayBeDropped(offset),
                    machine.state().batches.isAwaited(offset),
                    machine.state().window.endOffset(),
                    machine.now().wallMillis(),
                    machine.options().resultExpiryMillis());
        }
    }

    /** Returns the result of a finished job, {@link JobResult#GONE} if it may have expired or been dropped, or null if the job had none. */
    @Nullable
    JobResult find(Lookup lookup, Deadline deadline) {
        JobResult found = lookup.pending != null ? lookup.pending : findLogged(lookup.index, lookup.offset, deadline);
        if (found == null || found.isNothing()) {
            return lookup.mayBeDropped ? JobResult.GONE : null;
        }
        return hasExpired(found, lookup) ? found.expired() : found;
    }

    private boolean hasExpired(JobResult result, Lookup lookup) {
        long ageMillis = lookup.nowMillis - result.endedMillis();
        if (ageMillis < lookup.expiryMillis) {
            return false;
        }
        return ageMillis >= BatchResults.KEPT_MAX_MILLIS || !(lookup.isAwaited || isInUnreadBatch(lookup));
    }

    private boolean isInUnreadBatch(Lookup lookup) {
        return lookup.readEnd - lookup.offset <= JobOptions.BATCH_MAX_JOBS
                && unread.jobsBefore(lookup.readEnd).contains(lookup.offset);
    }

    /** Returns what the result log has for this job, even if it has expired; see {@link ResultLog#find}. */
    @Nullable
    JobResult findLogged(ResultIndex index, long offset, Deadline deadline) {
        if (offset >= index.endOffset()) {
            return null;
        }
        ResultLog log = findLog();
        if (log == null) {
            return JobResult.GONE;
        }
        try {
            JobResult found = log.find(index, offset);
            if (JobResult.GONE.equals(found) && log.retains(index, offset)) {
                noteDamage(deadline);
            }
            return found;
        } catch (LostNodeException e) {
            return log.find(repaired(index, deadline), offset);
        }
    }

    /** See {@link ResultLog#locate}. */
    NavigableMap<Long, Long> locate(ResultIndex index, long[] offsets, Deadline deadline) {
        ResultLog log = offsets.length == 0 ? null : findLog();
        if (log == null) {
            return new TreeMap<>();
        }
        try {
            return log.locate(index, offsets);
        } catch (LostNodeException e) {
            return log.locate(repaired(index, deadline), offsets);
        }
    }

    /** Runs the action while no results are moved, so that only a reset, a recovery or a repair changes the index. */
    <T> T withoutMoves(Deadline deadline, Supplier<T> action) {
        lock(deadline);
        try {
            return action.get();
        } finally {
            moving.unlock();
        }
    }

    /**
     * Appends logged results once more, so that retention can delete their old positions. The group ignores the copies if
     * its index is no longer {@code base}. Call it inside {@link #withoutMoves}.
     */
    void writeAgain(ResultIndex base, NavigableMap<Long, JobResult> results, TopicOptions options, Deadline deadline) {
        NavigableMap<Long, JobResult> labelled = labels.add(results, base);
        try {
            ResultIndex index = write(log -> log.add(base, labelled, options, deadline));
            executor.run(Caller.READ_ONLY, deadline, machine -> {
                if (machine.state().results.index().equals(base)) {
                    machine.ends.results.logged(OffsetRanges.NONE, index);
                }
            });
        } catch (LostNodeException e) {
            // The old positions stay needed, so the next round of retention comes here again.
            repair(base, deadline);
        }
    }

    /** A recent loss is reported already, so repeated lookups write nothing. A lookup must not fail for its note. */
    private void noteDamage(Deadline deadline) {
        try {
            executor.run(Caller.READ_ONLY, deadline, machine -> {
                if (machine.state().results.recentLoss(machine.now()) == null) {
                    machine.ends.results.noteLoss(ResultLoss.Cause.DAMAGE);
                }
            });
        } catch (KeptlogException e) {
            LOG.warn("A result is damaged, and its group cannot record that: {}: {}", partition, e.reason());
        }
    }

    /**
     * Moves the pending results of a range, so that their labels free retention from carrying their messages. A busy
     * topic reaches its size limit long before a move is due. What cannot be moved soon stays pending, and is carried.
     */
    private void labelPending(ClaimCall.ListResults call, Deadline deadline) {
        var enough = Deadline.inNanos(deadline.remainingNanos() / 2);
        Function<ClaimMachine, Boolean> canLabel = machine -> {
            ResultTable table = machine.state().results;
            return labels.areUsed(table.index())
                    && table.pending().subMap(call.fromOffset(), call.toOffset()).values().stream()
                            .anyMatch(JobResult::wasKept);
        };
        try {
            while (!enough.passed()
                    && recentFailure() == null
                    && executor.step(Caller.READ_ONLY, deadline, canLabel).result()) {
                move(deadline);
            }
        } catch (KeptlogException e) {
            LOG.debug("Results stay pending, so their messages are carried: {}: {}", partition, e.reason());
        }
    }

    public ResultOffsets list(ClaimCall.ListResults call, Deadline deadline) {
        labelPending(call, deadline);
        record Known(ResultIndex index, List<Long> pending) {}
        Step<Known> step = executor.step(Caller.READ_ONLY, deadline, machine -> {
            ResultTable table = machine.state().results;
            long expiredUpToMillis =
                    machine.now().wallMillis() - machine.options().resultExpiryMillis();
            return new Known(
                    table.index(),
                    table.pending().subMap(call.fromOffset(), call.toOffset()).entrySet().stream()
                            .filter(one ->
                                    one.getValue().wasKept() && one.getValue().endedMillis() > expiredUpToMillis)
                            .map(Map.Entry::getKey)
                            .toList());
        });
        // Retention is going to delete the messages of labelled results, so a crash must not take those labels back.
        executor.awaitLasting(step, deadline);
        Known known = step.result();
        List<Long> logged = listLogged(known.index, call, deadline);
        long end = logged.size() == LISTED_MAX ? logged.getLast() + 1 : call.toOffset();
        return new ResultOffsets(
                Stream.concat(logged.stream(), known.pending.stream())
                        .mapToLong(Long::longValue)
                        .filter(offset -> offset < end)
                        .sorted()
                        .toArray(),
                end);
    }

    private List<Long> listLogged(ResultIndex index, ClaimCall.ListResults call, Deadline deadline) {
        ResultLog log = call.fromOffset() < index.endOffset() ? findLog() : null;
        if (log == null) {
            return List.of();
        }
        try {
            return log.listUnlabelled(index, call.fromOffset(), call.toOffset(), LISTED_MAX);
        } catch (LostNodeException e) {
            return log.listUnlabelled(repaired(index, deadline), call.fromOffset(), call.toOffset(), LISTED_MAX);
        }
    }

    public FoundLabels findLabels(ClaimCall.FindLabels call, Deadline deadline) {
        return searchLabels(
                FoundLabels.NONE, search -> search.find(call, Deadline.inMillis(SEARCH_MAX_MILLIS)), deadline);
    }

    public LabelPage readLabels(ClaimCall.ReadLabels call, Deadline deadline) {
        return searchLabels(
                new LabelPage(Map.of(), call.toOffset()),
                search -> search.read(call, Deadline.inMillis(SEARCH_MAX_MILLIS)),
                deadline);
    }

    /** Looks only among the jobs whose segments retention has deleted. */
    private <R> R searchLabels(R withoutLabels, Function<LabelSearch, R> search, Deadline deadline) {
        ResultIndex index = executor.step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> machine.state().results.index())
                .result();
        ResultLog log = index.hasLabels() ? findLog() : null;
        if (log == null) {
            return withoutLabels;
        }
        long endOffset = partition.log().status().firstOffset();
        try {
            return search.apply(log.labels(index, endOffset));
        } catch (LostNodeException e) {
            return search.apply(log.labels(repaired(index, deadline), endOffset));
        }
    }

    private @Nullable ResultLog findLog() {
        return environment.actions().get().resultLog(partition.log().spec(), partition.groupId());
    }

    /**
     * Repairs the group's index, and returns it. If the log takes no writes for a lasting cause, this returns an index
     * that takes the results below the lost nodes for gone.
     */
    private ResultIndex repaired(ResultIndex damaged, Deadline deadline) {
        try {
            repair(damaged, deadline);
        } catch (KeptlogException e) {
            if (!LASTING.containsKey(e.code())) {
                throw e;
            }
            return damaged.untrusted();
        }
        ResultIndex present = executor.step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> machine.state().results.index())
                .result();
        if (present.endOffset() < damaged.endOffset()) {
            throw KeptlogException.retryable(ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group has just been reset.", 1);
        }
        return present.untrusted();
    }

    /** Returns once the note is durable. */
    public boolean noteLoss(ResultLoss.Cause cause, Deadline deadline) {
        Step<Boolean> step = executor.step(Caller.READ_ONLY, deadline, machine -> {
            machine.ends.results.noteLoss(cause);
            return true;
        });
        executor.awaitLasting(step, deadline);
        return step.result();
    }
}
