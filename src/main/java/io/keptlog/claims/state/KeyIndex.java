// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.util.function.LongPredicate;

/**
 * A hash index from each key to the first job of that key, which takes eight bytes for each key. A slot holds 28 bits
 * of the key and the lowest 36 bits of the job's offset. If two keys share those 28 bits, the caller tells them apart
 * by looking at the job. The table uses open addressing with linear probing. Not thread-safe.
 */
public final class KeyIndex {
    private static final int OFFSET_BITS = 36;
    /**
     * The greatest distance that a job's offset may have from the end of the window, because a slot holds only the
     * lowest bits of the offset.
     */
    public static final long SPAN_MAX = (1L << OFFSET_BITS) - 1;

    private static final int TAG_BITS = Long.SIZE - OFFSET_BITS;
    private static final int SLOTS_MIN = 16;
    private static final double LOAD_MAX = 0.85;
    private static final double LOAD_AFTER_RESIZE = 0.65;
    private static final double LOAD_MIN = 0.25;

    /** The hash table. The value 0 marks a free slot. */
    private long[] slots = new long[SLOTS_MIN];

    private int size;

    private static long tag(long key) {
        return Math.max(1, key >>> (Job.KEY_BYTES * Byte.SIZE - TAG_BITS));
    }

    private static long entry(long key, long offset) {
        return (tag(key) << OFFSET_BITS) | (offset & SPAN_MAX);
    }

    private int home(long tag) {
        return (int) ((tag * slots.length) >>> TAG_BITS);
    }

    private int after(int slot) {
        return slot + 1 == slots.length ? 0 : slot + 1;
    }

    /**
     * @param end the end offset of the window, from which the high bits of a job's offset are restored
     * @param hasKey tells whether the job at an offset has exactly this key
     * @return the offset of the key's first job, or {@link Job#NONE} if the key has no job
     */
    long find(long key, long end, LongPredicate hasKey) {
        long tag = tag(key);
        for (int slot = home(tag); slots[slot] != 0; slot = after(slot)) {
            if ((slots[slot] >>> OFFSET_BITS) == tag) {
                long offset = end - ((end - slots[slot]) & SPAN_MAX);
                if (hasKey.test(offset)) {
                    return offset;
                }
            }
        }
        return Job.NONE;
    }

    void add(long key, long offset) {
        if (++size > slots.length * LOAD_MAX) {
            resize();
        }
        insert(entry(key, offset));
    }

    private void insert(long entry) {
        int slot = home(entry >>> OFFSET_BITS);
        while (slots[slot] != 0) {
            slot = after(slot);
        }
        slots[slot] = entry;
    }

    void replace(long key, long offset, long newOffset) {
        slots[slotOf(key, offset)] = entry(key, newOffset);
    }

    void remove(long key, long offset) {
        int free = slotOf(key, offset);
        for (int slot = after(free); slots[slot] != 0; slot = after(slot)) {
            int home = home(slots[slot] >>> OFFSET_BITS);
            if (Math.floorMod(slot - home, slots.length) >= Math.floorMod(slot - free, slots.length)) {
                slots[free] = slots[slot];
                free = slot;
            }
        }
        slots[free] = 0;
        if (--size < slots.length * LOAD_MIN && slots.length > SLOTS_MIN) {
            resize();
        }
    }

    private int slotOf(long key, long offset) {
        long entry = entry(key, offset);
        for (int slot = home(tag(key)); slots[slot] != 0; slot = after(slot)) {
            if (slots[slot] == entry) {
                return slot;
            }
        }
        throw new IllegalStateException("job " + offset + " is not the first of its key");
    }

    private void resize() {
        long[] before = slots;
        slots = new long[Math.max(SLOTS_MIN, (int) (size / LOAD_AFTER_RESIZE))];
        for (long entry : before) {
            if (entry != 0) {
                insert(entry);
            }
        }
    }

    int size() {
        return size;
    }

    long heapBytes() {
        return (long) Long.BYTES * slots.length;
    }
}
