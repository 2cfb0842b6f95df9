// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.primitives.Longs;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out what has become of a message in a group. The group knows how its offsets have ended, and the message says
 * whether it was meant for that group, so the answer needs both. This class checks no permission. Thread-safe.
 */
public final class JobLookup {
    /** The time limit of each call to a partition's owner. */
    private static final int CALL_MAX_MILLIS = 5_000;

    private static final String ANOTHER_ID =
            "has another id. A purge, a restore or a recovery may have given its offset to a new message";

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final WaitingClients waitingClients;
    private final PartitionQuestions.OpenCalls openCalls = new PartitionQuestions.OpenCalls();

    public JobLookup(Catalog catalog, OpenLogs openLogs, ClaimRouter router, WaitingClients waitingClients) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.waitingClients = waitingClients;
    }

    /**
     * Returns the job with its result.
     *
     * @throws KeptlogException NOT_FOUND, with the reason why the message is not a job of the group
     */
    public FoundJob find(JobAddress address) {
        return find(address, true);
    }

    /** If the address has an id, this fails like {@link #find} unless the job has that id. */
    public void requireId(JobAddress address) {
        if (!address.id().equals(MessageSearch.ANY)) {
            find(address, false);
        }
    }

    private FoundJob find(JobAddress address, boolean withResult) {
        Group group = Group.find(catalog.state(), address.group());
        PartitionLog log = open(CatalogLookup.partition(group.topic(), address.partitionId()));
        return ask(group, log, List.of(new Asked(address.offset(), address.id())), withResult)
                .getFirst()
                .require();
    }

    /**
     * How a caller waits until jobs have ended or are dead letters.
     *
     * @param forAll false to wait only for one of them
     * @param whileWaiting runs each wait. Afterwards it throws if the caller may no longer read the jobs
     */
    public record Wait(Duration time, boolean forAll, int userId, Consumer<Runnable> whileWaiting) {}

    /**
     * Works like {@link #find}, but first waits until the job has ended or is a dead letter. If the time runs out or
     * the server stops before that, it returns the job as it is.
     */
    public FoundJob await(JobAddress address, Wait wait) {
        var deadline = Deadline.in(wait.time);
        FoundJob first = find(address);
        if (first.status().isEndedOrDead() || deadline.passed()) {
            return first;
        }
        var ends = new EndWait(this, first.group());
        ends.add(first.partition(), new long[] {first.offset()});
        ends.run(wait, deadline, waitingClients);
        requireUnchanged(address.group(), first.group(), first.partition());
        return find(address);
    }

    /** Works like {@link #await}, but goes on with the survivor of a job that has given way, within the same time. */
    public FoundJob follow(JobAddress address, Wait wait) {
        var deadline = Deadline.in(wait.time);
        FoundJob job = await(address, wait);
        for (Long survivor = job.status().survivor();
                survivor != null;
                survivor = job.status().survivor()) {
            requireUnchanged(address.group(), job.group(), job.partition());
            job = await(
                    new JobAddress(address.group(), address.partitionId(), survivor, MessageSearch.ANY),
                    new Wait(Duration.ofNanos(deadline.remainingNanos()), true, wait.userId, wait.whileWaiting));
        }
        return job;
    }

    /** Call this after a wait, because another message or another group may have a job's offset or the group's id by then. */
    void requireUnchanged(GroupName name, GroupEntry group, PartitionSpec partition) {
        if (Group.find(catalog.state(), name).entry().createdAtMicros() != group.createdAtMicros()
                || !catalog.state().has(partition)) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "The job's partition was purged, or its group was deleted, during the wait.",
                    "offset");
        }
    }

    /** Returns one job for each group of the topic that was given this message. */
    public List<FoundJob> ofMessage(TopicEntry topic, PartitionSpec partition, long offset) {
        PartitionLog log = open(partition);
        return topic.groups().values().stream()
                .map(group -> ask(new Group(topic, group), log, List.of(new Asked(offset, MessageSearch.ANY)), false)
                        .getFirst())
                .filter(answer -> answer.error == null || answer.error.code() != ErrorCode.NOT_FOUND)
                .map(Answer::require)
                .toList();
    }

    /** @param id says which id the message at this offset must have */
    record Asked(long offset, MessageSearch id) {}

    /** Has either a job, or the reason why there is none. */
    record Answer(@Nullable FoundJob job, @Nullable KeptlogException error, int payloadBytes) {
        /** @param whyNot the end of a sentence that says why the message is not a job */
        static Answer no(long offset, String whyNot) {
            String reason = "Message " + Long.toUnsignedString(offset) + " " + whyNot + ".";
            return new Answer(null, new KeptlogException(ErrorCode.NOT_FOUND, reason, "offset"), 0);
        }

        FoundJob require() {
            if (job == null) {
                throw Objects.requireNonNull(error);
            }
            return job;
        }
    }

    /** The facts that the log has about one job. They can already settle the answer. */
    private static final class Seen {
        ClaimCall.FindJob.@Nullable Message message;
        boolean isBeforeStart;

        /** The id that the job must have, or null if any will do. */
        @Nullable
        UUID wantedId;

        @Nullable
        Answer answer;
    }

    List<Answer> ask(Group group, PartitionLog log, List<Asked> jobs, boolean withResult) {
        return ask(group, log, jobs, withResult, null);
    }

    /**
     * Reads the messages together, and asks the group about them in one step.
     *
     * @param jobs ascending by their offsets
     * @param resultBytes as in {@link ClaimCall.FindJobs}
     * @return the answers for the first jobs, of which there is at least one. Large results can cut the list short
     */
    List<Answer> ask(
            Group group, PartitionLog log, List<Asked> jobs, boolean withResult, @Nullable Integer resultBytes) {
        List<Seen> seen = Stream.generate(Seen::new).limit(jobs.size()).toList();
        List<Gap> gaps = read(group, log, jobs, seen);
        List<ClaimCall.FindJob> unsettled = IntStream.range(0, jobs.size())
                .filter(i -> seen.get(i).answer == null)
                .mapToObj(i -> new ClaimCall.FindJob(jobs.get(i).offset, seen.get(i).message, withResult))
                .toList();
        List<JobStatus> found = unsettled.isEmpty()
                ? List.of()
                : call(log.spec(), group.entry(), new ClaimCall.FindJobs(unsettled, resultBytes))
                        .statuses();
        Map<Long, UUID> survivorIds = survivorIds(group, log, found.stream().map(JobStatus::survivor));
        Iterator<JobStatus> statuses = found.iterator();
        var answers = new ArrayList<Answer>(jobs.size());
        for (Seen one : seen) {
            if (one.answer == null && !statuses.hasNext()) {
                break;
            }
            long offset = jobs.get(answers.size()).offset;
            answers.add(
                    one.answer != null
                            ? one.answer
                            : answer(group, log, offset, one, statuses.next(), gaps, survivorIds));
        }
        return answers;
    }

    /** Fills in what the log knows of each job, and returns where messages were missing. */
    private List<Gap> read(Group group, PartitionLog log, List<Asked> jobs, List<Seen> seen) {
        PartitionLog.LogStatus end = log.status();
        ListMultimap<Long, Integer> byOffset = LinkedListMultimap.create();
        for (int i = 0; i < jobs.size(); i++) {
            long offset = jobs.get(i).offset;
            seen.get(i).wantedId = jobs.get(i).id.id();
            if (offset >= 0 && offset < end.visibleEnd()) {
                byOffset.put(offset, i);
            } else {
                seen.get(i).answer = behindTheEnd(offset, end);
            }
        }
        long[] offsets = Longs.toArray(byOffset.keySet());
        Predicate<RecordReader> beforeStart = GroupStart.before(group.entry(), log);
        return messages(log, offsets, Map.of()).forEach((index, message, attributes) -> {
            long offset = offsets[index];
            for (int i : byOffset.get(offset)) {
                Seen one = seen.get(i);
                if (!jobs.get(i).id.matches(message)) {
                    one.answer = Answer.no(offset, ANOTHER_ID);
                } else if (!message.isFor(group.entry().id())) {
                    one.answer = Answer.no(offset, "was addressed to another group of this topic");
                } else {
                    one.message = ClaimCall.FindJob.Message.of(message);
                    one.isBeforeStart = beforeStart.test(message);
                }
            }
        });
    }

    private static Answer behindTheEnd(long offset, PartitionLog.LogStatus end) {
        if (end.state() != PartitionLog.LogStatus.State.DAMAGED) {
            return Answer.no(offset, "does not exist yet in this partition");
        }
        String reason =
                "The partition is damaged at offset " + end.visibleEnd() + ", so later messages cannot be read.";
        return new Answer(null, new KeptlogException(ErrorCode.PARTITION_DAMAGED, reason), 0);
    }

    private Answer answer(
            Group group,
            PartitionLog log,
            long offset,
            Seen seen,
            JobStatus status,
            List<Gap> gaps,
            Map<Long, UUID> survivorIds) {
        ClaimCall.FindJob.Message message = seen.message;
        JobLabel label = status.label();
        if (label != null && seen.wantedId != null && !seen.wantedId.equals(label.id())) {
            return Answer.no(offset, ANOTHER_ID);
        }
        if (message == null && !status.holdsWithoutMessage()) {
            Gap gap = gaps.stream()
                    .filter(one -> offset < one.toOffset())
                    .findFirst()
                    .orElseGet(gaps::getFirst);
            return Answer.no(
                    offset,
                    "no longer exists because of " + gap.reason().wireName()
                            + ", so what became of it is not kept either");
        }
        if (!status.isJob() || (status.end() == JobEnd.FINISHED && seen.isBeforeStart)) {
            return Answer.no(offset, "lies before the group's start");
        }
        return new Answer(
                job(group, log, offset, status, survivorIds), null, message == null ? 0 : message.payloadBytes());
    }

    /** Fails if the message at this offset has another id. A message that retention has deleted passes. */
    void requireNoOtherId(PartitionLog log, long offset, MessageSearch id) {
        if (offset < log.status().visibleEnd()) {
            List<Gap> _ = messages(log, new long[] {offset}, Map.of()).forEach((index, message, attributes) -> {
                if (!id.matches(message)) {
                    throw Objects.requireNonNull(Answer.no(offset, ANOTHER_ID).error);
                }
            });
        }
    }

    /** Reads the ids of the jobs at these offsets. It leaves out those whose message is gone or damaged, unless they have a result. */
    Map<Long, UUID> survivorIds(Group group, PartitionLog log, Stream<@Nullable Long> survivors) {
        long[] offsets = survivors
                .filter(Objects::nonNull)
                .mapToLong(Long::longValue)
                .sorted()
                .distinct()
                .toArray();
        if (offsets.length == 0) {
            return Map.of();
        }
        Map<Long, UUID> ids = new HashMap<>();
        try {
            List<Gap> _ = messages(log, offsets, Map.of())
                    .forEach((index, message, attributes) ->
                            ids.put(offsets[index], new UUID(message.idHigh(), message.idLow())));
        } catch (KeptlogException e) {
            // Damage to one message must not hide the status of another job. A lookup of the survivor reports it.
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
        }
        List<ClaimCall.FindJob> gone = Arrays.stream(offsets)
                .filter(offset -> !ids.containsKey(offset))
                .mapToObj(offset -> new ClaimCall.FindJob(offset, null, false))
                .toList();
        if (!gone.isEmpty()) {
            List<JobStatus> statuses = call(log.spec(), group.entry(), new ClaimCall.FindJobs(gone, null))
                    .statuses();
            for (int i = 0; i < statuses.size(); i++) {
                JobLabel label = statuses.get(i).label();
                if (label != null) {
                    ids.put(gone.get(i).offset(), label.id());
                }
            }
        }
        return ids;
    }

    /** @param survivorIds the result of {@link #survivorIds} */
    FoundJob job(Group group, PartitionLog log, long offset, JobStatus status, Map<Long, UUID> survivorIds) {
        Long survivor = status.survivor();
        JobPage.Listed open = status.open();
        DeadLetterCopy copy = open == null ? null : open.copy();
        return new FoundJob(
                group.topic(),
                group.entry(),
                log.spec(),
                offset,
                status,
                messages(log, new long[] {offset}, copy == null ? Map.of() : Map.of(offset, copy)),
                attributes -> JobService.sourceQueue(catalog.state(), group, attributes),
                survivor == null ? null : survivorIds.get(survivor));
    }

    JobMessages messages(PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies) {
        return new JobMessages(catalog, openLogs, log, offsets, copies);
    }

    /**
     * Returns the means to ask these partitions at once. A single partition keeps no other waiting, so it is asked on the
     * caller's thread, and has the whole time of a call.
     */
    PartitionQuestions questionsFor(Collection<PartitionSpec> partitions, long atOnce) {
        PartitionLog any =
                partitions.size() > 1 ? openLogs.findNow(partitions.iterator().next()) : null;
        return new PartitionQuestions(
                openCalls,
                any != null && any.appendsRemotely(),
                Math.clamp(Math.min(atOnce, partitions.size()), 1, PartitionQuestions.AT_ONCE_MAX));
    }

    PartitionQuestions questionsFor(Collection<PartitionSpec> partitions) {
        return questionsFor(partitions, PartitionQuestions.AT_ONCE_MAX);
    }

    PartitionLog open(PartitionSpec partition) {
        return openLogs.require(partition, Deadline.inMillis(CALL_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
    }

    <R> R call(PartitionSpec partition, GroupEntry group, ClaimCall<R> call) {
        return router.call(partition, group.id(), call, Deadline.inMillis(CALL_MAX_MILLIS));
    }
}
