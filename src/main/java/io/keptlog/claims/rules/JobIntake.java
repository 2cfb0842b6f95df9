// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import com.google.common.primitives.Longs;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.KeyIndex;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueDelay;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rules by which messages of the log become jobs: when they are due, how many a group may hold, and which of them
 * count as lost when their messages are deleted. An evicted job is only dropped from memory, and is read again later;
 * {@code JobLimiter} decides when to evict. This class is a part of {@link ClaimMachine} and does no I/O;
 * {@code JobFetcher} reads the log for it. Not thread-safe.
 */
public final class JobIntake {
    /**
     * The most unfinished jobs that a group keeps in one partition. At this limit, the group reads no new messages, but
     * still hands out the jobs that it has.
     */
    public static final int JOBS_MAX = 20_000_000;
    /** A group with the order {@code partition} stops reading for claims at this many due jobs. */
    static final int DUE_IN_ORDER_MAX = 100_000;

    private static final int GAPS_MAX = 100;
    private static final int AT_ONCE_MAX = 10_000;
    /**
     * If a message's append time is at least this far in the future, it came from a wrong clock, and says nothing about
     * the age of the message.
     */
    private static final long AHEAD_MAX_MILLIS = 5 * 60_000;

    private final ClaimState state;
    private final Window window;
    private final PendingChanges changes;
    private final JobEnds ends;
    private final List<Gap> gaps = new ArrayList<>();
    private GroupOptions options;
    private QueueDelay queueDelay;
    private Now now;
    private boolean memoryShort;
    /**
     * The Unix time at which the group's delivery delay ends for the newest message that was read. No later message is
     * due before this time.
     */
    private long delayedUntilMillis;
    // These two fields are set when the wall clock is set back. All messages before seenEndOffset had been sent by
    // seenMillis, which is a time on the corrected clock.
    private long seenEndOffset;
    private long seenMillis;

    JobIntake(ClaimState state, PendingChanges changes, JobEnds ends, GroupOptions options, Now now) {
        this.state = state;
        this.window = state.window;
        this.changes = changes;
        this.ends = ends;
        this.options = options;
        this.queueDelay = QueueDelay.of(options.queue());
        this.now = now;
    }

    /**
     * @param clockSetBack whether the wall clock was just set back. Delays that were computed from append times would
     *     then last too long, so the jobs are read again
     */
    void advance(Now time, GroupOptions current, boolean shortOfMemory, boolean clockSetBack) {
        if (clockSetBack) {
            seenEndOffset = window.endOffset();
            seenMillis = now.wallMillis() + time.wallSetSince(now);
        }
        now = time;
        if (!Objects.equals(current.queue(), options.queue())) {
            queueDelay = QueueDelay.of(current.queue());
        }
        options = current;
        memoryShort = shortOfMemory;
        boolean setBack = state.takeClockSetBack() || clockSetBack;
        if (options.delayMillis() != state.delayMillis()
                || (setBack && (options.delayMillis() > 0 || queueDelay.presentSeconds() > 0))) {
            changes.make(new Change.Unread(0, options.delayMillis()));
            delayedUntilMillis = 0;
        }
    }

    /**
     * Call this after a rewind. The group reads older messages next, and they need not wait for the delay of the
     * newest.
     */
    public void rewound() {
        delayedUntilMillis = 0;
    }

    // --- reading ---

    /** The offset at which the log must be read next. */
    public long nextOffset() {
        Job unread = window.count(JobCategory.UNREAD) == 0 ? null : window.next(JobCategory.UNREAD, 0);
        return unread == null ? window.endOffset() : unread.offset;
    }

    /** Returns whether all unread messages are certainly still within the group's delivery delay. */
    public boolean restIsDelayed() {
        return delayedUntilMillis > now.wallMillis();
    }

    /**
     * Returns the Unix time before which the group's delay keeps all unread messages from being due, or 0 if that time
     * has passed.
     */
    long delayedUntilMillis() {
        return restIsDelayed() ? delayedUntilMillis : 0;
    }

    public enum Limit {
        MEMORY,
        JOBS
    }

    /** Returns the limit that keeps the group from reading more messages, or null if there is room. */
    public @Nullable Limit limit() {
        int read = readJobs();
        if (read >= JOBS_MAX || window.endOffset() - window.startOffset() >= KeyIndex.SPAN_MAX / 2) {
            return Limit.JOBS;
        }
        return memoryShort && read - window.count(JobCategory.MOVED) >= Window.JOBS_MIN ? Limit.MEMORY : null;
    }

