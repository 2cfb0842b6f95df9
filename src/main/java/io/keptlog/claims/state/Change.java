// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Skip;
import io.keptlog.storage.results.ResultIndex;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;

/**
 * One event in a group's journal. Each event changes the group's {@link ClaimState}. An event holds resulting values
 * instead of differences, so applying it twice does no harm.
 */
public sealed interface Change {
    /**
     * The group is finished with the messages at these offsets, so they are no longer jobs. Only {@code JobEnds} makes
     * this change, and it also counts why the jobs ended.
     */
    record Finished(OffsetRanges offsets) implements Change {}

    /** The new state of jobs that were claimed, released or retried, and are not finished. */
    record Transition(OffsetRanges offsets, DeliveryState to) implements Change {}

    /** The present state of one claim. If the claim is open, its lease begins when this change is applied. */
    record Claim(long token, int userId, long leaseMillis, OffsetRanges offsets, OffsetRanges released, Status status)
            implements Change {
        public enum Status {
            ENDED,
            OPEN,
            /**
             * The claim is open and includes prefetched messages, so the server cannot know which ones the worker has
             * begun.
             */
            PREFETCHED
        }

        public boolean open() {
            return status != Status.ENDED;
        }

        /** Returns the part of the claim's token that each of its jobs stores, so that a job knows its last claim. */
        public Mark mark() {
            return Mark.of((int) token);
        }

        /** Returns whether this claim is the last that has had the job. */
        public boolean hasMarked(Job job) {
            return job.mark.stored() == (int) token;
        }

        Claim with(OffsetRanges newOffsets, OffsetRanges newReleased) {
            return new Claim(token, userId, leaseMillis, newOffsets, newReleased, status);
        }

        Claim ended() {
            return new Claim(token, userId, leaseMillis, offsets, released, Status.ENDED);
        }
    }

    /**
     * An SQS client has received these messages or changed their visibility timeout.
     *
     * @param leaseMillis the length of the lease, counted from the time of the journal record, so that a restart does
     *     not move the end of the lease
     */
    record Leased(OffsetRanges offsets, int deliveries, Mark mark, int userId, long leaseMillis) implements Change {}

    /** The worker has released these messages of its claim. */
    record Released(long token, OffsetRanges offsets) implements Change {}

    /** The claim with this token has ended, and no longer holds any message. */
    record Ended(long token) implements Change {}

    /**
     * Records the longest lease that a power cut could make the group forget. See {@code CrashGuard}.
     *
     * @param leaseMillis the length of that lease, or 0 after a clean stop
     * @param bootId identifies the boot of the machine during which the lease was granted; empty if it is unknown
     */
    record Guard(long leaseMillis, String bootId) implements Change {
        public static final Guard NONE = new Guard(0, "");
    }

    /**
     * The group begins to read the log earlier than its real start, to find older messages that are scheduled for later
     * delivery. Before the real start, it passes over all other messages, and does not count those that retention has
     * deleted as lost.
     *
     * @param offset the offset of the group's real start
     * @param micros the Unix time of the real start, or 0 if the group starts at the first message
     * @param keepsScheduled whether the group takes a scheduled message that was appended before {@code micros} and is
     *     due after {@code micros}
     */
    record Start(long offset, long micros, boolean keepsScheduled) implements Change {
        public static final Start NONE = new Start(0, 0, false);

        public boolean takes(long messageOffset, long appendMicros, long deliverAtMillis) {
            return messageOffset >= offset
                    || (deliverAtMillis > 0
                            && (appendMicros >= micros
                                    || (keepsScheduled && TimeUnit.MILLISECONDS.toMicros(deliverAtMillis) > micros)));
        }
    }

    /**
     * Records that {@code count} jobs were delivered between two Unix times. It replaces an earlier change that has the
     * same {@code firstMillis}. Only a group with a rate limit makes this change.
     */
    record Delivered(long firstMillis, long lastMillis, long count) implements Change {}

    record Counts(long deadLetters, int consecutiveDead, long lost) implements Change {}

    /**
     * A change that can be derived again from the log and the clock, so a crash may lose it without harm. It is
     * normally stored only together with the next change that is not derived, because that change may depend on it.
     */
    sealed interface Derived extends Change {}

    /** The keys, sizes and times of messages that were read from the log, as {@link JobCodec} packs them. */
    record JobsRead(byte[] jobs) implements Derived {}

    /**
     * All timers of single jobs up to this Unix time have run out: back-offs, scheduled deliveries and the leases of
     * SQS receives.
     */
    record Due(long wallMillis) implements Derived {}

    /**
     * The jobs from {@code fromOffset} on that were never delivered must be read from the log again. The change also
     * sets the group's delivery delay to {@code delayMillis}.
     */
    record Unread(long fromOffset, long delayMillis) implements Derived {}

    /**
     * The group has never had a job before this offset, so earlier messages must not be reported as finished by the
     * group.
     */
    record FirstJob(long offset) implements Derived {}

    /** The order by which the jobs on a snapshot's pages are chained. It is the first change after those pages. */
    record Chained(Order order) implements Derived {}

    /**
     * Records how long the jobs that keep failing must still wait behind other jobs; see {@code JobPicker}.
     *
     * @param ahead how many other jobs are handed out before the failing ones, or -1 if no failing job is waiting
     * @param nextOffset the failing jobs before this offset have already been handed out in this round
     */
    record Round(int ahead, long nextOffset) implements Derived {
        public static final Round NONE = new Round(-1, 0);
    }

