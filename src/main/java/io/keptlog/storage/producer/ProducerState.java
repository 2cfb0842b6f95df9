// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;

/**
 * One producer in one partition: its epoch and the sequence numbers of that epoch in the log. Immutable.
 *
 * @param epoch u32
 * @param runs oldest first, without gaps between them. All but the oldest are exact, so the last five acknowledgements can be repeated exactly
 * @param lastAppendMicros append time of its last batch, microseconds since the epoch
 */
public record ProducerState(long producerId, int epoch, List<StoredRun> runs, long lastAppendMicros) {
    /** Acknowledgements of one producer that a partition remembers and can repeat. */
    private static final int PRODUCER_CONFIRMATIONS_KEPT = 5;

    /** One run for each acknowledgement that can be repeated exactly, and one for everything before them. */
    static final int RUNS_MAX = PRODUCER_CONFIRMATIONS_KEPT + 1;

    public ProducerState {
        runs = List.copyOf(runs);
        if (producerId == 0 || runs.isEmpty() || runs.size() > RUNS_MAX || !continuous(runs)) {
            throw new IllegalArgumentException("producer " + producerId + " with " + runs);
        }
    }

    static boolean continuous(List<StoredRun> runs) {
        for (int i = 1; i < runs.size(); i++) {
            if (runs.get(i).firstSequence() != runs.get(i - 1).nextSequence()
                    || runs.get(i).baseOffset() < runs.get(i - 1).endOffset()) {
                return false;
            }
        }
        return true;
    }

    /** The sequence number of the next new message; u64. */
    public long nextSequence() {
        return runs.getLast().nextSequence();
    }

    boolean continuedBy(ProducerStamp stamp) {
        return stamp.epoch() == epoch && stamp.sequence() == nextSequence();
    }

    ProducerState with(StoredRun next, long appendMicros) {
        List<StoredRun> more = new ArrayList<>(runs);
        StoredRun last = more.getLast();
        if (last.adjoins(next)) {
            more.set(more.size() - 1, last.and(next));
        } else {
            more.add(next);
        }
        if (more.size() > RUNS_MAX) {
            more.set(1, more.getFirst().and(more.get(1)));
            more.removeFirst();
        }
        return new ProducerState(producerId, epoch, more, appendMicros);
    }

    /**
     * Decides about a batch of this epoch.
     *
     * @throws KeptlogException SEQUENCE_GAP
     */
    ProducerVerdict decide(long sequence, int count) {
        long next = nextSequence();
        if (sequence == next) {
            return ProducerVerdict.NEW;
        }
        if (Long.compareUnsigned(sequence, next) > 0) {
            throw gap(sequence, "messages before it are missing");
        }
        long first = runs.getFirst().firstSequence();
        if (Long.compareUnsigned(sequence, first) < 0) {
            throw gap(
                    sequence,
                    "the partition only remembers sequence numbers from " + Long.toUnsignedString(first)
                            + " on, so it cannot tell whether the message was stored");
        }
        if (Long.compareUnsigned(next - sequence, count) < 0) {
            return ProducerVerdict.partlyOld((int) (next - sequence));
        }
        long last = sequence + count - 1;
        StoredRun lastRun = runOf(last);
        return new ProducerVerdict(count, runOf(sequence).baseOf(sequence), lastRun.endOf(last), lastRun.epoch());
    }

    private StoredRun runOf(long sequence) {
        int i = runs.size() - 1;
        while (Long.compareUnsigned(runs.get(i).firstSequence(), sequence) > 0) {
            i--;
        }
        return runs.get(i);
    }

    private KeptlogException gap(long sequence, String why) {
        String expected = Long.toUnsignedString(nextSequence());
        return new KeptlogException(
                        ErrorCode.SEQUENCE_GAP,
                        "Sequence " + Long.toUnsignedString(sequence) + " of producer "
                                + Long.toUnsignedString(producerId) + " is out of order: " + why
                                + ". Expected " + expected + ". Nothing was stored.",
                        "Keptlog-Producer-Sequence")
                .with("expected_sequence", new BigInteger(expected));
    }
}
