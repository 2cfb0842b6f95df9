// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.ImmutableRangeSet;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partition's confirmed entries and steps over the lost ones, as after the bookies' disks were restored from a snapshot. An entry is lost only if all
 * of its bookies answer that they don't have it; while one is down, the read fails. Nothing is deleted, so the next owner finds entries that have come back.
 * An entry that has only bad copies fails the read too, until an operator has accepted its loss. Thread-safe.
 *
 * <p>Long runs of lost entries are crossed by binary search. Each probe reads one stripe, which is as many entries as the ensemble has bookies, because each
 * bookie may have been rolled back to a different point. A few entries between two long runs in one ledger can be missed.
 *
 * <p>{@code count} is always the number of confirmed entries in the ledger.
 */
final class SurvivingEntries {
    private final EntryReader reader;

    /** By ledger. Short runs inside a ledger are not remembered, because there can be millions of them. */
    private final Map<Long, ImmutableRangeSet<Long>> lost = new ConcurrentHashMap<>();

    SurvivingEntries(EntryReader reader) {
        this.reader = reader;
    }

    /** @param to exclusive */
    void markLost(long ledgerId, long from, long to) {
        if (from < to) {
            lost.merge(ledgerId, ImmutableRangeSet.of(Range.closedOpen(from, to)), ImmutableRangeSet::union);
        }
    }

    private RangeSet<Long> lostIn(long ledgerId) {
        return lost.getOrDefault(ledgerId, ImmutableRangeSet.of());
    }

    /** The number of entries before those at the ledger's end that are known to be lost. Reads nothing. */
    long countWithoutLostEnd(long ledgerId, long count) {
        Range<Long> run = lostIn(ledgerId).rangeContaining(count - 1);
        return run == null ? count : run.lowerEndpoint();
    }

    /** As {@link #countWithoutLostEnd} for each ledger, and leaves out those with nothing left. */
    NavigableMap<Long, Long> withoutLostEnds(NavigableMap<Long, Long> counts) {
        if (lost.isEmpty()) {
            return counts;
        }
        var left = new TreeMap<>(counts);
        left.replaceAll(this::countWithoutLostEnd);
        left.values().removeIf(count -> count == 0);
        return left;
    }

    /** As {@link EntryReader#range}. If some of these entries are lost or damaged, it returns fewer, or what {@link #next} finds. */
    List<StoredFrame> range(long ledgerId, long first, long last, long count, Deadline deadline) {
        if (!lostIn(ledgerId).intersects(Range.closed(first, last))) {
            try {
                return reader.range(ledgerId, first, last, deadline);
            } catch (KeptlogException e) {
                if (!EntryReader.isDamage(e)) {
                    rethrowUnlessAbsent(e);
                } else if (first < last) {
                    return range(ledgerId, first, (first + last) >>> 1, count, deadline);
                }
            }
        }
        StoredFrame frame = next(ledgerId, first, count, deadline);
        return frame == null ? List.of() : List.of(frame);
    }

    /** The first surviving entry from this one on; null if the rest of the ledger is lost. */
    @Nullable
    StoredFrame next(long ledgerId, long entryId, long count, Deadline deadline) {
        long from = entryId;
        StoredFrame frame;
        do {
            Range<Long> known = lostIn(ledgerId).rangeContaining(from);
            from = known == null ? from : known.upperEndpoint();
            if (from >= count) {
                return null;
            }
            frame = read(ledgerId, from, deadline);
            if (frame != null) {
                return frame;
            }
        } while (lostIn(ledgerId).contains(from));
        Search search = new Search(ledgerId, count, deadline);
        frame = search.probe(from);
        if (frame == null) {
            frame = search.afterLostStripe(from);
            markLost(ledgerId, from, frame == null ? count : frame.position().entryId());
        }
        return frame;
    }

