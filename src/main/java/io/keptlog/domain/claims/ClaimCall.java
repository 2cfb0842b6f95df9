// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * One atomic step of a group in one partition. Brokers send calls and replies to each other as JSON, under the simple name of the type: neither these
 * names nor those of the components may change. A token is the random number that identifies a claim in its partition.
 *
 * @param <R> the reply
 */
public sealed interface ClaimCall<R> {
    /** Messages in one claim. */
    int MESSAGES_MAX = 1_000;
    /** The reason of a release, in UTF-8. */
    int REASON_MAX_BYTES = 255;

    Class<R> replyType();

    /** A call that ends in a receipt. */
    sealed interface Settling extends ClaimCall<Settled> {
        @Override
        default Class<Settled> replyType() {
            return Settled.class;
        }
    }

    /**
     * @param maxBytes of the payloads; the first message is taken whatever its size
     * @param prefetch further messages, which the worker may never begin
     */
    record Claim(
            int userId,
            int maxMessages,
            long maxBytes,
            long leaseMillis,
            @Nullable Integer prefetch) implements ClaimCall<Grant> {
        public Claim(int userId, int maxMessages, long maxBytes, long leaseMillis) {
            this(userId, maxMessages, maxBytes, leaseMillis, null);
        }

        @Override
        public Class<Grant> replyType() {
            return Grant.class;
        }
    }

    /**
     * @param offsets null for all messages of the claim that its worker has not released
     * @param worker is shown in the details of the finished jobs
     * @param results of some of the acknowledged jobs, each offset at most once; null if there are none
     */
    record Acknowledge(
            int userId,
            long token,
            @Nullable List<Long> offsets,
            @Nullable Worker worker,
            @Nullable List<JobValue> results)
            implements Settling {
        public Acknowledge(int userId, long token, @Nullable List<Long> offsets) {
            this(userId, token, offsets, null, null);
        }
    }

    /**
     * @param leaseMillis counted from now; null for the claim's own lease once more
     * @param progress of some of the claim's jobs; null if there is none
     */
    record Extend(
            int userId,
            long token,
            @Nullable Long leaseMillis,
            @Nullable List<JobValue> progress) implements Settling {
        public Extend(int userId, long token, @Nullable Long leaseMillis) {
            this(userId, token, leaseMillis, null);
        }
    }

    /**
     * @param offsets null for all messages that the claim still holds
     * @param delayMillis null for the group's back-off after a retry, and for no pause after a return
     * @param minDelayMillis instead of that: the pause is the longer of this and the back-off
     * @param onDead true if a job that this call would make a dead letter must first come again for its task's hook
     */
    record Release(
            int userId,
            long token,
            Outcome outcome,
            @Nullable List<Long> offsets,
            @Nullable Long delayMillis,
            @Nullable String reason,
            @Nullable Long minDelayMillis,
            @Nullable Boolean onDead)
            implements Settling {
        public enum Outcome {
            /** Counts as a delivery, and comes again after a pause. */
            RETRY,
            /** Does not count, but the job has begun. */
            RETURN,
            /** Does not count, and no handler has started. Brokers know it from the format {@code BEGUN_JOBS} on. */
            UNSTARTED,
            /** Becomes a dead letter at once. */
            REJECT;

            public boolean isFailure() {
                return this == RETRY || this == REJECT;
            }

            /** Returns the outcome that stands for this one before the format {@code BEGUN_JOBS}. */
            public Outcome beforeBegunJobs() {
                return this == UNSTARTED ? RETURN : this;
            }
        }

        public Release(
                int userId,
                long token,
                Outcome outcome,
                @Nullable List<Long> offsets,
                @Nullable Long delayMillis,
                @Nullable String reason,
                @Nullable Long minDelayMillis) {
            this(userId, token, outcome, offsets, delayMillis, reason, minDelayMillis, null);
        }

        /** Returns this call as the previous release understands it. */
        public Release beforeBegunJobs() {
            return new Release(userId, token, outcome.beforeBegunJobs(), offsets, delayMillis, reason, minDelayMillis);
        }
    }

