// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobLookup.Asked;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Looks up, awaits and cancels many jobs of a group at once. Each job gets its own answer, so a missing job or a
 * partition that is away fails no other job. The caller checks the permission before and afterwards. Thread-safe.
 */
public final class ManyJobs {
    public static final int LOOKED_UP_MAX = 5_000;
    public static final int CANCELLED_MAX = 1_000;

    /** A reply ends with the job whose payload and result reach this size. */
    private static final long REPLY_MAX_BYTES = 8 << 20;

    private static final int READING_MAX_MILLIS = 3_000;

    /** The group is asked about this many jobs in one step, so that workers get its lock in between. */
    static final int JOBS_PER_STEP = 256;

    private final Catalog catalog;
    private final JobLookup lookup;
    private final JobIdSearch search;
    private final JobCancellation cancellation;
    private final WaitingClients waitingClients;

    public ManyJobs(
            Catalog catalog,
            JobLookup lookup,
            JobIdSearch search,
            JobCancellation cancellation,
            WaitingClients waitingClients) {
        this.catalog = catalog;
        this.lookup = lookup;
        this.search = search;
        this.cancellation = cancellation;
        this.waitingClients = waitingClients;
    }

    /**
     * Names one job, or several with consecutive offsets.
     *
     * @param position null to find the job by its id
     * @param id says which id the first job must have
     */
    public record Named(@Nullable Position position, int count, MessageSearch id) {}

    /** @param index the job's number among all that were named, in which a range counts with each of its jobs */
    public record Found(int index, FoundJob job) {}

    public record Failed(int index, KeptlogException error) {}

    /**
     * @param found by partition and offset, with the survivors after the other jobs
     * @param more whether a limit has left jobs without an answer
     */
    public record Answers(List<Found> found, List<Failed> failed, boolean more) {}

    /**
     * @param follows whether the survivor answers for a job that has given way
     * @param withPayloads whether the reply has the payloads, which then count towards its size
     */
    public Answers find(GroupName name, List<Named> jobs, boolean follows, boolean withPayloads) {
        var request = new Request(name, jobs, withPayloads);
        request.follows = follows;
        do {
            request.answer(job -> true);
        } while (request.goesOnWithSurvivors());
        return request.answers();
    }

    /** Waits, and then answers only for the jobs that have ended, are dead letters, or have an error. */
    public Answers await(GroupName name, List<Named> jobs, boolean follows, boolean withPayloads, JobLookup.Wait wait) {
        var deadline = Deadline.in(wait.time());
        var request = new Request(name, jobs, withPayloads);
        request.follows = follows;
        do {
            request.await(wait, deadline);
            request.answer(job -> job.status().isEndedOrDead());
        } while (request.goesOnWithSurvivors());
        return request.answers();
    }

    /** Cancels the jobs as {@link JobCancellation} does, and answers with them as they are afterwards. */
    public Answers cancel(GroupName name, List<Named> jobs, boolean withBatches, boolean withPayloads) {
        var request = new Request(name, jobs, withPayloads);
        request.cancel(withBatches);
        request.answer(job -> true);
        return request.answers();
    }

    private record Placed(int index, Asked asked) {}

    /** The state of one call. */
    private final class Request {
        private final GroupName name;
        private final Group group;
        private final boolean withPayloads;

        /** The jobs that still need an answer. Those of a partition are sorted by their offsets. */
        private final Map<PartitionSpec, List<Placed>> pending = new LinkedHashMap<>();

        /** The survivors that must answer for other jobs, and the jobs for which a wait would go on beside them. */
        private final Map<PartitionSpec, List<Placed>> nextRound = new LinkedHashMap<>();

        /** The error of each partition in which some jobs could not be cancelled. */
        private final Map<PartitionSpec, KeptlogException> unreached = new HashMap<>();

        private final List<Found> found = new ArrayList<>();
        private final List<Failed> failed = new ArrayList<>();
        private boolean cancelsBatches;
        private boolean follows;
        private boolean hasSurvivors;
        private long replyBytes;
        private boolean more;

        Request(GroupName name, List<Named> jobs, boolean withPayloads) {
            this.name = name;
            this.group = Group.find(catalog.state(), name);
            this.withPayloads = withPayloads;
            Map<Integer, MessageSearch> byId = new LinkedHashMap<>();
            int index = 0;
            for (Named job : jobs) {
                if (job.position == null) {
                    byId.put(index, job.id);
                } else {
                    place(index, job.position, job.count, job.id);
                }
                index += job.count;
            }
            if (!byId.isEmpty()) {
                placeById(byId);
            }
            sortPending();
        }

