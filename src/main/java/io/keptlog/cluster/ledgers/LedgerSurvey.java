// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.ledgers.BookieCopies.Entry;
import io.keptlog.cluster.ledgers.BookieCopies.Header;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.apache.bookkeeper.client.BKException;
import org.jspecify.annotations.Nullable;

/**
 * Asks bookies what they have of one ledger, and waits for each that can be reached. A bookie that fails is not asked
 * again. For one thread.
 *
 * <p>What a bookie calls its last entry is only a lower bound: while an entry that a repair has written is in its
 * memory table, it names that one. So only the answer to a read shows that a bookie lacks an entry.
 */
final class LedgerSurvey {
    /** The wait for a bookie that has lost its session or has just timed out. A full time-out would delay every failover. */
    private static final int SUSPECT_MILLIS = 250;

    private final Bookies bookies;
    private final BookieCopies copies;
    private final long ledgerId;
    private final Deadline deadline;
    private final Map<String, Header> lastEntries = new HashMap<>();
    private final Set<String> silent = new TreeSet<>();
    private final Set<String> corrupt = new HashSet<>();
    /** The entries that each bookie was asked for in vain. */
    private final SetMultimap<String, Long> lacking = HashMultimap.create();

    /** The bookies with a bad copy, by entry. */
    private final SetMultimap<Long, String> bad = HashMultimap.create();

    LedgerSurvey(LedgerClient client, long ledgerId, Deadline deadline) {
        this.bookies = client.bookies();
        this.copies = new BookieCopies(client);
        this.ledgerId = ledgerId;
        this.deadline = deadline;
    }

    /** Whether all bookies of an entry answer, and none has a good copy. A failed read does not tell that. */
    static boolean hasNoGoodCopy(LedgerClient client, EntryPosition entry, Deadline deadline) {
        LedgerReplication ledger =
                client.ledgers(List.of(entry.ledgerId()), Map.of(), deadline).getFirst();
        if (ledger.policy() == null) {
            return false;
        }
        List<String> holders = ledger.bookiesOf(entry.entryId());
        var survey = new LedgerSurvey(client, entry.ledgerId(), deadline);
        survey.askForLastEntry(holders);
        return survey.copiesOf(entry.entryId(), holders).isEmpty() && survey.silent.isEmpty();
    }

    void askForLastEntry(Collection<String> asked) {
        lastEntries.putAll(ask(
                asked, bookie -> copies.readLastHeader(bookie, ledgerId), (bookie, failure) -> corrupt.add(bookie)));
    }

    /**
     * Looks for entries beyond those that the bookies have called their last. If there are none, that takes one stripe
     * of reads.
     *
     * @param after the search begins here at the earliest
     * @param stripe how many consecutive entries include one of each bookie
     */
    void searchBeyond(Collection<String> asked, long after, int stripe) {
        long found = asked.stream().mapToLong(this::lastEntryOf).reduce(after, Math::max);
        for (long step = 1; step > 0; ) {
            long from = found + step;
            OptionalLong next = LongStream.range(from, from + stripe)
                    .filter(entryId -> !copiesOf(entryId, asked).isEmpty())
                    .findFirst();
            found = next.orElse(found);
            step = next.isPresent() ? step * 2 : step / 2;
        }
    }

    /** The highest entry that the bookie is known to have; −1 if it has none, or has not said. */
    long lastEntryOf(String bookie) {
        return lastEntries.getOrDefault(bookie, Header.NONE).entryId();
    }

    /** The newest entry that any bookie is known to have. */
    Header newest() {
        return lastEntries.values().stream()
                .max(Comparator.comparingLong(Header::entryId))
                .orElse(Header.NONE);
    }

    /** The good copies of an entry, by bookie. Call {@link #askForLastEntry} for these bookies first. */
    Map<String, Entry> copiesOf(long entryId, Collection<String> asked) {
        List<String> possible = asked.stream()
                .filter(bookie -> lastEntryOf(bookie) >= 0 || corrupt.contains(bookie))
                .filter(bookie -> !lacking.containsEntry(bookie, entryId))
                .toList();
        Map<String, Entry> found = ask(
                possible, bookie -> copies.read(bookie, new EntryPosition(ledgerId, entryId)), (bookie, failure) -> {
                    corrupt.add(bookie);
                    bad.put(entryId, bookie);
                });
        for (String bookie : possible) {
            Entry entry = found.get(bookie);
            if (entry == null) {
                lacking.put(bookie, entryId);
            } else if (entryId > lastEntryOf(bookie)) {
                lastEntries.put(bookie, new Header(entryId, entry.lastConfirmed(), entry.ledgerLength()));
            }
        }
        return found;
    }

    /** The bookies that {@link #copiesOf} has found to have a bad copy of the entry. */
    Set<String> withBadCopyOf(long entryId) {
        return bad.get(entryId);
    }

    boolean hasMetBadCopy() {
        return !corrupt.isEmpty();
    }

    /** Afterwards, all of these that are not {@link #silent} refuse the ledger's writer. */
    void fence(Collection<String> asked) {
        var _ = ask(asked, bookie -> copies.fence(bookie, ledgerId), (bookie, failure) -> {
            if (failure instanceof BKException.BKReadException) {
                silent.add(bookie);
            }
        });
    }

    /** Returns whether the bookie has stored the copy. */
    boolean store(String bookie, long entryId, Entry entry) {
        var position = new EntryPosition(ledgerId, entryId);
        if (ask(Set.of(bookie), to -> copies.write(to, position, entry).thenApply(written -> true), (to, failure) -> {})
                .isEmpty()) {
            silent.add(bookie);
        }
        return !silent.contains(bookie);
    }

    /** The bookies that have failed or not answered, sorted. They may have any entry. */
    Set<String> silent() {
        return silent;
    }

    /** @param badCopy is told of the bookies that have answered with one */
    private <T> Map<String, T> ask(
            Collection<String> asked,
            Function<String, CompletableFuture<T>> request,
            BiConsumer<String, @Nullable Throwable> badCopy) {
        var requests = new HashMap<String, CompletableFuture<T>>();
        asked.stream().filter(b -> !silent.contains(b)).forEach(b -> requests.computeIfAbsent(b, request));
        var brief = Deadline.inMillis(SUSPECT_MILLIS);
        var answers = new HashMap<String, T>();
        requests.forEach((bookie, answer) -> {
            try {
                answers.put(bookie, await(bookie, answer, brief));
            } catch (ExecutionException | TimeoutException e) {
                if (deadline.passed()) {
                    throw ClusterErrors.unavailable("Ledger " + ledgerId + " cannot be recovered", e);
                }
                if (LedgerClient.isBadCopy(e.getCause())) {
                    badCopy.accept(bookie, e.getCause());
                } else if (!LedgerClient.isAbsentFromBookies(e.getCause())) {
                    silent.add(bookie);
                }
            }
        });
        return answers;
    }

    private <T> T await(String bookie, CompletableFuture<T> answer, Deadline brief)
            throws ExecutionException, TimeoutException {
        for (Deadline step = brief; ; step = Deadline.inMillis(SUSPECT_MILLIS)) {
            try {
                return step.get(answer);
            } catch (TimeoutException e) {
                if (deadline.passed() || bookies.isSuspect(bookie, deadline)) {
                    throw e;
                }
            }
        }
    }
}
