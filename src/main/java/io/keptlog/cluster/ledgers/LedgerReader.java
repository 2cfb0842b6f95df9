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
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partition: recent frames from memory, older ones from the bookies. The managed ledger may have added an entry twice after a failure: a frame that
 * begins below the expected offset is such a repetition and is skipped. One that begins above it means damage, unless it says that it follows a gap, as a
 * restored frame can. Thread-safe.
 */
final class LedgerReader implements AutoCloseable {
    private static final int ENTRIES_PER_READ_MAX = 256;
    private static final int REPLAY_READ_BYTES = 4 << 20;
    /** A smaller frame counts as this much, because each takes a request to a bookie and several objects. */
    private static final int FRAME_COST_MIN_BYTES = 2 << 10;

    private final Supplier<NavigableMap<Long, Long>> entries;
    private final FrameChain openedAt;
    private final EntryReader reader;
    private final OffsetLocator locator;
    private final TailCache recent;
    private final SharedBytes.Share unread;
    private final InflatedBlocks inflated;
    private final Map<Long, End> ends = new ConcurrentHashMap<>();
    private volatile Tail tail;

    /** The bookies have nothing of the ledgers before this one. */
    private volatile long oldestLedger;

    /** The last confirmed entry and the end of its frame. */
    private record Tail(EntryPosition position, long endOffset, long savedTotal) {}

    /**
     * Reads the last entry to find the end of the log.
     *
     * @param reader is closed with this one
     * @param entries the number of confirmed entries of each ledger that has any, oldest first
     * @param endIfEmpty the end of a log without entries
     */
    LedgerReader(
            EntryReader reader,
            Supplier<NavigableMap<Long, Long>> entries,
            FrameChain endIfEmpty,
            ReadMemory memory,
            Deadline deadline) {
        this.entries = entries;
        this.reader = reader;
        this.locator = new OffsetLocator(reader, memory.recent());
        this.recent = new TailCache(memory.recent());
        this.unread = memory.unread().share();
        this.inflated = memory.inflated();
        Map.Entry<Long, Long> last = entries.get().lastEntry();
        if (last == null) {
            openedAt = endIfEmpty;
            tail = new Tail(EntryPosition.NONE, openedAt.endOffset(), 0);
        } else {
            StoredFrame frame = reader.one(last.getKey(), last.getValue() - 1, deadline);
            openedAt = frame.chain();
            tail = new Tail(frame.position(), openedAt.endOffset(), frame.savedTotal());
        }
        recent.open();
    }

    /** The end of the log when it was opened. */
    FrameChain openedAt() {
        return openedAt;
    }