        private void sortPending() {
            pending.values().forEach(placed -> placed.sort(Comparator.comparingLong(job -> job.asked.offset())));
        }

        private void askAgain(PartitionSpec partition, Placed job) {
            nextRound.computeIfAbsent(partition, first -> new ArrayList<>()).add(job);
        }

        /** Returns whether the last answers have led to survivors, which are then pending. */
        boolean goesOnWithSurvivors() {
            if (!hasSurvivors || more) {
                return false;
            }
            hasSurvivors = false;
            pending.putAll(nextRound);
            nextRound.clear();
            sortPending();
            return true;
        }

        private void place(int index, Position first, int count, MessageSearch id) {
            try {
                PartitionSpec partition = CatalogLookup.partition(group.topic(), first.partitionId());
                if (count > 1 && !id.equals(MessageSearch.ANY)) {
                    lookup.requireNoOtherId(lookup.open(partition), first.offset(), id);
                }
                for (int i = 0; i < count; i++) {
                    add(partition, index + i, first.offset() + i, i == 0 ? id : MessageSearch.ANY);
                }
            } catch (KeptlogException e) {
                for (int i = 0; i < count; i++) {
                    failed.add(new Failed(index + i, e));
                }
            }
        }

        private void add(PartitionSpec partition, int index, long offset, MessageSearch id) {
            pending.computeIfAbsent(partition, first -> new ArrayList<>())
                    .add(new Placed(index, new Asked(offset, id)));
        }

        private void placeById(Map<Integer, MessageSearch> byIndex) {
            List<UUID> ids = byIndex.values().stream()
                    .map(id -> Objects.requireNonNull(id.id()))
                    .toList();
            OriginalSearch.Result result = LongComputation.run(() -> search.findOriginals(group.topic(), ids));
            byIndex.forEach((index, id) -> {
                OriginalSearch.Original original = result.found().get(id.id());
                if (original != null) {
                    add(original.where().partition(), index, original.offset(), id);
                } else {
                    failed.add(new Failed(index, notFound(result)));
                }
            });
        }

        void await(JobLookup.Wait wait, Deadline deadline) {
            var ends = new EndWait(lookup, group.entry());
            forEachPartition((partition, jobs) -> {
                long end = lookup.open(partition).status().visibleEnd();
                ends.add(
                        partition,
                        jobs.stream()
                                .mapToLong(job -> job.asked.offset())
                                .filter(offset -> offset < end)
                                .distinct()
                                .toArray());
            });
            BiPredicate<PartitionSpec, Placed> isOpen = (partition, job) -> ends.isOpen(partition, job.asked.offset());
            boolean hasAnAnswer = !failed.isEmpty() || !found.isEmpty() || !allPending(isOpen);
            ends.run(wait, hasAnAnswer && !wait.forAll() ? Deadline.inMillis(0) : deadline, waitingClients);
            // If the wait has brought nothing, all jobs are looked up. That finds those with another id.
            if (!failed.isEmpty() || !allPending(isOpen)) {
                pending.forEach((partition, jobs) -> {
                    jobs.stream().filter(job -> isOpen.test(partition, job)).forEach(job -> askAgain(partition, job));
                    jobs.removeIf(job -> isOpen.test(partition, job));
                });
            }
            forEachPartition((partition, jobs) -> lookup.requireUnchanged(name, group.entry(), partition));
        }

        private boolean allPending(BiPredicate<PartitionSpec, Placed> test) {
            return pending.entrySet().stream()
                    .allMatch(jobs -> jobs.getValue().stream().allMatch(job -> test.test(jobs.getKey(), job)));
        }

        void cancel(boolean withBatches) {
            cancelsBatches = withBatches;
            forEachPartition((partition, jobs) -> {
                PartitionLog log = lookup.open(partition);
                var targets = new JobCancellation.Targets(withBatches);
                var known = new ArrayList<Placed>();
                var missing = new ArrayList<Failed>();
                for (int next = 0; next < jobs.size(); ) {
                    for (JobLookup.Answer answer : ask(log, jobs, next, false)) {
                        Placed placed = jobs.get(next++);
                        FoundJob job = answer.job();
                        if (job == null) {
                            missing.add(new Failed(placed.index, Objects.requireNonNull(answer.error())));
                        } else {
                            known.add(placed);
                            targets.add(job);
                        }
                    }
                }
                failed.addAll(missing);
                jobs.clear();
                jobs.addAll(known);
                KeptlogException error = cancellation.cancel(name, partition, group.entry(), targets);
                if (error != null) {
                    unreached.put(partition, error);
                }
            });
        }