    /**
     * Claims jobs for the free slots of a worker that reports an outcome for each job.
     *
     * @param slots the most jobs to take without prefetching. All of them can start at once
     * @param prefetch further jobs, which the worker may never begin
     * @param token the token that the claim should get, so that {@link Report#unanswered} can name it; null for any
     * @param first whether the worker's reply has no job yet. Only then can the claim have a job that must come
     *     alone, or one that exceeds {@code maxBytes}
     * @param onDead true if the worker takes jobs that have failed for good, to run their hooks
     * @param attempt as in {@link Reclaim}. If it is set, a partition that knows the token makes no new claim
     */
    record Fill(
            int userId,
            int slots,
            int prefetch,
            long maxBytes,
            long leaseMillis,
            @Nullable Long token,
            boolean first,
            @Nullable Boolean onDead,
            @Nullable Long attempt)
            implements ClaimCall<Grant> {
        @Override
        public Class<Grant> replyType() {
            return Grant.class;
        }
    }

    /**
     * Returns the open claim with this token again, for a request that a proxy or a worker may have repeated. If the
     * request is a repeat, its earlier attempts can claim nothing in this partition afterwards. Brokers know this call
     * from the format {@code BEGUN_JOBS} on.
     *
     * @param attempt a random number that tells this request from others with the same token
     * @param isRepeat whether another partition has already said that the request may be a repeat
     */
    record Reclaim(int userId, long token, long attempt, boolean isRepeat) implements ClaimCall<Grant> {
        @Override
        public Class<Grant> replyType() {
            return Grant.class;
        }
    }

    /**
     * Has all that a worker says about its claims in this partition, and is stored as one record. It is safe to repeat.
     *
     * @param outcomes in the order in which the jobs ended
     * @param unanswered the tokens of claims that may have been granted, but have never reached the worker
     * @param fill is carried out in the same step, after the rest; null for none
     */
    record Report(
            Worker worker,
            List<Entry> outcomes,
            List<Extend> extensions,
            List<Long> unanswered,
            @Nullable Fill fill) implements ClaimCall<Reported> {
        public record Entry(long token, JobOutcome outcome) {}

        public int userId() {
            return worker.userId();
        }

        @Override
        public Class<Reported> replyType() {
            return Reported.class;
        }
    }

    /** Receives messages of a queue, each under a lease of its own. The lowest 32 bits of the grant's token are the mark of their handles. */
    record Receive(int userId, int maxMessages, long maxBytes, long leaseMillis) implements ClaimCall<Grant> {
        @Override
        public Class<Grant> replyType() {
            return Grant.class;
        }
    }

    /**
     * Finishes received messages.
     *
     * @param worker as in {@link Acknowledge}
     */
    record Delete(List<ReceiptHandle> handles, @Nullable Worker worker) implements ClaimCall<HandleResults> {
        public Delete(List<ReceiptHandle> handles) {
            this(handles, null);
        }

        @Override
        public Class<HandleResults> replyType() {
            return HandleResults.class;
        }
    }

    /** Gives received messages a new lease, which is counted from now. */
    record ChangeVisibility(int userId, List<Entry> entries) implements ClaimCall<HandleResults> {
        public record Entry(ReceiptHandle handle, long leaseMillis) {}

        @Override
        public Class<HandleResults> replyType() {
            return HandleResults.class;
        }
    }

    /** Takes back a claim or a receive whose reply the server could not send, so that the delivery does not count. Returns how many jobs it still had. */
    record Withdraw(long token, long[] offsets) implements ClaimCall<Integer> {
        @Override
        public Class<Integer> replyType() {
            return Integer.class;
        }
    }

    record CountMessages() implements ClaimCall<QueueCounts> {
        @Override
        public Class<QueueCounts> replyType() {
            return QueueCounts.class;
        }
    }

    /** An operator's decision about a dead letter that is still in its partition: pass it, or deliver it again with a new count. */
    record Unblock(long offset, boolean skip) implements Settling {}

