// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ConsumerNameWords;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One change of the stored offsets. A journal record, or a part of a snapshot, holds any number of them, little-endian, 34 bytes each:
 *
 * <pre>
 *  0  u8   type: 1 store, 2 delete, 3 forget all offsets of the partition, 4 taken back from this offset, 5 claims
 *  1  u32  stream   5  u32  topic   9  u32  partition   13  u64  incarnation
 * 21  u8   kind: 0 consumer, 1 consumer group   22  u32  consumer
 * 26  u64  offset, 0 where the type has none
 * </pre>
 *
 * A consumer's name is in records before the one that stores its offset: see {@link ConsumerNameWords}. A record of claims is the last one, and
 * the remaining bytes are its {@link ClaimRecord}.
 *
 * @param claims only for that type
 */
public record OffsetRecord(
        Type type,
        Incarnation incarnation,
        ConsumerKey consumer,
        long offset,
        @Nullable ClaimRecord claims) {
    public static final int BYTES = 34;
    private static final ConsumerKey NOBODY = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 0);

    public OffsetRecord(Type type, Incarnation incarnation, ConsumerKey consumer, long offset) {
        this(type, incarnation, consumer, offset, null);
    }

    /** The kind of change. */
    public enum Type {
        STORE,
        DELETE,
        FORGET,
        /** Follows the record that lowers or deletes the offset. A later store or delete cancels it. */
        TAKEN_BACK,
        /** Sets a group's offset and adds to its claims, which a store or a delete ends. */
        CLAIMS
    }

    /** One incarnation of a partition. */
    public record Incarnation(PartitionRef ref, long number) {
        public static Incarnation of(PartitionSpec spec) {
            return new Incarnation(spec.ref(), spec.incarnation());
        }
    }

    public static OffsetRecord store(Incarnation incarnation, ConsumerKey consumer, long offset) {
        return new OffsetRecord(Type.STORE, incarnation, consumer, offset);
    }

    public static OffsetRecord delete(Incarnation incarnation, ConsumerKey consumer) {
        return new OffsetRecord(Type.DELETE, incarnation, consumer, 0);
    }

    /** @param offset the value before the recovery */
    public static OffsetRecord takenBack(Incarnation incarnation, ConsumerKey consumer, long offset) {
        return new OffsetRecord(Type.TAKEN_BACK, incarnation, consumer, offset);
    }

    public static OffsetRecord claims(Incarnation incarnation, ConsumerKey group, ClaimRecord claims) {
        return new OffsetRecord(Type.CLAIMS, incarnation, group, claims.offset(), claims);
    }

    public static OffsetRecord forget(Incarnation incarnation) {
        return new OffsetRecord(Type.FORGET, incarnation, NOBODY, 0);
    }

    public static byte[] encode(List<OffsetRecord> records) {
        int length = 0;
        for (OffsetRecord r : records) {
            length += (1 + r.nameWords().length) * BYTES + (r.claims == null ? 0 : r.claims.size());
        }
        ByteBuffer bytes = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        for (OffsetRecord r : records) {
            for (long word : r.nameWords()) {
                r.put(bytes, Type.DELETE, word);
            }
            r.put(bytes, r.type, r.offset);
            if (r.claims != null && r.claims.write(bytes).hasRemaining()) {
                throw new IllegalArgumentException("a record of claims must be the last one");
            }
        }
        return bytes.array();
    }

    private long[] nameWords() {
        return ConsumerNameWords.of(type == Type.STORE ? consumer.name() : null);
    }

    private void put(ByteBuffer bytes, Type as, long last) {
        byte code = switch (as) {
            case STORE -> 1;
            case DELETE -> 2;
            case FORGET -> 3;
            case TAKEN_BACK -> 4;
            case CLAIMS -> 5;
        };
        PartitionRef ref = incarnation.ref;
        bytes.put(code).putInt(ref.streamId()).putInt(ref.topicId()).putInt(ref.partitionId());
        bytes.putLong(incarnation.number);
        bytes.put((byte) (consumer.kind() == ConsumerKey.Kind.CONSUMER ? 0 : 1)).putInt(consumer.id());
        bytes.putLong(last);
    }

    /**
     * @throws IllegalArgumentException these are not offset records
     */
    public static List<OffsetRecord> decode(byte[] bytes) {
        ByteBuffer b = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        var records = new ArrayList<OffsetRecord>();
        var name = new ArrayList<Long>();
        while (b.hasRemaining()) {
            if (b.remaining() < BYTES) {
                throw new IllegalArgumentException(bytes.length + " bytes are not a multiple of " + BYTES);
            }
            Type type = switch (b.get()) {
                case 1 -> Type.STORE;
                case 2 -> Type.DELETE;
                case 3 -> Type.FORGET;
                case 4 -> Type.TAKEN_BACK;
                case 5 -> Type.CLAIMS;
                default -> throw new IllegalArgumentException("unknown type of offset record");
            };
            var incarnation = new Incarnation(new PartitionRef(b.getInt(), b.getInt(), b.getInt()), b.getLong());
            ConsumerKey.Kind kind = b.get() == 0 ? ConsumerKey.Kind.CONSUMER : ConsumerKey.Kind.CONSUMER_GROUP;
            int id = b.getInt();
            long offset = b.getLong();
            if (type == Type.DELETE && offset != 0) {
                name.add(offset);
            } else {
                var consumer = new ConsumerKey(kind, id, ConsumerNameWords.name(name));
                records.add(new OffsetRecord(
                        type, incarnation, consumer, offset, type == Type.CLAIMS ? ClaimRecord.read(b) : null));
                name.clear();
            }
        }
        return records;
    }
}