    /** As {@link #next}, for a search: it also steps over damaged entries, and may miss some intact ones among them. */
    @Nullable
    StoredFrame nextIntact(long ledgerId, long entryId, long count, Deadline deadline) {
        for (long skipped = 0; ; skipped = 2 * skipped + 1) {
            try {
                return next(ledgerId, entryId + skipped, count, deadline);
            } catch (KeptlogException e) {
                if (!EntryReader.hasNoGoodCopyNow(e)) {
                    throw e;
                }
            }
        }
    }

    /** The last surviving entry of a ledger; null if all are lost. */
    @Nullable
    StoredFrame last(long ledgerId, long count, Deadline deadline) {
        long left;
        StoredFrame frame;
        do {
            left = countWithoutLostEnd(ledgerId, count);
            if (left == 0) {
                return null;
            }
            frame = read(ledgerId, left - 1, deadline);
        } while (frame == null && lostIn(ledgerId).contains(left - 1));
        if (frame == null) {
            frame = new Search(ledgerId, left, deadline).last();
            markLost(ledgerId, frame == null ? 0 : frame.position().entryId() + 1, count);
        }
        return frame;
    }

    private @Nullable StoredFrame read(long ledgerId, long entryId, Deadline deadline) {
        try {
            return lostIn(ledgerId).contains(entryId) ? null : reader.one(ledgerId, entryId, deadline);
        } catch (KeptlogException e) {
            if (EntryReader.isDamage(e)) {
                AcceptedLosses.Run run = reader.acceptedLoss(ledgerId, entryId).orElseThrow(() -> e);
                markLost(ledgerId, run.firstEntry(), run.lastEntry() + 1);
            } else {
                rethrowUnlessAbsent(e);
            }
            return null;
        }
    }

    private static void rethrowUnlessAbsent(KeptlogException e) {
        Throwable wait = e.getCause();
        if (wait == null || !LedgerClient.isAbsentFromBookies(wait.getCause())) {
            throw e;
        }
    }

    private final class Search {
        private final long ledgerId;
        private final long count;
        private final Deadline deadline;
        private final int stripe;

        Search(long ledgerId, long count, Deadline deadline) {
            this.ledgerId = ledgerId;
            this.count = count;
            this.deadline = deadline;
            // A cached handle may not know of an ensemble change yet, and may have asked the wrong bookies.
            this.stripe = reader.reopen(ledgerId, count, deadline).ensembleSize();
        }

        /** The first surviving entry in the stripe that begins here. */
        @Nullable
        StoredFrame probe(long from) {
            StoredFrame frame = null;
            for (long id = from; frame == null && id < Math.min(count, from + stripe); id++) {
                frame = read(ledgerId, id, deadline);
            }
            return frame;
        }

        @Nullable
        StoredFrame afterLostStripe(long from) {
            long lostAt = from;
            for (long step = stripe; lostAt + stripe < count; step *= 2) {
                long at = Math.min(lostAt + step, count - stripe);
                StoredFrame frame = probe(at);
                if (frame != null) {
                    return bisect(lostAt, at, frame);
                }
                lostAt = at;
            }
            return null;
        }

        @Nullable
        StoredFrame last() {
            StoredFrame frame = probe(Math.max(0, count - stripe));
            frame = frame == null ? probe(0) : frame;
            return frame == null ? null : bisect(count, frame.position().entryId(), frame);
        }

        /** Narrows a lost stripe and a surviving one down until they are neighbours, and returns what the surviving one has. */
        private StoredFrame bisect(long lostStripe, long survivingStripe, StoredFrame survivor) {
            long lostAt = lostStripe;
            long survivesAt = survivingStripe;
            StoredFrame found = survivor;
            while (Math.abs(lostAt - survivesAt) > 1) {
                long middle = (lostAt + survivesAt) >>> 1;
                StoredFrame frame = probe(middle);
                if (frame == null) {
                    lostAt = middle;
                } else {
                    survivesAt = middle;
                    found = frame;
                }
            }
            return found;
        }
    }
}
