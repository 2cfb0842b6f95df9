// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static io.keptlog.cluster.ledgers.LedgerRepair.BYTES_AT_ONCE;
import static io.keptlog.cluster.ledgers.LedgerRepair.ENTRIES_AT_ONCE_MAX;

import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.BookieCopies;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ledgers.StoredFrame;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.storage.frame.FrameHeader;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds missing copies of a partition's entries and restores them. A check reads each entry from each bookie that should have it: confirmed entries only and, in an
 * open ledger, only those that every bookie has had the time to store. A repair only adds copies, so a crash or failure loses nothing. Thread-safe.
 */
final class ReplicaRepair {
    /** A repair searches for this part of its time. It needs the rest to write the copies. */
    private static final int SEARCH_PARTS = 4;

    private static final int FAILURES_MAX = 20;
    /** A smaller copy counts as this much, because its request costs as much. */
    private static final int COPY_MIN_BYTES = 1 << 10;

    private final LedgerClient client;
    private final LedgerRepair writer;
    private final CopyChecks checks;
    private final InstantSource clock;
    private final Duration settled;
    private final LongConsumer bytesRead;
    private final LongConsumer bytesCopied;

    /**
     * @param settled younger entries of an open ledger may still be on their way to a bookie
     * @param bytesRead is told how much was read, every few entries, and may delay the check
     * @param bytesCopied the same for what was copied
     */
    ReplicaRepair(
            LedgerClient client,
            RepairRoom room,
            InstantSource clock,
            Duration settled,
            LongConsumer bytesRead,
            LongConsumer bytesCopied) {
        this.client = client;
        this.writer = new LedgerRepair(client, room, bytesCopied);
        this.checks = new CopyChecks(new BookieCopies(client));
        this.bytesCopied = bytesCopied;
        this.clock = clock;
        this.settled = settled;
        this.bytesRead = bytesRead;
    }

    /** From now on, asks only these bookies. One that has come back is asked at once, even if it did not answer before it left. */
    void askOnly(Set<String> registered) {
        checks.registered = registered;
        checks.silent.keySet().retainAll(registered);
    }

    /**
     * One copy of an entry.
     *
     * @param header of the frame in it; null unless the copy is present
     */
    private record CheckedCopy(CopyState state, @Nullable FrameHeader header) {}

    /**
     * The copies of one entry.
     *
     * @param states by bookie, in the order of the write set
     * @param header of the frame in it; null if there is no good copy
     */
    private record EntryCopies(
            LedgerReplication ledger,
            long entryId,
            Map<String, CopyState> states,
            @Nullable FrameHeader header) {
        int count(CopyState state) {
            return Collections.frequency(states.values(), state);
        }

        List<String> bookies(CopyState... wanted) {
            return states.keySet().stream()
                    .filter(b -> List.of(wanted).contains(states.get(b)))
                    .toList();
        }

        private boolean sameStateAs(EntryCopies other) {
            return ledger.ledgerId() == other.ledger.ledgerId()
                    && List.of(CopyState.values()).stream().allMatch(s -> count(s) == other.count(s));
        }
    }

    /**
     * @param ledgers of the partition, oldest first. Missing ones are left out. One before {@code from} is read only if it helps to find out which
     *     messages are lost
     * @param entriesMax the check ends after so many entries, or at the deadline, but not before the first entry
     */
    DepthReport check(
            List<LedgerReplication> ledgers, long incarnation, EntryPlace from, int entriesMax, Deadline deadline) {
        return check(ledgers, incarnation, from, entriesMax, deadline, new ArrayList<>());
    }

