// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog.ActiveSegment;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.PartitionLog.Segments;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.InflatedBlocks;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partition: recent frames from memory, older ones from the bookies. Thread-safe.
 *
 * <p>A frame that begins below the expected offset is skipped, because the managed ledger may add an entry twice after a failure. One that begins above it
 * leaves a gap for the reader if the entries between them are lost, or if its header says that it follows a gap. Otherwise the partition is damaged.
 */
final class LedgerReader implements AutoCloseable {
    private static final int ENTRIES_PER_READ_MAX = 256;
    private static final int REPLAY_READ_BYTES = 4 << 20;
    /** A group's other calls wait meanwhile. */
    private static final int PREFETCH_MAX_MILLIS = 1_000;
    /** A smaller frame counts as this much, because each takes a request to a bookie and several objects. */
    private static final int FRAME_COST_MIN_BYTES = 2 << 10;

    private final Supplier<NavigableMap<Long, Long>> entries;
    private final SurvivingEntries surviving;
    private final GapListener gaps;
    private final EntryReader reader;
    private final OffsetLocator locator;
    private final FrameCache recent;
    private final SharedBytes.Share unread;
    private final InflatedBlocks inflated;
    private final Map<Long, End> ends = new ConcurrentHashMap<>();
    private volatile Tail tail;

    private volatile FrameChain openedAt;

    /** Where the log goes on after the loss of its newest messages; −1 if it was opened without such a loss. */
    private volatile long gapEnd = -1;

    /** The last surviving entry and the end of its frame. */
    private record Tail(EntryPosition position, long endOffset, long savedTotal) {
        static final Tail NONE = new Tail(EntryPosition.NONE, 0, 0);

        static Tail of(StoredFrame frame) {
            return new Tail(frame.position(), frame.endOffset(), frame.savedTotal());
        }
    }

    enum Purpose {
        /** The next read goes on where this one ends. */
        READER,
        /** As {@link #READER}, but caches only the frames that the next read needs. */
        SCAN,
        /** Steps over damaged entries, and reports no gap for them. */
        REPLAY,
        OTHER
    }

    /** Learns of lost entries before the reader that has found them does. */
    interface GapListener {
        void lost(long fromOffset, long toOffset);
    }

    /**
     * Reads the last surviving entry to find the end of the log. If that entry is damaged, only the mark can tell it.
     *
     * @param reader is closed with this one
     * @param entries the number of confirmed entries of each ledger that has any, oldest first
     * @param endIfEmpty the end of a log without entries
     */
    LedgerReader(
            EntryReader reader,
            Supplier<NavigableMap<Long, Long>> entries,
            FrameChain endIfEmpty,
            HighWaterMark mark,
            GapListener gaps,
            ReadMemory memory,
            Deadline deadline) {
        this.entries = entries;
        this.reader = reader;
        this.gaps = gaps;
        this.surviving = new SurvivingEntries(reader);
        this.locator = new OffsetLocator(surviving, memory.recent());
        this.recent = new FrameCache(memory.recent());
        this.unread = memory.unread().share();
        this.inflated = memory.inflated();
        NavigableMap<Long, Long> ledgers = entries.get();
        for (HighWaterMark.Discarded some : mark.discarded()) {
            EntryPosition after = some.after();
            ledgers.subMap(after.ledgerId(), true, some.lastLedger(), true)
                    .forEach((id, count) ->
                            surviving.markLost(id, id == after.ledgerId() ? after.entryId() + 1 : 0, count));
        }
        StoredFrame last = null;
        boolean endsInDamage = false;
        for (var newest = ledgers.descendingMap().entrySet().iterator(); last == null && newest.hasNext(); ) {
            Map.Entry<Long, Long> ledger = newest.next();
            for (long count = ledger.getValue(); count > 0; count--) {
                try {
                    last = surviving.last(ledger.getKey(), count, deadline);
                    break;
                } catch (KeptlogException e) {
                    endsInDamage |= mark.endsAt(new EntryPosition(ledger.getKey(), count - 1));
                    if (!endsInDamage || !EntryReader.isDamage(e)) {
                        throw e;
                    }
                }
            }
        }
        FrameChain intact = last == null ? endIfEmpty : last.chain();
        Tail intactTail = last == null ? Tail.NONE : Tail.of(last);
        openedAt = endsInDamage ? movedTo(mark.endOffset(), intact) : intact;
        tail = endsInDamage ? new Tail(mark.messages(), mark.endOffset(), intactTail.savedTotal()) : intactTail;
        recent.open();
    }

