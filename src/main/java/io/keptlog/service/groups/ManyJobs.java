// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.base.Suppliers;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobValue;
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
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Looks up, awaits and cancels many jobs of a group at once. Each job gets its own answer, and the partitions are asked
 * at once, so a missing job or a partition that is away fails no other job. A reply ends early if its {@link ReplyMemory}
 * cannot grow. The caller checks the permission before and afterwards. Thread-safe.
 */
public final class ManyJobs {
    public static final int LOOKED_UP_MAX = 5_000;
    public static final int CANCELLED_MAX = 1_000;

    /** A reply ends with the job whose payload and result reach this size. */
    private static final long REPLY_MAX_BYTES = 8 << 20;

    /** Before each step, a reply asks for this much memory, and for twice what it has. */
    private static final long STEP_BYTES = 1 << 20;

    /** The heap of an answer whose error is that of its whole partition. */
    private static final int FAILED_BYTES = 32;

    /** Each range takes one read, and a question must be short. */
    private static final int RANGES_PER_STEP = 32;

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
     * @param found in runs that have one partition and ascending offsets
     * @param more whether a limit has left jobs without an answer
     * @param heapBytes about how much heap the answers take
     */
    public record Answers(List<Found> found, List<Failed> failed, boolean more, long heapBytes) {}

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

    /** Jobs with consecutive offsets, of which the first must have the id. */
    private record Range(int index, long offset, int count, MessageSearch id) {}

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

        /** The error of each partition that has failed. It is not asked again, so a silent one costs only one wait. */
        private final Map<PartitionSpec, KeptlogException> away = new HashMap<>();

        private final ReplyMemory memory = ReplyMemory.current();
        private final List<Found> found = new ArrayList<>();
        private final List<Failed> failed = new ArrayList<>();
        private boolean cancelsBatches;
        private boolean follows;
        private boolean hasSurvivors;
        private long replyBytes;
        private long heapBytes;
        private long roomBytes;
        private boolean more;

        /** The size of the results that one question may bring. The threads of the questions read it. */
        private volatile int stepBytes;