    /**
     * These dead letters were copied to a dead letter topic, or their copies have a new owner. The list has one copy
     * for each offset, in the same order.
     */
    record Moved(OffsetRanges offsets, List<DeadLetterCopy> copies) implements Change {}

    record Totals(long done, long failed) implements Change {}

    /** Counts the jobs that ended for the causes that {@link Totals} and {@link Counts} do not cover. */
    record Ends(long skipped, long discarded, long handedOver, long clearedLosses) implements Change {
        public static final Ends NONE = new Ends(0, 0, 0, 0);
    }

    /**
     * The group has retried or ended these dead letters, so their copies must be removed from their dead letter queues.
     *
     * @param originals maps each copy to the offset of its original job
     * @param done false while the removal is still to be done, and true once the copies have been removed
     */
    record Removals(Map<DeadLetterCopy, Long> originals, boolean done) implements Change {
        public static final int AT_ONCE_MAX = 5_000;
    }

    /**
     * These jobs were retried after they had moved to a dead letter topic. The time of this change is their return
     * time.
     */
    record Returned(OffsetRanges offsets) implements Change {}

    /**
     * Replaces the group's whole {@link JobHistory}. If a crash loses the beginning of a history, no job has ended
     * since, so the history simply begins again.
     */
    record History(long beganMillis, long exactFrom, List<JobHistory.Span> spans) implements Derived {}

    /** Adds to the history how these jobs have ended. It is in the same record as their {@link Finished}. */
    record Outcomes(List<JobHistory.Span> spans) implements Change {}

    /** The history has reached its limit, and no longer says how the jobs before this offset have ended. */
    record Forgotten(long offset) implements Change {}

    /**
     * The results of jobs that are done, by offset. The change is in the same record as the jobs' {@link Finished}.
     */
    record Results(SortedMap<Long, JobResult> byOffset) implements Change {}

    /** The results of the jobs at these offsets have moved from the group's records to its result log, which now has this index. */
    record ResultsLogged(OffsetRanges offsets, ResultIndex index) implements Change {}

    /** These jobs may have been finished with results that could not be kept. */
    record ResultsDropped(OffsetRanges offsets) implements Change {}

    /** Replaces the group's last loss of results. */
    record ResultsLost(ResultLoss loss) implements Change {}

    /** Some last jobs begin to wait for their batches, and others stop. */
    record Holds(OffsetRanges held, OffsetRanges freed, long wallMillis) implements Derived {}

    /** The last jobs note this end for these jobs of their batches, whose {@link Finished} follows. */
    record EndsInBatches(OffsetRanges offsets, JobEnd end) implements Change {}

    /** These running jobs are cancelled. Each ends as skipped when it stops running, unless its worker finishes it. */
    record Cancelled(OffsetRanges offsets) implements Change {}

    /**
     * These messages lie beyond the window's end, and stay skipped although a reset has moved the group back before
     * them. The change replaces the earlier one.
     *
     * @param epoch of the log at the reset. If a recovery later truncates the log, other messages get those offsets
     */
    record StaySkipped(long epoch, OffsetRanges offsets) implements Change {}

    /** Records the deliveries of single keys, as {@link Delivered} does for the whole group. Only a group with {@code rate_limit_per_key} makes this change. */
    record KeysDelivered(List<KeySlice> slices) implements Change {
        /** @param key the hash of the key, as in {@link Job#key} */
        record KeySlice(long key, Delivered slice) {}
    }

    /**
     * The server has skipped these jobs. The change is in the same record as their {@link Finished}.
     *
     * @param bits one for each offset from {@code from} on, within one block of the {@link SkipHistory}
     */
    record Skips(Skip.Cause cause, long from, BitSet bits) implements Change {}

    /** Adds to the {@link SkipHistory} which jobs these jobs have given way to. */
    record Survivors(List<SkipHistory.GaveWay> jobs) implements Change {}

    /** The {@link SkipHistory} has reached its limit, and no longer knows all skips before this offset. */
    record SkipsForgotten(long offset) implements Change {}

    /**
     * Replaces the {@link LaterSends} of these jobs. Like the next two, this change exists only from
     * {@link io.keptlog.storage.Format#BEGUN_JOBS} on.
     */
    record SentLater(SortedMap<Long, LaterSends.Send> byJob) implements Change {}

    /** The names of all jobs that an earlier release has read become {@link JobName#isExclusive exclusive}. */
    record NamesExclusive() implements Derived {}

    /** A recovery has truncated the log here, beyond the window's end. The sends from there on have not given way. */
    record NamesCut(long offset) implements Change {}

    /**
     * These jobs have {@link Job#begun begun}. Like the next two, the change exists only from
     * {@link io.keptlog.storage.Format#BEGUN_JOBS} on.
     */
    record Begun(OffsetRanges offsets) implements Change {}

    /** These jobs have {@link Job#failedForGood failed for good}, until they become dead letters. */
    record FailedForGood(OffsetRanges offsets) implements Change {}

    /**
     * The jobs at these offsets had begun before a reset, so they get no expiry when they are read again. The change
     * replaces the earlier one. See {@code BegunOffsets}.
     *
     * @param epoch as in {@link StaySkipped}
     */
    record BegunBeforeReset(long epoch, OffsetRanges offsets) implements Change {
        static final BegunBeforeReset NONE = new BegunBeforeReset(0, OffsetRanges.NONE);
    }
}
