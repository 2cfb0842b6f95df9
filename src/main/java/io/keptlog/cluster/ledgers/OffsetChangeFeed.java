// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.ArchivedCluster.OffsetChange;
import io.keptlog.storage.ArchivedCluster.OffsetChanges;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Collects the changes to an {@link OffsetLedger} for the archive. Each response has a token, the mark. If the next request does not have that mark, a
 * response was lost, and the whole state is sent again. Guarded by the ledger's lock.
 */
final class OffsetChangeFeed {
    /** Besides the consumers that exist, so many deleted ones are remembered for a reader that may never come back. */
    private static final int DELETED_MAX = 1_000;

    /** A change takes about so much of an answer, besides a name or claims. */
    private static final int CHANGE_BYTES = 100;

    private final Map<ConsumerKey, ConsumerOffset> offsets;
    private final Map<ConsumerKey, ClaimRecords> claims;
    private final Set<ConsumerKey> changed = new LinkedHashSet<>();

    /** The number of the last record that the reader has of each group. */
    private final Map<ConsumerKey, Long> sent = new HashMap<>();

    /** 0 while there is no reader. */
    private long mark;

    OffsetChangeFeed(Map<ConsumerKey, ConsumerOffset> offsets, Map<ConsumerKey, ClaimRecords> claims) {
        this.offsets = offsets;
        this.claims = claims;
    }

    /** Its offset was stored or deleted, which ends its claims. */
    void replaced(ConsumerKey consumer) {
        sent.remove(consumer);
        claimed(consumer);
    }

    void claimed(ConsumerKey group) {
        if (mark != 0 && changed.add(group) && changed.size() > offsets.size() + claims.size() + DELETED_MAX) {
            mark = 0;
            changed.clear();
        }
    }

    /** The mark for which {@link #take} has nothing; 0 if there is none. */
    long currentMark() {
        return changed.isEmpty() ? mark : 0;
    }

    /** @param room the bytes that the answer has left; is lowered. The last change may exceed it */
    OffsetChanges take(PartitionRef ref, long known, AtomicLong room) {
        boolean fromStart = mark == 0 || known != mark;
        if (fromStart) {
            sent.clear();
            changed.clear();
            changed.addAll(offsets.keySet());
            changed.addAll(claims.keySet());
        }
        List<OffsetChange> changes = new ArrayList<>();
        for (Iterator<ConsumerKey> next = changed.iterator(); next.hasNext() && add(next.next(), changes, room); ) {
            next.remove();
        }
        if (fromStart || !changes.isEmpty()) {
            mark = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        }
        return new OffsetChanges(ref, mark, fromStart, changed.isEmpty(), changes);
    }

    /** @return false if there was no room for all of it */
    private boolean add(ConsumerKey consumer, List<OffsetChange> changes, AtomicLong room) {
        if (room.get() <= 0) {
            return false;
        }
        ClaimRecords records = claims.get(consumer);
        if (records == null) {
            ConsumerOffset stored = offsets.get(consumer);
            ConsumerKey named = stored == null ? consumer : stored.consumer();
            changes.add(new OffsetChange(named, stored == null ? null : stored.offset(), null));
            room.addAndGet(
                    -CHANGE_BYTES - (named.name() == null ? 0 : named.name().length()));
            return true;
        }
        if (sent.putIfAbsent(consumer, 0L) == null) {
            // The reader may have earlier claims, whose numbers were higher.
            changes.add(new OffsetChange(consumer, null, null));
        }
        for (ClaimRecord record : records.list()) {
            if (record.number() > sent.getOrDefault(consumer, 0L)) {
                if (room.get() <= 0) {
                    return false;
                }
                changes.add(new OffsetChange(consumer, null, record));
                sent.put(consumer, record.number());
                room.addAndGet(-CHANGE_BYTES - record.size());
            }
        }
        return true;
    }
}