    /** @param found gets the state of each entry that was checked */
    private DepthReport check(
            List<LedgerReplication> ledgers,
            long incarnation,
            EntryPlace from,
            int entriesMax,
            Deadline deadline,
            List<EntryCopies> found) {
        long settledMicros =
                ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant().minus(settled));
        int step = 1;
        int largestBytes = 1;
        for (LedgerReplication ledger : ledgers) {
            if (ledger.policy() == null || ledger.ledgerId() < from.ledgerId()) {
                continue;
            }
            long entry = ledger.ledgerId() == from.ledgerId() ? from.entryId() : 0;
            while (entry < ledger.entries()) {
                if (!found.isEmpty() && (found.size() >= entriesMax || deadline.passed())) {
                    return report(ledgers, incarnation, found, new EntryPlace(ledger.ledgerId(), entry));
                }
                long end = Math.min(ledger.entries(), entry + Math.min(step, entriesMax - found.size()));
                for (EntryCopies one : read(ledger, entry, end, incarnation)) {
                    FrameHeader header = one.header();
                    if (header != null) {
                        if (ledger.open() && isYoung(header, settledMicros)) {
                            return report(ledgers, incarnation, found, null);
                        }
                        largestBytes = Math.max(largestBytes, header.frameLength());
                        step = Math.clamp(BYTES_AT_ONCE / largestBytes, 1, ENTRIES_AT_ONCE_MAX);
                        if (ledger.open()) {
                            step = Math.clamp(settledEntries(header, ledger.entries() - end, settledMicros), 1, step);
                        }
                    }
                    found.add(one);
                }
                entry = end;
            }
        }
        return report(ledgers, incarnation, found, null);
    }

    /** An entry from the future was dated by a clock that was ahead, and would not be checked until that time has come. */
    private boolean isYoung(FrameHeader header, long settledMicros) {
        long youngMicros = header.appendTimeMicros() - settledMicros;
        return youngMicros > 0
                && youngMicros <= TimeUnit.MICROSECONDS.convert(settled.plusSeconds(Limits.CLOCKS_APART_MAX_SECONDS));
    }

    /** Estimates how many of the remaining entries are old enough, because the others would be read in vain. */
    private long settledEntries(FrameHeader previous, long remaining, long settledMicros) {
        double oldMicros = (double) settledMicros - previous.appendTimeMicros();
        return (long) (remaining * oldMicros / (oldMicros + TimeUnit.MICROSECONDS.convert(settled)));
    }

    /** Reads every copy of one entry. */
    private EntryCopies check(LedgerReplication ledger, long entryId, long incarnation) {
        return read(ledger, entryId, entryId + 1, incarnation).getFirst();
    }

    private List<EntryCopies> read(LedgerReplication ledger, long first, long end, long incarnation) {
        var asked = new ArrayList<Map<String, CompletableFuture<CheckedCopy>>>();
        for (long entry = first; entry < end; entry++) {
            var byBookie = new LinkedHashMap<String, CompletableFuture<CheckedCopy>>();
            for (String bookie : ledger.bookiesOf(entry)) {
                byBookie.put(bookie, checks.check(bookie, new EntryPosition(ledger.ledgerId(), entry), incarnation));
            }
            asked.add(byBookie);
        }
        // Longer than the client's own time-out.
        var deadline = Deadline.in(settled.plusSeconds(10));
        var found = new ArrayList<EntryCopies>();
        long bytes = 0;
        for (Map<String, CompletableFuture<CheckedCopy>> byBookie : asked) {
            var states = new LinkedHashMap<String, CopyState>();
            FrameHeader header = null;
            for (Map.Entry<String, CompletableFuture<CheckedCopy>> one : byBookie.entrySet()) {
                CheckedCopy copy = answer(one.getValue(), deadline);
                states.put(one.getKey(), copy.state());
                if (copy.header() != null) {
                    header = copy.header();
                    bytes += Math.max(header.frameLength(), COPY_MIN_BYTES);
                }
            }
            found.add(new EntryCopies(ledger, first + found.size(), states, header));
        }
        bytesRead.accept(bytes);
        return found;
    }

    private static CheckedCopy answer(CompletableFuture<CheckedCopy> copy, Deadline deadline) {
        try {
            return deadline.get(copy);
        } catch (TimeoutException | ExecutionException e) {
            return new CheckedCopy(CopyState.UNREACHABLE, null);
        }
    }

    private DepthReport report(
            List<LedgerReplication> ledgers, long incarnation, List<EntryCopies> found, @Nullable EntryPlace next) {
        if (found.isEmpty()) {
            return new DepthReport(0, List.of(), next);
        }
        // Only a good copy says which messages an entry has. For the others, the neighbours say it.
        FrameHeader before =
                found.getFirst().header() == null ? neighbour(ledgers, incarnation, found.getFirst(), -1) : null;
        FrameHeader after =
                found.getLast().header() == null ? neighbour(ledgers, incarnation, found.getLast(), 1) : null;
        return new DepthReport(found.size(), ranges(found, before, after), next);
    }

    /**
     * @param step −1 for the entry before, 1 for the next one
     */
    private @Nullable FrameHeader neighbour(
            List<LedgerReplication> ledgers, long incarnation, EntryCopies entry, int step) {
        LedgerReplication ledger = entry.ledger();
        long beside = entry.entryId() + step;
        if (beside < 0 || beside >= ledger.entries()) {
            int at = ledgers.indexOf(ledger) + step;
            if (at < 0 || at >= ledgers.size()) {
                return null;
            }
            ledger = ledgers.get(at);
            beside = step < 0 ? ledger.entries() - 1 : 0;
        }
        return ledger.policy() == null || ledger.entries() == 0
                ? null
                : check(ledger, beside, incarnation).header();
    }

    /** Joins neighbouring entries whose copies are in the same state. */
    private static List<DepthRange> ranges(
            List<EntryCopies> entries, @Nullable FrameHeader before, @Nullable FrameHeader after) {
        long[] ends = ends(entries, after);
        long offset = before != null
                ? before.endOffset()
                : entries.stream()
                        .map(EntryCopies::header)
                        .filter(Objects::nonNull)
                        .mapToLong(FrameHeader::baseOffset)
                        .findFirst()
                        .orElse(0);
        var ranges = new ArrayList<DepthRange>();
        int first = 0;
        while (first < entries.size()) {
            int last = first;
            while (last + 1 < entries.size() && entries.get(last + 1).sameStateAs(entries.get(first))) {
                last++;
            }
            FrameHeader header = entries.get(first).header();
            // An entry that was added twice begins before the end of the one before it.
            long from = header == null ? offset : Math.max(offset, header.baseOffset());
            for (int i = first; i <= last; i++) {
                offset = Math.max(Math.max(offset, from), ends[i]);
            }
            ranges.add(range(entries.subList(first, last + 1), from, offset));
            first = last + 1;
        }
        return List.copyOf(ranges);
    }

    /** Where the messages of each entry end, or −1 if nothing tells it. */
    private static long[] ends(List<EntryCopies> entries, @Nullable FrameHeader after) {
        var ends = new long[entries.size()];
        long nextBase = after == null ? -1 : after.baseOffset();
        for (int i = entries.size() - 1; i >= 0; i--) {
            FrameHeader header = entries.get(i).header();
            ends[i] = header == null ? nextBase : header.endOffset();
            nextBase = header == null ? nextBase : header.baseOffset();
        }
        return ends;
    }

    private static DepthRange range(Collection<EntryCopies> entries, long fromOffset, long toOffset) {
        EntryCopies first = entries.iterator().next();
        var lacking = new TreeMap<String, CopyState>();
        for (EntryCopies entry : entries) {
            entry.states().forEach((bookie, state) -> {
                if (state != CopyState.PRESENT) {
                    lacking.merge(bookie, state, (a, b) -> a.compareTo(b) > 0 ? a : b);
                }
            });
        }
        return new DepthRange(
                fromOffset,
                toOffset,
                first.ledger().ledgerId(),
                first.entryId(),
                first.entryId() + entries.size() - 1,
                Objects.requireNonNull(first.ledger().policy()),
                first.ledger().open(),
                first.count(CopyState.PRESENT),
                first.count(CopyState.ABSENT),
                first.count(CopyState.UNREACHABLE),
                first.count(CopyState.CORRUPT),
                Collections.unmodifiableMap(lacking));
    }

    /** The outcome of one repair so far. */
    private static final class Progress {
        final Set<String> failures = new LinkedHashSet<>();
        long written;
        int replicated;

        void failed(String what) {
            if (failures.size() < FAILURES_MAX) {
                failures.add(what);
            }
        }
    }

    /**
     * @param ledgers of the partition; asked again afterwards, because a repair may replace bookies
     * @param gone says which of the bookies that are not registered will not come back
     */
    RepairReport repair(
            Supplier<List<LedgerReplication>> ledgers,
            long incarnation,
            EntryPlace from,
            int entriesMax,
            Predicate<String> gone,
            Deadline deadline) {
        var progress = new Progress();
        var found = new ArrayList<EntryCopies>();
        List<LedgerReplication> known = ledgers.get();
        DepthReport before = check(
                known,
                incarnation,
                from,
                entriesMax,
                Deadline.inNanos(deadline.remainingNanos() / SEARCH_PARTS),
                found);
        if (before.notFull().isEmpty()) {
            return new RepairReport(0, 0, List.of(), before);
        }
        Set<String> live = client.bookies().live(deadline);
        writeMissing(found, progress, deadline);
        var moves = new HashSet<Map.Entry<Long, String>>();
        for (DepthRange range : before.notFull()) {
            if (range.open()) {
                progress.failed("Ledger " + range.ledgerId()
                        + " is still in use; its copies can be restored after it is closed.");
                continue;
            }
            range.lacking().forEach((bookie, state) -> {
                if (state == CopyState.UNREACHABLE
                        && !live.contains(bookie)
                        && gone.test(bookie)
                        && moves.add(Map.entry(range.ledgerId(), bookie))) {
                    replicate(range.ledgerId(), bookie, progress, deadline);
                }
            });
        }
        DepthReport after = progress.replicated > 0
                ? check(ledgers.get(), incarnation, from, found.size(), deadline)
                : report(known, incarnation, found, before.next());
        return new RepairReport(progress.written, progress.replicated, List.copyOf(progress.failures), after);
    }

    /**
     * @param end the entry after the last one that is done
     * @param written the number of copies
     */
    record Filled(long end, long written) {}

    /**
     * Restores the copies that the lists lack in a range of a closed ledger. It reads only one of the other copies, and
     * leaves the rest to the scrub. At the first failure it stops, and a {@link #repair} finds the reason.
     */
    Filled fill(ListedCopies listed, DepthRange range, Deadline slice) {
        long next = range.firstEntry();
        long written = 0;
        int largestBytes = 0;
        int step = 1;
        do {
            step = LedgerRepair.nextStep(step, largestBytes);
            long end = Math.min(range.lastEntry() + 1, next + step);
            var begun = new ArrayList<CompletableFuture<Integer>>();
            for (long id = next; id < end; id++) {
                var position = new EntryPosition(range.ledgerId(), id);
                List<String> sources = listed.bookies(id, true);
                listed.bookies(id, false).forEach(target -> begun.add(writer.copy(position, sources, target)));
            }
            var answered = Deadline.in(settled.plusSeconds(10));
            long bytes = 0;
            boolean failed = false;
            for (CompletableFuture<Integer> copy : begun) {
                try {
                    int size = Math.max(answered.get(copy), COPY_MIN_BYTES);
                    largestBytes = Math.max(largestBytes, size);
                    bytes += size;
                    written++;
                } catch (ExecutionException | TimeoutException e) {
                    failed = true;
                }
            }
            if (bytes > 0) {
                bytesCopied.accept(bytes);
            }
            if (failed) {
                break;
            }
            next = end;
        } while (next <= range.lastEntry() && !slice.passed());
        return new Filled(next, written);
    }

    /** Writes several entries at once, because each write waits for a sync. Updates their states. */
    private void writeMissing(List<EntryCopies> entries, Progress progress, Deadline deadline) {
        Iterator<EntryCopies> rest = entries.stream()
                .filter(entry -> !entry.ledger().open()
                        && !entry.bookies(CopyState.ABSENT, CopyState.CORRUPT).isEmpty())
                .iterator();
        while (rest.hasNext() && !deadline.passed()) {
            var writes = new ArrayList<Write>();
            for (int bytes = 0; rest.hasNext() && bytes < BYTES_AT_ONCE && writes.size() < ENTRIES_AT_ONCE_MAX; ) {
                EntryCopies entry = rest.next();
                writes.addAll(beginWrites(entry, progress));
                bytes += entry.header() == null ? 0 : entry.header().frameLength();
            }
            long bytes = 0;
            for (Write write : writes) {
                bytes += finish(write, progress, deadline);
            }
            if (bytes > 0) {
                bytesCopied.accept(bytes);
            }
        }
    }

    private record Write(EntryCopies entry, EntryPosition place, String bookie, CompletableFuture<Integer> done) {}

    private List<Write> beginWrites(EntryCopies entry, Progress progress) {
        var place = new EntryPosition(entry.ledger().ledgerId(), entry.entryId());
        List<String> good = entry.bookies(CopyState.PRESENT);
        if (good.isEmpty()) {
            progress.failed((entry.count(CopyState.UNREACHABLE) > 0 ? "No bookie that answers" : "No bookie")
                    + " has a good copy of entry " + place.entryId() + " of ledger " + place.ledgerId() + ".");
            return List.of();
        }
        return entry.bookies(CopyState.ABSENT, CopyState.CORRUPT).stream()
                .map(bookie -> new Write(entry, place, bookie, writer.copy(place, good, bookie)))
                .toList();
    }

    /** Returns the bytes that were copied. */
    private static int finish(Write write, Progress progress, Deadline deadline) {
        try {
            int bytes = deadline.get(write.done());
            write.entry().states().put(write.bookie(), CopyState.PRESENT);
            progress.written++;
            return Math.max(bytes, COPY_MIN_BYTES);
        } catch (ExecutionException | TimeoutException e) {
            progress.failed(LedgerRepair.failure(write.place(), write.bookie(), e));
            return 0;
        }
    }

    private void replicate(long ledgerId, String bookie, Progress progress, Deadline deadline) {
        String what = "The entries of ledger " + ledgerId + " on lost bookie " + bookie;
        try {
            if (writer.moveOff(ledgerId, bookie, deadline)) {
                progress.replicated++;
            } else {
                progress.failed(what + " are still being replicated to another bookie.");
            }
        } catch (KeptlogException e) {
            progress.failed(what + " could not be replicated to another bookie. " + e.reason());
        }
    }

    /** Checks single copies, and spares bookies that do not answer. Thread-safe. */
    private static final class CopyChecks {
        private final BookieCopies copies;
        private final Map<String, Silence> silent = new ConcurrentHashMap<>();
        /** Null if any bookie may be asked. */
        private volatile @Nullable Set<String> registered;

        /** A bookie that does not answer is asked again only now and then, by one request. Otherwise, each entry would cost a time-out and a line in the log. */
        private record Silence(long untilNanos, long nanos) {
            static Silence of(long millis) {
                long nanos = TimeUnit.MILLISECONDS.toNanos(millis);
                return new Silence(System.nanoTime() + nanos, nanos);
            }
        }

        private boolean mayAsk(String bookie) {
            Set<String> there = registered;
            if (there != null && !there.contains(bookie)) {
                return false;
            }
            Silence silence = silent.get(bookie);
            if (silence == null) {
                return true;
            }
            long next =
                    Math.min(LedgerAudit.DEPTH_AGAIN_MAX_MILLIS, 2 * TimeUnit.NANOSECONDS.toMillis(silence.nanos()));
            return System.nanoTime() - silence.untilNanos() >= 0 && silent.replace(bookie, silence, Silence.of(next));
        }

        CopyChecks(BookieCopies copies) {
            this.copies = copies;
        }

        /** Never fails. */
        CompletableFuture<CheckedCopy> check(String bookie, EntryPosition place, long incarnation) {
            if (!mayAsk(bookie)) {
                return CompletableFuture.completedFuture(new CheckedCopy(CopyState.UNREACHABLE, null));
            }
            return copies.read(bookie, place).handle((entry, e) -> {
                if (e == null) {
                    silent.remove(bookie);
                    try {
                        FrameHeader header = StoredFrame.parse(entry.bytes(), place, incarnation)
                                .header();
                        return new CheckedCopy(CopyState.PRESENT, header);
                    } catch (KeptlogException damaged) {
                        return new CheckedCopy(CopyState.CORRUPT, null);
                    }
                }
                CopyState state = BookieCopies.stateAfter(e);
                if (state == CopyState.UNREACHABLE) {
                    silent.putIfAbsent(bookie, Silence.of(LedgerAudit.DEPTH_AGAIN_MIN_MILLIS));
                } else {
                    silent.remove(bookie);
                }
                return new CheckedCopy(state, null);
            });
        }
    }
}
