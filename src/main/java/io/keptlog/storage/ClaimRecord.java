// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * One record of a {@link ClaimLog}. The store understands everything but the body. Little-endian:
 *
 * <pre>
 *  0 u64 number   8 u64 keepFrom   16 i64 offset   24 u64 end   32 body
 * </pre>
 *
 * @param number counts from 1, and begins again after the group's offset was set or deleted
 * @param keepFrom the records before this number are no longer needed. Only the last part of a snapshot raises it, so a snapshot that a crash has cut
 *     short replaces nothing
 * @param offset the group's stored offset after this record, or {@link #NO_OFFSET}
 * @param end the group has touched no message from this offset on. A lower end than that of the record before means that a recovery has cut the log there
 */
public record ClaimRecord(long number, long keepFrom, long offset, long end, byte[] body) {
    public static final long NO_OFFSET = -1;
    private static final int HEADER_BYTES = 32;

    public int size() {
        return HEADER_BYTES + body.length;
    }

    /** @param into little-endian */
    public ByteBuffer write(ByteBuffer into) {
        return into.putLong(number)
                .putLong(keepFrom)
                .putLong(offset)
                .putLong(end)
                .put(body);
    }

    /**
     * Reads all remaining bytes.
     *
     * @throws IllegalArgumentException they are too few
     */
    public static ClaimRecord read(ByteBuffer from) {
        if (from.remaining() < HEADER_BYTES) {
            throw new IllegalArgumentException("a record of claims has only " + from.remaining() + " bytes");
        }
        from.order(ByteOrder.LITTLE_ENDIAN);
        var body = new byte[from.remaining() - HEADER_BYTES];
        var record = new ClaimRecord(from.getLong(), from.getLong(), from.getLong(), from.getLong(), body);
        from.get(body);
        return record;
    }

    /** The record that follows this one when a recovery has cut the partition's log at this offset. */
    public ClaimRecord cutAt(long endOffset) {
        return new ClaimRecord(number + 1, keepFrom, Math.min(offset, endOffset - 1), endOffset, new byte[0]);
    }
}
