// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.Iterators;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** The consumer offsets of one partition and the claims of its groups, in memory. The lock of their {@link OffsetLedger} guards them. */
final class OffsetState {
    private final Map<ConsumerKey, ConsumerOffset> offsets = new HashMap<>();
    private final Map<ConsumerKey, ClaimRecords> claims = new HashMap<>();

    final OffsetChangeFeed feed = new OffsetChangeFeed(offsets, claims);

    void restore(OffsetReplay replay) {
        offsets.putAll(replay.offsets);
        claims.putAll(replay.claims);
    }

    /** @throws KeptlogException INVALID_IDENTIFIER: the offset belongs to another name */
    @Nullable
    ConsumerOffset find(ConsumerKey consumer) {
        ConsumerOffset found = offsets.get(consumer);
        if (found != null) {
            consumer.requireOwnerOf(found.consumer());
        }
        return found;
    }

    List<ConsumerOffset> offsets() {
        return List.copyOf(offsets.values());
    }

    int size() {
        return offsets.size();
    }

    /** Returns whether the consumer has an offset or claims. */
    boolean has(ConsumerKey consumer) {
        return offsets.containsKey(consumer) || claims.containsKey(consumer);
    }

    ClaimLog.Position position(ConsumerKey group) {
        ClaimRecords records = claims.get(group);
        ConsumerOffset stored = offsets.get(group);
        return new ClaimLog.Position(
                records == null ? 0 : records.last().number(),
                stored == null ? ClaimRecord.NO_OFFSET : stored.offset());
    }

    List<ClaimRecord> records(ConsumerKey group) {
        ClaimRecords records = claims.get(group);
        return records == null ? List.of() : records.list();
    }

    /** Sets the consumer's offset, which ends the claims of a group. */
    void put(ConsumerKey consumer, ConsumerOffset offset) {
        offsets.put(consumer, offset);
        claims.remove(consumer);
        feed.replaced(consumer);
    }

    void remove(ConsumerKey consumer) {
        offsets.remove(consumer);
        claims.remove(consumer);
        feed.replaced(consumer);
    }

    void add(ConsumerKey group, ClaimRecord record) {
        OffsetEntry.applyClaims(group, record, offsets, claims);
        feed.claimed(group);
    }

    /** Returns the offset after the newest message that a consumer has committed or a group has claimed, or 0. */
    long consumedEnd() {
        return LongStream.concat(
                        offsets.values().stream().mapToLong(stored -> stored.offset() + 1),
                        claims.values().stream()
                                .mapToLong(records -> records.last().end()))
                .max()
                .orElse(0);
    }

    /** Returns the entries of a snapshot. The claims are encoded only as the iterator reaches them. */
    Iterator<byte[]> snapshot() {
        Iterator<byte[]> records = Iterators.concat(Iterators.transform(
                claims.entrySet().iterator(),
                group -> Iterators.transform(
                        group.getValue().list().iterator(), record -> OffsetEntry.claims(group.getKey(), record))));
        return Iterators.concat(
                OffsetEntry.snapshot(offsets.values()).iterator(),
                OffsetEntry.packed(Iterators.peekingIterator(records), OffsetWriter.ENTRY_MAX_BYTES));
    }

    /** Estimates the size of a snapshot. */
    long snapshotBytes() {
        return (long) offsets.size() * Long.SIZE
                + claims.values().stream()
                        .flatMap(records -> records.list().stream())
                        .mapToLong(record -> record.body().length)
                        .sum();
    }
}