    /** Lists jobs, and changes none. A page may be short or empty even if more follow. */
    record ListJobs(JobChoice choice, long fromOffset, int limit) implements ClaimCall<JobPage> {
        @Override
        public Class<JobPage> replyType() {
            return JobPage.class;
        }
    }

    /**
     * Asks what has become of one message. It changes no job.
     *
     * @param message lets the group answer without reading its backlog up to that offset; null if the message is gone
     * @param withResult whether the reply has the result of a job that is done; null from a broker before 0.8.0
     */
    record FindJob(
            long offset,
            @Nullable Message message,
            @Nullable Boolean withResult) implements ClaimCall<JobStatus> {
        /**
         * @param deliverAtMillis the Unix time for which the message is scheduled, or 0
         * @param batchJobs the number of other jobs in its batch; null unless it is a last job
         * @param skippable whether the job has a name or an expiry; null from a broker before 0.9.0
         */
        public record Message(
                byte @Nullable [] key,
                int payloadBytes,
                long appendMicros,
                long deliverAtMillis,
                @Nullable Integer batchJobs,
                @Nullable Boolean skippable) {
            public Message(byte @Nullable [] key, int payloadBytes, long appendMicros, long deliverAtMillis) {
                this(key, payloadBytes, appendMicros, deliverAtMillis, null, null);
            }

            public static Message of(RecordReader message) {
                JobOptions options = message.jobOptions();
                return new Message(
                        message.key(),
                        message.payloadLength(),
                        message.timestampMicros(),
                        message.deliverAtMillis(),
                        options.isLast() ? Integer.valueOf(options.batchJobs()) : null,
                        Skip.canHappenTo(options));
            }
        }

        @Override
        public Class<JobStatus> replyType() {
            return JobStatus.class;
        }
    }

    /**
     * Does {@link FindJob} for several jobs in one step.
     *
     * @param resultBytes the reply ends with the job whose result reaches this size, or the owner's own limit. A broker of
     *     0.9.0 neither sends nor reads it
     */
    record FindJobs(List<FindJob> jobs, @Nullable Integer resultBytes) implements ClaimCall<JobStatuses> {
        @Override
        public Class<JobStatuses> replyType() {
            return JobStatuses.class;
        }
    }

    /**
     * Makes sure that the jobs are never handed out again. A finished job and a dead letter stay as they are. If the
     * reply has a next offset, the group has not read that far yet, and the call must be repeated.
     *
     * @param offsets ascending, and not empty
     */
    record CancelJobs(long[] offsets) implements ClaimCall<Decided> {
        @Override
        public Class<Decided> replyType() {
            return Decided.class;
        }
    }

    /**
     * Returns the offsets of those jobs that have ended or are dead letters. If there are none, it waits for one. It may
     * return none before the time is up.
     *
     * @param waiter a random number of the caller. A call ends the wait of an earlier call with the same number
     */
    record AwaitEnds(long[] offsets, long waitMillis, long waiter) implements ClaimCall<long[]> {
        @Override
        public Class<long[]> replyType() {
            return long[].class;
        }
    }

    /**
     * Lists the newest jobs that have ended in this way. The reply may be short or empty even if more jobs follow.
     *
     * @param toOffset exclusive
     */
    record ListEnded(JobEnd end, long fromOffset, long toOffset, int max) implements ClaimCall<EndedOffsets> {
        @Override
        public Class<EndedOffsets> replyType() {
            return EndedOffsets.class;
        }
    }

    /** An operator's decision about many jobs. One call takes a part of them, in the order of their offsets. Running jobs are left alone. */
    record Decide(Action action, JobChoice choice, long fromOffset, boolean dryRun) implements ClaimCall<Decided> {
        public enum Action {
            /** They come now. A job that waits for its key goes on waiting. */
            RETRY,
            /** They are finished without being run. */
            SKIP
        }

        @Override
        public Class<Decided> replyType() {
            return Decided.class;
        }
    }

    /** Returns the oldest copy in this partition of a dead letter topic that a retried job still needs, or {@link Long#MAX_VALUE}. */
    record OldestNeededCopy(DeadLetterCopy.Partition place) implements ClaimCall<Long> {
        @Override
        public Class<Long> replyType() {
            return Long.class;
        }
    }