        Request(GroupName name, List<Named> jobs, boolean withPayloads) {
            this.name = name;
            this.group = Group.find(catalog.state(), name);
            this.withPayloads = withPayloads;
            Map<Integer, MessageSearch> byId = new LinkedHashMap<>();
            Map<PartitionSpec, List<Range>> unchecked = new LinkedHashMap<>();
            int index = 0;
            for (Named job : jobs) {
                if (job.position == null) {
                    byId.put(index, job.id);
                } else {
                    place(index, job.position, job.count, job.id, unchecked);
                }
                index += job.count;
            }
            if (!unchecked.isEmpty()) {
                checkIds(unchecked);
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

        /** @param unchecked gets the ranges whose first job must be read before they are added */
        private void place(
                int index, Position first, int count, MessageSearch id, Map<PartitionSpec, List<Range>> unchecked) {
            var range = new Range(index, first.offset(), count, id);
            try {
                PartitionSpec partition = CatalogLookup.partition(group.topic(), first.partitionId());
                if (count > 1 && !id.equals(MessageSearch.ANY)) {
                    unchecked
                            .computeIfAbsent(partition, one -> new ArrayList<>())
                            .add(range);
                } else {
                    add(partition, range);
                }
            } catch (KeptlogException e) {
                fail(range, e);
            }
        }

        private void checkIds(Map<PartitionSpec, List<Range>> unchecked) {
            try (PartitionQuestions questions = lookup.questionsFor(unchecked.keySet())) {
                unchecked.forEach((partition, ranges) -> checkIds(questions, partition, ranges));
                questions.handleAll();
            }
        }

        private void checkIds(PartitionQuestions questions, PartitionSpec partition, List<Range> ranges) {
            List<Range> some = ranges.subList(0, Math.min(ranges.size(), RANGES_PER_STEP));
            questions.add(partition, 0, () -> refusals(partition, some), answer -> {
                Map<Range, KeptlogException> refused;
                try {
                    refused = answer.get();
                } catch (KeptlogException e) {
                    away.put(partition, e);
                    ranges.forEach(range -> fail(range, e));
                    return;
                }
                refused.forEach(this::fail);
                some.stream().filter(range -> !refused.containsKey(range)).forEach(range -> add(partition, range));
                if (some.size() < ranges.size()) {
                    checkIds(questions, partition, ranges.subList(some.size(), ranges.size()));
                }
            });
        }

        /** Returns the lasting errors of single ranges, and throws a temporary one. Thread-safe. */
        private Map<Range, KeptlogException> refusals(PartitionSpec partition, List<Range> ranges) {
            PartitionLog log = lookup.open(partition);
            Map<Range, KeptlogException> refused = new LinkedHashMap<>();
            for (Range range : ranges) {
                try {
                    lookup.requireNoOtherId(log, range.offset, range.id);
                } catch (KeptlogException e) {
                    if (e.retryAfterSeconds() > 0) {
                        throw e;
                    }
                    refused.put(range, e);
                }
            }
            return refused;
        }

        private void fail(Range range, KeptlogException error) {
            heapBytes += FoundJob.HEAP_BYTES;
            for (int i = 0; i < range.count; i++) {
                failed.add(new Failed(range.index + i, error));
            }
        }

        private void add(PartitionSpec partition, Range range) {
            for (int i = 0; i < range.count; i++) {
                add(partition, range.index + i, range.offset + i, i == 0 ? range.id : MessageSearch.ANY);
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
            Supplier<KeptlogException> notFound = Suppliers.memoize(() -> notFound(result));
            result.failures().stream()
                    .filter(failure -> failure.error().retryAfterSeconds() > 0)
                    .forEach(failure -> away.put(failure.where().partition(), failure.error()));
            byIndex.forEach((index, id) -> {
                OriginalSearch.Original original = result.found().get(id.id());
                if (original != null) {
                    add(original.where().partition(), index, original.offset(), id);
                } else {
                    failed.add(new Failed(index, notFound.get()));
                }
            });
        }

        void await(JobLookup.Wait wait, Deadline deadline) {
            // A wait that goes on with survivors keeps only the memory of the answers so far.
            memory.hold(heapBytes);
            var ends = new EndWait(lookup, group.entry());
            try (PartitionQuestions questions = lookup.questionsFor(pending.keySet())) {
                forEachPartition((partition, jobs) -> ask(
                        questions,
                        partition,
                        log -> log.status().visibleEnd(),
                        end -> ends.add(
                                partition,
                                jobs.stream()
                                        .mapToLong(job -> job.asked.offset())
                                        .filter(offset -> offset < end)
                                        .distinct()
                                        .toArray())));
                questions.handleAll();
            }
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
            Map<PartitionSpec, JobCancellation.Targets> targets = new HashMap<>();
            try (PartitionQuestions questions = lookup.questionsFor(pending.keySet())) {
                forEachPartition((partition, jobs) -> {
                    var ofPartition = new JobCancellation.Targets(withBatches);
                    targets.put(partition, ofPartition);
                    findTargets(questions, partition, jobs, 0, ofPartition);
                });
                questions.handleAll();
            }
            forEachPartition((partition, jobs) -> {
                KeptlogException error = cancellation.cancel(
                        name, partition, group.entry(), Objects.requireNonNull(targets.get(partition)));
                if (error != null) {
                    unreached.put(partition, error);
                }
            });
        }

        /** Adds the jobs from this place in the list on to the targets. Those that are missing leave the list. */
        private void findTargets(
                PartitionQuestions questions,
                PartitionSpec partition,
                List<Placed> jobs,
                int from,
                JobCancellation.Targets targets) {
            List<Asked> some = step(jobs, from);
            ask(questions, partition, log -> lookup.ask(group, log, some, false), answers -> {
                int next = from;
                for (JobLookup.Answer answer : answers) {
                    FoundJob job = answer.job();
                    if (job == null) {
                        fail(jobs.remove(next), Objects.requireNonNull(answer.error()));
                    } else {
                        targets.add(job);
                        next++;
                    }
                }
                if (next < jobs.size()) {
                    findTargets(questions, partition, jobs, next, targets);
                }
            });
        }

        /** Looks up the pending jobs until the reply is full, and leaves out those that are not wanted. */
        void answer(Predicate<FoundJob> wanted) {
            var enough = Deadline.inMillis(READING_MAX_MILLIS);
            growRoom();
            // Each question can bring one result beyond its limit, so little memory allows only a few at once.
            long atOnce = (roomBytes - heapBytes) / JobValue.RESULT_MAX_BYTES;
            more = LongComputation.run(() -> {
                try (PartitionQuestions questions = lookup.questionsFor(pending.keySet(), atOnce)) {
                    forEachPartition((partition, jobs) -> askForAnswers(questions, partition, jobs, wanted));
                    for (int step = 0; hasPending(); step++) {
                        if (step >= pending.size()) {
                            LongComputation.awaitTimeSlice();
                        }
                        growRoom();
                        if ((isFull() || enough.passed()) && hasAnswers()) {
                            return true;
                        }
                        stepBytes = Math.clamp((roomBytes - heapBytes) / questions.atOnce(), 1, Integer.MAX_VALUE);
                        boolean _ = questions.handleNext();
                    }
                    return false;
                }
            });
        }

        private boolean hasPending() {
            return pending.values().stream().anyMatch(jobs -> !jobs.isEmpty());
        }

        private boolean hasAnswers() {
            return !found.isEmpty() || !failed.isEmpty();
        }

        private void growRoom() {
            roomBytes = memory.growTowards(STEP_BYTES + 2 * heapBytes);
        }

        private boolean isFull() {
            return replyBytes >= REPLY_MAX_BYTES || heapBytes >= roomBytes;
        }

        private void askForAnswers(
                PartitionQuestions questions, PartitionSpec partition, List<Placed> jobs, Predicate<FoundJob> wanted) {
            List<Asked> some = step(jobs, 0);
            ask(questions, partition, log -> lookup.ask(group, log, some, true, stepBytes), answers -> {
                take(partition, jobs, answers, wanted);
                if (!jobs.isEmpty()) {
                    askForAnswers(questions, partition, jobs, wanted);
                }
            });
        }

        /** Answers for the first jobs of the list, and removes them from it. */
        private void take(
                PartitionSpec partition,
                List<Placed> jobs,
                List<JobLookup.Answer> answers,
                Predicate<FoundJob> wanted) {
            KeptlogException notCancelled = unreached.get(partition);
            int taken = 0;
            for (; taken < answers.size() && !isFull(); taken++) {
                JobLookup.Answer answer = answers.get(taken);
                int index = jobs.get(taken).index;
                FoundJob job = answer.job();
                Long survivor = follows && job != null ? job.status().survivor() : null;
                if (survivor != null) {
                    hasSurvivors = true;
                    askAgain(partition, new Placed(index, new Asked(survivor, MessageSearch.ANY)));
                } else if (job == null) {
                    fail(jobs.get(taken), Objects.requireNonNull(answer.error()));
                } else if (notCancelled != null && mayStillRun(job.status())) {
                    failed.add(new Failed(index, notCancelled));
                } else if (wanted.test(job)) {
                    found.add(new Found(index, job));
                    heapBytes += job.heapBytes();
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

        private void fail(Placed job, KeptlogException error) {
            failed.add(new Failed(job.index, error));
            heapBytes += FoundJob.HEAP_BYTES;
        }

        private static List<Asked> step(List<Placed> jobs, int from) {
            return jobs.subList(from, Math.min(jobs.size(), from + JOBS_PER_STEP)).stream()
                    .map(Placed::asked)
                    .toList();
        }

        /**
         * Queues a question for a partition that has pending jobs.
         *
         * @param call may run on another thread
         */
        private <T> void ask(
                PartitionQuestions questions,
                PartitionSpec partition,
                Function<PartitionLog, T> call,
                Consumer<T> handler) {
            questions.add(
                    partition,
                    0,
                    () -> call.apply(lookup.open(partition)),
                    answer -> orFailPending(partition, () -> handler.accept(answer.get())));
        }

        private void forEachPartition(BiConsumer<PartitionSpec, List<Placed>> action) {
            pending.forEach((partition, jobs) -> {
                KeptlogException error = away.get(partition);
                if (error != null) {
                    failPending(partition, error);
                } else if (!jobs.isEmpty()) {
                    orFailPending(partition, () -> action.accept(partition, jobs));
                }
            });
        }

        /** If the action fails, its error is the answer for all jobs of the partition that are still pending. */
        private void orFailPending(PartitionSpec partition, Runnable action) {
            try {
                action.run();
            } catch (KeptlogException e) {
                failPending(partition, e);
            }
        }

        private void failPending(PartitionSpec partition, KeptlogException error) {
            away.put(partition, error);
            List<Placed> jobs = Objects.requireNonNull(pending.get(partition));
            jobs.forEach(job -> failed.add(new Failed(job.index, error)));
            jobs.clear();
        }

        Answers answers() {
            return new Answers(found, failed, more, heapBytes + (long) FAILED_BYTES * failed.size());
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
                        "The topic has no message with this id, if the server has made this id or it is a UUID of version"
                                + " 7. The message may not have arrived yet, or retention may have deleted it.",
                        "id");
    }
}
