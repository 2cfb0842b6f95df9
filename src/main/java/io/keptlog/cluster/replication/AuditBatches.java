// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.domain.Deadline;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.function.BiPredicate;
import java.util.stream.Gatherers;

/**
 * Checks and repairs several ledgers of a partition at once. A quiet partition gains a ledger with each restart, and each
 * takes some twenty round trips however small it is. The size of a batch limits the load on the bookies and on memory.
 */
final class AuditBatches {
    private static final int BATCH_BYTES = 8 << 20;
    private static final int SMALL_LEDGER_BYTES = 256 << 10;
    private static final int LEDGERS_AT_ONCE = 16;

    /** A smaller entry in flight counts as this much, because it may cost a seek. */
    private static final int ENTRY_MIN_BYTES = 8 << 10;

    /** Ledgers that share the bookies may outlast the time slice. Otherwise, it could end after their lookups each time. */
    private static final int LEDGER_MILLIS = 3_000;

    private final Map<Long, Long> bytes;
    private final NavigableMap<Long, Long> entries;

    /** @param bytes by ledger. One of unknown size runs alone, and so does the last one, which may be open */
    AuditBatches(Map<Long, Long> bytes, NavigableMap<Long, Long> entries) {
        this.bytes = bytes;
        this.entries = entries;
    }

    /** Whether even reading all of it is quick. Larger ledgers can share a batch too. */
    boolean isSmall(long ledgerId) {
        return size(ledgerId) <= SMALL_LEDGER_BYTES;
    }

    /**
     * @param due the most urgent first; none begins after the time slice
     * @param audit works on a ledger until a deadline, and returns whether its check is complete
     * @return whether all checks are complete
     */
    boolean run(List<Long> due, Deadline slice, BiPredicate<Long, Deadline> audit) {
        boolean complete = true;
        for (List<Long> batch : batches(due)) {
            if (slice.passed()) {
                return false;
            }
            complete &= batch.size() == 1
                    ? audit.test(batch.getFirst(), slice)
                    : batch.stream()
                            .gather(Gatherers.mapConcurrent(
                                    LEDGERS_AT_ONCE,
                                    id -> !slice.passed() && audit.test(id, Deadline.inMillis(LEDGER_MILLIS))))
                            .reduce(true, Boolean::logicalAnd);
        }
        return complete;
    }

    private List<List<Long>> batches(List<Long> due) {
        var batches = new ArrayList<List<Long>>();
        long room = -1;
        for (long id : due) {
            long inFlight = Math.min(entries.getOrDefault(id, 0L), LedgerRepair.ENTRIES_AT_ONCE_MAX);
            long weight = Math.max(size(id), inFlight * ENTRY_MIN_BYTES);
            if (weight > room) {
                batches.add(new ArrayList<>());
                room = BATCH_BYTES;
            }
            batches.getLast().add(id);
            room -= weight;
        }
        return batches;
    }

    private long size(long ledgerId) {
        return ledgerId < entries.lastKey() ? bytes.getOrDefault(ledgerId, Long.MAX_VALUE) : Long.MAX_VALUE;
    }
}