    /**
     * Asks a dead letter queue which messages it has finished.
     *
     * @param knownVersion that of an earlier reply. If it still holds, the reply has no ranges
     * @param depth through how many further dead letter queues the question may be passed on
     * @param asked the queues that it has reached on its way. Null means none
     * @param exact whether the call fails if a further queue cannot answer. If it is false or null, its letters count as unfinished
     */
    record ListFinished(
            long fromOffset,
            @Nullable Long knownVersion,
            int depth,
            @Nullable List<AskedQueue> asked,
            @Nullable Boolean exact)
            implements ClaimCall<FinishedOffsets> {
        public record AskedQueue(int topicId, int groupId) {}

        @Override
        public Class<FinishedOffsets> replyType() {
            return FinishedOffsets.class;
        }
    }

    /** Lists the messages of a dead letter queue for a move task. {@code toOffset} is exclusive. */
    record ListMovable(long fromOffset, long toOffset, int max) implements ClaimCall<MovableOffsets> {
        @Override
        public Class<MovableOffsets> replyType() {
            return MovableOffsets.class;
        }
    }

    /** Takes messages out of a dead letter queue, also those in flight, because they were retried, skipped or moved. Returns how many it still had. */
    record Remove(long[] offsets) implements ClaimCall<Integer> {
        @Override
        public Class<Integer> replyType() {
            return Integer.class;
        }
    }

    /**
     * Asks the source about dead letters that a move task has found. The source decides, because its operators can
     * retry the same letters. No crash takes the decision back.
     *
     * @param place of the copies. Its owner is the queue in which they were found
     * @param originals the offset of each job, by that of its copy
     */
    record Recall(Action action, DeadLetterCopy.Partition place, Map<Long, Long> originals)
            implements ClaimCall<Recalled> {
        public enum Action {
            /** Changes nothing. */
            ASK,
            /** The group runs them again. */
            RETRY,
            /** The group forgets those that the queue owns, so that they can be sent elsewhere. */
            HAND_OVER
        }

        @Override
        public Class<Recalled> replyType() {
            return Recalled.class;
        }
    }

    /** Ends all jobs of the group, and ends its claims. Returns the group's new stored offset. */
    record Purge() implements ClaimCall<Long> {
        @Override
        public Class<Long> replyType() {
            return Long.class;
        }
    }

    /** Returns true as soon as a job seems to be ready, and false at the deadline. */
    record AwaitWork() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /**
     * Asks what the group still needs among these offsets. The reply is on stable storage.
     *
     * @param toOffset exclusive
     */
    record ListUnfinished(long fromOffset, long toOffset) implements ClaimCall<Unfinished> {
        @Override
        public Class<Unfinished> replyType() {
            return Unfinished.class;
        }
    }

    /**
     * Lists the jobs in the first part of a range whose results are kept without a label, because retention must keep their
     * messages too.
     */
    record ListResults(long fromOffset, long toOffset) implements ClaimCall<ResultOffsets> {
        @Override
        public Class<ResultOffsets> replyType() {
            return ResultOffsets.class;
        }
    }

    /**
     * Asks which results before {@code endPosition} of the group's result log belong to batches whose last jobs are
     * unfinished. Brokers know this call from the format {@code BEGUN_JOBS} on.
     *
     * @param fromOffset the first job to look at
     * @param renews whether the group writes those results again, so that a later call finds them behind that position
     */
    record KeepResults(long fromOffset, long endPosition, boolean renews) implements ClaimCall<NeededResults> {
        @Override
        public Class<NeededResults> replyType() {
            return NeededResults.class;
        }
    }

    /**
     * Looks for the results of jobs whose segments retention has deleted. Brokers know this call from the format {@code
     * BEGUN_JOBS} on.
     *
     * @param ids that have a time, in the order of their times
     * @param beforeMicros with {@code afterMicros}, how far from the time in its id a message may have been appended
     */
    record FindLabels(List<UUID> ids, long beforeMicros, long afterMicros) implements ClaimCall<FoundLabels> {
        @Override
        public Class<FoundLabels> replyType() {
            return FoundLabels.class;
        }
    }

