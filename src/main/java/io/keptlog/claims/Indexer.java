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
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads a partition's log for a {@link ClaimMachine}, only as far ahead as a call needs it. */
final class Indexer {
    private static final Logger LOG = LoggerFactory.getLogger(Indexer.class);
    private static final HashFunction KEY_HASH = Hashing.farmHashFingerprint64();
    private static final int STEP_MESSAGES = 512;
    private static final long STEP_BYTES = 1 << 20;
    /** A claim that has some messages reads no further for more than this. */
    private static final int STEPS_TO_FILL_MAX = 16;

    private final PartitionLog log;
    private final int groupId;

    Indexer(PartitionLog log, int groupId) {
        this.log = log;
        this.groupId = groupId;
    }

    /** The messages for one claim. Reads on until it is full, or the log, the window or half of the time is at its end. */
    Window.Pick pick(ClaimMachine machine, int maxMessages, long maxBytes, int windowMax, Deadline deadline) {
        Deadline half = Deadline.inNanos(deadline.remainingNanos() / 2);
        Window.Pick pick = pickKept(machine, maxMessages, maxBytes);
        for (int steps = 0; !pick.full() && (pick.messages().isEmpty() || steps < STEPS_TO_FILL_MAX); steps++) {
            if (steps > 0 && half.passed()) {
                if (pick.messages().isEmpty()) {
                    throw stillReading();
                }
                break;
            }
            try {
                if (!step(machine, machine.room(windowMax))) {
                    break;
                }
            } catch (KeptlogException e) {
                if (pick.messages().isEmpty()) {
                    throw e;
                }
                // The claim that needs the unreadable messages gets the error.
                break;
            }
            pick = pickKept(machine, maxMessages, maxBytes);
        }
        return pick;
    }

    /** Passes the messages that were deleted after they had entered the window. */
    private Window.Pick pickKept(ClaimMachine machine, int maxMessages, long maxBytes) {
        Window.Pick pick = machine.pick(maxMessages, maxBytes);
        while (!pick.messages().isEmpty()
                && pick.messages().getFirst().offset < log.status().firstOffset()) {
            List<Slice.Gap> gone;
            try (Slice slice = log.read(pick.messages().getFirst().offset, 1, 1, Visibility.TOPIC)) {
                Slice.Gap gap = slice.gap();
                gone = gap == null ? List.of() : machine.waitingBefore(gap);
            }
            if (gone.isEmpty()) {
                break;
            }
            gone.forEach(gap -> missing(machine, gap));
            pick = machine.pick(maxMessages, maxBytes);
        }
        return pick;
    }

    private void missing(ClaimMachine machine, Slice.Gap gap) {
        long lost = machine.missing(gap);
        if (lost > 0) {
            LOG.warn(
                    "Messages were gone before their group had finished them: partition={} group={} messages={} gap={}",
                    log.spec().ref(),
                    groupId,
                    lost,
                    gap);
        }
    }

    /** Reads the keys of the delivered messages before this offset, which are not known after a start. */
    void catchUp(ClaimMachine machine, long end, Deadline deadline) {
        while (machine.nextToIndex() < end) {
            if (deadline.passed() || !step(machine, machine.room(0))) {
                throw stillReading();
            }
        }
    }

    private static KeptlogException stillReading() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                "The group is still reading the keys of its unfinished messages. Nothing was changed.",
                1);
    }

    /** @return whether the machine has learned anything */
    private boolean step(ClaimMachine machine, int room) {
        if (room == 0) {
            return false;
        }
        long from = machine.nextToIndex();
        try (Slice slice = log.read(from, Math.min(room, STEP_MESSAGES), STEP_BYTES, Visibility.TOPIC)) {
            Slice.Gap gap = slice.gap();
            if (gap != null) {
                missing(machine, gap);
            }
            for (Slice.RecordRun run : slice.runs()) {
                long appendMillis = TimeUnit.MICROSECONDS.toMillis(run.appendTimeMicros());
                for (var message = new RecordReader(run); message.next(); ) {
                    byte[] key = message.key();
                    long keyHash = key == null
                            ? Message.NO_KEY
                            : KEY_HASH.hashBytes(key).asLong() | 1;
                    machine.index(message.offset(), keyHash, message.payloadLength(), appendMillis);
                }
            }
        }
        return machine.nextToIndex() > from;
    }
}
