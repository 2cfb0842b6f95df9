// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.NavigableMap;
import org.apache.bookkeeper.mledger.proto.ManagedLedgerInfo.LedgerInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a partition's list of ledgers, which is one value in ZooKeeper, small enough to be written and read. It does so by refusing appends: the managed ledger
 * drops empty ledgers from the list, so without appends the list does not grow, and the partition can still be opened, read and trimmed. Thread-safe.
 */
final class LedgerListLimit {
    private static final Logger LOG = LoggerFactory.getLogger(LedgerListLimit.class);
    /** The tag and the length before each ledger in the list. */
    private static final int PREFIX_BYTES = 2;
    /** Four numbers of at most ten bytes, each with its tag. */
    private static final int LEDGER_MAX_BYTES = PREFIX_BYTES + 4 * 11;

    private final String name;
    private final NavigableMap<Long, LedgerInfo> ledgers;
    private final int maxBytes;
    private volatile Verdict last = new Verdict(0, -1, false);

    /** Valid until the list changes. */
    private record Verdict(int count, long newest, boolean full) {}

    /**
     * @param ledgers the managed ledger's own list, which it keeps changing
     */
    LedgerListLimit(String name, NavigableMap<Long, LedgerInfo> ledgers, int maxBytes) {
        this.name = name;
        this.ledgers = ledgers;
        this.maxBytes = maxBytes;
    }

    /**
     * @throws KeptlogException NO_SPACE: the list is full
     */
    void requireRoom() {
        int count = ledgers.size();
        if (count > maxBytes / LEDGER_MAX_BYTES && isFull(count)) {
            throw new KeptlogException(
                    ErrorCode.NO_SPACE,
                    "The partition has " + count + " ledgers, and ZooKeeper cannot list more. Nothing was stored."
                            + " Delete old messages, or write to a topic with a larger segment_size.");
        }
    }

    private boolean isFull(int count) {
        long newest = ledgers.lastKey();
        Verdict verdict = last;
        if (verdict.count() != count || verdict.newest() != newest) {
            long bytes = ledgers.values().stream()
                    .mapToLong(ledger -> PREFIX_BYTES + ledger.getSerializedSize())
                    .sum();
            if (bytes > maxBytes && !verdict.full()) {
                LOG.warn(
                        "A partition refuses writes until some of its ledgers are deleted: name={} ledgers={}",
                        name,
                        count);
            }
            verdict = new Verdict(count, newest, bytes > maxBytes);
            last = verdict;
        }
        return verdict.full();
    }
}
