// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import io.keptlog.domain.FreeList;
import io.keptlog.domain.Limits;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Reusable byte arrays for request bodies, batches and replies. Their sizes are powers of two from 16 KiB and the values halfway between them.
 * Arrays contain old bytes. The pool never waits: if it has no array of a size, it creates one; if it has enough, it drops the returned one. The
 * limits are {@link #POOLED_BUFFERS_PER_CLASS}, {@link Limits#POOLED_CLASS_BYTES} and a total, at which the largest arrays of other sizes go first; very
 * large arrays are not pooled. Thread-safe.
 */
public final class BufferPool {
    /** Arrays that the buffer pool keeps of each size (16 KiB to 4 MiB). */
    static final int POOLED_BUFFERS_PER_CLASS = 256;

    private static final int SMALLEST_BITS = 14;
    private static final int CLASSES = 17;

    public static final int SMALLEST_BYTES = 1 << SMALLEST_BITS;
    /** Keeps nothing, and creates each array at the exact size. For many small arrays at once, which a pool would round up to its smallest size. */
    public static final BufferPool UNPOOLED = new BufferPool(0);

    private final FreeList<byte[]>[] classes;
    private final long maxBytes;
    private final AtomicLong keptBytes = new AtomicLong();

    public BufferPool() {
        this(Long.MAX_VALUE);
    }

    /** @param maxBytes of all arrays that are kept */
    @SuppressWarnings({"unchecked", "rawtypes"})
    public BufferPool(long maxBytes) {
        this.maxBytes = maxBytes;
        classes = new FreeList[CLASSES];
        for (int i = 0; i < CLASSES; i++) {
            classes[i] = new FreeList<>(Math.min(Limits.POOLED_CLASS_BYTES / sizeOf(i), POOLED_BUFFERS_PER_CLASS));
        }
    }

    /** The length of the array that {@link #take} returns. */
    public static long lengthFor(long minLengthBytes) {
        int index = indexFor(minLengthBytes);
        return index < 0 ? minLengthBytes : sizeOf(index);
    }

    public byte[] take(int minLengthBytes) {
        if (maxBytes == 0) {
            return new byte[minLengthBytes];
        }
        int index = indexFor(minLengthBytes);
        byte[] pooled = index < 0 ? null : poll(index);
        return pooled != null ? pooled : new byte[(int) lengthFor(minLengthBytes)];
    }

    /** Returns an array to the pool. The caller must not use it any more. */
    public void give(byte[] array) {
        int index = indexFor(array.length);
        if (index >= 0 && array.length == sizeOf(index) && array.length <= maxBytes && classes[index].offer(array)) {
            keptBytes.addAndGet(array.length);
            for (int other = CLASSES - 1; other >= 0 && keptBytes.get() > maxBytes; other--) {
                if (other != index) {
                    trim(other);
                }
            }
            trim(index);
        }
    }

    private void trim(int index) {
        boolean more = true;
        while (more && keptBytes.get() > maxBytes) {
            more = poll(index) != null;
        }
    }

    private byte @Nullable [] poll(int index) {
        byte[] pooled = classes[index].poll();
        if (pooled != null) {
            keptBytes.addAndGet(-pooled.length);
        }
        return pooled;
    }

    /** The smallest size that is long enough; −1 for an array that is too large for the pool. */
    private static int indexFor(long lengthBytes) {
        for (int i = 0; i < CLASSES; i++) {
            if (lengthBytes <= sizeOf(i)) {
                return i;
            }
        }
        return -1;
    }

    private static int sizeOf(int index) {
        int power = 1 << (SMALLEST_BITS + index / 2);
        return index % 2 == 0 ? power : power + power / 2;
    }
}
