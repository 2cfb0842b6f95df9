// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Finds the entry that holds an offset or a time, by binary search over the first entries of the ledgers and then within one ledger. A cache of positions
 * that were seen before narrows the search. Thread-safe.
 *
 * <p>{@code ledgers} is always a non-empty map from ledger to number of entries.
 */
final class OffsetLocator {
    private static final int POSITIONS_MAX = 4096;
    /** A position takes about 100 bytes. All of them may take an eighth of what the recent frames take. */
    private static final int FRAME_BYTES_PER_POSITION = 800;
    /** One in so many entries is remembered. */
    private static final int REMEMBER_EVERY = 64;

    private final SurvivingEntries entries;
    private final Map<Long, Start> starts = new ConcurrentHashMap<>();
    private final OffsetCache<EntryPosition> positions;

    OffsetLocator(SurvivingEntries entries, FrameMemory memory) {
        this.entries = entries;
        this.positions = new OffsetCache<>(
                position -> 1, () -> Math.min(POSITIONS_MAX, memory.bytesForEach() / FRAME_BYTES_PER_POSITION));
    }

    /** Where an entry begins. */
    record Start(long baseOffset, long appendTimeMicros) {
        static Start of(StoredFrame frame) {
            return new Start(frame.baseOffset(), frame.header().appendTimeMicros());
        }
    }

    /** Call this for every frame that passes by. */
    void seen(StoredFrame frame) {
        if (frame.position().entryId() % REMEMBER_EVERY == 0) {
            remember(frame);
        }
    }

    /** Spares the search for a reader that goes on behind this frame. The entry after it need not exist. */
    void rememberEnd(StoredFrame frame) {
        Map.Entry<Long, EntryPosition> known = positions.floor(frame.endOffset());
        if (known == null || known.getKey() != frame.endOffset()) {
            positions.put(
                    frame.endOffset(),
                    new EntryPosition(
                            frame.position().ledgerId(), frame.position().entryId() + 1));
        }
    }

    private void remember(StoredFrame frame) {
        positions.put(frame.baseOffset(), frame.position());
    }

    void trim() {
        positions.trim();
    }

    /** Where the first surviving entry of a ledger begins; null if all are lost. */
    @Nullable
    Start start(long ledgerId, long count, Deadline deadline) {
        Start known = starts.get(ledgerId);
        StoredFrame first = known == null ? entries.next(ledgerId, 0, count, deadline) : null;
        if (first != null) {
            known = Start.of(first);
            starts.put(ledgerId, known);
        }
        return known;
    }

    /** Damage must not stop the search for an entry elsewhere. */
    private @Nullable Start intactStart(long ledgerId, long count, Deadline deadline) {
        try {
            return start(ledgerId, count, deadline);
        } catch (KeptlogException e) {
            if (!EntryReader.hasNoGoodCopyNow(e)) {
                throw e;
            }
            StoredFrame frame = entries.nextIntact(ledgerId, 1, count, deadline);
            return frame == null ? null : Start.of(frame);
        }
    }

    /** Forgets what is deleted. */
    void forgetBefore(long offset, NavigableMap<Long, Long> ledgers) {
        positions.removeBefore(offset);
        starts.keySet().retainAll(ledgers.keySet());
    }

    /** The newest entry whose base offset is at most the offset, or the partition's first entry. */
    EntryPosition atOrBefore(long offset, NavigableMap<Long, Long> ledgers, Deadline deadline) {
        Map.Entry<Long, EntryPosition> below = positions.floor(offset);
        if (below != null && below.getKey() == offset) {
            EntryPosition exact = below.getValue();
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
        Map.Entry<Long, EntryPosition> above = positions.higher(offset);
        if (above != null && above.getValue().ledgerId() == ledgerId) {
            high = Math.min(high, above.getValue().entryId() - 1);
        }
        return newestEntry(ledgerId, low, Math.max(low, high), ledgers, deadline, Start::baseOffset, offset);
    }

    /** The newest entry that was appended before the time, or the partition's first entry. */
    EntryPosition beforeTime(long micros, NavigableMap<Long, Long> ledgers, Deadline deadline) {
        ToLongFunction<Start> time = Start::appendTimeMicros;
        long ledgerId = newestLedger(ledgers, deadline, time, micros - 1);
        return newestEntry(ledgerId, 0, ledgers.getOrDefault(ledgerId, 1L) - 1, ledgers, deadline, time, micros - 1);
    }

    private long newestLedger(
            NavigableMap<Long, Long> ledgers, Deadline deadline, ToLongFunction<Start> key, long atMost) {
        List<Map.Entry<Long, Long>> all = new ArrayList<>(ledgers.entrySet());
        int low = 0;
        int high = all.size() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            int at = middle - 1;
            Start start = null;
            while (start == null && ++at <= high) {
                start = intactStart(all.get(at).getKey(), all.get(at).getValue(), deadline);
            }
            if (start != null && key.applyAsLong(start) <= atMost) {
                low = at;
            } else {
                high = middle - 1;
            }
        }
        return all.get(low).getKey();
    }

    private EntryPosition newestEntry(
            long ledgerId,
            long from,
            long to,
            NavigableMap<Long, Long> ledgers,
            Deadline deadline,
            ToLongFunction<Start> key,
            long atMost) {
        long low = from;
        long high = to;
        while (low < high) {
            long middle = (low + high + 1) >>> 1;
            StoredFrame frame = entries.nextIntact(ledgerId, middle, ledgers.getOrDefault(ledgerId, 0L), deadline);
            if (frame != null) {
                remember(frame);
            }
            if (frame != null && key.applyAsLong(Start.of(frame)) <= atMost) {
                low = frame.position().entryId();
            } else {
                high = middle - 1;
            }
        }
        return new EntryPosition(ledgerId, low);
    }
}
