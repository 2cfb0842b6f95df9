// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.base.Suppliers;
import com.google.common.collect.Sets;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.AcceptedLosses.Run;
import io.keptlog.cluster.ledgers.BookieCopies.Entry;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.apache.bookkeeper.client.LedgerMetadataBuilder;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.versioning.Versioned;
import org.jspecify.annotations.Nullable;

/**
 * Writes the copies of closed ledgers, for every kind of ledger and every quorum: to a bookie that lacks them, or to one
 * that takes another's place. A copy counts when the bookie has synced it and given it back. The metadata names a new bookie
 * only when that has all its copies, so a crash leaves at most surplus ones, which the next attempt uses. Thread-safe.
 */
public final class LedgerRepair {
    public static final int ENTRIES_AT_ONCE_MAX = 128;
    public static final int BYTES_AT_ONCE = 2 << 20;

    private static final int STEP_GROWTH = 4;
    private static final int LOOKUP_MILLIS = 5_000;
    /** Longer than the client's own time-outs for the requests of one copy. */
    private static final int COPY_MILLIS = 30_000;

    private final LedgerClient client;
    private final BookieCopies copies;
    private final RepairRoom room;
    private final LongConsumer bytesCopied;

    /** Unfinished moves, so that the next call does not read their copies again. */
    private final Cache<Place, Move> moves = Caffeine.newBuilder()
            .maximumSize(1_000)
            .expireAfterWrite(Duration.ofMinutes(2))
            .build();

    /** @param bytesCopied is called on the thread of a move, every few entries, and may delay it */
    public LedgerRepair(LedgerClient client, RepairRoom room, LongConsumer bytesCopied) {
        this.client = client;
        this.copies = new BookieCopies(client);
        this.room = room;
        this.bytesCopied = bytesCopied;
    }

    /** One bookie of a fragment, which is the entries from {@code first} to before {@code end}. */
    private record Place(long ledgerId, QuorumPolicy policy, long first, long end, List<String> ensemble, int index) {
        /** Those that this bookie should have. */
        LongStream entriesFrom(long from) {
            return LongStream.range(from, end).filter(id -> policy.writeSet(id).contains(index));
        }

        /** The bookie that leaves comes last. */
        List<String> holders(long entryId) {
            return policy.writeSet(entryId).stream()
                    .sorted(Comparator.comparing(at -> at == index))
                    .map(ensemble::get)
                    .toList();
        }
    }

    /** @param session of the target; after a restart it may have another disk */
    private record Move(String target, Bookies.Sessions session, long next) {}

    /** Its message is the reason, for people. */
    private static class NotCopied extends Exception {
        private static final long serialVersionUID = 1;

        NotCopied(String reason) {
            super(reason, null, false, false);
        }
    }

    /** All sources have answered. */
    private static final class NoGoodCopy extends NotCopied {
        private static final long serialVersionUID = 1;

        NoGoodCopy() {
            super("no bookie that answers has a good copy");
        }
    }

    /** Why a copy has failed, without a full stop. */
    private static String reason(Exception failure) {
        return switch (failure.getCause()) {
            case null -> "no answer in time, it may still succeed";
            case NotCopied known -> String.valueOf(known.getMessage());
            default -> ClusterErrors.inPlainWords(failure.getCause());
        };
    }

    /** Copies an entry from the first source that has it, and completes with its size. See {@link #failure} for a failure. */
    public CompletableFuture<Integer> copy(EntryPosition position, List<String> sources, String target) {
        return readAny(position, sources, new NoGoodCopy()).thenCompose(entry -> {
            if (!room.take(target, entry.bytes().length)) {
                return CompletableFuture.failedFuture(new NotCopied("its disk is too close to its reserve"));
            }
            return copies.write(target, position, entry).thenCompose(synced -> readBack(position, target, entry));
        });
    }

    private CompletableFuture<Entry> readAny(EntryPosition position, List<String> sources, Throwable ifNone) {
        if (sources.isEmpty()) {
            return CompletableFuture.failedFuture(ifNone);
        }
        return copies.read(sources.getFirst(), position)
                .exceptionallyCompose(failure -> readAny(
                        position,
                        sources.subList(1, sources.size()),
                        BookieCopies.stateAfter(failure) == CopyState.UNREACHABLE ? failure : ifNone));
    }

    private CompletableFuture<Integer> readBack(EntryPosition position, String target, Entry written) {
        var replaced = new NotCopied("it still serves the bad copy, as a separate bookie does until its next flush");
        return copies.read(target, position)
                .exceptionallyCompose(
                        failure -> CompletableFuture.failedFuture(LedgerClient.isBadCopy(failure) ? replaced : failure))
                .thenCompose(read -> Arrays.equals(read.bytes(), written.bytes())
                        ? CompletableFuture.completedFuture(read.bytes().length)
                        : CompletableFuture.failedFuture(replaced));
    }