    private static Deadline deadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    /** Adds a frame that the ack quorum has. Call it in order, and before readers see the new end. */
    void confirmed(StoredFrame frame) {
        recent.add(frame);
        locator.seen(frame);
        tail = new Tail(frame.position(), frame.endOffset(), frame.savedTotal());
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

    /** The last confirmed entry. */
    EntryPosition lastConfirmed() {
        return tail.position();
    }

    /** Ledger → number of confirmed entries, oldest first, without empty ledgers. */
    NavigableMap<Long, Long> entries() {
        return entries.get().tailMap(oldestLedger, true);
    }

    /** Where the frame is that holds an offset. */
    EntryPosition find(long offset, Deadline deadline) {
        Tail last = tail;
        if (offset == last.endOffset() - 1) {
            return last.position();
        }
        StoredFrame near = recent.find(offset);
        return near != null ? near.position() : locator.atOrBefore(offset, entries(), deadline);
    }

    /**
     * Leaves out the oldest ledgers as far as all of their bookies say that they don't have them, as after a restore of older metadata. Deletes nothing, so
     * the next owner asks again.
     *
     * @return the ledgers that are left out
     */
    List<Long> skipLostLedgers(Deadline deadline) {
        var lost = new ArrayList<Long>();
        for (Map.Entry<Long, Long> ledger : entries().entrySet()) {
            long id = ledger.getKey();
            if (!isAbsent(() -> locator.baseOffset(id, deadline))
                    || !isAbsent(() -> reader.one(id, ledger.getValue() - 1, deadline))) {
                break;
            }
            lost.add(id);
            oldestLedger = id + 1;
        }
        return lost;
    }

    private static boolean isAbsent(Runnable read) {
        try {
            read.run();
            return false;
        } catch (KeptlogException e) {
            if (e.getCause() instanceof ExecutionException failed
                    && LedgerClient.isAbsentFromBookies(failed.getCause())) {
                return true;
            }
            throw e;
        }
    }

    /** The offset of the oldest entry, or the end of a log without entries. */
    long firstOffset(Deadline deadline) {
        NavigableMap<Long, Long> ledgers = entries();
        return ledgers.isEmpty() ? openedAt.endOffset() : locator.baseOffset(ledgers.firstKey(), deadline);
    }

    void forgetBefore(long offset) {
        NavigableMap<Long, Long> ledgers = entries();
        locator.forgetBefore(offset, ledgers);
        ends.keySet().retainAll(ledgers.keySet());
    }

    /**
     * Returns fewer messages than it could if they would take too much memory.
     *
     * @param why the reason for the gap, if the read starts before {@code firstOffset}
     * @throws KeptlogException SERVER_BUSY: there is no memory for a single message
     */
    Slice read(
            long fromOffset,
            int maxMessages,
            long maxBytes,
            long firstOffset,
            long visibleEnd,
            long epoch,
            Gap.Reason why) {
        Gap gap = fromOffset < firstOffset ? new Gap(fromOffset, firstOffset, why) : null;
        var slice = new SliceBuilder(Math.max(fromOffset, firstOffset), maxMessages, maxBytes, unread, inflated);
        try {
            fill(slice, visibleEnd);
        } catch (RuntimeException e) {
            slice.release();
            throw e;
        }
        return slice.build(visibleEnd, epoch, gap);
    }

    private void fill(SliceBuilder slice, long visibleEnd) {
        Deadline deadline = deadline();
        while (!slice.full() && slice.nextOffset() < visibleEnd) {
            StoredFrame near = recent.find(slice.nextOffset());
            if (near != null) {
                slice.add(near);
            } else {
                scan(slice.nextOffset(), visibleEnd, deadline, frame -> {
                    slice.add(frame);
                    return slice.full() ? 0 : 1 + slice.bytesLeft() / frame.originalLengthBytes();
                });
            }
        }
    }

    /** Whole frames, beginning with the one that holds the offset, until they count as so many bytes. */
    List<StoredFrame> frames(long fromOffset, long endOffset, long bytes, Deadline deadline) {
        var found = new ArrayList<StoredFrame>();
        var left = new AtomicLong(bytes);
        ToLongFunction<StoredFrame> take = frame -> {
            found.add(frame);
            int cost = Math.max(FRAME_COST_MIN_BYTES, frame.lengthBytes());
            return Math.max(0, Math.ceilDiv(left.addAndGet(-cost), cost));
        };
        for (long next = fromOffset;
                next < endOffset && left.get() > 0;
                next = found.getLast().endOffset()) {
            StoredFrame near = recent.find(next);
            long unused = near == null ? scan(next, endOffset, deadline, take) : take.applyAsLong(near);
        }
        if (!found.isEmpty()) {
            locator.rememberEnd(found.getLast());
        }
        return found;
    }

    /** Passes on every confirmed frame between two offsets, in order. */
    void replay(long fromOffset, long endOffset, Deadline deadline, Consumer<StoredFrame> each) {
        long next = fromOffset;
        while (next < endOffset) {
            next = scan(next, endOffset, deadline, frame -> {
                each.accept(frame);
                return Math.max(1, REPLAY_READ_BYTES / frame.lengthBytes());
            });
        }
    }

    /**
     * Reads frames from the bookies, at least one.
     *
     * @param each returns how many more entries to read at once, or 0 to stop. Frames of one log are mostly alike, so it can estimate them
     * @return where the last frame ended
     */
    private long scan(long fromOffset, long endOffset, Deadline deadline, ToLongFunction<StoredFrame> each) {
        NavigableMap<Long, Long> ledgers = entries();
        if (ledgers.isEmpty()) {
            throw damaged(fromOffset, endOffset);
        }
        EntryPosition position = locator.atOrBefore(fromOffset, ledgers, deadline);
        long next = fromOffset;
        long first = position.entryId();
        long step = 1;
        for (Map.Entry<Long, Long> ledger :
                ledgers.tailMap(position.ledgerId(), true).entrySet()) {
            while (first < ledger.getValue()) {
                long last = Math.min(ledger.getValue(), first + step) - 1;
                List<StoredFrame> frames = reader.range(ledger.getKey(), first, last, deadline);
                for (StoredFrame frame : frames) {
                    if (frame.baseOffset() > next && !frame.header().afterGap()) {
                        throw damaged(next, frame.baseOffset());
                    }
                    if (frame.endOffset() > next) {
                        locator.seen(frame);
                        next = frame.endOffset();
                        long wanted = each.applyAsLong(frame);
                        if (wanted == 0 || next >= endOffset) {
                            return next;
                        }
                        step = Math.min(wanted, Math.min(ENTRIES_PER_READ_MAX, step * 4));
                    }
                }
                first += frames.size();
            }
            first = 0;
        }
        if (next == fromOffset) {
            throw damaged(fromOffset, endOffset);
        }
        return next;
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
        StoredFrame frame = reader.one(position.ledgerId(), position.entryId(), deadline);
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

    private End end(long ledgerId, long count, Deadline deadline) {
        End known = ends.get(ledgerId);
        if (known == null || known.entries() != count) {
            StoredFrame last = reader.one(ledgerId, count - 1, deadline);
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
            long newestMicros = last.appendTimeMicros();
            if (open != null && id == open) {
                active = new ActiveSegment(
                        last.endOffset(), known.sizeBytes(), locator.firstAppendMicros(id, deadline), newestMicros);
            } else {
                sealed.add(new SealedSegment(
                        locator.baseOffset(id, deadline),
                        last.endOffset(),
                        known.sizeBytes(),
                        newestMicros,
                        known.closedMicros()));
            }
        }
        return new Segments(List.copyOf(sealed), active);
    }

    /** Shrinks the caches if more partitions share the memory now, and closes ledgers that nobody reads. Call this every so often. */
    void trimCaches() {
        recent.trim();
        locator.trim();
        reader.trimCaches();
    }

    @Override
    public void close() {
        recent.close();
        reader.close();
    }
}
