// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * A sparse index of one segment: the positions of about one frame per 8 KiB, by offset and by append time. It only says where to start
 * reading, so a reader still verifies every frame.
 * <p>One writer ({@link #note}) and any number of readers, which never wait for the writer. After a restart, the part before the first noted
 * frame may be missing; the first reader that needs it loads it. {@link IndexFile} stores the index of a full segment.
 */
public final class OffsetIndex {
    /** The smallest distance between two indexed frames. */
    public static final int INTERVAL_BYTES = 8192;

    private static final int FIRST_CAPACITY = 16;

    /** Loads the part of an index that is missing in memory. */
    @FunctionalInterface
    public interface Head {
        /**
         * @return an index of the same segment that is complete up to the missing part's end; entries after that are ignored
         * @throws IOException the segment could not be read; the next reader tries again
         */
        OffsetIndex load() throws IOException;
    }

    /** The first {@code count} entries of the arrays. An entry is written before the view that contains it is published. */
    record View(int[] relativeOffsets, int[] positions, long[] timesMicros, int count) {
        static final View EMPTY = new View(new int[0], new int[0], new long[0], 0);

        View plus(int relativeOffset, int position, long timeMicros) {
            View target = count < positions.length ? this : grown(Math.max(FIRST_CAPACITY, count * 2));
            target.relativeOffsets[count] = relativeOffset;
            target.positions[count] = position;
            target.timesMicros[count] = timeMicros;
            return new View(target.relativeOffsets, target.positions, target.timesMicros, count + 1);
        }

        private View grown(int capacity) {
            return new View(
                    Arrays.copyOf(relativeOffsets, capacity),
                    Arrays.copyOf(positions, capacity),
                    Arrays.copyOf(timesMicros, capacity),
                    count);
        }

        View after(View head, int headCount) {
            View joined = head.grown(headCount + count);
            System.arraycopy(relativeOffsets, 0, joined.relativeOffsets, headCount, count);
            System.arraycopy(positions, 0, joined.positions, headCount, count);
            System.arraycopy(timesMicros, 0, joined.timesMicros, headCount, count);
            return new View(joined.relativeOffsets, joined.positions, joined.timesMicros, headCount + count);
        }
    }

    private final long baseOffset;
    private final ReentrantLock headLock = new ReentrantLock();
    private final int headEndPosition;
    private volatile @Nullable Head head;
    private volatile View view = View.EMPTY;

    /** An index of a segment from its first frame on. */
    public OffsetIndex(long baseOffset) {
        this(baseOffset, SegmentHeader.FIRST_FRAME_POSITION, null);
    }

    /**
     * An index that begins inside its segment.
     *
     * @param headEndPosition the caller notes the frames from here on
     * @param head loads the part before that position
     */
    public OffsetIndex(long baseOffset, long headEndPosition, @Nullable Head head) {
        this.baseOffset = baseOffset;
        this.headEndPosition = Math.toIntExact(headEndPosition);
        this.head = headEndPosition > SegmentHeader.FIRST_FRAME_POSITION ? head : null;
    }

    /** Base offset of the segment. */
    public long baseOffset() {
        return baseOffset;
    }

    /** Call for every frame in the order of the file. Most frames are not indexed. */
    public void note(long frameBaseOffset, long position, long appendTimeMicros) {
        View current = view;
        if (current.count > 0 && position - current.positions[current.count - 1] < INTERVAL_BYTES) {
            return;
        }
        synchronized (this) {
            view = view.plus(
                    Math.toIntExact(frameBaseOffset - baseOffset), Math.toIntExact(position), appendTimeMicros);
        }
    }

    /**
     * Returns the position of a frame at or before the one that contains this offset.
     *
     * @throws IOException the missing part could not be loaded
     */
    public long floorPosition(long offset) throws IOException {
        View current = view;
        if (current.count == 0 || offset - baseOffset < current.relativeOffsets[0]) {
            current = withHead();
        }
        int[] offsets = current.relativeOffsets;
        return positionOf(current, countWhile(current.count, i -> offsets[i] <= offset - baseOffset));
    }

    /**
     * Returns the position of a frame at or before the first one that was appended at or after this time.
     *
     * @param timestampMicros unsigned
     * @throws IOException the missing part could not be loaded
     */
    public long positionBefore(long timestampMicros) throws IOException {
        View current = view;
        if (current.count == 0 || Long.compareUnsigned(current.timesMicros[0], timestampMicros) >= 0) {
            current = withHead();
        }
        long[] times = current.timesMicros;
        return positionOf(current, countWhile(current.count, i -> Long.compareUnsigned(times[i], timestampMicros) < 0));
    }

    private static long positionOf(View view, int entriesBefore) {
        return entriesBefore == 0 ? SegmentHeader.FIRST_FRAME_POSITION : view.positions[entriesBefore - 1];
    }

    /** Binary search: how many of the first elements pass a test that no element after them passes. */
    public static int countWhile(int size, IntPredicate test) {
        int low = 0;
        int high = size;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (test.test(middle)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Number of entries in memory. */
    public int entries() {
        return view.count;
    }

    View withHead() throws IOException {
        if (head == null) {
            return view;
        }
        headLock.lock();
        try {
            Head missing = head;
            if (missing != null) {
                View loaded = missing.load().view;
                int count = countWhile(loaded.count, i -> loaded.positions[i] < headEndPosition);
                synchronized (this) {
                    view = view.after(loaded, count);
                }
                head = null;
            }
            return view;
        } finally {
            headLock.unlock();
        }
    }
}
