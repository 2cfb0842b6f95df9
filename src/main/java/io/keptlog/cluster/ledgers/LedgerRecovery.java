// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.ledgers.BookieCopies.Entry;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.bookkeeper.client.LedgerMetadataBuilder;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.versioning.Versioned;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the end of a ledger whose writer is gone (docs/adr/0181).
 *
 * <p>BookKeeper fences the writer and closes the ledger at the first entry that Qw − Qa + 1 bookies deny, so one bookie with an old disk can make it too short.
 * AutoRecovery does the same at any time. Closing deletes nothing, so this class then asks the bookies itself, and moves the end forward by compare-and-set.
 * After a crash in between, the next owner does it again. An instance makes one attempt, on one thread.
 */
public final class LedgerRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(LedgerRecovery.class);

    private final LedgerClient client;
    private final LedgerMetadata closed;
    private final QuorumPolicy policy;
    private final LedgerSurvey survey;
    private final Deadline deadline;

    /** The bookies that the writer has sent its last entries to. */
    private final List<String> ensemble;
    /** First entry → ensemble, for the entries after the closed end. They get their own, because AutoRecovery may be moving those before it. */
    private final NavigableMap<Long, List<String>> fragments = new TreeMap<>();

    private long lastEntry;
    private long lengthBytes;
    /** The newest entry that is known to be confirmed. */
    private long confirmed;

    private LedgerRecovery(LedgerClient client, LedgerMetadata closed, Deadline deadline) {
        this.client = client;
        this.closed = closed;
        this.policy = LedgerClient.policy(closed);
        this.survey = new LedgerSurvey(client, closed.getLedgerId(), deadline);
        this.deadline = deadline;
        this.ensemble = new ArrayList<>(lastEnsemble(closed));
        this.lastEntry = closed.getLastEntryId();
    }

    static List<String> lastEnsemble(LedgerMetadata ledger) {
        return Bookies.names(ledger.getAllEnsembles().lastEntry().getValue());
    }

    /**
     * @param complete false if a bookie has more entries, but too few bookies are available to give them Qa copies. Nothing may be written after the ledger then
     */
    record End(long entries, boolean complete) {}

    /**
     * Fences the writer and closes the ledger. One that does not exist has no entries.
     *
     * @param mark the newest entry that is known to be confirmed, in this ledger or an earlier one
     * @throws KeptlogException QUORUM_UNAVAILABLE; see {@link #waitsForBookies}
     */
    static End recover(LedgerClient client, long ledgerId, EntryPosition mark, Deadline deadline) {
        List<String> beforeFencing = List.of();
        while (!deadline.passed()) {
            Versioned<LedgerMetadata> stored = client.findVersioned(ledgerId, deadline);
            if (stored == null) {
                return new End(0, true);
            }
            if (!stored.getValue().isClosed()) {
                beforeFencing = lastEnsemble(stored.getValue());
                try {
                    ClusterErrors.await(
                            client.fence(ledgerId),
                            deadline,
                            "Ledger " + ledgerId + " on " + String.join(", ", beforeFencing) + " cannot be recovered");
                } catch (KeptlogException e) {
                    if (deadline.passed() || !closeDespiteBadCopy(client, ledgerId, deadline)) {
                        throw e;
                    }
                }

                continue;
            }
            var attempt = new LedgerRecovery(client, stored.getValue(), deadline);
            attempt.survey.askForLastEntry(attempt.ensemble);
            attempt.searchBeyondEnd(attempt.ensemble);
            attempt.findReplacedBookies(beforeFencing);
            attempt.includeConfirmedEntries(mark);
            boolean complete = attempt.includeUnconfirmedEntries();
            if (attempt.store(stored)) {
                return new End(attempt.lastEntry + 1, complete);
            }
        }
        throw ClusterErrors.unavailable("Ledger " + ledgerId + " was not recovered in time.");
    }

    /**
     * BookKeeper's recovery gives up at a bad copy among the last entries. This fences the writer itself then, and closes
     * the ledger before its last ensemble, from where the end is moved forward as always.
     *
     * @return false if there is no bad copy, or if too few bookies are fenced to stop the writer
     */
    private static boolean closeDespiteBadCopy(LedgerClient client, long ledgerId, Deadline deadline) {
        Versioned<LedgerMetadata> stored = client.findVersioned(ledgerId, deadline);
        // In this state, the writer cannot replace a bookie any more.
        if (stored == null || stored.getValue().getState() != LedgerMetadata.State.IN_RECOVERY) {
            return false;
        }
        LedgerMetadata ledger = stored.getValue();
        List<String> ensemble = lastEnsemble(ledger);
        var survey = new LedgerSurvey(client, ledgerId, deadline);
        survey.askForLastEntry(ensemble);
        BookieCopies.Header newest = survey.newest();
        for (long id = newest.lastConfirmed() + 1; id <= newest.entryId() && !survey.hasMetBadCopy(); id++) {
            var _ = survey.copiesOf(id, ensemble);
        }
        if (!survey.hasMetBadCopy()) {
            return false;
        }
        survey.fence(ensemble);
        if (survey.silent().size() >= ledger.getAckQuorumSize()) {
            return false;
        }
        LedgerMetadata closed = LedgerMetadataBuilder.from(ledger)
                .withClosedState()
                .withLastEntryId(ledger.getAllEnsembles().lastKey() - 1)
                .withLength(0)
                .build();
        // After a conflict, the caller reads the metadata again.
        boolean _ = client.replace(stored, closed, deadline);
        return true;
    }

    /**
     * Corrects a ledger that AutoRecovery has closed too early while its writer was alive. Fences nobody.
     *
     * @param entries how many the writer has seen confirmed
     * @throws KeptlogException as {@link #recover}
     */
    public static void extendIfShort(LedgerClient client, long ledgerId, long entries, Deadline deadline) {
        LedgerMetadata found = client.find(ledgerId, deadline);
        if (found != null && found.isClosed() && found.getLastEntryId() < entries - 1) {
            End _ = recover(client, ledgerId, new EntryPosition(ledgerId, entries - 1), deadline);
        }
    }

    /**
     * Closes a ledger whose writer may be gone. One that is alive goes on in a new ledger.
     *
     * @throws KeptlogException as {@link #recover}
     */
    public static void close(LedgerClient client, long ledgerId, Deadline deadline) {
        End _ = recover(client, ledgerId, EntryPosition.NONE, deadline);
    }

    /** Whether recovery was refused because only a bookie that is away may still have acknowledged entries. */
    public static boolean waitsForBookies(KeptlogException refusal) {
        return refusal.getCause() instanceof BookiesAway;
    }

    private static final class BookiesAway extends Exception {
        private static final long serialVersionUID = 1;
    }

    /** These had Qa copies once, and can be a whole ledger. So they are neither read nor copied here; the audit finds the missing copies. */
    private void includeConfirmedEntries(EntryPosition mark) {
        long marked = mark.ledgerId() == closed.getLedgerId() ? mark.entryId() : -1;
        confirmed = Math.max(marked, survey.newest().lastConfirmed());
        if (confirmed > lastEntry && !hasStripeUpTo(confirmed)) {
            findReplacedBookies(client.bookies().all(deadline));
            if (!hasStripeUpTo(confirmed)) {
                requireAllAnswers(survey, closed.getLedgerId());
            }
        }
        if (lastEntry < 0
                && marked < 0
                && mark.entryId() >= 0
                && !survey.silent().isEmpty()) {
            requireEarlierEntry(mark);
        }
        fragments.put(lastEntry + 1, List.copyOf(ensemble));
        BookieCopies.Header newest = survey.newest();
        lastEntry = Math.max(lastEntry, Math.max(newest.lastConfirmed(), Math.min(confirmed, newest.entryId())));
        lengthBytes = newest.ledgerLength();
    }

    private void searchBeyondEnd(Collection<String> bookies) {
        survey.searchBeyond(bookies, lastEntry, policy.ensembleSize() - policy.writeQuorum() + 1);
    }

    /** Whether the last entry of each write set is there. */
    private boolean hasStripeUpTo(long entryId) {
        for (long id = entryId; id > Math.max(lastEntry, entryId - policy.ensembleSize()); id--) {
            if (copiesOf(id).isEmpty() && !isGivenUp(survey, closed.getLedgerId(), id)) {
                return false;
            }
        }
        return true;
    }

    /** Whether a bookie has shown a bad copy of an entry whose loss is accepted. One that is away has no good copy then. */
    private boolean isGivenUp(LedgerSurvey asked, long ledgerId, long entryId) {
        return !asked.withBadCopyOf(entryId).isEmpty()
                && client.acceptedLosses().inLedger(ledgerId).stream().anyMatch(run -> run.includes(ledgerId, entryId));
    }

    private Map<String, Entry> copiesOf(long entryId) {
        return survey.copiesOf(
                entryId, policy.writeSet(entryId).stream().map(ensemble::get).toList());
    }

    /** BookKeeper's recovery replaces a bookie that is away or read-only, and keeps no record of it. */
    private void findReplacedBookies(Collection<String> candidates) {
        List<String> others =
                candidates.stream().filter(bookie -> !ensemble.contains(bookie)).toList();
        survey.askForLastEntry(others);
        others.forEach(bookie -> searchBeyondEnd(List.of(bookie)));
        others.stream()
                .filter(bookie -> survey.lastEntryOf(bookie) > lastEntry)
                .sorted(Comparator.comparingLong(survey::lastEntryOf).reversed())
                .forEach(this::putBack);
    }

    /** The entries that a bookie has tell its place in the ensemble. It only displaces a bookie that has nothing after the closed end. */
    private void putBack(String bookie) {
        var places = new ArrayList<>(IntStream.range(0, ensemble.size()).boxed().toList());
        long last = survey.lastEntryOf(bookie);
        for (long id = last; id > Math.max(-1, last - policy.ensembleSize()); id--) {
            if (!survey.copiesOf(id, Set.of(bookie)).isEmpty()) {
                places.retainAll(policy.writeSet(id));
            }
        }
        places.stream()
                .filter(place -> survey.lastEntryOf(ensemble.get(place)) <= lastEntry)
                .min(Comparator.comparing(place -> survey.silent().contains(ensemble.get(place))))
                .ifPresent(place -> ensemble.set(place, bookie));
    }

    /** An empty ledger is deleted. If the bookies that call it empty lack an older entry too, their disks are older than the ledger. */
    private void requireEarlierEntry(EntryPosition mark) {
        LedgerMetadata earlier = client.find(mark.ledgerId(), deadline);
        if (earlier != null && earlier.getLastEntryId() >= mark.entryId()) {
            List<String> bookies = Bookies.names(earlier.getEnsembleAt(mark.entryId()));
            var asked = new LedgerSurvey(client, mark.ledgerId(), deadline);
            asked.askForLastEntry(bookies);
            asked.searchBeyond(bookies, mark.entryId() - 1, earlier.getEnsembleSize());
            if (asked.newest().entryId() < mark.entryId() && !isGivenUp(asked, mark.ledgerId(), mark.entryId())) {
                // A replaced disk gets no copy of what was given up, so the entry before that has to show its age.
                long kept = client.acceptedLosses().lastKept(mark.ledgerId(), mark.entryId());
                asked.searchBeyond(bookies, Math.max(-1, kept - 1), earlier.getEnsembleSize());
                if (asked.newest().entryId() < kept) {
                    requireAllAnswers(asked, mark.ledgerId());
                }
            }
        }
    }

    private static void requireAllAnswers(LedgerSurvey asked, long ledgerId) {
        if (!asked.silent().isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.QUORUM_UNAVAILABLE,
                    "Ledger " + ledgerId + " has acknowledged entries that no answering bookie has. They may be on "
                            + String.join(", ", asked.silent())
                            + ", so the partition waits; see docs/reference/runbooks.md#a-partition-waits-for-a-bookie.",
                    null,
                    1,
                    Map.of(),
                    new BookiesAway());
        }
    }

    /** These may never have had Qa copies, so they get them before anybody can read them. Returns false if there are too few bookies for that. */
    private boolean includeUnconfirmedEntries() {
        while (true) {
            Map<String, Entry> found = copiesOf(lastEntry + 1);
            if (found.isEmpty()) {
                if (!isDamaged(lastEntry + 1)) {
                    return true;
                }
                lastEntry++;
                continue;
            }
            Entry entry = found.values().iterator().next();
            if (!replicate(lastEntry + 1, entry, found.keySet())) {
                return false;
            }
            lastEntry++;
            lengthBytes = entry.ledgerLength();
        }
    }

    /**
     * Whether an entry without a good copy may have been acknowledged. It then stays in the ledger, where readers and the
     * audit report it. Fewer than Qa bad copies can be the torn end of a journal.
     */
    private boolean isDamaged(long entryId) {
        int bad = survey.withBadCopyOf(entryId).size();
        long silent = policy.writeSet(entryId).stream()
                .map(ensemble::get)
                .filter(survey.silent()::contains)
                .count();
        if (bad == 0 || (entryId > confirmed && bad + silent < policy.ackQuorum())) {
            return false;
        }
        if (silent > 0 && !isGivenUp(survey, closed.getLedgerId(), entryId)) {
            requireAllAnswers(survey, closed.getLedgerId());
        }
        return true;
    }

    private boolean replicate(long entryId, Entry entry, Collection<String> holders) {
        var targets = new ArrayList<>(fragments.lastEntry().getValue());
        var lacking = new ArrayList<>(policy.writeSet(entryId));
        while (true) {
            lacking.removeIf(at -> holders.contains(targets.get(at)) || survey.store(targets.get(at), entryId, entry));
            if (policy.writeQuorum() - lacking.size() >= policy.ackQuorum()) {
                break;
            }
            String spare = client.bookies().replacement(policy, targets, lacking.getFirst(), survey.silent());
            if (spare == null) {
                return false;
            }
            targets.set(lacking.getFirst(), spare);
        }
        if (!targets.equals(fragments.lastEntry().getValue())) {
            fragments.put(entryId, targets);
        }
        return true;
    }

    /** Returns false if somebody else has changed the ledger's metadata meanwhile. */
    private boolean store(Versioned<LedgerMetadata> before) {
        if (lastEntry == closed.getLastEntryId()) {
            return true;
        }
        var longer =
                LedgerMetadataBuilder.from(closed).withLastEntryId(lastEntry).withLength(lengthBytes);
        fragments.forEach((first, names) -> {
            List<BookieId> bookies = names.stream().map(BookieId::parse).toList();
            if (closed.getAllEnsembles().containsKey(first)) {
                longer.replaceEnsembleEntry(first, bookies);
            } else {
                longer.newEnsembleEntry(first, bookies);
            }
        });
        boolean stored = client.replace(before, longer.build(), deadline);
        if (stored) {
            LOG.info(
                    "Kept entries beyond the end at which BookKeeper had closed a ledger: ledger={} entries={}",
                    closed.getLedgerId(),
                    lastEntry - closed.getLastEntryId());
        }
        return stored;
    }
}
