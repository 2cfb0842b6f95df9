// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.storage.frame.FrameHeader;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The idempotency keys of one partition's batches, for as long as the topic's window lasts and {@link KeyMemory} has room. As {@link ProducerStates}, it
 * follows from the frames of the log, and changes only when a frame is stored. It does no I/O. Thread-safe, because another partition may need its memory.
 *
 * <p>Keys are numbered in the order of their batches. A hash table has the newest number of each bucket, and each key links to the one before it. So
 * the oldest block can be dropped without touching the table, and a key needs about 56 bytes.
 */
public final class IdempotencyKeys {
    /** Bounds the list of blocks in a snapshot; 16 million keys. */
    static final int BLOCKS_MAX = 4_096;

    private static final int KEYS_PER_BUCKET_MAX = 2;
    private static final int KEYS_PER_BUCKET_MIN_PART = 8;
    private static final int MOVED_MAX = 256;
    private static final int MOVED_BYTES_EACH = 96;
    /** Longer than a request may take from choosing its partition to its append. */
    private static final long MOVED_MILLIS = 30_000;
    /** Clients choose their keys, so they must not know which share a bucket. */
    private static final long SPREAD = new SecureRandom().nextLong() | 1;

    private final KeyMemory memory;
    /** All but the last one are full, and none is empty. */
    private final List<KeyBlock> blocks = new ArrayList<>();
    /** Keys that were looked for here and then sent to another partition, with the time. */
    private final SequencedMap<Long, Long> moved = new LinkedHashMap<>();

    /** The number of the newest key in each bucket. Numbers below {@link #first} mean none. */
    private long[] buckets = new long[0];

    private long first = 1;

    /** How long keys stay in memory. Each lookup names its own window, which may be shorter. */
    private int windowSeconds;

    /** The time of the newest key whose own window is {@link #windowSeconds}. */
    private long windowUsedMillis;

    private long droppedMillis;
    private boolean open;
    private long countedBytes;

    public IdempotencyKeys(KeyMemory memory) {
        this.memory = memory;
    }

    /**
     * The keys at one point of a log.
     *
     * @param blocks nothing may be added to them
     * @param droppedMillis see {@link IdempotencyKeys#droppedMicros}
     */
    public record Snapshot(List<KeyBlock> blocks, int windowSeconds, long droppedMillis) {
        public static final Snapshot NONE = new Snapshot(List.of(), 0, 0);

        public boolean isEmpty() {
            return blocks.isEmpty() && droppedMillis == 0;
        }

        public long count() {
            return blocks.stream().mapToLong(KeyBlock::size).sum();
        }
    }

    /** Takes over the snapshot's blocks. */
    IdempotencyKeys(KeyMemory memory, Snapshot snapshot) {
        this(memory);
        blocks.addAll(snapshot.blocks);
        windowSeconds = snapshot.windowSeconds;
        if (!blocks.isEmpty()) {
            windowUsedMillis = blocks.getLast().millis(blocks.getLast().size() - 1);
        }
        droppedMillis = snapshot.droppedMillis;
        index();
    }

    synchronized Snapshot snapshot() {
        var copy = new ArrayList<>(blocks);
        if (!copy.isEmpty() && !copy.getLast().isFull()) {
            KeyBlock last = copy.removeLast();
            long since = memory.notAfterNow(last.millis(last.size() - 1)) - windowMillis();
            copy.add(last.from(copy.isEmpty() ? last.countBefore(since) : 0));
        }
        return new Snapshot(copy, windowSeconds, droppedMillis);
    }

    /** Call this when the log begins to take appends, and {@link #close} when it ends. In between, its keys share the server's memory for them. */
    public synchronized void open() {
        open = true;
        count();
    }

    public synchronized void close() {
        open = false;
        count();
    }

