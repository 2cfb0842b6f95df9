// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;

/**
 * Mends the tree of a {@link ResultLog} that has lost nodes to damage. It first marks the jobs below those nodes as
 * gone. It then reads the log, and enters each result that it finds for such a job. It only appends, so the old index
 * stays valid if it fails. Used once, by one thread.
 */
final class IndexRepair {
    private static final int READ_MESSAGES = 10_000;
    private static final long READ_BYTES = 1 << 20;

    private final PartitionLog log;
    private final Supplier<ResultWriter> writers;

    /** Later messages are those of this repair. They may have the positions of nodes that were cut off the log. */
    private final long endPosition;

    IndexRepair(PartitionLog log, Supplier<ResultWriter> writers) {
        this.log = log;
        this.writers = writers;
        this.endPosition = log.status().endOffset();
    }

    ResultIndex run(ResultLog tree, ResultIndex base) {
        long root = withoutLostNodes(tree, base.root(), base.height(), 0);
        var index = new ResultIndex(
                root, base.height(), base.endOffset(), Math.min(base.trustedFrom(), endPosition), base.labelledFrom());
        var found = new TreeMap<Long, LongUnaryOperator>();
        for (long at = Math.max(base.trustedFrom(), log.status().firstOffset()); at < endPosition; ) {
            at = collect(at, base.endOffset(), found);
            if (found.size() >= READ_MESSAGES || (at >= endPosition && !found.isEmpty())) {
                try (ResultWriter writer = writers.get()) {
                    index = writer.update(index, found);
                }
                found.clear();
            }
        }
        return index;
    }

    /** Returns the position of a version of this node below which every node is either readable or deleted. */
    private long withoutLostNodes(ResultLog tree, long position, int level, long firstOffset) {
        if (level == 0 || position < log.status().firstOffset()) {
            return position;
        }
        long[] stored = position < endPosition ? tree.readNode(position, level, firstOffset) : null;
        long[] slots = stored == null ? IndexNode.filledWith(IndexNode.GONE) : stored;
        boolean changed = stored == null;
        for (int i = 0; i < slots.length; i++) {
            long child = withoutLostNodes(tree, slots[i], level - 1, firstOffset + i * IndexNode.span(level - 1));
            changed |= child != slots[i];
            slots[i] = child;
        }
        if (!changed) {
            return position;
        }
        try (ResultWriter writer = writers.get()) {
            return writer.writeNode(level, firstOffset, slots);
        }
    }

    /** Reads some messages, notes the results of the jobs before {@code endOffset}, and returns the next position. */
    private long collect(long from, long endOffset, NavigableMap<Long, LongUnaryOperator> found) {
        try (Slice slice = log.scan(from, (int) Math.min(READ_MESSAGES, endPosition - from), READ_BYTES)) {
            for (Slice.RecordRun run : slice.runs()) {
                for (var message = new RecordReader(run); message.next(); ) {
                    long position = message.offset();
                    if (message.idHigh() == 0 && message.idLow() < endOffset) {
                        // A job that is known to have no result keeps none, and of two results the later one counts.
                        found.put(message.idLow(), slot -> slot == IndexNode.NONE ? slot : Math.max(slot, position));
                    }
                }
            }
            return Math.max(from + 1, slice.nextOffset());
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return e.details().get("to_offset") instanceof Long to && to > from ? to : from + 1;
        }
    }
}
