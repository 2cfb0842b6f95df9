// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.BookieCopies;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.DepthReport.DepthRange;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The entries of one ledger that its live bookies say they have. That finds a hole anywhere without reading the ledger, but
 * no damage, which is left to the {@link Scrub}. A list can omit an entry, so nothing is missing until a read has confirmed it.
 */
final class ListedCopies {
    private static final Logger LOG = LoggerFactory.getLogger(ListedCopies.class);
    /** A shorter run is cheaper to read together with the following ones. */
    private static final int RUN_MIN_ENTRIES = 4;
    /** A repair asks for the rest of a run after each of its steps. */
    private static final int RUN_MAX_ENTRIES = 50_000;

    private final LedgerReplication ledger;
    private final Map<String, LongPredicate> lists;

    ListedCopies(LedgerReplication ledger, Map<String, LongPredicate> lists) {
        this.ledger = ledger;
        this.lists = lists;
    }

    /** Null if a live bookie gives no list. */
    static @Nullable ListedCopies ask(
            BookieCopies copies, LedgerReplication ledger, Set<String> live, Deadline deadline) {
        var asked = new HashMap<String, CompletableFuture<LongPredicate>>();
        ledger.ensembles().values().stream()
                .flatMap(List::stream)
                .filter(live::contains)
                .forEach(bookie -> asked.computeIfAbsent(bookie, b -> copies.list(b, ledger.ledgerId())));
        var lists = new HashMap<String, LongPredicate>();
        try {
            for (Map.Entry<String, CompletableFuture<LongPredicate>> one : asked.entrySet()) {
                lists.put(one.getKey(), deadline.get(one.getValue()));
            }
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug(
                    "the entries of ledger {} are read, because they cannot be listed: {}",
                    ledger.ledgerId(),
                    e.toString());
            return null;
        }
        return ledger.policy() == null ? null : new ListedCopies(ledger, lists);
    }

    private record Counts(int present, int absent, int unreachable) {
        static Counts of(DepthRange range) {
            return new Counts(range.present(), range.absent(), range.unreachable());
        }
    }

    /** @param lacking gets the bookies without a copy */
    private Counts count(long entryId, Map<String, CopyState> lacking) {
        int present = 0;
        int absent = 0;
        List<String> bookies = ledger.bookiesOf(entryId);
        for (String bookie : bookies) {
            LongPredicate list = lists.get(bookie);
            if (list == null) {
                lacking.put(bookie, CopyState.UNREACHABLE);
            } else if (list.test(entryId)) {
                present++;
            } else {
                lacking.put(bookie, CopyState.ABSENT);
                absent++;
            }
        }
        return new Counts(present, absent, bookies.size() - present - absent);
    }

    /** The live bookies of an entry that list it, or that don't. */
    List<String> bookies(long entryId, boolean withIt) {
        return ledger.bookiesOf(entryId).stream()
                .filter(bookie -> lists.containsKey(bookie) && lists.get(bookie).test(entryId) == withIt)
                .toList();
    }

    /** Live bookie → the number of its entries that only other bookies list. */
    Map<String, Long> holes() {
        var holes = new HashMap<String, Long>();
        var lacking = new HashMap<String, CopyState>();
        for (long entryId = 0; entryId < ledger.entries(); entryId++) {
            lacking.clear();
            if (count(entryId, lacking).present() > 0) {
                lacking.keySet().stream()
                        .filter(lists::containsKey)
                        .forEach(bookie -> holes.merge(bookie, 1L, Long::sum));
            }
        }
        return holes;
    }

    /** The first entry from this one on that has fewer than two copies and is not lost; the number of entries if there is none. */
    long firstWithoutSecondCopy(long from) {
        var ignored = new HashMap<String, CopyState>();
        for (long entryId = from; entryId < ledger.entries(); entryId++) {
            Counts counts = count(entryId, ignored);
            if (counts.present() < 2 && counts.present() + counts.unreachable() > 0) {
                return entryId;
            }
        }
        return ledger.entries();
    }

    /**
     * A run of entries in one state that begins here. Only its ends are read, for their offsets.
     *
     * @param end exclusive
     * @param readOne reads all copies of an entry, however young it is
     * @param isSettled whether an entry of the open ledger has had the time to reach all its bookies
     * @return null if the entries must be read instead
     */
    @Nullable
    DepthReport run(long from, long end, LongFunction<DepthReport> readOne, LongPredicate isSettled) {
        var lacking = new TreeMap<String, CopyState>();
        Counts counts = count(from, lacking);
        long last = from;
        for (var next = new HashMap<String, CopyState>();
                last + 1 < Math.min(end, from + RUN_MAX_ENTRIES)
                        && count(last + 1, next).equals(counts);
                last++) {
            lacking.putAll(next);
        }
        if (last - from + 1 < RUN_MIN_ENTRIES
                || counts.present() == 0
                || (ledger.open() && counts.absent() > 0 && !isSettled.test(last))) {
            return null;
        }
        DepthRange first = confirmed(readOne.apply(from), counts);
        DepthRange newest = first == null ? null : confirmed(readOne.apply(last), counts);
        if (first == null || newest == null) {
            return null;
        }
        var range = new DepthRange(
                first.fromOffset(),
                newest.toOffset(),
                ledger.ledgerId(),
                from,
                last,
                first.policy(),
                ledger.open(),
                counts.present(),
                counts.absent(),
                counts.unreachable(),
                0,
                Collections.unmodifiableMap(lacking));
        return new DepthReport(last - from + 1, List.of(range), null);
    }

    private static @Nullable DepthRange confirmed(DepthReport read, Counts listed) {
        return read.ranges().stream()
                .filter(range -> Counts.of(range).equals(listed))
                .findAny()
                .orElse(null);
    }
}
