// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import io.keptlog.domain.FreeList;
import io.keptlog.domain.Limits;

/**
 * Reusable byte arrays for request bodies, batches and replies. Their sizes are powers of two from 16 KiB and the values halfway between them.
 * Arrays contain old bytes. The pool never waits: if it has no array of a size, it creates one; if it has enough, it drops the returned one. The
 * limits are {@link #POOLED_BUFFERS_PER_CLASS} and {@link Limits#POOLED_CLASS_BYTES}; very large arrays are not pooled. Thread-safe.
 */
public final class BufferPool {
    /** Arrays that the buffer pool keeps of each size (16 KiB to 4 MiB). */
    static final int POOLED_BUFFERS_PER_CLASS = 256;

    private static final int SMALLEST_BITS = 14;
    private static final int CLASSES = 17;

    private final FreeList<byte[]>[] classes;

    public BufferPool() {
        this(Limits.POOLED_CLASS_BYTES);
    }

    /** @param classBytes maximum bytes to keep of each size; one array is always kept */
    @SuppressWarnings({"unchecked", "rawtypes"})
    public BufferPool(int classBytes) {
        classes = new FreeList[CLASSES];
        for (int i = 0; i < CLASSES; i++) {
            classes[i] = new FreeList<>(Math.clamp(classBytes / sizeOf(i), 1, POOLED_BUFFERS_PER_CLASS));
        }
    }

    /** The length of the array that {@link #take} returns. */
    public static long lengthFor(long minLengthBytes) {
        int index = indexFor(minLengthBytes);
        return index < 0 ? minLengthBytes : sizeOf(index);
    }

    public byte[] take(int minLengthBytes) {
        int index = indexFor(minLengthBytes);
        byte[] pooled = index < 0 ? null : classes[index].poll();
        return pooled != null ? pooled : new byte[(int) lengthFor(minLengthBytes)];
    }

    /** Returns an array to the pool. The caller must not use it any more. */
    public void give(byte[] array) {
        int index = indexFor(array.length);
        if (index >= 0 && array.length == sizeOf(index)) {
            classes[index].offer(array);
        }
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