    private static FrameChain movedTo(long endOffset, FrameChain last) {
        return new FrameChain(endOffset, last.lastHeaderCrc(), last.epoch(), last.lastAppendTimeMicros());
    }

    /** The end of the log when it was opened. */
    FrameChain openedAt() {
        return openedAt;
    }

    /** Moves the end of the log past lost messages, so that their offsets are not used again. Call it before the first read or append. */
    void skipLostEnd(long endOffset) {
        openedAt = movedTo(endOffset, openedAt);
        gapEnd = endOffset;
    }

    /** Whether a frame with this base offset is the first after {@link #skipLostEnd}. */
    boolean followsGap(long baseOffset) {
        return baseOffset == gapEnd;
    }

    private static Deadline deadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    /** Adds a frame that the ack quorum has. Call it in order, and before readers see the new end. */
    void confirmed(StoredFrame frame) {
        recent.add(frame);
        locator.seen(frame);
        tail = Tail.of(frame);
    }

    /** {@link StoredFrame#savedTotal} of the last confirmed entry. */
    long savedTotal() {
        return tail.savedTotal();
    }

    /** The bytes that compression has saved before the frame with this offset. Reads nothing in a log that was never compressed. */
    long savedBefore(long offset) {
        Tail last = tail;
        if (last.savedTotal() == 0 || offset >= last.endOffset()) {
            return last.savedTotal();
        }
        var saved = new AtomicLong();
        scan(offset, last.endOffset(), deadline(), frame -> {
            saved.set(frame.savedBefore());
            return 0;
        });
        return saved.get();
    }

    /** The last surviving entry, and the end of its frame; 0 if there is none. */
    HighWaterMark lastFrame() {
        Tail last = tail;
        return HighWaterMark.ofMessages(last.endOffset(), last.position());
    }

    /** Ledger → number of confirmed entries, oldest first, without empty ledgers. */
    NavigableMap<Long, Long> entries() {
        return entries.get();
    }

    /** As {@link #entries}, without those at the end of a ledger that are known to be lost. */
    NavigableMap<Long, Long> survivingEntries() {
        return surviving.withoutLostEnds(entries());
    }

    /** Where the frame is that holds an offset, or the last one before it. */
    EntryPosition find(long offset, Deadline deadline) {
        Tail last = tail;
        if (offset >= last.endOffset() - 1) {
            return last.position();
        }
        StoredFrame near = recent.find(offset);
        return near != null ? near.position() : locator.atOrBefore(offset, entries(), deadline);
    }

    /** As {@link #find}, but fails where damage would make that name an earlier entry. */
    EntryPosition findExactly(long offset, Deadline deadline) {
        if (offset < tail.endOffset() - 1 && recent.find(offset) == null) {
            long _ = scan(offset, offset + 1, deadline, frame -> 0);
        }
        return find(offset, deadline);
    }

    /**
     * Whether readers get a gap for this confirmed offset, now or when its frame has left the cache. Fails where they
     * would.
     */
    boolean isLost(long offset, Deadline deadline) {
        StoredFrame cached = recent.find(offset);
        if (cached != null) {
            EntryPosition entry = cached.position();
            return reader.acceptedLoss(entry.ledgerId(), entry.entryId()).isPresent();
        }
        var nextSurviving = new AtomicLong(Long.MAX_VALUE);
        long _ = scan(offset, offset + 1, deadline, frame -> {
            nextSurviving.set(frame.baseOffset());
            return 0;
        });
        return nextSurviving.get() > offset;
    }

    /** The last entry to delete with the messages before an offset. A ledger is deleted only as a whole, so this includes its lost end. */
    EntryPosition lastEntryBefore(long offset, Deadline deadline) {
        EntryPosition last = find(offset - 1, deadline);
        long count = entries().getOrDefault(last.ledgerId(), 0L);
        return surviving.countWithoutLostEnd(last.ledgerId(), count) == last.entryId() + 1
                ? new EntryPosition(last.ledgerId(), count - 1)
                : last;
    }

    /** The offset of the oldest surviving entry, or the end of a log without one. */
    long firstOffset(Deadline deadline) {
        for (Map.Entry<Long, Long> ledger : entries().entrySet()) {
            OffsetLocator.Start start = locator.start(ledger.getKey(), ledger.getValue(), deadline);
            if (start != null) {
                return start.baseOffset();
            }
        }
        return openedAt.endOffset();
    }

