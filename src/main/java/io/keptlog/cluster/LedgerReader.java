// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.cluster.StoredFrame.Place;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads a partition: recent frames from memory, older ones from the bookies. The managed ledger may have added an entry twice after a failure: a frame that
 * begins below the expected offset is such a repetition and is skipped. One that begins above it means damage. Thread-safe.
 */
final class LedgerReader implements AutoCloseable {
    private static final int ENTRIES_PER_READ_MAX = 256;
    private static final int REPLAY_READ_BYTES = 4 << 20;

    private final Supplier<NavigableMap<Long, Long>> entries;
    private final FrameChain openedAt;
    private final EntryReader reader;
    private final OffsetLocator locator;
    private final RecentFrames recent;
    private final SharedBytes.Share unread;
    private volatile Tail tail;

    /** The bookies have nothing of the ledgers before this one. */
    private volatile long oldestLedger;

    /** The last confirmed entry and the end of its frame. */
    private record Tail(Place place, long endOffset) {}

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
        this.recent = new RecentFrames(memory.recent());
        this.unread = memory.unread().share();
        Map.Entry<Long, Long> last = entries.get().lastEntry();
        if (last == null) {
            openedAt = endIfEmpty;
            tail = new Tail(Place.NONE, openedAt.endOffset());
        } else {
            StoredFrame frame = reader.one(last.getKey(), last.getValue() - 1, deadline);
            openedAt = frame.chain();
            tail = new Tail(frame.place(), openedAt.endOffset());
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
        tail = new Tail(frame.place(), frame.endOffset());
    }

    /** The last confirmed entry. */
    Place lastConfirmed() {
        return tail.place();
    }

    /** Ledger → number of confirmed entries, oldest first, without empty ledgers. */
    NavigableMap<Long, Long> entries() {
        return entries.get().tailMap(oldestLedger, true);
    }

