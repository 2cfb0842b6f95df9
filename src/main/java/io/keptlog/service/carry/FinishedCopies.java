// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import java.util.Arrays;
import java.util.stream.LongStream;

/**
 * The offsets of the carried messages that nobody needed when the cleaner looked at a carry log. Neighbours in that log
 * share one range, so the memory grows with the number of waiting jobs between them, and not with the finished ones.
 */
final class FinishedCopies {
    static final FinishedCopies NONE = new FinishedCopies(new long[0]);

    /** The first and the last offset of each range, in ascending order. */
    private final long[] bounds;

    private FinishedCopies(long[] bounds) {
        this.bounds = bounds;
    }

    boolean contains(long offset) {
        int index = Arrays.binarySearch(bounds, offset);
        return index >= 0 || (-index - 1) % 2 == 1;
    }

    /** Must be given all carried messages, in the order of their offsets. */
    static final class Builder {
        private final LongStream.Builder bounds = LongStream.builder();

        /** The last offset of the range that is still open, or -1 if there is none. */
        private long last = -1;

        void addFinished(long offset) {
            if (last < 0) {
                bounds.add(offset);
            }
            last = offset;
        }

        void addNeeded() {
            closeRange();
        }

        FinishedCopies build() {
            closeRange();
            return new FinishedCopies(bounds.build().toArray());
        }

        private void closeRange() {
            if (last >= 0) {
                bounds.add(last);
                last = -1;
            }
        }
    }
}
