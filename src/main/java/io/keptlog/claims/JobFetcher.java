// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.hash.HashFunction;
import com.google.common.hash.Hashing;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the keys, sizes and times of messages from the partition's log and gives them to {@link JobIntake}, only as far ahead as a call needs. Use it inside a step. */
final class JobFetcher {
    private static final Logger LOG = LoggerFactory.getLogger(JobFetcher.class);
    private static final HashFunction KEY_HASH = Hashing.farmHashFingerprint64();
    private static final int FETCH_MESSAGES = 512;
    private static final long FETCH_BYTES = 1 << 20;
    /** A claim that already has some messages makes at most this many reads to find more. */
    private static final int FETCHES_TO_FILL_MAX = 16;

    /** One call reads no longer than this, so that the group's other calls get their turn and its record stays small. */
    private static final int CALL_FETCHES_MAX = 64;

    private static final int CALL_MAX_MILLIS = 50;

    private final PartitionLog log;
    private final int groupId;

    JobFetcher(PartitionLog log, int groupId) {
        this.log = log;
        this.groupId = groupId;
    }

    static long hash(byte @Nullable [] key) {
        return key == null
                ? Job.NO_KEY
                : (KEY_HASH.hashBytes(key).asLong() >>> (Long.SIZE - Job.KEY_BYTES * Byte.SIZE)) | 1;
    }

    /** Picks the jobs for one claim, and reads until the claim is full, the log ends or a limit is reached. Null means that it must be called again. */
    @Nullable
    List<Job> pick(ClaimMachine machine, Window.PickRequest wanted) {
        if (!machine.mayHandOut(wanted.kind())) {
            return List.of();
        }
        var turn = Deadline.inMillis(CALL_MAX_MILLIS);
        Window.Pick pick = pickUndeleted(machine, wanted);
        for (int fetches = 0; !pick.full() && (pick.jobs().isEmpty() || fetches < FETCHES_TO_FILL_MAX); fetches++) {
            if (pick.jobs().isEmpty() && fetches > 0 && (fetches >= CALL_FETCHES_MAX || turn.passed())) {
                return null;
            }
            try {
                // Each fetch is followed by a new pick, so a large claim makes large fetches.
                if (!machine.intake.readingCanHelp()
                        || !fetch(machine, withinRoom(machine, Math.max(FETCH_MESSAGES, wanted.maxMessages())))) {
                    break;
                }
            } catch (KeptlogException e) {
                if (pick.jobs().isEmpty()) {
                    throw e;
                }
                // The claim that needs the unreadable messages gets the error.
                break;
            }
            pick = pickUndeleted(machine, wanted);
        }
        return pick.jobs();
    }

    /** Reads ahead for an operator's call. Returns whether it must be called again. */
    boolean readAhead(ClaimMachine machine, BooleanSupplier wanted) {
        var turn = Deadline.inMillis(CALL_MAX_MILLIS);
        for (int fetches = 0; fetches == 0 || (fetches < CALL_FETCHES_MAX && !turn.passed()); fetches++) {
            if (!wanted.getAsBoolean() || !fetch(machine, withinRoom(machine, FETCH_MESSAGES))) {
                return false;
            }
        }
        return true;
    }

    /** Picks jobs, and counts those as lost whose messages were deleted after they had entered the window. */
    private Window.Pick pickUndeleted(ClaimMachine machine, Window.PickRequest wanted) {
        Window.Pick pick = machine.pick(wanted);
        for (Job deleted = firstDeleted(pick); deleted != null; deleted = firstDeleted(pick)) {
            List<Slice.Gap> gone;
            try (Slice slice = log.read(deleted.offset, 1, 1, Visibility.TOPIC)) {
                Slice.Gap gap = slice.gap();
                gone = gap == null ? List.of() : machine.intake.waitingBefore(gap);
            }
            if (gone.isEmpty()) {
                break;
            }
            gone.forEach(gap -> missing(machine, gap));
            pick = machine.pick(wanted);
        }
        return pick;
    }

    private @Nullable Job firstDeleted(Window.Pick pick) {
        for (Job job : pick.jobs()) {
            if (job.copy == null) {
                return job.offset < log.status().firstOffset() ? job : null;
            }
        }
        return null;
    }

    private void missing(ClaimMachine machine, Slice.Gap gap) {
        long lost = machine.intake.missing(gap);
        if (lost > 0) {
            LOG.warn(
                    "Messages were gone before their group had finished them: partition={} group={} messages={} gap={}",
                    log.spec().ref(),
                    groupId,
                    lost,
                    gap);
        }
    }

    /** Reads the keys of the delivered messages before this offset, which records of an earlier format do not have. */
    void catchUp(ClaimMachine machine, long end, Deadline deadline) {
        while (end > 0 && machine.intake.nextOffset() < end) {
            if (deadline.passed() || !fetch(machine, FETCH_MESSAGES)) {
                throw stillReading();
            }
        }
    }

    static KeptlogException stillReading() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                "The group is still reading the keys of its unfinished messages. Nothing was changed.",
                1);
    }

    private static int withinRoom(ClaimMachine machine, int messages) {
        return Math.min(machine.intake.room(), messages);
    }

    /** @return whether any message or gap was found */
    private boolean fetch(ClaimMachine machine, int messages) {
        if (messages == 0) {
            return false;
        }
        long from = machine.intake.nextOffset();
        var jobs = new ArrayList<Job>();
        try (Slice slice = log.read(from, messages, FETCH_BYTES, Visibility.TOPIC)) {
            Slice.Gap gap = slice.gap();
            if (gap != null) {
                missing(machine, gap);
            }
            for (Slice.RecordRun run : slice.runs()) {
                long appendMillis = TimeUnit.MICROSECONDS.toMillis(run.appendTimeMicros());
                for (var message = new RecordReader(run); message.next(); ) {
                    Job job = machine.intake.describe(
                            message.offset(),
                            hash(message.key()),
                            message.payloadLength(),
                            appendMillis,
                            message.deliverAtMillis());
                    if (job != null) {
                        jobs.add(job);
                    }
                }
            }
        }
        machine.intake.add(jobs);
        return machine.intake.nextOffset() > from;
    }
}