    /** Where the frame is that holds an offset. */
    Place find(long offset, Deadline deadline) {
        Tail last = tail;
        if (offset == last.endOffset() - 1) {
            return last.place();
        }
        StoredFrame near = recent.find(offset);
        return near != null ? near.place() : locator.atOrBefore(offset, entries(), deadline);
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
        locator.forgetBefore(offset, entries());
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
        var slice = new SliceBuilder(Math.max(fromOffset, firstOffset), maxMessages, maxBytes, unread);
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
                    return slice.full() ? 0 : 1 + slice.bytesLeft() / frame.lengthBytes();
                });
            }
        }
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
        Place place = locator.atOrBefore(fromOffset, ledgers, deadline);
        long next = fromOffset;
        long first = place.entryId();
        long step = 1;
        for (Map.Entry<Long, Long> ledger :
                ledgers.tailMap(place.ledgerId(), true).entrySet()) {
            while (first < ledger.getValue()) {
                long last = Math.min(ledger.getValue(), first + step) - 1;
                List<StoredFrame> frames = reader.range(ledger.getKey(), first, last, deadline);
                for (StoredFrame frame : frames) {
                    if (frame.baseOffset() > next) {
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

    static KeptlogException noMemory() {
        return KeptlogException.retryable(
                ErrorCode.SERVER_BUSY, "This broker has no memory left for reading; retry in 1 s.", 1);
    }

    /** See {@link io.keptlog.storage.PartitionLog#offsetAt}. */
    long offsetAt(long micros, long firstOffset, long visibleEnd) {
        NavigableMap<Long, Long> ledgers = entries();
        // The time is unsigned: a negative number lies in the far future.
        if (micros < 0 || ledgers.isEmpty() || firstOffset >= visibleEnd) {
            return visibleEnd;
        }
        Deadline deadline = deadline();
        Place place = locator.beforeTime(micros, ledgers, deadline);
        StoredFrame frame = reader.one(place.ledgerId(), place.entryId(), deadline);
        long found = frame.header().appendTimeMicros() >= micros ? frame.baseOffset() : frame.endOffset();
        return Math.clamp(found, firstOffset, visibleEnd);
    }

    /**
     * @param open the ledger that takes appends, which is left out
     * @param sizes bytes by ledger
     */
    List<SealedSegment> sealedSegments(@Nullable Long open, Map<Long, Long> sizes) {
        Deadline deadline = deadline();
        var sealed = new ArrayList<SealedSegment>();
        entries().forEach((ledgerId, count) -> {
            if (!ledgerId.equals(open)) {
                StoredFrame last = reader.one(ledgerId, count - 1, deadline);
                sealed.add(new SealedSegment(
                        locator.baseOffset(ledgerId, deadline),
                        last.endOffset(),
                        sizes.getOrDefault(ledgerId, 0L),
                        last.header().appendTimeMicros()));
            }
        });
        return List.copyOf(sealed);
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

    /** Collects the messages of one read. */
    private static final class SliceBuilder {
        private final List<RecordRun> runs = new ArrayList<>();
        private final long startOffset;
        private final int maxMessages;
        private final long maxBytes;
        private final SharedBytes.Share memory;
        private int count;
        private long bytes;
        private long held;
        private boolean outOfMemory;

        SliceBuilder(long startOffset, int maxMessages, long maxBytes, SharedBytes.Share memory) {
            this.startOffset = startOffset;
            this.maxMessages = maxMessages;
            this.maxBytes = maxBytes;
            this.memory = memory;
        }

        long nextOffset() {
            return startOffset + count;
        }

        boolean full() {
            return count >= maxMessages || (count > 0 && (bytes >= maxBytes || outOfMemory));
        }

        long bytesLeft() {
            return Math.max(0, maxBytes - bytes);
        }

        /** Takes what fits from a frame that holds {@link #nextOffset}. */
        void add(StoredFrame frame) {
            if (!memory.tryTake(frame.lengthBytes())) {
                if (count == 0) {
                    throw noMemory();
                }
                outOfMemory = true;
                return;
            }
            held += frame.lengthBytes();
            long at = FrameHeader.HEADER_BYTES;
            long end = at + frame.header().bodyLength();
            for (long skip = nextOffset() - frame.baseOffset(); skip > 0; skip--) {
                at += frame.bytes().get(FrameHeader.U32, at + RecordLayout.LENGTH);
            }
            long from = at;
            long firstOffset = nextOffset();
            int taken = 0;
            while (at < end && !full()) {
                int length = frame.bytes().get(FrameHeader.U32, at + RecordLayout.LENGTH);
                at += length;
                bytes += length;
                count++;
                taken++;
            }
            if (taken > 0) {
                runs.add(new RecordRun(
                        frame.bytes().asSlice(from, at - from),
                        firstOffset,
                        taken,
                        frame.header().appendTimeMicros(),
                        frame.header().epoch()));
            }
        }

        Slice build(long visibleEnd, long epoch, @Nullable Gap gap) {
            return new Slice(List.copyOf(runs), startOffset, count, visibleEnd, epoch, gap, this::release);
        }

        void release() {
            memory.giveBack(held);
        }
    }

    /** The newest confirmed frames, so that readers of the tail rarely wait for a bookie. Thread-safe. */
    private static final class RecentFrames {
        /** The objects around a frame, which are larger than a small frame itself. */
        private static final int OVERHEAD_BYTES = 256;

        private final ConcurrentSkipListMap<Long, StoredFrame> byBaseOffset = new ConcurrentSkipListMap<>();
        private final ReadMemory.FrameMemory memory;
        private long bytes;
        private boolean hasShare;

        RecentFrames(ReadMemory.FrameMemory memory) {
            this.memory = memory;
        }

        /** Takes this partition's share of the memory, until {@link #close}. */
        synchronized void open() {
            hasShare = true;
            memory.join();
        }

        synchronized void add(StoredFrame frame) {
            byBaseOffset.put(frame.baseOffset(), frame);
            bytes += frame.lengthBytes() + OVERHEAD_BYTES;
            trim();
        }

        synchronized void trim() {
            long maxBytes = memory.bytesForEach();
            while (bytes > maxBytes && !byBaseOffset.isEmpty()) {
                bytes -= byBaseOffset.pollFirstEntry().getValue().lengthBytes() + OVERHEAD_BYTES;
            }
        }

        synchronized void close() {
            if (hasShare) {
                hasShare = false;
                memory.leave();
            }
        }

        @Nullable
        StoredFrame find(long offset) {
            Map.Entry<Long, StoredFrame> found = byBaseOffset.floorEntry(offset);
            return found == null || offset >= found.getValue().endOffset() ? null : found.getValue();
        }
    }

    /**
     * Finds the entry that holds an offset or a time, by binary search over the first entries of the ledgers and then over the entries of one. Places that were
     * seen before narrow the search; they are only a cache. Thread-safe.
     *
     * <p>{@code ledgers} is always a non-empty map from ledger to number of entries.
     */
    private static final class OffsetLocator {
        private static final int PLACES_MAX = 4096;
        /** A place takes about 100 bytes. All of them may take an eighth of what the recent frames take. */
        private static final int FRAME_BYTES_PER_PLACE = 800;
        /** One in so many entries is remembered. */
        private static final int REMEMBER_EVERY = 64;

        private final EntryReader reader;
        private final ReadMemory.FrameMemory memory;
        private final Map<Long, Start> starts = new ConcurrentHashMap<>();
        private final ConcurrentSkipListMap<Long, Place> places = new ConcurrentSkipListMap<>();

        OffsetLocator(EntryReader reader, ReadMemory.FrameMemory memory) {
            this.memory = memory;
            this.reader = reader;
        }

        /** Where an entry begins. */
        private record Start(long baseOffset, long appendTimeMicros) {
            static Start of(StoredFrame frame) {
                return new Start(frame.baseOffset(), frame.header().appendTimeMicros());
            }
        }

        /** Call this for every frame that passes by. */
        void seen(StoredFrame frame) {
            if (frame.place().entryId() % REMEMBER_EVERY == 0) {
                remember(frame);
            }
        }

        private void remember(StoredFrame frame) {
            places.put(frame.baseOffset(), frame.place());
            trim();
        }

        void trim() {
            long max = Math.min(PLACES_MAX, memory.bytesForEach() / FRAME_BYTES_PER_PLACE);
            while (places.size() > max) {
                places.pollFirstEntry();
            }
        }

        /** The base offset of a ledger that has entries. */
        long baseOffset(long ledgerId, Deadline deadline) {
            return start(ledgerId, deadline).baseOffset();
        }

        private Start start(long ledgerId, Deadline deadline) {
            Start known = starts.get(ledgerId);
            if (known == null) {
                known = Start.of(reader.one(ledgerId, 0, deadline));
                starts.put(ledgerId, known);
            }
            return known;
        }

        /** Forgets what is deleted. */
        void forgetBefore(long offset, NavigableMap<Long, Long> ledgers) {
            places.headMap(offset).clear();
            starts.keySet().retainAll(ledgers.keySet());
        }

        /** The newest entry whose base offset is at most the offset, or the partition's first entry. */
        Place atOrBefore(long offset, NavigableMap<Long, Long> ledgers, Deadline deadline) {
            Map.Entry<Long, Place> below = places.floorEntry(offset);
            if (below != null && below.getKey() == offset) {
                Place exact = below.getValue();
                if (ledgers.getOrDefault(exact.ledgerId(), 0L) > exact.entryId()) {
                    return exact;
                }
            }
            long ledgerId = newestLedger(ledgers, deadline, Start::baseOffset, offset);
            long low = 0;
            long high = ledgers.getOrDefault(ledgerId, 1L) - 1;
            if (below != null && below.getValue().ledgerId() == ledgerId) {
                low = below.getValue().entryId();
            }
            Map.Entry<Long, Place> above = places.higherEntry(offset);
            if (above != null && above.getValue().ledgerId() == ledgerId) {
                high = Math.min(high, above.getValue().entryId() - 1);
            }
            return newestEntry(ledgerId, low, Math.max(low, high), deadline, Start::baseOffset, offset);
        }

        /** The newest entry that was appended before the time, or the partition's first entry. */
        Place beforeTime(long micros, NavigableMap<Long, Long> ledgers, Deadline deadline) {
            ToLongFunction<Start> time = Start::appendTimeMicros;
            long ledgerId = newestLedger(ledgers, deadline, time, micros - 1);
            return newestEntry(ledgerId, 0, ledgers.getOrDefault(ledgerId, 1L) - 1, deadline, time, micros - 1);
        }

        private long newestLedger(
                NavigableMap<Long, Long> ledgers, Deadline deadline, ToLongFunction<Start> key, long atMost) {
            List<Long> ids = new ArrayList<>(ledgers.keySet());
            int low = 0;
            int high = ids.size() - 1;
            while (low < high) {
                int middle = (low + high + 1) >>> 1;
                if (key.applyAsLong(start(ids.get(middle), deadline)) <= atMost) {
                    low = middle;
                } else {
                    high = middle - 1;
                }
            }
            return ids.get(low);
        }

        private Place newestEntry(
                long ledgerId, long from, long to, Deadline deadline, ToLongFunction<Start> key, long atMost) {
            long low = from;
            long high = to;
            while (low < high) {
                long middle = (low + high + 1) >>> 1;
                StoredFrame frame = reader.one(ledgerId, middle, deadline);
                remember(frame);
                if (key.applyAsLong(Start.of(frame)) <= atMost) {
                    low = middle;
                } else {
                    high = middle - 1;
                }
            }
            return new Place(ledgerId, low);
        }
    }
}