    /** As {@link #firstOffset}, but 0 if the oldest entry is damaged. That is left to the read that needs it. */
    long firstOffsetIfIntact(Deadline deadline) {
        try {
            return firstOffset(deadline);
        } catch (KeptlogException e) {
            if (!EntryReader.hasNoGoodCopyNow(e)) {
                throw e;
            }
            return 0;
        }
    }

    void forgetBefore(long offset) {
        NavigableMap<Long, Long> ledgers = entries();
        locator.forgetBefore(offset, ledgers);
        ends.keySet().retainAll(ledgers.keySet());
    }

    /**
     * Returns fewer messages than it could if they would take too much memory, and ends before an entry that cannot be
     * read. The read that begins there gets the error.
     *
     * @param deleted the messages before {@code fromOffset} that the caller wanted too
     * @throws KeptlogException SERVER_BUSY: there is no memory for a single message
     */
    Slice read(
            long fromOffset,
            int maxMessages,
            long maxBytes,
            long visibleEnd,
            long epoch,
            @Nullable Gap deleted,
            Purpose purpose) {
        var slice = new SliceBuilder(fromOffset, maxMessages, maxBytes, unread, inflated);
        try {
            fill(slice, visibleEnd, purpose);
        } catch (RuntimeException e) {
            if (slice.isEmpty() || !(e instanceof KeptlogException)) {
                slice.release();
                throw e;
            }
        }
        return slice.build(visibleEnd, epoch, deleted);
    }

    /** See {@link io.keptlog.storage.PartitionLog#prefetch}. */
    long prefetch(long fromOffset, long endOffset) {
        var bytes = new AtomicLong();
        var frames = new AtomicLong();
        ToLongFunction<StoredFrame> wantedAfter = frame -> Math.clamp(
                (recent.prefetchBytes() - bytes.addAndGet(frame.lengthBytes())) / frame.lengthBytes(),
                0,
                ENTRIES_PER_READ_MAX - frames.incrementAndGet());
        long next = fromOffset;
        while (next < endOffset) {
            StoredFrame cached = recent.find(next);
            if (cached == null) {
                return scan(next, endOffset, Purpose.READER, Deadline.inMillis(PREFETCH_MAX_MILLIS), frame -> {
                    recent.addRead(frame);
                    return wantedAfter.applyAsLong(frame);
                });
            }
            next = cached.endOffset();
            if (wantedAfter.applyAsLong(cached) == 0) {
                break;
            }
        }
        return next;
    }

    /** Ends before the first message that is not cached. */
    Slice readFromMemory(long fromOffset, int maxMessages, long maxBytes, long visibleEnd, long epoch) {
        var slice = new SliceBuilder(fromOffset, maxMessages, maxBytes, unread, inflated);
        try {
            while (!slice.full() && slice.nextOffset() < visibleEnd) {
                StoredFrame near = recent.find(slice.nextOffset());
                if (near == null) {
                    break;
                }
                slice.add(near);
            }
        } catch (RuntimeException e) {
            slice.release();
            throw e;
        }
        return slice.build(visibleEnd, epoch, null);
    }

    private void fill(SliceBuilder slice, long visibleEnd, Purpose purpose) {
        Deadline deadline = deadline();
        while (!slice.full() && slice.nextOffset() < visibleEnd) {
            StoredFrame near = recent.find(slice.nextOffset());
            if (near != null) {
                slice.add(near);
            } else {
                long reached = scan(slice.nextOffset(), visibleEnd, purpose, deadline, frame -> {
                    if (frame.baseOffset() < visibleEnd) {
                        slice.add(frame);
                    }
                    // A group reads the keys of its jobs, and soon afterwards their messages.
                    if (purpose == Purpose.READER || slice.nextOffset() < frame.endOffset()) {
                        recent.addRead(frame);
                    }
                    return slice.full() ? 0 : slice.framesWantedLike(frame);
                });
                if (!slice.full()) {
                    slice.skipTo(Math.min(reached, visibleEnd));
                }
            }
        }
    }

    /** The next read of a backlog begins where this one has ended, so it must neither fetch the same frame again nor search for the next. */
    private void prepareNextRead(StoredFrame taken, List<StoredFrame> fetched) {
        StoredFrame last = taken;
        for (StoredFrame frame : fetched) {
            if (frame.baseOffset() == last.endOffset()) {
                recent.addRead(frame);
                last = frame;
            }
        }
        locator.rememberEnd(last);
    }

