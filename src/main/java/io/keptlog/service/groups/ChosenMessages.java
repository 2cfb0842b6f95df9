// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads some messages of a partition by their offsets. Neighbours are read together, and only one slice is pinned at a time. */
public final class ChosenMessages {
    /** Messages in between that are read in vain rather than with another read, which may go to another broker. */
    private static final int SKIPPED_MAX = 32;

    private static final long READ_BYTES = 1 << 20;

    private final PartitionLog log;
    private final long[] offsets;
    private final @Nullable Slice atHand;
    /** For each offset, how many messages to read from there to the last of its neighbours. */
    private final int[] spans;

    /** @param offsets ascending */
    ChosenMessages(PartitionLog log, long[] offsets) {
        this(log, offsets, null);
    }

    /** @param atHand is looked at before the log, and stays open */
    ChosenMessages(PartitionLog log, long[] offsets, @Nullable Slice atHand) {
        this.atHand = atHand;
        this.log = log;
        this.offsets = offsets;
        spans = new int[offsets.length];
        for (int i = offsets.length - 1; i >= 0; i--) {
            long distance = i == offsets.length - 1 ? Long.MAX_VALUE : offsets[i + 1] - offsets[i];
            spans[i] = distance <= SKIPPED_MAX + 1 ? (int) distance + spans[i + 1] : 1;
        }
    }

    public interface Visitor<X extends Exception> {
        /**
         * @param index of the message's offset among those that were chosen
         * @param message valid during this call
         */
        void visit(int index, RecordReader message) throws X;
    }

    /** Another place where missing messages may be. */
    interface Elsewhere<X extends Exception> {
        /**
         * @param from the index of the first chosen offset in the gap
         * @param to exclusive
         * @return where messages are missing even so
         */
        List<Slice.Gap> visit(Slice.Gap gap, int from, int to) throws X;
    }

    /** @return where chosen messages were missing: deleted or damaged since they were chosen */
    public <X extends Exception> List<Slice.Gap> forEach(Visitor<X> visitor) throws X {
        return forEach(visitor, (gap, from, to) -> List.of(gap));
    }

    /**
     * Keep loops over the offsets out of this method. The optimising compiler of Java 25.0.3 has crashed the JVM here, while it split a counted loop
     * that was nested in this one.
     */
    <X extends Exception> List<Slice.Gap> forEach(Visitor<X> visitor, Elsewhere<X> elsewhere) throws X {
        var gaps = new ArrayList<Slice.Gap>();
        int next = atHand == null ? 0 : visit(atHand, 0, visitor);
        while (next < offsets.length) {
            try (Slice slice = log.read(offsets[next], spans[next], READ_BYTES, Visibility.TOPIC)) {
                Slice.Gap gap = slice.gap();
                if (gap == null && slice.count() == 0) {
                    gap = new Slice.Gap(offsets[next], offsets[offsets.length - 1] + 1, Slice.Gap.Reason.RECOVERY);
                }
                if (gap != null) {
                    int found = Arrays.binarySearch(offsets, next, offsets.length, gap.toOffset());
                    int behind = found < 0 ? -found - 1 : found;
                    gaps.addAll(elsewhere.visit(gap, next, behind));
                    next = behind;
                }
                next = visit(slice, next, visitor);
            }
        }
        return gaps;
    }

    private <X extends Exception> int visit(Slice slice, int first, Visitor<X> visitor) throws X {
        int next = first;
        for (Slice.RecordRun run : slice.runs()) {
            for (var message = new RecordReader(run); next < offsets.length && message.next(); ) {
                if (message.offset() == offsets[next]) {
                    visitor.visit(next++, message);
                }
            }
        }
        return next;
    }
}
