// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.storage.frame.FrameHeader;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * Idempotency keys of one partition in the order of their batches. A full block never changes, so it is saved only once. Each key is six little-endian
 * u64:
 *
 * <pre>
 *  0  the high 64 bits of the key's hash
 *  8  its low 32 bits in the upper half, the number of messages in the lower half
 * 16  the body's hash
 * 24  base offset
 * 32  epoch of the log
 * 40  append time, milliseconds since the epoch
 * </pre>
 */
public final class KeyBlock {
    /** 192 KiB, which is not yet a humongous object in the smallest heap. */
    static final int KEYS_MAX = 4_096;

    static final int WORDS = 6;
    public static final int BYTES_MAX = KEYS_MAX * WORDS * Long.BYTES;
    static final long NOT_SAVED = -1;

    private static final int FIRST_KEYS = 8;

    private long[] words;
    /** For each key, how far back the key before it in its bucket is; 0 for none. Not stored. */
    private int[] links;

    private int size;
    private volatile long savedAs = NOT_SAVED;
    private volatile int savedCrc;

    KeyBlock(boolean willFill) {
        this(new long[(willFill ? KEYS_MAX : FIRST_KEYS) * WORDS], 0);
    }

    private KeyBlock(long[] words, int size) {
        this.words = words;
        this.links = new int[words.length / WORDS];
        this.size = size;
    }

    int size() {
        return size;
    }

    boolean isFull() {
        return size == KEYS_MAX;
    }

    boolean needsToGrow() {
        return size == links.length;
    }

    long memoryBytes() {
        return (long) words.length * Long.BYTES + (long) links.length * Integer.BYTES;
    }

    void add(IdempotencyKey key, FrameHeader frame) {
        if (needsToGrow()) {
            links = Arrays.copyOf(links, Math.clamp(2L * size, FIRST_KEYS, KEYS_MAX));
            words = Arrays.copyOf(words, links.length * WORDS);
        }
        int at = size++ * WORDS;
        words[at] = key.high();
        words[at + 1] = (long) key.low() << Integer.SIZE | frame.count();
        words[at + 2] = key.bodyHash();
        words[at + 3] = frame.baseOffset();
        words[at + 4] = frame.epoch();
        words[at + 5] = TimeUnit.MICROSECONDS.toMillis(frame.appendTimeMicros());
    }

    long high(int index) {
        return words[index * WORDS];
    }

    boolean has(int index, IdempotencyKey key) {
        return high(index) == key.high() && (int) (words[index * WORDS + 1] >>> Integer.SIZE) == key.low();
    }

    long bodyHash(int index) {
        return words[index * WORDS + 2];
    }

    ProducerVerdict duplicate(int index) {
        int count = (int) words[index * WORDS + 1];
        long baseOffset = words[index * WORDS + 3];
        return new ProducerVerdict(count, baseOffset, baseOffset + count, words[index * WORDS + 4]);
    }

    long millis(int index) {
        return words[index * WORDS + 5];
    }

    /** How many keys are older than this. */
    int countBefore(long millis) {
        int count = 0;
        while (count < size && millis(count) < millis) {
            count++;
        }
        return count;
    }

    int link(int index) {
        return links[index];
    }

    void link(int index, int distance) {
        links[index] = distance;
    }

    /** A copy without the first keys, and without links. */
    KeyBlock from(int index) {
        return new KeyBlock(Arrays.copyOfRange(words, index * WORDS, size * WORDS), size - index);
    }

    byte[] encode() {
        ByteBuffer out = ByteBuffer.allocate(size * WORDS * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        out.asLongBuffer().put(words, 0, size * WORDS);
        return out.array();
    }

    /** Reads so many keys, and moves behind them. */
    static KeyBlock decode(ByteBuffer in, int keys) {
        long[] words = new long[keys * WORDS];
        in.asLongBuffer().get(words);
        in.position(in.position() + words.length * Long.BYTES);
        return new KeyBlock(words, keys);
    }

    /** The id that its store gave it, or {@link #NOT_SAVED}. */
    long savedAs() {
        return savedAs;
    }

    int savedCrc() {
        return savedCrc;
    }

    void saved(long id, int crc) {
        savedCrc = crc;
        savedAs = id;
    }
}
