// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.storage.frame.FrameHeader;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The state of one partition's idempotent producers, its {@link ScheduledJobs} and its {@link IdempotencyKeys}, which recognises batches that are sent again. Apart from what has expired, and from {@link #checkFence}, it depends only on the
 * batches in the log and their order, so it can be restored from the log, or from a snapshot and the frames after it.
 * <p>Not thread-safe: call it under the lock that orders the partition's appends. It changes only by {@link #applied}, after a successful
 * write, so a batch whose write failed is new when it is sent again.
 * <p>Forgets producers that have not appended for {@link #PRODUCER_EXPIRY_SECONDS}, and the least recent ones when there are more than
 * {@link #PRODUCERS_PER_PARTITION_MAX}.
 */
public final class ProducerStates {
    /** Producers that a partition remembers, about 1.5 MB; those that have not appended for the longest time are forgotten first. */
    static final int PRODUCERS_PER_PARTITION_MAX = 4_096;
    /** A producer that has not appended for a week is forgotten: no client retries for that long. */
    static final int PRODUCER_EXPIRY_SECONDS = 7 * 24 * 3_600;

    /** Only a producer that has given up on a message has an entry, and needs it only while a request may be delayed. */
    private static final int UNSTORED_EPOCHS_MAX = 256;

    private static final long EXPIRY_MICROS = TimeUnit.SECONDS.toMicros(PRODUCER_EXPIRY_SECONDS);

    /** By producer ID, in the order of their last appends. */
    private final Map<Long, ProducerState> states = new LinkedHashMap<>();

    /**
     * By producer ID: the newest epoch of its batches with an idempotency key. A frame has no room for it, so a restart forgets it. Epoch 0 fences
     * nothing and is left out.
     */
    private final Map<Long, Integer> unstoredEpochs = new LinkedHashMap<>();

    private final IdempotencyKeys keys;
    private final ScheduledJobs scheduled = new ScheduledJobs();

    /** No producer has written. */
    public ProducerStates() {
        this(ProducerSnapshot.EMPTY);
    }

    /** @param copy what {@link #list} returned; it has no idempotency keys */
    public ProducerStates(List<ProducerState> copy) {
        this(new ProducerSnapshot(copy, IdempotencyKeys.Snapshot.NONE));
    }

    /** Takes over the snapshot, which must not be used for a second state. */
    public ProducerStates(ProducerSnapshot snapshot) {
        keys = new IdempotencyKeys(KeyMemory.OF_HEAP, snapshot.keys());
        snapshot.scheduled().forEach(scheduled::put);
        List<ProducerState> copy = snapshot.producers();
        for (ProducerState one : copy) {
            states.put(one.producerId(), one);
        }
        if (states.size() != copy.size() || copy.size() > PRODUCERS_PER_PARTITION_MAX) {
            throw new IllegalArgumentException(copy.size() + " producers, of which " + states.size() + " differ");
        }
    }

    /**
     * Decides what to do with any batch.
     *
     * @param nowMicros by the server's clock. The append time that the batch would get may be far ahead of it
     * @throws KeptlogException SEQUENCE_GAP, PRODUCER_FENCED, IDEMPOTENCY_KEY_REUSED, TRANSIENT_NOT_ACCEPTED: the batch must not be appended
     */
    public ProducerVerdict decide(MessageBatch batch, long nowMicros) {
        if (batch.schedule() != null) {
            return scheduled.decide(batch.schedule(), TimeUnit.MICROSECONDS.toMillis(nowMicros));
        }
        checkFence(batch, nowMicros);
        if (batch.producer() != null) {
            ProducerVerdict verdict = decide(batch.producer(), batch.count(), nowMicros);
            if (verdict.isNew() && batch.expectedOffset() == MessageBatch.ONLY_FOLLOWING) {
                requireKnown(batch.producer(), nowMicros);
            }
            return verdict;
        }
        IdempotencyKey key = batch.idempotencyKey();
        if (key == null) {
            return ProducerVerdict.NEW;
        }
        return batch.expectedOffset() == MessageBatch.FIND_ANY_BODY
                ? keys.findAnyBody(key, nowMicros)
                : keys.decide(key, batch.expectedOffset() == IdempotencyKey.ONLY_LOOK, nowMicros);
    }

    /**
     * Decides what to do with a batch. An unknown producer, or one with a newer epoch, may start at any sequence number.
     *
     * @param nowMicros by the server's clock. The append time that the batch would get may be far ahead of it
     * @throws KeptlogException SEQUENCE_GAP, PRODUCER_FENCED: the batch must not be appended
     */
    public ProducerVerdict decide(ProducerStamp stamp, int count, long nowMicros) {
        ProducerState known = requireNewestEpoch(stamp, nowMicros);
        return known == null || known.epoch() != stamp.epoch()
                ? ProducerVerdict.NEW
                : known.decide(stamp.sequence(), count);
    }

    /**
     * Refuses a batch with an idempotency key if its sender has begun a newer epoch, and otherwise notes its epoch. So a delayed request that the
     * sender has given up is not stored after the sender's later messages. Does nothing for a batch without a {@link MessageBatch#fence}.
     *
     * @throws KeptlogException PRODUCER_FENCED
     */
    public void checkFence(MessageBatch batch, long nowMicros) {
        ProducerStamp sender = batch.fence();
        if (sender == null) {
            return;
        }
        requireNewestEpoch(sender, nowMicros);
        if (sender.epoch() != 0) {
            unstoredEpochs.remove(sender.producerId());
            unstoredEpochs.put(sender.producerId(), sender.epoch());
            if (unstoredEpochs.size() > UNSTORED_EPOCHS_MAX) {
                unstoredEpochs.remove(unstoredEpochs.keySet().iterator().next());
            }
        }
    }

    /** Returns the producer's state, or null if it is unknown or has expired. */
    private @Nullable ProducerState requireNewestEpoch(ProducerStamp stamp, long nowMicros) {
        Integer unstored = unstoredEpochs.isEmpty() ? null : unstoredEpochs.get(stamp.producerId());
        if (unstored != null && Integer.compareUnsigned(stamp.epoch(), unstored) < 0) {
            throw fenced(stamp, unstored);
        }
        ProducerState known = states.get(stamp.producerId());
        if (known == null || expired(known, nowMicros)) {
            return null;
        }
        if (Integer.compareUnsigned(stamp.epoch(), known.epoch()) < 0) {
            throw fenced(stamp, known.epoch());
        }
        return known;
    }

    private void requireKnown(ProducerStamp stamp, long nowMicros) {
        ProducerState known = states.get(stamp.producerId());
        if (known == null || expired(known, nowMicros) || known.epoch() != stamp.epoch()) {
            throw new KeptlogException(
                    ErrorCode.SEQUENCE_GAP,
                    "Sequence " + Long.toUnsignedString(stamp.sequence()) + " of producer "
                            + Long.toUnsignedString(stamp.producerId())
                            + " is to follow earlier messages, but the partition has none of this epoch. Nothing was stored.",
                    "Keptlog-Producer-Sequence");
        }
    }

    /** Call this for every frame of the log, in order. Frames without a producer, an idempotency key or a schedule change nothing. */
    public void applied(FrameHeader frame) {
        if (frame.producer() != null) {
            applied(frame.producer(), frame.count(), frame.baseOffset(), frame.epoch(), frame.appendTimeMicros());
        } else if (frame.idempotencyKey() != null) {
            keys.applied(frame.idempotencyKey(), frame);
        } else if (frame.schedule() != null) {
            scheduled.put(new ScheduledJob(frame.schedule(), frame.baseOffset(), frame.epoch()));
        }
    }

    /**
     * Adds a batch that is in the log. If it does not continue the known sequence numbers, the earlier ones are forgotten.
     *
     * @param epoch the log's epoch when the batch was written
     */
    public void applied(ProducerStamp stamp, int count, long baseOffset, long epoch, long appendMicros) {
        forgetExpired(keys.notAfterNowMicros(appendMicros));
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

    public IdempotencyKeys keys() {
        return keys;
    }

    public ProducerSnapshot snapshot() {
        return new ProducerSnapshot(list(), keys.snapshot(), scheduled.list());
    }

    public @Nullable ScheduledJob lastScheduled(long scheduleId) {
        return scheduled.find(scheduleId);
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

    private static KeptlogException fenced(ProducerStamp stamp, int currentEpoch) {
        return new KeptlogException(
                        ErrorCode.PRODUCER_FENCED,
                        "Epoch " + Integer.toUnsignedString(stamp.epoch()) + " of producer "
                                + Long.toUnsignedString(stamp.producerId())
                                + " is outdated, because the producer has already used epoch "
                                + Integer.toUnsignedString(currentEpoch) + ". Nothing was stored.",
                        "Keptlog-Producer-Epoch")
                .with("current_epoch", Integer.toUnsignedLong(currentEpoch));
    }
}
