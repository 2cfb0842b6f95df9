// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClusterWriter.Positions;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.journal.OffsetRecord.Incarnation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The consumer offsets and claims that the records of a journal lead to, for a store that has no such journal. Thread-safe. */
public final class ArchivedOffsets {
    private final OffsetTable table = new OffsetTable(Long.MAX_VALUE, ConsumerLimit.DEFAULT);

    /** @throws IllegalArgumentException these are not records of offsets */
    public ArchivedOffsets(JournalChanges journal) {
        Objects.requireNonNullElse(journal.snapshot(), List.<byte[]>of()).forEach(this::apply);
        journal.records().forEach(this::apply);
    }

    private void apply(byte[] records) {
        OffsetRecord.decode(records).forEach(table::apply);
    }

    /** Those beyond the log's end are taken back to it, as {@link FileOffsetStore#clamp} does. */
    public Positions of(PartitionSpec partition, long firstOffset, long endOffset) {
        Incarnation incarnation = Incarnation.of(partition);
        Map<ConsumerKey, List<ClaimRecord>> claims = new HashMap<>();
        table.claims(incarnation).forEach((group, stored) -> {
            List<ClaimRecord> records = new ArrayList<>(stored.list());
            if (stored.last().end() > endOffset) {
                records.add(stored.last().cutAt(endOffset));
            }
            claims.put(group, records);
        });
        List<ConsumerOffset> offsets = table.list(incarnation).stream()
                .filter(one -> !claims.containsKey(one.consumer()))
                .filter(one ->
                        one.offset() < endOffset || FileOffsetStore.keepsOffset(one.consumer(), firstOffset, endOffset))
                .map(one -> new ConsumerOffset(one.consumer(), Math.min(one.offset(), endOffset - 1)))
                .toList();
        return new Positions(offsets, claims);
    }
}