    /**
     * Returns the first labels in a range of the jobs whose segments retention has deleted. Brokers know this call from
     * the format {@code BEGUN_JOBS} on.
     *
     * @param toOffset exclusive
     * @param sinceMicros it leaves out the jobs that were appended before this time
     */
    record ReadLabels(long fromOffset, long toOffset, long sinceMicros) implements ClaimCall<LabelPage> {
        @Override
        public Class<LabelPage> replyType() {
            return LabelPage.class;
        }
    }

    /** Records that some of the group's results are deleted before their expiry. The reply is always true. */
    record NoteResultLoss(ResultLoss.Cause cause) implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /**
     * Makes the jobs from this time on run again, and ends the group's claims. Older jobs stay as they are. It changes
     * nothing if the reply counts forgotten jobs.
     *
     * @param includeSkipped whether skipped and cancelled jobs run too
     */
    record Repeat(long toMicros, boolean includeSkipped, boolean dryRun) implements ClaimCall<Repeatable> {
        @Override
        public Class<Repeatable> replyType() {
            return Repeatable.class;
        }
    }

    /**
     * Skips the jobs of this task and name that are neither running nor dead. If the reply has a next offset, the group
     * has not read to the log's end yet, and the call must be repeated.
     *
     * @param task null for the jobs that have none
     * @param beforeOffset null for all jobs. Brokers know it from the format {@code BEGUN_JOBS} on
     */
    record CancelName(
            @Nullable String task,
            String name,
            boolean dryRun,
            @Nullable Long beforeOffset) implements ClaimCall<Decided> {
        @Override
        public Class<Decided> replyType() {
            return Decided.class;
        }
    }

    /**
     * Finds the running or waiting job of a name. Brokers know this call and the next one from the format
     * {@code BEGUN_JOBS} on.
     *
     * @param task null for the jobs that have none, and so for {@code key}
     */
    record FindName(@Nullable String task, String name, byte @Nullable [] key) implements ClaimCall<CurrentJob> {
        @Override
        public Class<CurrentJob> replyType() {
            return CurrentJob.class;
        }
    }

    /**
     * Makes the group remove the copies that must still leave its dead letter queues, and durably forget them. Always
     * returns true.
     */
    record FinishRemovals() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Sets the count of lost messages to 0, and returns what it was. */
    record ClearLost() implements ClaimCall<Long> {
        @Override
        public Class<Long> replyType() {
            return Long.class;
        }
    }

    record Inspect() implements ClaimCall<Progress> {
        @Override
        public Class<Progress> replyType() {
            return Progress.class;
        }
    }

    /** Reserves room for up to so many jobs within the group's limits. This and the next four calls go to the first partition. */
    record AcquirePermit(int jobs) implements ClaimCall<Permit> {
        @Override
        public Class<Permit> replyType() {
            return Permit.class;
        }
    }

    /** Ends a permit, with which the partition of this incarnation has granted so many jobs. They may be sent only if this returns true. */
    record CommitPermit(long id, long incarnation, int jobs) implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Returns true as soon as the limits seem to have room, and false at the deadline. */
    record AwaitPermit() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Wakes those who wait for a permit, because leases may have ended. Always returns true. */
    record LeasesEnded() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Gives up the deletions that the partition's owner has decided so far, and waits for one that has begun. */
    record CancelDeletions() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Returns whether the limits have no room, or had none a moment ago. */
    record IsAtLimit() implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** Returns whether {@code max_in_flight} is full, and no job is known to have been handed out for so long. */
    record IsStalled(long millis) implements ClaimCall<Boolean> {
        @Override
        public Class<Boolean> replyType() {
            return Boolean.class;
        }
    }

    /** @param forWorker whether this counts as the call of a worker, with which leases begin again after a restart */
    record CountUsage(boolean forWorker) implements ClaimCall<LimitUsage> {
        @Override
        public Class<LimitUsage> replyType() {
            return LimitUsage.class;
        }
    }
}