    /**
     * Whole frames for the archive, beginning with the one that holds the offset, until they count as so many bytes or the bookies stop answering.
     *
     * @throws KeptlogException PARTITION_DAMAGED: entries are lost there. The archive may still have them, and must not replace them by a gap
     */
    List<StoredFrame> frames(long fromOffset, long endOffset, long bytes, Deadline deadline) {
        var found = new ArrayList<StoredFrame>();
        var left = new AtomicLong(bytes);
        ToLongFunction<StoredFrame> take = frame -> {
            long expected = found.isEmpty() ? fromOffset : found.getLast().endOffset();
            if (frame.baseOffset() > expected && !frame.header().afterGap()) {
                throw damaged(expected, frame.baseOffset());
            }
            found.add(frame);
            int cost = Math.max(FRAME_COST_MIN_BYTES, frame.lengthBytes());
            return Math.max(0, Math.ceilDiv(left.addAndGet(-cost), cost));
        };
        for (long next = fromOffset;
                next < endOffset && left.get() > 0;
                next = found.getLast().endOffset()) {
            int before = found.size();
            StoredFrame near = recent.find(next);
            try {
                long _ = near == null ? scan(next, endOffset, deadline, take) : take.applyAsLong(near);
            } catch (KeptlogException e) {
                if (found.isEmpty() || EntryReader.isDamage(e)) {
                    throw e;
                }
                break;
            }
            if (found.size() == before) {
                throw damaged(next, endOffset);
            }
        }
        if (!found.isEmpty()) {
            locator.rememberEnd(found.getLast());
        }
        return found;
    }

    /**
     * Passes on every confirmed frame between two offsets, in order. Those that are bad in all copies are left out,
     * because they must not keep the partition from opening. While a bookie may still have a good copy, this fails.
     */
    void replay(long fromOffset, long endOffset, Deadline deadline, Consumer<StoredFrame> each) {
        long next = fromOffset;
        while (next < endOffset) {
            next = scan(next, endOffset, Purpose.REPLAY, deadline, frame -> {
                each.accept(frame);
                return Math.max(1, REPLAY_READ_BYTES / frame.lengthBytes());
            });
        }
    }

    /**
     * Reads frames from the bookies: at least one, unless all up to the end offset are lost.
     *
     * @param each returns how many more entries to read at once, or 0 to stop. Frames of one log are mostly alike, so it can estimate them
     * @return where the last frame ended, or the end offset if there was none
     */
    private long scan(long fromOffset, long endOffset, Deadline deadline, ToLongFunction<StoredFrame> each) {
        return scan(fromOffset, endOffset, Purpose.OTHER, deadline, each);
    }

    private long scan(
            long fromOffset, long endOffset, Purpose purpose, Deadline deadline, ToLongFunction<StoredFrame> each) {
        NavigableMap<Long, Long> ledgers = entries();
        EntryPosition start =
                ledgers.isEmpty() ? EntryPosition.NONE : locator.atOrBefore(fromOffset, ledgers, deadline);
        long next = fromOffset;
        long previousEnd = fromOffset;
        boolean afterLostEntries = false;
        boolean afterDamage = false;
        long first = start.entryId();
        long step = 1;
        // A caller that can use some of the frames must get them before it gives up, or it would only ask again.
        Deadline forMore = purpose == Purpose.REPLAY ? deadline : Deadline.inNanos(deadline.remainingNanos() / 2);
        for (Map.Entry<Long, Long> ledger :
                ledgers.tailMap(start.ledgerId(), true).entrySet()) {
            long count = ledger.getValue();
            while (first < count) {
                List<StoredFrame> frames;
                try {
                    frames = surviving.range(
                            ledger.getKey(),
                            first,
                            Math.min(count, first + step) - 1,
                            count,
                            next > fromOffset ? forMore : deadline);
                } catch (KeptlogException e) {
                    if (purpose != Purpose.REPLAY || !EntryReader.isDamage(e)) {
                        throw e;
                    }
                    afterDamage = true;
                    first++;
                    step = 1;
                    continue;
                }
                afterLostEntries |=
                        frames.isEmpty() || frames.getFirst().position().entryId() > first;
                for (StoredFrame frame : frames) {
                    if (frame.baseOffset() > next && !frame.header().afterGap() && !afterDamage) {
                        requireLost(afterLostEntries, previousEnd, frame.baseOffset());
                    }
                    afterLostEntries = false;
                    afterDamage = false;
                    previousEnd = frame.endOffset();
                    if (frame.endOffset() > next) {
                        locator.seen(frame);
                        next = frame.endOffset();
                        long wanted = each.applyAsLong(frame);
                        if (wanted == 0 || next >= endOffset) {
                            if (purpose == Purpose.READER || purpose == Purpose.SCAN) {
                                prepareNextRead(frame, frames);
                            }
                            return next;
                        }
                        step = Math.min(wanted, Math.min(ENTRIES_PER_READ_MAX, step * 4));
                    }
                }
                first = frames.isEmpty() ? count : frames.getLast().position().entryId() + 1;
            }
            first = 0;
        }
        if (next > fromOffset) {
            return next;
        }
        if (endOffset > gapEnd && !afterDamage) {
            requireLost(afterLostEntries, previousEnd, endOffset);
        }
        return endOffset;
    }