    /**
     * @param onlyLooks whether the batch will go to another partition if it is not here
     * @throws KeptlogException IDEMPOTENCY_KEY_REUSED, TRANSIENT_NOT_ACCEPTED: the batch must not be appended
     */
    synchronized ProducerVerdict decide(IdempotencyKey key, boolean onlyLooks, long nowMicros) {
        long now = TimeUnit.MICROSECONDS.toMillis(nowMicros);
        ProducerVerdict found = find(key, now, false);
        if (found != null) {
            return found;
        }
        if (onlyLooks) {
            moved.putLast(key.high(), now);
        } else if (moved.isEmpty()) {
            return ProducerVerdict.NEW;
        }
        forgetMoved(now);
        count();
        // This request chose its partition before partitions were added, and its twin has overtaken it.
        if (!onlyLooks && moved.containsKey(key.high())) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Another request with this idempotency key has just gone to another partition. Nothing was stored; retry in 1 s.",
                    1);
        }
        return ProducerVerdict.NEW;
    }

    /** Finds the batch that has the key, whatever its body was. */
    synchronized ProducerVerdict findAnyBody(IdempotencyKey key, long nowMicros) {
        return Objects.requireNonNullElse(
                find(key, TimeUnit.MICROSECONDS.toMillis(nowMicros), true), ProducerVerdict.NEW);
    }

    private void forgetMoved(long nowMillis) {
        while (moved.size() > MOVED_MAX
                || (!moved.isEmpty() && Math.abs(nowMillis - moved.firstEntry().getValue()) > MOVED_MILLIS)) {
            moved.pollFirstEntry();
        }
    }

    private @Nullable ProducerVerdict find(IdempotencyKey key, long nowMillis, boolean anyBody) {
        long sinceMillis = nowMillis - TimeUnit.SECONDS.toMillis(key.windowSeconds());
        long number = blocks.isEmpty() ? 0 : buckets[bucket(key.high())];
        while (number >= first) {
            KeyBlock block = blocks.get((int) ((number - first) / KeyBlock.KEYS_MAX));
            int index = (int) ((number - first) % KeyBlock.KEYS_MAX);
            if (block.has(index, key) && block.millis(index) >= sinceMillis) {
                ProducerVerdict stored = block.duplicate(index);
                if (!anyBody && block.bodyHash(index) != key.bodyHash()) {
                    throw new KeptlogException(
                            ErrorCode.IDEMPOTENCY_KEY_REUSED,
                            "This idempotency key was used for another body, task or options of a job, which are stored at offset "
                                    + stored.baseOffset() + ". Nothing was stored.",
                            "Idempotency-Key");
                }
                return stored;
            }
            number = block.link(index) == 0 ? 0 : number - block.link(index);
        }
        return null;
    }

    /** Adds the key of a frame that is in the log. */
    void applied(IdempotencyKey key, FrameHeader frame) {
        long now = memory.notAfterNow(TimeUnit.MICROSECONDS.toMillis(frame.appendTimeMicros()));
        if (add(key, frame, now)) {
            // Without this object's lock, because that takes those of other partitions.
            memory.makeRoom(now);
        }
    }

    /** See {@link KeyMemory#notAfterNow}. */
    long notAfterNowMicros(long appendMicros) {
        long millis = TimeUnit.MICROSECONDS.toMillis(appendMicros);
        long limited = memory.notAfterNow(millis);
        return limited == millis ? appendMicros : TimeUnit.MILLISECONDS.toMicros(limited);
    }

    /** Returns whether it needs more memory now. */
    private synchronized boolean add(IdempotencyKey key, FrameHeader frame, long nowMillis) {
        adoptWindow(key.windowSeconds(), nowMillis);
        boolean grows = blocks.isEmpty() || blocks.getLast().needsToGrow();
        if (grows) {
            expire(nowMillis);
            // A log that is being recovered is not counted yet.
            while (blocks.size() >= BLOCKS_MAX || (!open && memoryBytes() > memory.maxBytes())) {
                dropOldest();
            }
            if (blocks.isEmpty() || blocks.getLast().isFull()) {
                blocks.add(new KeyBlock(!blocks.isEmpty()));
            }
        }
        KeyBlock last = blocks.getLast();
        last.add(key, frame);
        if (size() > (long) buckets.length * KEYS_PER_BUCKET_MAX) {
            index();
            grows = true;
        } else {
            link(last, last.size() - 1, first + size() - 1);
        }
        if (grows) {
            count();
        }
        return grows;
    }

    /**
     * Takes the window of a new key. A queue gets keys with a short window from SQS, and others with the default. So a
     * short window applies only once the earlier keys have had their own, up to that default.
     */
    private void adoptWindow(int seconds, long nowMillis) {
        int owedSeconds = Math.min(windowSeconds, IdempotencyWindow.DEFAULT_SECONDS);
        if (seconds < owedSeconds && nowMillis - windowUsedMillis <= TimeUnit.SECONDS.toMillis(owedSeconds)) {
            windowSeconds = owedSeconds;
        } else {
            windowSeconds = seconds;
            windowUsedMillis = nowMillis;
        }
    }

    private long windowMillis() {
        return TimeUnit.SECONDS.toMillis(windowSeconds);
    }

    /** Frees the memory of keys whose window has ended. */
    synchronized void expire(long nowMillis) {
        long since = nowMillis - windowMillis();
        while (!blocks.isEmpty() && blocks.getFirst().millis(blocks.getFirst().size() - 1) < since) {
            removeFirst(blocks.getFirst().size());
        }
        if (blocks.size() == 1 && blocks.getFirst().millis(blocks.getFirst().size() / 2) < since) {
            removeFirst(blocks.getFirst().countBefore(since));
        }
        forgetMoved(nowMillis);
        count();
    }

    /** Frees memory before the window has ended: the oldest block, or half of the only one. */
    synchronized void dropOldest() {
        moved.clear();
        if (!blocks.isEmpty()) {
            KeyBlock oldest = blocks.getFirst();
            int keys = blocks.size() > 1 ? oldest.size() : Math.ceilDiv(oldest.size(), 2);
            removeFirst(keys);
            memory.dropped(keys);
        }
        count();
    }

    /** @param keys all of the first block, or some of the only one */
    private void removeFirst(int keys) {
        KeyBlock oldest = blocks.removeFirst();
        // Also for keys that have expired: the clock that says so may be ahead, and then the reach must not claim them.
        droppedMillis = oldest.millis(keys - 1);
        first += keys;
        if (keys < oldest.size()) {
            blocks.add(oldest.from(keys));
            index();
        } else if (size() * KEYS_PER_BUCKET_MIN_PART < buckets.length) {
            index();
        }
    }

    private void index() {
        buckets = new long[blocks.isEmpty() ? 0 : Integer.highestOneBit((int) size())];
        long number = first;
        for (KeyBlock block : blocks) {
            for (int i = 0; i < block.size(); i++) {
                link(block, i, number++);
            }
        }
    }

    private void link(KeyBlock block, int index, long number) {
        int bucket = bucket(block.high(index));
        block.link(index, buckets[bucket] < first ? 0 : (int) (number - buckets[bucket]));
        buckets[bucket] = number;
    }

    private int bucket(long high) {
        return (int) Math.unsignedMultiplyHigh(high * SPREAD, buckets.length);
    }

    synchronized long size() {
        return blocks.isEmpty()
                ? 0
                : (blocks.size() - 1L) * KeyBlock.KEYS_MAX + blocks.getLast().size();
    }

    synchronized long memoryBytes() {
        long ofBlocks = blocks.isEmpty()
                ? 0
                : (blocks.size() - 1) * blocks.getFirst().memoryBytes()
                        + blocks.getLast().memoryBytes();
        return ofBlocks + (long) buckets.length * Long.BYTES + (long) moved.size() * MOVED_BYTES_EACH;
    }

    private void count() {
        long now = open ? memoryBytes() : 0;
        if (now != countedBytes) {
            memory.changed(this, countedBytes, now);
            countedBytes = now;
        }
    }

    /** The append time of the newest key whose memory was freed; 0 if there is none. */
    public synchronized long droppedMicros() {
        return TimeUnit.MILLISECONDS.toMicros(droppedMillis);
    }

    /** False until the first key is stored. */
    synchronized boolean hasWindow() {
        return windowSeconds > 0;
    }

    /** How far back all keys are known: the window, or less. */
    synchronized long reachMillis(long nowMillis) {
        return Math.clamp(nowMillis - droppedMillis, 0, windowMillis());
    }
}
