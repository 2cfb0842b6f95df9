// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The state of one partition's idempotent producers, which recognises batches that are sent again. It depends only on the batches in the log
 * and their order, so it can be restored from the log, or from a snapshot and the frames after it.
 * <p>Not thread-safe: call it under the lock that orders the partition's appends. It changes only by {@link #applied}, after a successful
 * write, so a batch whose write failed is new when it is sent again.
 * <p>Forgets producers that have not appended for {@link #PRODUCER_EXPIRY_SECONDS}, and the least recent ones when there are more than
 * {@link #PRODUCERS_PER_PARTITION_MAX}.
 */
public final class ProducerStates {
    /** Acknowledgements of one producer that a partition remembers and can repeat. */
    private static final int PRODUCER_CONFIRMATIONS_KEPT = 5;
    /** Producers that a partition remembers, about 1.5 MB; those that have not appended for the longest time are forgotten first. */
    static final int PRODUCERS_PER_PARTITION_MAX = 4_096;
    /** A producer that has not appended for a week is forgotten: no client retries for that long. */
    static final int PRODUCER_EXPIRY_SECONDS = 7 * 24 * 3_600;

    private static final long EXPIRY_MICROS = TimeUnit.SECONDS.toMicros(PRODUCER_EXPIRY_SECONDS);

    /** By producer ID, in the order of their last appends. */
    private final Map<Long, ProducerState> states = new LinkedHashMap<>();

    /** No producer has written. */
    public ProducerStates() {}

    /** @param copy what {@link #list} returned */
    public ProducerStates(List<ProducerState> copy) {
        for (ProducerState one : copy) {
            states.put(one.producerId(), one);
        }
        if (states.size() != copy.size() || copy.size() > PRODUCERS_PER_PARTITION_MAX) {
            throw new IllegalArgumentException(copy.size() + " producers, of which " + states.size() + " differ");
        }
    }

    /**
     * Decides what to do with a batch. An unknown producer, or one with a newer epoch, may start at any sequence number.
     *
     * @param nowMicros append time that the batch would get
     * @throws KeptlogException SEQUENCE_GAP, PRODUCER_FENCED: the batch must not be appended
     */
    public ProducerVerdict decide(ProducerStamp stamp, int count, long nowMicros) {
        ProducerState known = states.get(stamp.producerId());
        if (known == null || expired(known, nowMicros)) {
            return ProducerVerdict.NEW;
        }
        int age = Integer.compareUnsigned(stamp.epoch(), known.epoch());
        if (age < 0) {
            throw fenced(stamp, known);
        }
        return age > 0 ? ProducerVerdict.NEW : known.decide(stamp.sequence(), count);
    }

    /** Call this for every frame of the log, in order. Frames without a producer change nothing. */
    public void applied(FrameHeader frame) {
        if (frame.producer() != null) {
            applied(frame.producer(), frame.count(), frame.baseOffset(), frame.epoch(), frame.appendTimeMicros());
        }
    }

    /**
     * Adds a batch that is in the log. If it does not continue the known sequence numbers, the earlier ones are forgotten.
     *
     * @param epoch the log's epoch when the batch was written
     */
    public void applied(ProducerStamp stamp, int count, long baseOffset, long epoch, long appendMicros) {
        forgetExpired(appendMicros);
        var run = new StoredRun(stamp.sequence(), stamp.sequence() + count, baseOffset, baseOffset + count, epoch);
        // Removed and added again, so that the map keeps the order of the last appends.
        ProducerState before = states.remove(stamp.producerId());
        ProducerState after = before != null && before.continuedBy(stamp)
                ? before.with(run, appendMicros)
                : new ProducerState(stamp.producerId(), stamp.epoch(), List.of(run), appendMicros);
        states.put(stamp.producerId(), after);
        if (states.size() > PRODUCERS_PER_PARTITION_MAX) {
            states.remove(states.keySet().iterator().next());
        }
    }

    /** A copy in the order of the last appends. */
    public List<ProducerState> list() {
        return new ArrayList<>(states.values());
    }

    private void forgetExpired(long nowMicros) {
        var oldest = states.values().iterator();
        while (oldest.hasNext() && expired(oldest.next(), nowMicros)) {
            oldest.remove();
        }
    }

    private static boolean expired(ProducerState state, long nowMicros) {
        return nowMicros - state.lastAppendMicros() > EXPIRY_MICROS;
    }

    private static KeptlogException fenced(ProducerStamp stamp, ProducerState known) {
        return new KeptlogException(
                        ErrorCode.PRODUCER_FENCED,
                        "Epoch " + Integer.toUnsignedString(stamp.epoch()) + " of producer "
                                + Long.toUnsignedString(stamp.producerId())
                                + " is outdated, because the producer has already used epoch "
                                + Integer.toUnsignedString(known.epoch()) + ". Nothing was stored.",
                        "Keptlog-Producer-Epoch")
                .with("current_epoch", Integer.toUnsignedLong(known.epoch()));
    }

    /**
     * Encodes {@link ProducerStates} for a snapshot. The caller adds the checksum and the position in the log. Little-endian, for each producer
     * in the order of the last appends:
     *
     * <pre>
     *  0  u64  producer id
     *  8  u32  epoch
     * 12  u32  number of runs, 1 to 6
     * 16  u64  append time of its last batch, microseconds since the epoch
     * 24  per run: u64 first sequence, u64 next sequence, u64 base offset, u64 end offset, u64 epoch of the server
     * </pre>
     */
    public static final class ProducerCodec {
        private static final int HEAD_BYTES = 24;
        private static final int RUN_BYTES = 40;
        /** Size of the largest snapshot. */
        public static final int BYTES_MAX =
                PRODUCERS_PER_PARTITION_MAX * (HEAD_BYTES + ProducerState.RUNS_MAX * RUN_BYTES);

        private ProducerCodec() {}

        public static byte[] encode(List<ProducerState> states) {
            int length = 0;
            for (ProducerState state : states) {
                length += HEAD_BYTES + state.runs().size() * RUN_BYTES;
            }
            ByteBuffer out = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
            for (ProducerState state : states) {
                out.putLong(state.producerId())
                        .putInt(state.epoch())
                        .putInt(state.runs().size())
                        .putLong(state.lastAppendMicros());
                for (StoredRun run : state.runs()) {
                    out.putLong(run.firstSequence())
                            .putLong(run.nextSequence())
                            .putLong(run.baseOffset())
                            .putLong(run.endOffset())
                            .putLong(run.epoch());
                }
            }
            return out.array();
        }

        /**
         * @return null when the bytes are not a valid snapshot
         */
        public static @Nullable ProducerStates decode(byte[] bytes) {
            ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
            List<ProducerState> states = new ArrayList<>();
            try {
                while (in.hasRemaining()) {
                    states.add(state(in));
                }
                return new ProducerStates(states);
            } catch (java.nio.BufferUnderflowException | IllegalArgumentException e) {
                // The constructors of the records reject impossible values.
                return null;
            }
        }

        private static ProducerState state(ByteBuffer in) {
            long producerId = in.getLong();
            int epoch = in.getInt();
            int count = in.getInt();
            long lastAppendMicros = in.getLong();
            List<StoredRun> runs = new ArrayList<>();
            for (int i = 0; i < count && i <= ProducerState.RUNS_MAX; i++) {
                runs.add(new StoredRun(in.getLong(), in.getLong(), in.getLong(), in.getLong(), in.getLong()));
            }
            return new ProducerState(producerId, epoch, runs, lastAppendMicros);
        }
    }

    /**
     * Consecutive sequence numbers of a producer and the offsets of their messages. If the range of offsets is longer than the run, other
     * messages lie between them and the exact offsets are unknown. Sequence numbers are unsigned.
     *
     * @param nextSequence exclusive
     * @param endOffset exclusive
     * @param epoch the log's epoch when the last message was written
     */
    public record StoredRun(long firstSequence, long nextSequence, long baseOffset, long endOffset, long epoch) {
        public StoredRun {
            if (Long.compareUnsigned(firstSequence, nextSequence) >= 0
                    || baseOffset < 0
                    || endOffset <= baseOffset
                    || Long.compareUnsigned(endOffset - baseOffset, nextSequence - firstSequence) < 0) {
                throw new IllegalArgumentException("sequences " + Long.toUnsignedString(firstSequence) + " to "
                        + Long.toUnsignedString(nextSequence) + " at offsets " + baseOffset + " to " + endOffset);
            }
        }

        private boolean exact() {
            return endOffset - baseOffset == nextSequence - firstSequence;
        }

        /** The offset of this message, or the lowest possible one. */
        long baseOf(long sequence) {
            return exact() ? baseOffset + (sequence - firstSequence) : baseOffset;
        }

        /** The offset after this message, or the highest possible one. */
        long endOf(long sequence) {
            return exact() ? baseOffset + (sequence - firstSequence) + 1 : endOffset;
        }

        /** Whether the messages of the next run directly follow in the log, so that both runs can be joined exactly. */
        boolean adjoins(StoredRun next) {
            return exact() && endOffset == next.baseOffset && epoch == next.epoch;
        }

        /** Joins both runs. The result is exact only if they adjoin. */
        StoredRun and(StoredRun next) {
            return new StoredRun(firstSequence, next.nextSequence, baseOffset, next.endOffset, next.epoch);
        }
    }

    /**
     * One producer in one partition: its epoch and the sequence numbers of that epoch in the log. Immutable.
     *
     * @param epoch u32
     * @param runs oldest first, without gaps between them. All but the oldest are exact, so the last five acknowledgements can be repeated exactly
     * @param lastAppendMicros append time of its last batch, microseconds since the epoch
     */
    public record ProducerState(long producerId, int epoch, List<StoredRun> runs, long lastAppendMicros) {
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

    /**
     * What to do with a batch.
     *
     * @param oldMessages how many of its first messages are in the log already. Append only the rest
     * @param baseOffset offset of the first message if all are in the log, otherwise −1
     * @param endOffset exclusive; −1 if not all are in the log. If the range is longer than the batch, it contains other messages as well
     * @param epoch the log's epoch when the last of them was written; −1 if not all are in the log
     */
    public record ProducerVerdict(int oldMessages, long baseOffset, long endOffset, long epoch) {
        static final ProducerVerdict NEW = new ProducerVerdict(0, -1, -1, -1);

        static ProducerVerdict partlyOld(int oldMessages) {
            return new ProducerVerdict(oldMessages, -1, -1, -1);
        }

        /** Whether to append the whole batch. */
        public boolean isNew() {
            return oldMessages == 0;
        }

        /** Whether the whole batch is in the log already. */
        public boolean isDuplicate() {
            return endOffset >= 0;
        }
    }
}
