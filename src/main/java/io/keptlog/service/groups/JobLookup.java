// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.LiveReader;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds out what has become of a message in a group. The group knows how its offsets have ended, and the message says
 * whether it was meant for that group, so the answer needs both. This class checks no permission. Thread-safe.
 */
public final class JobLookup {
    /** The time limit of each call to a partition's owner. */
    private static final int CALL_MAX_MILLIS = 5_000;

    /** A caller that waits asks again after this time, and so notices a reset, a new owner or a stop of the server. */
    private static final int WAIT_STEP_MILLIS = 500;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final WaitingClients waitingClients;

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
        Answer answer = ask(group, log, address.offset(), address.id(), withResult);
        if (answer.job == null) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Message " + Long.toUnsignedString(address.offset()) + " " + answer.whyNot + ".",
                    "offset");
        }
        return answer.job;
    }

    /**
     * Works like {@link #find}, but first waits until the job has ended or is a dead letter. If the time runs out or
     * the server stops before that, it returns the job as it is.
     *
     * @param whileWaiting runs each wait. Afterwards it throws if the caller may no longer poll the topic
     */
    public FoundJob await(JobAddress address, Duration waitFor, int userId, Consumer<Runnable> whileWaiting) {
        var deadline = Deadline.in(waitFor);
        FoundJob first = find(address);
        if (first.status().isEndedOrDead() || deadline.passed()) {
            return first;
        }
        try (LiveReader admitted = waitingClients.admitSender(userId)) {
            var isOver = new AtomicBoolean();
            while (!isOver.get() && !deadline.passed() && !admitted.isStopping()) {
                whileWaiting.accept(() -> isOver.set(awaitEnd(first, deadline)));
            }
        }
        Group group = Group.find(catalog.state(), address.group());
        if (group.entry().createdAtMicros() != first.group().createdAtMicros()
                || !catalog.state().has(first.partition())) {
            // Another message or another group may have the job's offset or the group's id by now.
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "The job's partition was purged, or its group was deleted, during the wait.",
                    "offset");
        }
        return find(address);
    }

    /**
     * Waits up to half a second for the job to end. It returns true if the job has ended, or if an error makes further
     * waiting useless.
     */
    private boolean awaitEnd(FoundJob job, Deadline deadline) {
        long waitMillis = Math.min(WAIT_STEP_MILLIS, TimeUnit.NANOSECONDS.toMillis(deadline.remainingNanos()) + 1);
        var step = Deadline.inMillis(waitMillis);
        try {
            return call(job.partition(), job.group(), new ClaimCall.AwaitEnd(job.offset(), waitMillis));
        } catch (KeptlogException e) {
            // After a temporary error, such as a change of the partition's owner, pause and keep waiting. After any
            // other error, stop, so that the final lookup reports it.
            boolean passes = e.retryAfterSeconds() > 0;
            step.parkUntil(() -> !passes);
            return !passes;
        }
    }

    /** Returns one job for each group of the topic that was given this message. */
    public List<FoundJob> ofMessage(TopicEntry topic, PartitionSpec partition, long offset) {
        PartitionLog log = open(partition);
        return topic.groups().values().stream()
                .map(group -> ask(new Group(topic, group), log, offset, MessageSearch.ANY, false).job)
                .filter(Objects::nonNull)
                .toList();
    }

    /** @param whyNot the end of a sentence that says why the message is not a job; empty if it is one */
    private record Answer(@Nullable FoundJob job, String whyNot) {
        static Answer no(String whyNot) {
            return new Answer(null, whyNot);
        }
    }

    private record Seen(ClaimCall.FindJob.Message message, boolean hasId, boolean isForGroup, boolean isBeforeStart) {}

    private Answer ask(Group group, PartitionLog log, long offset, MessageSearch id, boolean withResult) {
        PartitionLog.LogStatus end = log.status();
        if (offset < 0 || offset >= end.visibleEnd()) {
            if (end.state() == PartitionLog.LogStatus.State.DAMAGED) {
                throw new KeptlogException(
                        ErrorCode.PARTITION_DAMAGED,
                        "The partition is damaged at offset " + end.visibleEnd()
                                + ", so later messages cannot be read.");
            }
            return Answer.no("does not exist yet in this partition");
        }
        Predicate<RecordReader> beforeStart = GroupStart.before(group.entry(), log);
        var seen = new ArrayList<Seen>(1);
        List<Gap> gaps = messages(log, new long[] {offset}, Map.of())
                .forEach((index, message, attributes) -> seen.add(new Seen(
                        new ClaimCall.FindJob.Message(
                                message.key(),
                                message.payloadLength(),
                                message.timestampMicros(),
                                message.deliverAtMillis(),
                                message.jobOptions().isLast()
                                        ? Integer.valueOf(message.jobOptions().batchJobs())
                                        : null),
                        id.matches(message),
                        message.isFor(group.entry().id()),
                        beforeStart.test(message))));
        Seen found = seen.isEmpty() ? null : seen.getFirst();
        if (found != null && !found.hasId) {
            return Answer.no(
                    "has another id. A purge, a restore or a recovery may have given its offset to a new message");
        }
        if (found != null && !found.isForGroup) {
            return Answer.no("was addressed to another group of this topic");
        }
        JobStatus status = call(
                log.spec(),
                group.entry(),
                new ClaimCall.FindJob(offset, found == null ? null : found.message, withResult));
        if (found == null && !status.holdsWithoutMessage()) {
            return Answer.no("no longer exists because of "
                    + gaps.getFirst().reason().wireName() + ", so what became of it is not kept either");
        }
        if (!status.isJob() || (status.end() == JobEnd.FINISHED && found != null && found.isBeforeStart)) {
            return Answer.no("lies before the group's start");
        }
        return new Answer(job(group, log, offset, status), "");
    }

    FoundJob job(Group group, PartitionLog log, long offset, JobStatus status) {
        JobPage.Listed open = status.open();
        DeadLetterCopy copy = open == null ? null : open.copy();
        return new FoundJob(
                group.topic(),
                group.entry(),
                log.spec(),
                offset,
                status,
                messages(log, new long[] {offset}, copy == null ? Map.of() : Map.of(offset, copy)),
                attributes -> JobService.sourceQueue(catalog.state(), group, attributes));
    }

    JobMessages messages(PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies) {
        return new JobMessages(catalog, openLogs, log, offsets, copies);
    }

    PartitionLog open(PartitionSpec partition) {
        return openLogs.require(partition, Deadline.inMillis(CALL_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
    }

    <R> R call(PartitionSpec partition, GroupEntry group, ClaimCall<R> call) {
        return router.call(partition, group.id(), call, Deadline.inMillis(CALL_MAX_MILLIS));
    }
}