    private void requireLost(boolean entriesAreLost, long fromOffset, long toOffset) {
        if (!entriesAreLost) {
            throw damaged(fromOffset, toOffset);
        }
        gaps.lost(fromOffset, toOffset);
    }

    private static KeptlogException damaged(long from, long to) {
        return new KeptlogException(
                ErrorCode.PARTITION_DAMAGED, "The ledgers are missing " + Offsets.text(from, to) + ".");
    }

    /** See {@link io.keptlog.storage.PartitionLog#offsetAt}. */
    long offsetAt(long micros, long firstOffset, long visibleEnd) {
        NavigableMap<Long, Long> ledgers = entries();
        // The time is unsigned: a negative number lies in the far future.
        if (micros < 0 || ledgers.isEmpty() || firstOffset >= visibleEnd) {
            return visibleEnd;
        }
        Deadline deadline = deadline();
        EntryPosition position = locator.beforeTime(micros, ledgers, deadline);
        StoredFrame frame = surviving.next(
                position.ledgerId(), position.entryId(), ledgers.getOrDefault(position.ledgerId(), 0L), deadline);
        if (frame == null) {
            return firstOffset;
        }
        long found = frame.header().appendTimeMicros() >= micros ? frame.baseOffset() : frame.endOffset();
        return Math.clamp(found, firstOffset, visibleEnd);
    }

    /**
     * What the metadata store says about a ledger.
     *
     * @param closedMicros 0 when it is open or the time is unknown
     */
    record LedgerFacts(long sizeBytes, long closedMicros) {
        static final LedgerFacts UNKNOWN = new LedgerFacts(0, 0);
    }

    /** Where a ledger ends when it has so many entries. */
    private record End(long entries, long endOffset, long appendTimeMicros) {}

    private @Nullable End end(long ledgerId, long count, Deadline deadline) {
        End known = ends.get(ledgerId);
        if (known == null || known.entries() != count) {
            StoredFrame last = surviving.last(ledgerId, count, deadline);
            if (last == null) {
                return null;
            }
            known = new End(count, last.endOffset(), last.header().appendTimeMicros());
            ends.put(ledgerId, known);
        }
        return known;
    }

    /**
     * Reads each sealed ledger only once. With thousands of them, the first calls may run out of time; the next one continues where they stopped.
     *
     * @param open the ledger that takes appends; it and newer ones are not sealed
     */
    Segments segments(@Nullable Long open, Map<Long, LedgerFacts> facts) {
        Deadline deadline = deadline();
        var sealed = new ArrayList<SealedSegment>();
        ActiveSegment active = null;
        for (Map.Entry<Long, Long> ledger :
                entries().headMap(open == null ? Long.MAX_VALUE : open, true).entrySet()) {
            long id = ledger.getKey();
            LedgerFacts known = facts.getOrDefault(id, LedgerFacts.UNKNOWN);
            End last = end(id, ledger.getValue(), deadline);
            OffsetLocator.Start first = locator.start(id, ledger.getValue(), deadline);
            if (first == null || last == null) {
                continue;
            }
            long newestMicros = last.appendTimeMicros();
            if (open != null && id == open) {
                active = new ActiveSegment(last.endOffset(), known.sizeBytes(), first.appendTimeMicros(), newestMicros);
            } else {
                sealed.add(new SealedSegment(
                        first.baseOffset(), last.endOffset(), known.sizeBytes(), newestMicros, known.closedMicros()));
            }
        }
        return new Segments(List.copyOf(sealed), active);
    }

    /** Shrinks the caches if more partitions share the memory now, and closes ledgers that nobody reads. Call this every so often. */
    void trimCaches() {
        recent.expire(System.nanoTime());
        locator.trim();
        reader.trimCaches();
    }

    @Override
    public void close() {
        recent.close();
        reader.close();
    }
}
