// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;

/**
 * Encodes a node of the tree in a {@link ResultLog}. A node covers a range of job offsets, which it divides evenly among
 * {@link #CHILDREN} slots. Each slot has the position of a child in the log, or {@link #NONE} or {@link #GONE}.
 *
 * <p>The payload has one varint for each slot, without the zeros at the end. It is 0 for none, 1 for gone, and otherwise
 * 1 plus the distance from the child's position to the node's own.
 */
final class IndexNode {
    /** A node has this in place of a child's position if none of the jobs that the child would cover has a result. */
    static final long NONE = -1;

    /** A node has this in place of a child's position if the child is deleted, so its jobs may have had results. */
    static final long GONE = -2;

    private static final int BITS = 7;
    static final int CHILDREN = 1 << BITS;

    private IndexNode() {}

    /** Returns how many job offsets a node of this level covers. A result, at level 0, covers one. */
    static long span(int level) {
        return BITS * level >= Long.SIZE - 1 ? Long.MAX_VALUE : 1L << (BITS * level);
    }

    static long[] filledWith(long slot) {
        var slots = new long[CHILDREN];
        Arrays.fill(slots, slot);
        return slots;
    }

    /** @param position the position that the node will have in the log */
    static byte[] encode(long[] slots, long position) {
        int used = slots.length;
        while (used > 0 && slots[used - 1] == NONE) {
            used--;
        }
        var bytes = new byte[used * CodedOutputStream.computeUInt64SizeNoTag(position + 1)];
        var out = CodedOutputStream.newInstance(bytes);
        try {
            for (int i = 0; i < used; i++) {
                out.writeUInt64NoTag(slots[i] == NONE ? 0 : slots[i] == GONE ? 1 : 1 + position - slots[i]);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return Arrays.copyOf(bytes, out.getTotalBytesWritten());
    }

    static long[] decode(byte[] payload, long position) {
        long[] slots = filledWith(NONE);
        var in = CodedInputStream.newInstance(payload);
        try {
            for (int i = 0; !in.isAtEnd(); i++) {
                long stored = in.readUInt64();
                slots[i] = stored == 0 ? NONE : stored == 1 ? GONE : position - (stored - 1);
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("a node of a result log cannot be read: " + e.getMessage(), e);
        }
        return slots;
    }
}
