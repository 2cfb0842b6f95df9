// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.util.Arrays;

/**
 * Distinct offsets in ascending order, in one array. Adding and removing are cheap near either end. Not thread-safe.
 */
final class OffsetQueue {
    private long[] slots = new long[1];
    private int from;
    private int to;

    int size() {
        return to - from;
    }

    long get(int index) {
        return slots[from + index];
    }

    /** Returns the index of the first offset that is at least {@code offset}, or 0 if there is none. */
    int indexFrom(long offset) {
        if (size() == 0 || offset <= slots[from] || offset > slots[to - 1]) {
            return 0;
        }
        int at = Arrays.binarySearch(slots, from, to, offset);
        return (at < 0 ? -at - 1 : at) - from;
    }

    boolean contains(long offset) {
        return size() > 0 && get(indexFrom(offset)) == offset;
    }

    /** Adds an offset, which must not be in the queue yet. */
    void add(long offset) {
        int index = size() == 0 || offset > slots[to - 1]
                ? size()
                : -Arrays.binarySearch(slots, from, to, offset) - 1 - from;
        if (from > 0 && index < size() / 2) {
            System.arraycopy(slots, from, slots, from - 1, index);
            from--;
        } else {
            if (to == slots.length) {
                resize();
            }
            System.arraycopy(slots, from + index, slots, from + index + 1, size() - index);
            to++;
        }
        slots[from + index] = offset;
    }

    /** Removes an offset, which must be in the queue. */
    void remove(long offset) {
        int at = slots[from] == offset ? from : Arrays.binarySearch(slots, from, to, offset);
        if (at - from < to - at) {
            System.arraycopy(slots, from, slots, from + 1, at - from);
            from++;
        } else {
            System.arraycopy(slots, at + 1, slots, at, to - at - 1);
            to--;
        }
        if (size() < slots.length / 3) {
            resize();
        }
    }

    /** Copies the offsets into a new array that has free slots at both ends. */
    private void resize() {
        int size = size();
        var resized = new long[size + size / 2 + 1];
        System.arraycopy(slots, from, resized, size / 8, size);
        slots = resized;
        from = size / 8;
        to = from + size;
    }
}
