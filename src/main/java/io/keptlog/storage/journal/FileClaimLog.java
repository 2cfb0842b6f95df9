// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.journal.OffsetRecord.Incarnation;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/** A group's claims in the journal of the consumer offsets. */
record FileClaimLog(Journal journal, OffsetTable table, Incarnation partition, ConsumerKey group) implements ClaimLog {
    @Override
    public Position position() {
        ClaimRecords records = table.claims(partition).get(group);
        ConsumerOffset stored = table.get(partition, group);
        return new Position(
                records == null ? 0 : records.last().number(),
                stored == null ? ClaimRecord.NO_OFFSET : stored.offset());
    }

    @Override
    public Replay replay() {
        journal.lockOrRefuse();
        try {
            ClaimRecords records = table.claims(partition).get(group);
            return new Replay(position(), records == null ? List.of() : records.list(), journal.end());
        } finally {
            journal.lock.unlock();
        }
    }

    @Override
    public OptionalLong append(Position after, List<ClaimRecord> records, Deadline deadline) {
        var changes = new ArrayList<OffsetRecord>(records.size());
        var encoded = new ArrayList<byte[]>(records.size());
        long bytes = 0;
        for (ClaimRecord record : records) {
            changes.add(OffsetRecord.claims(partition, group, record));
            encoded.add(OffsetRecord.encode(List.of(changes.getLast())));
            bytes += encoded.getLast().length;
        }
        journal.lockToAppend(bytes, deadline);
        try {
            if (!position().equals(after)) {
                return OptionalLong.empty();
            }
            if (after.number() == 0) {
                table.requireRoom(partition, group);
            }
            return OptionalLong.of(journal.append(encoded, () -> changes.forEach(table::apply)));
        } finally {
            journal.lock.unlock();
        }
    }

    @Override
    public SyncTarget syncTarget() {
        return journal;
    }
}
