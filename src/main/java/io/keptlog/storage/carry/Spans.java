// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import com.google.common.collect.Lists;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/**
 * Maps ranges of a partition's offsets to positions in its carry log. It is a sorted list, which takes a fifth of the heap
 * of a tree of ranges. Most changes are at its end, or replace one span by another. Not thread-safe.
 */
final class Spans {
    /** Ascending, without overlaps. */
    private final ArrayList<Span> spans = new ArrayList<>();

    /** The batch at this position counts for these offsets. */
    record Span(long fromOffset, long toOffset, long position) {}

    /** Replaces whatever covers the offsets of this span. */
    void put(Span span) {
        replace(span.fromOffset, span.toOffset, List.of(span));
    }

    void remove(long fromOffset, long toOffset) {
        replace(fromOffset, toOffset, List.of());
    }

    private void replace(long fromOffset, long toOffset, List<Span> inside) {
        if (fromOffset >= toOffset) {
            return;
        }
        List<Span> touched = overlapping(fromOffset, toOffset);
        var next = new ArrayList<>(inside);
        if (!touched.isEmpty() && touched.getFirst().fromOffset < fromOffset) {
            next.addFirst(new Span(touched.getFirst().fromOffset, fromOffset, touched.getFirst().position));
        }
        if (!touched.isEmpty() && touched.getLast().toOffset > toOffset) {
            next.addLast(new Span(toOffset, touched.getLast().toOffset, touched.getLast().position));
        }
        // Overwrite what can be overwritten, because removing and inserting each move all later spans.
        int common = Math.min(touched.size(), next.size());
        Collections.copy(touched, next.subList(0, common));
        if (common < touched.size()) {
            touched.subList(common, touched.size()).clear();
        } else {
            touched.addAll(next.subList(common, next.size()));
        }
    }

    void removeIf(LongPredicate position) {
        spans.removeIf(span -> position.test(span.position));
        spans.trimToSize();
    }

    /** Returns the spans among these offsets, cut to them. It is a view that is valid until the next change. */
    List<Span> within(long fromOffset, long toOffset) {
        return fromOffset >= toOffset
                ? List.of()
                : Lists.transform(
                        overlapping(fromOffset, toOffset),
                        span -> new Span(
                                Math.max(span.fromOffset, fromOffset),
                                Math.min(span.toOffset, toOffset),
                                span.position));
    }

    List<Span> all() {
        return Collections.unmodifiableList(spans);
    }

    private List<Span> overlapping(long fromOffset, long toOffset) {
        return spans.subList(
                firstIndex(span -> span.toOffset > fromOffset), firstIndex(span -> span.fromOffset >= toOffset));
    }

    /** @param test false for the first spans, and true for all later ones */
    private int firstIndex(Predicate<Span> test) {
        int low = 0;
        int high = spans.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (test.test(spans.get(middle))) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }
}