    /**
     * As {@link #copy}, unless the target has a good copy.
     *
     * @param holders all that should have the entry. If each of them answers that it has none, nothing is left to copy
     */
    private CompletableFuture<Integer> copyIfLacking(
            EntryPosition position, List<String> holders, Set<String> live, String target) {
        List<String> sources = holders.stream()
                .filter(bookie -> live.contains(bookie) && !bookie.equals(target))
                .toList();
        return copies.read(target, position)
                .thenApply(entry -> entry.bytes().length)
                .exceptionallyCompose(failure -> BookieCopies.stateAfter(failure.getCause()) == CopyState.UNREACHABLE
                        ? CompletableFuture.failedFuture(failure)
                        : copy(position, sources, target))
                .exceptionallyCompose(failure -> failure.getCause() instanceof NoGoodCopy && live.containsAll(holders)
                        ? CompletableFuture.completedFuture(0)
                        : CompletableFuture.failedFuture(failure));
    }

    /**
     * Reads every copy of a ledger with one entry, restores those that are missing or bad, and replaces the bookies that are
     * away. Does nothing if the ledger is deleted or all bookies have lost it.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: a copy is still missing
     */
    void restoreOnlyEntry(long ledgerId, Deadline deadline) {
        List<String> holders =
                client.ledgers(List.of(ledgerId), Map.of(), deadline).getFirst().bookiesOf(0);
        Set<String> live = client.bookies().live(deadline);
        var position = new EntryPosition(ledgerId, 0);
        for (String bookie : holders) {
            if (live.contains(bookie)) {
                await(copyIfLacking(position, holders, live, bookie), position, bookie, deadline);
            }
        }
        // Two copies will do until a member is back or a spare has come, and then this is called again.
        if (holders.stream().filter(live::contains).count() >= 2
                && holders.containsAll(client.bookies().writable(deadline))) {
            return;
        }
        for (String bookie : holders) {
            if (!live.contains(bookie) && !moveOff(ledgerId, bookie, deadline)) {
                throw ClusterErrors.unavailable("Ledger " + ledgerId + " was not copied in time.");
            }
        }
    }

    /**
     * Gives a bookie's copies of a ledger to others, which take its place. It may be away.
     *
     * @return false if the deadline came first; the next call continues
     * @throws KeptlogException QUORUM_UNAVAILABLE, with the reason
     */
    public boolean moveOff(long ledgerId, String bookie, Deadline deadline) {
        return moveOff(ledgerId, bookie, target -> true, deadline);
    }

    /** As {@link #moveOff(long, String, Deadline)}, but only to these bookies. */
    public boolean moveOff(long ledgerId, String bookie, Predicate<String> targets, Deadline deadline) {
        while (true) {
            Versioned<LedgerMetadata> stored = client.findVersioned(ledgerId, lookUp());
            Place place = stored == null ? null : firstPlace(stored.getValue(), bookie);
            if (stored == null || place == null) {
                return true;
            }
            if (!stored.getValue().isClosed()) {
                throw ClusterErrors.unavailable("Ledger " + ledgerId + " is still in use.");
            }
            Move move = moves.getIfPresent(place);
            move = move != null && targets.test(move.target()) && mayGoOn(move)
                    ? move
                    : begin(place, stored.getValue(), targets);
            client.moves().raise();
            move = advance(place, move, deadline);
            if (move.next() < place.end()) {
                return false;
            }
            moves.invalidate(place);
            if (mayGoOn(move)) {
                var ensemble = new ArrayList<>(place.ensemble());
                ensemble.set(place.index(), move.target());
                LedgerMetadata moved = LedgerMetadataBuilder.from(stored.getValue())
                        .replaceEnsembleEntry(
                                place.first(),
                                ensemble.stream().map(BookieId::parse).toList())
                        .build();
                if (client.replace(stored, moved, lookUp()) && firstPlace(moved, bookie) == null) {
                    return true;
                }
            }
            if (deadline.passed()) {
                return false;
            }
        }
    }

    private static Deadline lookUp() {
        return Deadline.inMillis(LOOKUP_MILLIS);
    }

    private static @Nullable Place firstPlace(LedgerMetadata ledger, String bookie) {
        for (var fragment : ledger.getAllEnsembles().entrySet()) {
            List<String> ensemble = Bookies.names(fragment.getValue());
            if (ensemble.contains(bookie)) {
                Long next = ledger.getAllEnsembles().higherKey(fragment.getKey());
                long end = Math.min(ledger.getLastEntryId() + 1, next == null ? Long.MAX_VALUE : next);
                return new Place(
                        ledger.getLedgerId(),
                        LedgerClient.policy(ledger),
                        fragment.getKey(),
                        end,
                        ensemble,
                        ensemble.indexOf(bookie));
            }
        }
        return null;
    }

    private Bookies.Sessions session(String bookie) {
        return client.bookies().sessions(Set.of(bookie));
    }

    private boolean mayGoOn(Move move) {
        return client.bookies().writable(lookUp()).contains(move.target())
                && session(move.target()).changedSince(move.session()).isEmpty();
    }

