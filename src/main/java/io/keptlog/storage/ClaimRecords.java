// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import java.util.ArrayDeque;
import java.util.List;

/** The records of one {@link ClaimLog} that are still needed, in memory. Never empty. Thread-safe. */
public final class ClaimRecords {
    private final ArrayDeque<ClaimRecord> records = new ArrayDeque<>();

    public ClaimRecords(ClaimRecord first) {
        records.add(first);
    }

    /**
     * Adds a record unless it is here already: a journal's snapshot may contain records that are then replayed over it.
     *
     * @return whether it was added
     */
    public synchronized boolean add(ClaimRecord record) {
        if (record.number() != record.keepFrom() && record.number() <= last().number()) {
            return false;
        }
        if (record.number() == record.keepFrom()) {
            records.clear();
        }
        records.add(record);
        while (records.size() > 1 && records.getFirst().number() < record.keepFrom()) {
            records.removeFirst();
        }
        return true;
    }

    public synchronized ClaimRecord last() {
        return records.getLast();
    }

    public synchronized List<ClaimRecord> list() {
        return List.copyOf(records);
    }
}
