// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.AbstractIterator;
import com.google.common.collect.Iterables;
import com.google.common.collect.PeekingIterator;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.ConsumerNameWords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An entry of an {@link OffsetLedger}, little-endian: records that are applied one after the other.
 *
 * <pre>
 *  0  u8   1 store, 2 delete, 3 delete all (the first record of a snapshot), 4 claims
 *  1  u8   0 consumer, 1 consumer group
 *  2  u32  ID of the consumer or group
 *  6  u64  offset (0 for 2 and 3)
 * </pre>
 *
 * A consumer's name is in records before the one that stores its offset: see {@link ConsumerNameWords}. A record of claims is alone in its entry, and
 * followed by its {@link ClaimRecord}; a store or a delete ends the claims of its group. There is no checksum, because BookKeeper has its own for every entry.
 *
 * <p>An entry that begins with the byte 5 holds several such entries, each after its length as a u32.
 */
final class OffsetEntry {
    private static final int LENGTH_BYTES = 14;
    /** With the longest names, so many offsets take 4.6 MB, which fits into an entry. */
    private static final int SNAPSHOT_OFFSETS_PER_ENTRY = 10_000;

    private static final byte STORE = 1;
    private static final byte DELETE = 2;
    private static final byte CLEAR = 3;
    private static final byte CLAIMS = 4;
    private static final byte SHARED = 5;
    private static final ConsumerKey NOBODY = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 0);

    private OffsetEntry() {}

    static byte[] store(ConsumerKey consumer, long offset) {
        var entry = new byte[records(consumer) * LENGTH_BYTES];
        putStore(littleEndian(entry), consumer, offset);
        return entry;
    }

    static byte[] delete(ConsumerKey consumer) {
        var entry = new byte[LENGTH_BYTES];
        put(littleEndian(entry), DELETE, consumer, 0);
        return entry;
    }

    /** One entry or more. */
    static List<byte[]> snapshot(Collection<ConsumerOffset> offsets) {
        var entries = new ArrayList<byte[]>();
        for (List<ConsumerOffset> part : Iterables.partition(offsets, SNAPSHOT_OFFSETS_PER_ENTRY)) {
            entries.add(snapshotPart(part, entries.isEmpty()));
        }
        return entries.isEmpty() ? List.of(snapshotPart(List.of(), true)) : entries;
    }

    private static byte[] snapshotPart(List<ConsumerOffset> offsets, boolean first) {
        int records = (first ? 1 : 0)
                + offsets.stream().mapToInt(o -> records(o.consumer())).sum();
        var entry = new byte[records * LENGTH_BYTES];
        ByteBuffer bytes = littleEndian(entry);
        if (first) {
            put(bytes, CLEAR, NOBODY, 0);
        }
        offsets.forEach(o -> putStore(bytes, o.consumer(), o.offset()));
        return entry;
    }

    static byte[] claims(ConsumerKey group, ClaimRecord record) {
        ByteBuffer bytes = littleEndian(new byte[LENGTH_BYTES + record.size()]);
        put(bytes, CLAIMS, group, record.offset());
        return record.write(bytes).array();
    }

    static byte[] shared(List<byte[]> entries) {
        if (entries.size() == 1) {
            return entries.getFirst();
        }
        int length = 1;
        for (byte[] entry : entries) {
            length += Integer.BYTES + entry.length;
        }
        var all = new byte[length];
        ByteBuffer bytes = littleEndian(all).put(SHARED);
        entries.forEach(entry -> bytes.putInt(entry.length).put(entry));
        return all;
    }

    /** Joins the records to shared entries, which exceed the size only if a single record does. */
    static Iterator<byte[]> packed(PeekingIterator<byte[]> records, int maxBytes) {
        return new AbstractIterator<>() {
            @Override
            protected byte @Nullable [] computeNext() {
                var joined = new ArrayList<byte[]>();
                long bytes = 0;
                while (records.hasNext()) {
                    bytes += Objects.requireNonNull(records.peek()).length;
                    if (bytes > maxBytes && !joined.isEmpty()) {
                        break;
                    }
                    joined.add(records.next());
                }
                return joined.isEmpty() ? endOfData() : shared(joined);
            }
        };
    }

    static void applyClaims(
            ConsumerKey group,
            ClaimRecord record,
            Map<ConsumerKey, ConsumerOffset> offsets,
            Map<ConsumerKey, ClaimRecords> claims) {
        ClaimRecords before = claims.get(group);
        if (before == null) {
            claims.put(group, new ClaimRecords(record));
        } else {
            before.add(record);
        }
        if (record.offset() == ClaimRecord.NO_OFFSET) {
            offsets.remove(group);
        } else {
            offsets.put(group, new ConsumerOffset(group, record.offset()));
        }
    }

    private static ByteBuffer littleEndian(byte[] entry) {
        return ByteBuffer.wrap(entry).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static int records(ConsumerKey consumer) {
        return 1 + ConsumerNameWords.of(consumer.name()).length;
    }

    private static void putStore(ByteBuffer bytes, ConsumerKey consumer, long offset) {
        for (long word : ConsumerNameWords.of(consumer.name())) {
            put(bytes, DELETE, consumer, word);
        }
        put(bytes, STORE, consumer, offset);
    }

    private static void put(ByteBuffer bytes, byte type, ConsumerKey consumer, long offset) {
        bytes.put(type)
                .put((byte) (consumer.kind() == ConsumerKey.Kind.CONSUMER ? 0 : 1))
                .putInt(consumer.id())
                .putLong(offset);
    }

    /**
     * @throws IllegalStateException this is not an entry of an offset ledger
     */
    static void apply(byte[] entry, Map<ConsumerKey, ConsumerOffset> offsets, Map<ConsumerKey, ClaimRecords> claims) {
        ByteBuffer bytes = ByteBuffer.wrap(entry).order(ByteOrder.LITTLE_ENDIAN);
        if (entry.length > LENGTH_BYTES && entry[0] == SHARED) {
            bytes.position(1);
            while (bytes.hasRemaining()) {
                var part = new byte[bytes.getInt()];
                bytes.get(part);
                apply(part, offsets, claims);
            }
            return;
        }
        if (entry.length > LENGTH_BYTES && entry[0] == CLAIMS) {
            var group = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, bytes.getInt(2));
            applyClaims(group, ClaimRecord.read(bytes.position(LENGTH_BYTES)), offsets, claims);
            return;
        }
        if (entry.length % LENGTH_BYTES != 0) {
            throw new IllegalStateException("an entry of consumer offsets has " + entry.length + " bytes");
        }
        var name = new ArrayList<Long>();
        while (bytes.hasRemaining()) {
            byte type = bytes.get();
            var kind = bytes.get() == 0 ? ConsumerKey.Kind.CONSUMER : ConsumerKey.Kind.CONSUMER_GROUP;
            int id = bytes.getInt();
            long offset = bytes.getLong();
            if (type == DELETE && offset != 0) {
                name.add(offset);
                continue;
            }
            var consumer = new ConsumerKey(kind, id, ConsumerNameWords.name(name));
            name.clear();
            claims.remove(consumer);
            switch (type) {
                case STORE ->
                    offsets.merge(
                            consumer, new ConsumerOffset(consumer, offset), (before, now) -> now.replacing(before));
                case DELETE -> offsets.remove(consumer);
                case CLEAR -> offsets.clear();
                default -> throw new IllegalStateException("a record of consumer offsets has type " + type);
            }
        }
    }
}