    private int readJobs() {
        return window.count(JobCategory.ALL) - window.count(JobCategory.UNREAD);
    }

    /** How many more messages may be read at once. */
    public int room() {
        if (limit() != null) {
            return 0;
        }
        return (memoryShort ? Window.JOBS_MIN + window.count(JobCategory.MOVED) : JOBS_MAX) - readJobs();
    }

    /** Whether reading further can find a job that is ready. */
    public boolean readingCanHelp() {
        // Memory that has become free is kept for the keys that wait for it. Reading would use it up again, and those
        // keys would wait for as long as the other keys have a backlog.
        boolean keepsMemoryFree = !memoryShort && window.lines.admitsWaitingKeysSoon();
        return !restIsDelayed()
                && !keepsMemoryFree
                && (options.order() != GroupOptions.Order.PARTITION
                        || window.count(JobCategory.DUE) - window.count(JobCategory.UNREAD) < DUE_IN_ORDER_MAX);
    }

    /**
     * Returns how many of the jobs that were read can be claimed now, or wait for their first delivery behind an
     * earlier job of their key. Jobs that are held behind a retrying or dead job do not count.
     */
    public long backlog() {
        return (long) window.count(JobCategory.READY) + window.count(JobCategory.BEHIND_KEY) - window.held();
    }

    /**
     * Builds the job that {@link #add} needs for a message. Returns null if the message is finished or was already
     * read.
     *
     * @param keyHash the hash of the message's key, or {@link Job#NO_KEY} if it has no key
     * @param deliverAtMillis the Unix time for which the message is scheduled, or 0 if it is not scheduled
     */
    public @Nullable Job describe(
            long offset, long keyHash, int payloadBytes, long appendMillis, long deliverAtMillis) {
        if (offset < window.endOffset()) {
            Job known = window.get(offset);
            if (known == null || known.read) {
                return null;
            }
        } else if (window.ahead.contains(offset)) {
            return null;
        }
        long ownMillis = deliverAtMillis;
        if (hasWrongDate(appendMillis)) {
            long delayMillis = delayWithoutDate(deliverAtMillis);
            if (delayMillis > 0) {
                // The append time is unusable, so the delay counts from when the group saw the message. Reading goes on
                // meanwhile, so that a whole backlog waits only once. The due time is stored, so that a restart does
                // not begin the wait again.
                long sentByMillis = offset < seenEndOffset ? seenMillis : now.wallMillis();
                ownMillis = Math.max(deliverAtMillis, sentByMillis + delayMillis + 1);
                changes.requireStoring();
            }
        } else {
            if (options.delayMillis() > 0 && now.wallMillis() - appendMillis <= options.delayMillis()) {
                // Add one millisecond, because clock readings are rounded down.
                delayedUntilMillis = appendMillis + options.delayMillis() + 1;
            }
            ownMillis = ownDueMillis(appendMillis, deliverAtMillis);
        }
        // A message whose append time is wrong must still wait for the delay of earlier messages, or it would overtake
        // them.
        long dueMillis = Math.max(ownMillis, delayedUntilMillis);
        var job = new Job(offset);
        job.read = true;
        job.key = keyHash;
        job.payloadBytes = payloadBytes;
        if (dueMillis > now.wallMillis()) {
            job.phase = Phase.SCHEDULED;
            job.dueMillis = dueMillis;
        } else if (deliverAtMillis > appendMillis + options.delayMillis()) {
            // Keep the scheduled time, as if the job had been read before it was due. Otherwise this job's age would be
            // taken as the age of the backlog, although the jobs behind it have been due for longer.
            job.dueMillis = deliverAtMillis;
        }
        return job;
    }

    /** Returns the time that the message or its SQS queue asks for, or 0 if there is none. */
    private long ownDueMillis(long appendMillis, long deliverAtMillis) {
        return deliverAtMillis != 0 || options.queue() == null
                ? deliverAtMillis
                : queueDelay.dueMillis(appendMillis, now.wallMillis());
    }

    private boolean hasWrongDate(long appendMillis) {
        return appendMillis - now.wallMillis() >= AHEAD_MAX_MILLIS;
    }

    /**
     * Returns the delay for a message whose append time is wrong. It counts from the moment when the group finds the
     * message.
     */
    private long delayWithoutDate(long deliverAtMillis) {
        long ofQueueMillis = deliverAtMillis == 0 ? TimeUnit.SECONDS.toMillis(queueDelay.presentSeconds()) : 0;
        return Math.max(options.delayMillis(), ofQueueMillis);
    }