    /** Prefers a bookie that has copies from an earlier move. Any other must have room for all of them. */
    private Move begin(Place place, LedgerMetadata ledger, Predicate<String> targets) {
        Set<String> spares = Sets.difference(client.bookies().writable(lookUp()), Set.copyOf(place.ensemble()));
        long bytes = (long) ((double) ledger.getLength()
                * Math.max(0, place.end() - place.first())
                / Math.max(1, ledger.getLastEntryId() + 1)
                * place.policy().writeQuorum()
                / place.policy().ensembleSize());
        Set<String> wanted = Sets.filter(spares, targets::test);
        String target = choose(place, spares, withFirstEntry(place, wanted));
        if (target == null) {
            target = choose(place, spares, Sets.filter(wanted, spare -> room.bytesOn(spare) >= bytes));
        }
        if (target == null) {
            throw ClusterErrors.unavailable("Ledger " + place.ledgerId() + " needs another bookie in place of "
                    + place.ensemble().get(place.index()) + ", and there is none"
                    + (spares.isEmpty() ? "." : " with room for its " + bytes + " bytes."));
        }
        return new Move(target, session(target), place.first());
    }

    private Set<String> withFirstEntry(Place place, Set<String> bookies) {
        var survey = new LedgerSurvey(client, place.ledgerId(), Deadline.inMillis(COPY_MILLIS));
        survey.askForLastEntry(bookies);
        return place.entriesFrom(place.first())
                .limit(1)
                .mapToObj(entryId -> survey.copiesOf(entryId, bookies).keySet())
                .findAny()
                .orElse(Set.of());
    }

    /** BookKeeper's placement chooses, because it knows the racks. */
    private @Nullable String choose(Place place, Set<String> spares, Set<String> wanted) {
        if (wanted.isEmpty()) {
            return null;
        }
        String chosen = client.bookies()
                .replacement(
                        place.policy(),
                        place.ensemble(),
                        place.index(),
                        new HashSet<>(Sets.difference(spares, wanted)));
        return chosen != null && wanted.contains(chosen) ? chosen : null;
    }

    /** How many entries to copy after a step of so many. Steps grow gradually, so that an attempt gets some way before slow bookies time out. */
    public static int nextStep(int step, int largestBytes) {
        return largestBytes == 0
                ? 1
                : Math.clamp(BYTES_AT_ONCE / largestBytes, 1, Math.min(STEP_GROWTH * step, ENTRIES_AT_ONCE_MAX));
    }

    /** Copies several entries at once, because each write waits for a sync. */
    private Move advance(Place place, Move from, Deadline deadline) {
        Move move = from;
        int largestBytes = 0;
        int step = 1;
        Supplier<List<Run>> givenUp =
                Suppliers.memoize(() -> client.acceptedLosses().inLedger(place.ledgerId()));
        do {
            Set<String> live = client.bookies().live(lookUp());
            String target = move.target();
            step = nextStep(step, largestBytes);
            List<EntryPosition> some = place.entriesFrom(move.next())
                    .limit(step)
                    .mapToObj(entryId -> new EntryPosition(place.ledgerId(), entryId))
                    .toList();
            List<CompletableFuture<Integer>> begun = some.stream()
                    .map(position -> copyIfLacking(position, place.holders(position.entryId()), live, target))
                    .toList();
            var copied = Deadline.inMillis(COPY_MILLIS);
            long bytes = 0;
            for (int i = 0; i < some.size(); i++) {
                int size = awaitUnlessGivenUp(begun.get(i), some.get(i), target, copied, givenUp);
                bytes += size;
                largestBytes = Math.max(largestBytes, size);
            }
            move = new Move(
                    target,
                    move.session(),
                    some.isEmpty() ? place.end() : some.getLast().entryId() + 1);
            moves.put(place, move);
            bytesCopied.accept(bytes);
        } while (move.next() < place.end() && !deadline.passed());
        return move;
    }

    /** All bookies had denied an entry when it was given up, so one that is away now has no good copy either. */
    private static int awaitUnlessGivenUp(
            CompletableFuture<Integer> copy,
            EntryPosition position,
            String target,
            Deadline deadline,
            Supplier<List<Run>> givenUp) {
        try {
            return deadline.get(copy);
        } catch (ExecutionException | TimeoutException e) {
            if (e.getCause() instanceof NoGoodCopy
                    && givenUp.get().stream().anyMatch(run -> run.includes(position.ledgerId(), position.entryId()))) {
                return 0;
            }
            throw ClusterErrors.unavailable(failure(position, target, e));
        }
    }

    private static int await(
            CompletableFuture<Integer> copy, EntryPosition position, String target, Deadline deadline) {
        try {
            return deadline.get(copy);
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable(failure(position, target, e));
        }
    }

    /** A sentence about a failed {@link #copy}. */
    public static String failure(EntryPosition position, String target, Exception cause) {
        return "Entry " + position.entryId() + " of ledger " + position.ledgerId() + " could not be written to bookie "
                + target + ": " + reason(cause) + ".";
    }
}
