// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.JournalCopy;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ArchivedCluster.OffsetChange;
import io.keptlog.storage.ArchivedCluster.OffsetChanges;
import io.keptlog.storage.ArchivedCluster.OffsetsKnown;
import io.keptlog.storage.journal.JournalChanges;
import io.keptlog.storage.journal.OffsetRecord;
import io.keptlog.storage.journal.OffsetRecord.Incarnation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Converts a cluster's consumer offsets and claims into the journal format of a single node, which is what the archive stores. It appends changes, and
 * starts again from a snapshot when they are larger than the state. For one thread.
 */
final class ClusterOffsetJournal {
    private static final int SMALL_BYTES = 64 << 10;

    /** The overhead of a block, in memory and in a commit. */
    private static final int BLOCK_BYTES = 64;

    private final Map<PartitionRef, Known> partitions = new HashMap<>();
    private JournalCopy copy = JournalCopy.EMPTY;
    private long bytes;

    /** The size when the copy had first caught up; −1 before. */
    private long stateBytes = -1;

    /** @param hasRecords whether the copy has any of this partition */
    private record Known(Incarnation incarnation, long mark, boolean hasRecords) {}

    /** Call first for each moment. Forgets all other partitions. */
    void begin(List<PartitionSpec> specs) {
        if (stateBytes >= 0 && bytes - stateBytes > Math.max(SMALL_BYTES, stateBytes)) {
            partitions.values().removeIf(Known::hasRecords);
            copy = JournalCopy.EMPTY;
            bytes = 0;
            stateBytes = -1;
        }
        Set<Incarnation> wanted = specs.stream().map(Incarnation::of).collect(Collectors.toSet());
        add(partitions.values().stream()
                .filter(known -> known.hasRecords && !wanted.contains(known.incarnation))
                .map(known -> OffsetRecord.forget(known.incarnation))
                .toList());
        partitions.values().removeIf(known -> !wanted.contains(known.incarnation));
        wanted.forEach(one -> partitions.putIfAbsent(one.ref(), new Known(one, 0, false)));
    }

    /** Call when no owner that answers has more to tell. */
    void caughtUp() {
        stateBytes = stateBytes < 0 ? bytes : stateBytes;
    }

    OffsetsKnown known(PartitionSpec spec) {
        return new OffsetsKnown(
                spec.ref(), spec.incarnation(), Objects.requireNonNull(partitions.get(spec.ref())).mark);
    }

    /** @param answers at most one for each partition */
    void apply(List<OffsetChanges> answers) {
        List<OffsetRecord> records = new ArrayList<>();
        Map<PartitionRef, Known> after = new HashMap<>();
        for (OffsetChanges answer : answers) {
            Known before = Objects.requireNonNull(partitions.get(answer.ref()));
            if (answer.fromStart() && before.hasRecords) {
                records.add(OffsetRecord.forget(before.incarnation));
            }
            answer.changes().forEach(change -> records.add(record(before.incarnation, change)));
            after.put(
                    answer.ref(),
                    new Known(
                            before.incarnation,
                            answer.mark(),
                            before.hasRecords || !answer.changes().isEmpty()));
        }
        add(records);
        partitions.putAll(after);
    }

    private static OffsetRecord record(Incarnation incarnation, OffsetChange change) {
        if (change.claims() != null) {
            return OffsetRecord.claims(incarnation, change.consumer(), change.claims());
        }
        return change.offset() == null
                ? OffsetRecord.delete(incarnation, change.consumer())
                : OffsetRecord.store(incarnation, change.consumer(), change.offset());
    }

    private void add(List<OffsetRecord> records) {
        JournalCopy change = JournalCopy.of(new JournalChanges(
                null,
                records.stream()
                        .map(record -> OffsetRecord.encode(List.of(record)))
                        .toList()));
        copy = copy.plus(change);
        bytes += change.records().stream()
                .mapToLong(block -> BLOCK_BYTES + block.length)
                .sum();
    }

    JournalCopy copy() {
        return copy;
    }
}