        /** Looks up the pending jobs until the reply is full, and leaves out those that are not wanted. */
        void answer(Predicate<FoundJob> wanted) {
            var enough = Deadline.inMillis(READING_MAX_MILLIS);
            boolean unused = LongComputation.run(() -> {
                forEachPartition((partition, jobs) -> {
                    for (int step = 0; !jobs.isEmpty() && !more; step++) {
                        more = replyBytes >= REPLY_MAX_BYTES
                                || (enough.passed() && !(found.isEmpty() && failed.isEmpty()));
                        if (!more) {
                            answerSome(partition, jobs, wanted, step > 0);
                        }
                    }
                });
                return true;
            });
        }

        /** Answers for the first jobs of the list, and removes them from it. */
        private void answerSome(
                PartitionSpec partition, List<Placed> jobs, Predicate<FoundJob> wanted, boolean isLong) {
            if (isLong) {
                LongComputation.awaitTimeSlice();
            }
            List<JobLookup.Answer> answers = ask(lookup.open(partition), jobs, 0, true);
            KeptlogException notCancelled = unreached.get(partition);
            int taken = 0;
            for (; taken < answers.size() && replyBytes < REPLY_MAX_BYTES; taken++) {
                JobLookup.Answer answer = answers.get(taken);
                int index = jobs.get(taken).index;
                FoundJob job = answer.job();
                Long survivor = follows && job != null ? job.status().survivor() : null;
                if (survivor != null) {
                    hasSurvivors = true;
                    askAgain(partition, new Placed(index, new Asked(survivor, MessageSearch.ANY)));
                } else if (job == null) {
                    failed.add(new Failed(index, Objects.requireNonNull(answer.error())));
                } else if (notCancelled != null && mayStillRun(job.status())) {
                    failed.add(new Failed(index, notCancelled));
                } else if (wanted.test(job)) {
                    found.add(new Found(index, job));
                    replyBytes += job.status().resultBytes() + (withPayloads ? answer.payloadBytes() : 0);
                } else {
                    askAgain(partition, jobs.get(taken));
                }
            }
            jobs.subList(0, taken).clear();
        }

        /** Returns whether a cancellation that has not reached all its jobs may have missed this one or its batch. */
        private boolean mayStillRun(JobStatus status) {
            BatchCounts batch = status.batch();
            return !(status.isEndedOrDead() || status.isCancelled())
                    || (cancelsBatches && batch != null && batch.open() > 0);
        }

        private List<JobLookup.Answer> ask(PartitionLog log, List<Placed> jobs, int from, boolean withResult) {
            List<Asked> some = jobs.subList(from, Math.min(jobs.size(), from + JOBS_PER_STEP)).stream()
                    .map(Placed::asked)
                    .toList();
            return lookup.ask(group, log, some, withResult);
        }

        /** If the action fails for a partition, that error is the answer for all its jobs that are still pending. */
        private void forEachPartition(BiConsumer<PartitionSpec, List<Placed>> action) {
            pending.forEach((partition, jobs) -> {
                try {
                    if (!jobs.isEmpty()) {
                        action.accept(partition, jobs);
                    }
                } catch (KeptlogException e) {
                    jobs.forEach(job -> failed.add(new Failed(job.index, e)));
                    jobs.clear();
                }
            });
        }

        Answers answers() {
            return new Answers(found, failed, more);
        }
    }

    /** An id is missing for sure only if all partitions were searched. */
    private static KeptlogException notFound(OriginalSearch.Result search) {
        if (!search.failures().isEmpty()) {
            OriginalSearch.Failure failure = search.failures().getFirst();
            return KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Partition " + failure.where().partitionId() + " cannot be searched for this id now. "
                            + failure.error().reason(),
                    1);
        }
        return search.timedOutIn() != null
                ? KeptlogException.retryable(ErrorCode.SERVER_BUSY, "The search for this id ran out of time.", 1)
                : new KeptlogException(
                        ErrorCode.NOT_FOUND,
                        "The topic has no message for which the server has made this id. Retention may have deleted it.",
                        "id");
    }
}
