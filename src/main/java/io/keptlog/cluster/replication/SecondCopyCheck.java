// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ClusterView.SecondCopy;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether one partition has two copies of its messages, after it got a new owner or a bookie has left or started. The audit can take hours.
 * This asks the bookies of nodes for their lists of entries. Of separate bookies, it reads only the first entry of each ledger and the last ones of each ensemble, because those are missing on an empty or an older disk, and a repair writes them last. For one thread, but several may call {@link #doubt} while it waits for them.
 */
final class SecondCopyCheck {
    /** Ledger → its entries when the doubt arose. Later entries were confirmed by the present bookies. */
    private final Map<Long, Long> doubtful = new TreeMap<>();

    private boolean lacking;

    /** @param entries the number of confirmed entries, by ledger */
    synchronized void doubt(Map<Long, Long> entries) {
        entries.forEach((ledger, count) -> {
            if (count > 0) {
                doubtful.putIfAbsent(ledger, count);
            }
        });
    }

    /**
     * Goes on until the first ledger that lacks a copy, so it is cheap to repeat.
     *
     * @param ledgers those that retention has not deleted, and that the audit has not found complete
     * @param list returns null if the bookies give no lists
     * @param read reads all copies from an entry to the ledger's end
     * @param endsSuffice says of a ledger without lists, which may have holes, whether it can count as checked
     */
    void run(
            Set<Long> ledgers,
            LongFunction<LedgerReplication> lookUp,
            Function<LedgerReplication, @Nullable ListedCopies> list,
            BiFunction<LedgerReplication, Long, DepthReport> read,
            LongPredicate endsSuffice,
            Deadline slice) {
        doubtful.keySet().retainAll(ledgers);
        lacking = false;
        var rest = doubtful.entrySet().iterator();
        while (rest.hasNext() && !lacking && !slice.passed()) {
            Map.Entry<Long, Long> next = rest.next();
            LedgerReplication ledger = lookUp.apply(next.getKey());
            ListedCopies listed = list.apply(ledger);
            lacking = listed == null ? !hasItsEnds(ledger, next.getValue(), read) : hasHole(ledger, listed, read);
            if (!lacking && (listed != null || !mayHaveHoles(ledger) || endsSuffice.test(ledger.ledgerId()))) {
                rest.remove();
            }
        }
    }

    /** Whether it can go on without one of an entry's bookies. */
    private static boolean mayHaveHoles(LedgerReplication ledger) {
        QuorumPolicy policy = ledger.policy();
        return policy != null && policy.ackQuorum() < policy.writeQuorum();
    }

    private static boolean hasHole(
            LedgerReplication ledger, ListedCopies listed, BiFunction<LedgerReplication, Long, DepthReport> read) {
        for (long id = listed.firstWithoutSecondCopy(0);
                id < ledger.entries();
                id = listed.firstWithoutSecondCopy(id + 1)) {
            if (read.apply(upTo(ledger, id + 1), id).ranges().stream().anyMatch(SecondCopyCheck::lacksCopy)) {
                return true;
            }
        }
        return false;
    }

    /** As a closed ledger, because a check leaves out the young entries of an open one. */
    static LedgerReplication upTo(LedgerReplication ledger, long end) {
        return new LedgerReplication(ledger.ledgerId(), ledger.policy(), end, false, ledger.ensembles());
    }

    private static boolean hasItsEnds(
            LedgerReplication ledger, long entriesThen, BiFunction<LedgerReplication, Long, DepthReport> read) {
        QuorumPolicy policy = ledger.policy();
        return policy == null
                || Stream.concat(ledger.ensembles().keySet().stream(), Stream.of(1L, entriesThen, ledger.entries()))
                        .filter(end -> end > 0 && end <= ledger.entries())
                        .distinct()
                        .map(end -> read.apply(upTo(ledger, end), Math.max(0, end - policy.ensembleSize())))
                        .allMatch(report -> report.next() == null
                                && report.ranges().stream().noneMatch(SecondCopyCheck::lacksCopy));
    }

    /** Lost messages have their recovery report, and no further loss can harm them. */
    static boolean lacksCopy(DepthRange range) {
        return range.present() < 2 && range.depth() != DepthRange.Depth.LOST;
    }

    /** @param audited what the audit misses; its news of absent bookies is older than this check's */
    SecondCopy result(List<DepthRange> audited) {
        if (lacking || audited.stream().anyMatch(range -> lacksCopy(range) && range.unreachable() == 0)) {
            return SecondCopy.MISSING;
        }
        return doubtful.isEmpty() ? SecondCopy.PRESENT : SecondCopy.UNCHECKED;
    }
}
