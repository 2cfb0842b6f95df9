// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.FoundLabels;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.LabelPage;
import io.keptlog.domain.message.TimedIds;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds results by the ids of their jobs. An id that has a time says about when its message was appended, and
 * those times grow with the offsets. So a binary search in the tree finds where to begin reading. Used once, by one
 * thread. Its methods throw a {@link ResultLog.LostNodeException} if the index needs a repair.
 */
public final class LabelSearch {
    private static final int PAGE_MAX_LABELS = 2_000;

    /** A node takes 1 KiB here. */
    private static final int CACHED_NODES_MAX = 64;

    private record Hit(long offset, JobLabel label) {}

    private final ResultLog tree;
    private final ResultIndex index;
    private final long firstPosition;
    private final long endOffset;
    private final Map<Long, long[]> nodes = new HashMap<>();

    /**
     * @param firstPosition the log has nothing before this position
     * @param endOffset the search leaves out the jobs from this offset on
     */
    LabelSearch(ResultLog tree, ResultIndex index, long firstPosition, long endOffset) {
        this.tree = tree;
        this.index = index;
        this.firstPosition = Math.max(firstPosition, index.labelledFrom());
        this.endOffset = Math.min(endOffset, index.endOffset());
    }

    public LabelPage read(ClaimCall.ReadLabels call, Deadline enough) {
        Map<Long, JobLabel> labels = new HashMap<>();
        Hit hit = call.sinceMicros() > 0 ? firstSince(call.sinceMicros(), call.fromOffset()) : next(call.fromOffset());
        for (; hit != null && hit.offset < call.toOffset(); hit = next(hit.offset + 1)) {
            labels.put(hit.offset, hit.label);
            if (labels.size() == PAGE_MAX_LABELS || enough.passed()) {
                return new LabelPage(labels, hit.offset + 1);
            }
        }
        return new LabelPage(labels, call.toOffset());
    }

    public FoundLabels find(ClaimCall.FindLabels call, Deadline enough) {
        Set<UUID> missing = new HashSet<>(call.ids());
        Map<Long, JobLabel> found = new HashMap<>();
        // The ranges of later ids never begin earlier, so nothing before this result is read again.
        Hit next = next(0);
        for (UUID id : call.ids()) {
            long madeMicros = TimeUnit.MILLISECONDS.toMicros(TimedIds.millis(id));
            while (next != null
                    && missing.contains(id)
                    && next.label.appendMicros() <= madeMicros + call.afterMicros()) {
                if (enough.passed()) {
                    return new FoundLabels(found, false);
                }
                if (next.label.appendMicros() < madeMicros - call.beforeMicros()) {
                    next = firstSince(madeMicros - call.beforeMicros(), next.offset + 1);
                } else {
                    if (missing.remove(next.label.id())) {
                        found.put(next.offset, next.label);
                    }
                    next = next(next.offset + 1);
                }
            }
        }
        return new FoundLabels(found, true);
    }

    /** Returns the first result from this offset on whose message was appended at this time or later. */
    private @Nullable Hit firstSince(long appendMicros, long fromOffset) {
        Hit first = null;
        long low = fromOffset;
        long high = endOffset;
        while (low < high) {
            long middle = (low + high) >>> 1;
            Hit hit = next(middle);
            if (hit == null || hit.label.appendMicros() >= appendMicros) {
                first = hit;
                high = middle;
            } else {
                low = hit.offset + 1;
            }
        }
        return first;
    }

    /** Returns the first result with a label from this offset on. */
    private @Nullable Hit next(long fromOffset) {
        return next(fromOffset, index.root(), index.height(), 0);
    }

    private @Nullable Hit next(long fromOffset, long position, int level, long firstOffset) {
        if (position < firstPosition || firstOffset >= endOffset) {
            return null;
        }
        if (level == 0) {
            JobResult result = tree.readResult(position, firstOffset);
            JobLabel label = result == null ? null : result.label();
            return label == null ? null : new Hit(firstOffset, label);
        }
        if (nodes.size() >= CACHED_NODES_MAX) {
            nodes.clear();
        }
        long[] slots = nodes.computeIfAbsent(position, same -> tree.slots(index, position, level, firstOffset));
        long span = IndexNode.span(level - 1);
        Hit hit = null;
        for (long slot = Math.max(0, fromOffset - firstOffset) / span; slot < slots.length && hit == null; slot++) {
            hit = next(fromOffset, slots[(int) slot], level - 1, firstOffset + slot * span);
        }
        return hit;
    }
}