    /**
     * Returns whether a message with these times is not due yet. This serves counts that do not load the message as a
     * job.
     */
    public boolean isForLater(long appendMillis, long deliverAtMillis) {
        return dueMillis(appendMillis, deliverAtMillis) > now.wallMillis();
    }

    /** Returns the Unix time at which a message with these times would be due, if it were read now. */
    public long dueMillis(long appendMillis, long deliverAtMillis) {
        if (hasWrongDate(appendMillis)) {
            return Math.max(deliverAtMillis, now.wallMillis() + delayWithoutDate(deliverAtMillis));
        }
        long ownMillis = ownDueMillis(appendMillis, deliverAtMillis);
        return Math.max(ownMillis, appendMillis + options.delayMillis());
    }

    /**
     * Returns the {@link Job#expiresMillis} of a job that {@link #describe} has built from this message. A job that
     * was stored after the time that it was meant for expires as if it had been stored at that time.
     */
    public long expiresMillis(Job job, RecordReader message, JobOptions ofJob) {
        long appendMillis = TimeUnit.MICROSECONDS.toMillis(message.timestampMicros());
        // The append times of a log never decrease, so they stay ahead after a wrong clock was corrected. The server
        // has also stored the time of its clock in each message that can expire.
        long sentMillis = appendMillis > now.wallMillis()
                ? TimeUnit.MICROSECONDS.toMillis(message.originTimestampMicros())
                : appendMillis;
        long dueMillis = Longs.max(sentMillis, job.dueMillis, dueMillis(sentMillis, message.deliverAtMillis()));
        // Add one millisecond, because clock readings are rounded down.
        long expiresMillis = dueMillis - ofJob.latenessMillis(sentMillis) + ofJob.expiresMillis() + 1;
        // The group reads no messages during its delay, so a job stays scheduled until then whether it is read or not.
        return Math.max(expiresMillis, job.dueMillis);
    }

    /** @param described results of {@link #describe}, in ascending order of their offsets */
    public void add(List<Job> described) {
        if (!described.isEmpty()) {
            changes.read(described);
        }
    }

    /** Passes over messages that are not jobs of this group, because of its start or their recipient. */
    public void pass(long[] beforeStart, long[] forOtherGroups) {
        // Ending an offset adds the unread offsets before it to the window, so each call still finds its own.
        ends.end(OffsetRanges.of(beforeStart), JobEnds.Cause.PASSED);
        ends.end(OffsetRanges.of(forOtherGroups), JobEnds.Cause.FOR_ANOTHER_GROUP);
    }

    // --- losses ---

    /**
     * Handles a gap that was found while reading the log. The group's unfinished messages in the gap count as lost,
     * except for dead letters that have a copy. The next claim reports the gap to its worker.
     *
     * @return how many jobs were lost
     */
    public long missing(Gap gap) {
        long unseenFrom = Math.max(gap.fromOffset(), window.endOffset());
        long beforeStart = Math.min(gap.toOffset(), state.start().offset());
        if (unseenFrom < beforeStart && !mayHaveHadJobs(state.start(), gap)) {
            ends.end(OffsetRanges.range(unseenFrom, beforeStart), JobEnds.Cause.PASSED);
        }
        long lost = Math.max(0, gap.toOffset() - Math.max(gap.fromOffset(), window.endOffset()));
        // A dead letter that was moved can run from its copy, so it is not lost with its original.
        var bounds = LongStream.builder();
        var unread = new ArrayList<Job>();
        long from = gap.fromOffset();
        for (Job job = window.next(JobCategory.ALL, from);
                job != null && job.offset < gap.toOffset();
                job = window.next(JobCategory.ALL, job.offset + 1)) {
            if (job.copy == null) {
                lost++;
            } else {
                if (from < job.offset) {
                    bounds.add(from).add(job.offset);
                }
                from = job.offset + 1;
                if (!job.read) {
                    // The job's key can no longer be read. Mark the job as read without a key, so that reading can get
                    // past it.
                    var keyless = new Job(job.offset);
                    keyless.read = true;
                    unread.add(keyless);
                }
            }
        }
        add(unread);
        if (from < gap.toOffset()) {
            bounds.add(from).add(gap.toOffset());
        }
        if (lost > 0) {
            ends.end(new OffsetRanges(bounds.build().toArray()), JobEnds.Cause.LOST);
            report(gap);
        }
        return lost;
    }

