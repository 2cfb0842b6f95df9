// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.bookies.RepairableLedgerStorage;
import io.keptlog.cluster.metadata.MoveCounter;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.meta.LedgerManager;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives back the space of the closed ledgers that no longer name this bookie, because their copies were moved,
 * or because a move to it was given up. BookKeeper's own collection relies on AutoRecovery's locks, which our repair
 * does not take. A move to this bookie keeps using its copies until the metadata names it, so a ledger goes only if it was
 * surplus in two passes and nobody has used it in between.
 * A pass reads the metadata of all ledgers only after a start, after a move, and once a day. For one thread.
 */
final class SurplusCopies {
    /** Longer than a move trusts the copies that it has made. */
    static final Duration EVERY = Duration.ofMinutes(5);

    private static final Logger LOG = LoggerFactory.getLogger(SurplusCopies.class);
    private static final Duration LOOK_UP = Duration.ofSeconds(10);

    /** Ensemble changes of writers, and moves by older releases, are not counted. */
    private static final long PASSES_PER_DAY = Duration.ofDays(1).dividedBy(EVERY);

    /** A move is counted before it changes the metadata, so the first pass after that may come too early. */
    private static final int FULL_PASSES = 2;

    private final RepairableLedgerStorage storage;
    private final LedgerManager ledgers;
    private final BookieId self;
    private final ToLongFunction<Deadline> moves;
    private Set<Long> surplus = Set.of();
    private long knownMoves;
    private long passesSinceMove;

    /** @param moves reads the {@link MoveCounter} */
    SurplusCopies(
            RepairableLedgerStorage storage, LedgerManager ledgers, BookieId self, ToLongFunction<Deadline> moves) {
        this.storage = storage;
        this.ledgers = ledgers;
        this.self = self;
        this.moves = moves;
    }

    /** One pass. */
    void collect() {
        long movesNow = moves.applyAsLong(Deadline.in(LOOK_UP));
        passesSinceMove = movesNow == knownMoves ? passesSinceMove : 0;
        knownMoves = movesNow;
        boolean full = passesSinceMove < FULL_PASSES || passesSinceMove % PASSES_PER_DAY == 0;
        int deleted = 0;
        try {
            var left = new HashSet<Long>();
            for (long ledgerId : full ? storage.ledgers() : surplus) {
                LedgerMetadata ledger = find(ledgerId);
                if (ledger == null || !isSurplus(ledger)) {
                    storage.unmark(ledgerId);
                } else if (storage.markOrDelete(ledgerId, ledger.getLastEntryId())) {
                    deleted++;
                } else {
                    left.add(ledgerId);
                }
            }
            surplus = left;
            passesSinceMove++;
        } catch (ExecutionException | TimeoutException | IOException e) {
            LOG.info("Surplus copies stay until the next pass: {}", e.toString());
        }
        if (deleted > 0) {
            LOG.info("Deleted copies that other nodes have taken over: ledgers={}", deleted);
        }
    }

    private boolean isSurplus(LedgerMetadata ledger) {
        return ledger.isClosed()
                && ledger.getAllEnsembles().values().stream().noneMatch(bookies -> bookies.contains(self));
    }

    /** Null for a deleted ledger, which is left to BookKeeper. */
    private @Nullable LedgerMetadata find(long ledgerId) throws ExecutionException, TimeoutException {
        try {
            return Deadline.in(LOOK_UP)
                    .get(ledgers.readLedgerMetadata(ledgerId))
                    .getValue();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof BKException.BKNoSuchLedgerExistsOnMetadataServerException) {
                return null;
            }
            throw e;
        }
    }
}
