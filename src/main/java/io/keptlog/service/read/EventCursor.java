// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Where a reader stands in the partitions of a topic. Clients keep its text for as long as they like, so every later version must read it. The text is
 * URL-safe base64 of these bytes, in which a varint is as in Protocol Buffers:
 *
 * <pre>
 * u8      version: 1, or 2 if the next field is there
 * u64     the time before which events are skipped
 * u32     the topic's mark
 * varint  0 for a reader of one partition; otherwise 1 + the partition that is read first
 * for each partition, in their order:
 *   varint  how many partitions were left out before it
 *   u32     the low half of its incarnation
 *   varint  epoch + 1
 *   varint  offset
 * u32     CRC32C of all that
 * </pre>
 *
 * @param topicMark tells one topic from another; see {@link #markOf}
 * @param wholeTopic whether a partition without a position was added later, and is to be read from its start
 * @param firstPartition the partition that the next read begins with, so that a busy one cannot keep the others waiting
 * @param notBeforeMicros the time from which the reader has asked to read, if that was in the future; otherwise 0
 */
record EventCursor(
        int topicMark,
        boolean wholeTopic,
        int firstPartition,
        SortedMap<Integer, Position> positions,
        long notBeforeMicros) {
    /** With this many partitions, the text has at most 8,000 characters. */
    static final int PARTITIONS_MAX = 256;

    private static final int TEXT_MAX_CHARS = 8_000;
    private static final byte VERSION = 1;
    private static final byte VERSION_WITH_TIME = 2;
    private static final int HEAD_MAX_BYTES = 24;
    private static final int POSITION_MAX_BYTES = 32;

    EventCursor(int topicMark, boolean wholeTopic, int firstPartition, SortedMap<Integer, Position> positions) {
        this(topicMark, wholeTopic, firstPartition, positions, 0);
    }

    /**
     * @param epoch the newest one that the reader has seen, or {@link #NO_EPOCH}
     * @param offset of the next event
     */
    record Position(int incarnation, long epoch, long offset) {
        static final long NO_EPOCH = -1;

        static Position startOf(PartitionSpec partition) {
            return new Position((int) partition.incarnation(), NO_EPOCH, 0);
        }

        boolean isIn(PartitionSpec partition) {
            return incarnation == (int) partition.incarnation();
        }
    }

    /** The same after a restore and a change of name, but not for the topic with the same numbers on another server. */
    static int markOf(TopicEntry topic) {
        ByteBuffer identity = ByteBuffer.allocate(2 * Long.BYTES)
                .putInt(topic.streamId())
                .putInt(topic.id())
                .putLong(topic.createdAtMicros());
        return checksum(identity.array(), identity.position());
    }

    String encode() {
        ByteBuffer out = ByteBuffer.allocate(HEAD_MAX_BYTES + positions.size() * POSITION_MAX_BYTES);
        if (notBeforeMicros > 0) {
            out.put(VERSION_WITH_TIME).putLong(notBeforeMicros);
        } else {
            out.put(VERSION);
        }
        out.putInt(topicMark);
        putVarint(out, wholeTopic ? firstPartition + 1L : 0);
        int expected = 0;
        for (Map.Entry<Integer, Position> entry : positions.entrySet()) {
            putVarint(out, (long) entry.getKey() - expected);
            out.putInt(entry.getValue().incarnation);
            putVarint(out, entry.getValue().epoch + 1);
            putVarint(out, entry.getValue().offset);
            expected = entry.getKey() + 1;
        }
        out.putInt(checksum(out.array(), out.position()));
        return Base64.getUrlEncoder().withoutPadding().encodeToString(Arrays.copyOf(out.array(), out.position()));
    }

    /** @throws KeptlogException INVALID_CURSOR */
    static EventCursor decode(String text) {
        try {
            if (text.length() <= TEXT_MAX_CHARS) {
                EventCursor cursor = read(Base64.getUrlDecoder().decode(text));
                // This compares the version and the checksum too.
                if (cursor.encode().equals(text)) {
                    return cursor;
                }
            }
            throw damaged();
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw damaged();
        }
    }

    private static EventCursor read(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes);
        long notBeforeMicros = in.get() == VERSION_WITH_TIME ? in.getLong() : 0;
        int mark = in.getInt();
        int firstPartitionPlusOne = (int) varint(in, PARTITIONS_MAX);
        var positions = new TreeMap<Integer, Position>();
        int partition = 0;
        while (in.remaining() > Integer.BYTES) {
            partition += (int) varint(in, Integer.MAX_VALUE - 1L - partition);
            positions.put(
                    partition++, new Position(in.getInt(), varint(in, Long.MAX_VALUE) - 1, varint(in, Long.MAX_VALUE)));
        }
        boolean wholeTopic = firstPartitionPlusOne > 0;
        if (wholeTopic ? partition > PARTITIONS_MAX : positions.size() != 1) {
            throw damaged();
        }
        return new EventCursor(mark, wholeTopic, Math.max(0, firstPartitionPlusOne - 1), positions, notBeforeMicros);
    }

    private static void putVarint(ByteBuffer out, long value) {
        long rest = value;
        for (; rest >= 0x80; rest >>>= 7) {
            out.put((byte) (rest | 0x80));
        }
        out.put((byte) rest);
    }

    private static long varint(ByteBuffer in, long max) {
        long value = 0;
        for (int shift = 0; shift < Long.SIZE - 1; shift += 7) {
            byte next = in.get();
            value |= (next & 0x7FL) << shift;
            if (value > max) {
                break;
            }
            if (next >= 0) {
                return value;
            }
        }
        throw damaged();
    }

    private static int checksum(byte[] bytes, int length) {
        var crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }

    private static KeptlogException damaged() {
        return invalid("The cursor is damaged or cut off. Send it exactly as an earlier reply gave it.");
    }

    static KeptlogException invalid(String reason) {
        return new KeptlogException(ErrorCode.INVALID_CURSOR, reason, "cursor");
    }
}