    /**
     * Ends the jobs in this gap as lost, because their messages exist neither in the log nor as a copy. The next claim
     * reports the gap to its worker.
     *
     * @return how many jobs were lost
     */
    public long gone(Gap gap) {
        long lost = window.all(JobCategory.ALL, gap.fromOffset())
                .takeWhile(job -> job.offset < gap.toOffset())
                .count();
        if (lost > 0) {
            ends.end(
                    OffsetRanges.range(gap.fromOffset(), Math.min(gap.toOffset(), window.endOffset())),
                    JobEnds.Cause.LOST);
            report(gap);
        }
        return lost;
    }

    /**
     * Ends moved dead letters as lost when both the original and the copy are deleted.
     *
     * @param firstKept the dead letter topic has no copy before this offset in {@code place}
     * @param firstOriginal the group's own partition has no message before this offset
     * @return how many jobs were lost. Unless that is 0, call again, because one call handles only one batch
     */
    public long copiesMissing(DeadLetterCopy.Partition place, long firstKept, long firstOriginal) {
        Stream<Job> gone = window.all(JobCategory.ALL, 0)
                .takeWhile(job -> job.offset < firstOriginal)
                .filter(job -> !job.phase.isRunning() && !job.isQueued(options))
                .filter(job -> job.copy != null && job.copy.place().equals(place) && job.copy.offset() < firstKept)
                .limit(AT_ONCE_MAX);
        return ends.end(OffsetRanges.of(gone), JobEnds.Cause.LOST);
    }

    public void report(Gap gap) {
        if (gaps.size() < GAPS_MAX) {
            gaps.add(gap);
        }
    }

    /** Returns the gaps that were reported since the last call, and forgets them. */
    public List<Gap> takeGaps() {
        List<Gap> taken = List.copyOf(gaps);
        gaps.clear();
        return taken;
    }

    // --- eviction ---

    /** Returns an estimate of the number of jobs that were never delivered, and so could be evicted and read again. */
    public int rereadable() {
        return readJobs()
                - window.count(JobCategory.RUNNING)
                - window.count(JobCategory.RETRYING)
                - window.count(JobCategory.BLOCKED)
                - window.count(JobCategory.MOVED)
                - window.count(JobCategory.REDRIVEN);
    }

    /**
     * Evicts about the newest quarter of the jobs that were never delivered, and returns whether it evicted any.
     * Evicted jobs are read from the log again when there is room.
     */
    public boolean evictNewest() {
        Job first = window.all(JobCategory.ALL, 0)
                .filter(job -> job.read && job.mark.isUntouched())
                .skip(Math.max(Window.JOBS_MIN, rereadable() / 4 * 3))
                .findFirst()
                .orElse(null);
        if (first != null) {
            changes.make(new Change.Unread(first.offset, state.delayMillis()));
            delayedUntilMillis = 0;
        }
        return first != null;
    }

    /**
     * Returns whether most jobs, and more than {@link Window#JOBS_MIN}, are moved dead letters. These can pile up, because
     * nobody has to retry or skip them.
     */
    public boolean isMostlyMoved() {
        return window.count(JobCategory.MOVED) > Math.max(Window.JOBS_MIN, readJobs() / 2);
    }

    public boolean isMemoryShort() {
        return memoryShort;
    }

    /**
     * Forgets the oldest moved dead letters, and returns how many. Their copies stay in the dead letter topic, but a
     * forgotten letter counts as lost unless a dead letter queue owns it.
     */
    public int forgetOldestMoved() {
        List<Job> oldest = window.all(JobCategory.MOVED, 0)
                .limit(Math.clamp(window.count(JobCategory.MOVED) / 4, 1, 10 * AT_ONCE_MAX))
                .toList();
        OffsetRanges all = OffsetRanges.of(oldest);
        ends.end(OffsetRanges.of(oldest.stream().filter(job -> job.isQueued(options))), JobEnds.Cause.HANDED_OVER);
        ends.end(all, JobEnds.Cause.LOST);
        return oldest.size();
    }

    /**
     * Returns whether a gap before the group's start may have held scheduled messages that were its jobs. Only a gap
     * from damage can have, because retention would have moved such messages to the carry log.
     */
    public static boolean mayHaveHadJobs(Change.Start start, Gap gap) {
        return start.keepsScheduled() && gap.reason() == Gap.Reason.DAMAGE;
    }
}
