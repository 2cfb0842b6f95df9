// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.storage.PartitionLog;
import java.util.Arrays;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;

/**
 * Carries out one change of a {@link ResultLog}. It appends each result, and each changed node right after its last changed
 * child. Every append names the position that it expects, because the nodes refer to positions. For one thread.
 */
final class ResultWriter implements AutoCloseable {
    /** A cluster fetches a whole batch to read one of its messages. */
    private static final int BATCH_BYTES = 64 << 10;

    private final ResultLog tree;
    private final PartitionLog log;
    private final StoredCompression compression;
    private final Deadline deadline;
    private final BatchBuilder batch;
    private long batchPosition;

    ResultWriter(ResultLog tree, PartitionLog log, BufferPool pool, StoredCompression compression, Deadline deadline) {
        this.tree = tree;
        this.log = log;
        this.compression = compression;
        this.deadline = deadline;
        this.batchPosition = log.status().endOffset();
        this.batch = new BatchBuilder(pool, BATCH_BYTES);
    }

    ResultIndex write(ResultIndex base, NavigableMap<Long, JobResult> results) {
        var updates = new TreeMap<Long, LongUnaryOperator>();
        results.forEach((offset, result) ->
                updates.put(offset, slot -> result.isNothing() ? IndexNode.NONE : addResult(offset, result)));
        boolean hasLabels = results.values().stream().anyMatch(result -> result.label() != null);
        return update(hasLabels ? base.withLabelsFrom(batchPosition) : base, updates);
    }

    /** @param updates by the offsets of jobs, the function that turns the job's slot into its new one; not empty */
    ResultIndex update(ResultIndex base, NavigableMap<Long, LongUnaryOperator> updates) {
        long trustedFrom = Math.min(base.trustedFrom(), batchPosition);
        long endOffset = Math.max(base.endOffset(), updates.lastKey() + 1);
        long root = base.root();
        // A repair may have cut the root off the log, and a node can refer only to earlier positions.
        if (root >= batchPosition) {
            if (root >= base.trustedFrom()) {
                throw new ResultLog.LostNodeException();
            }
            root = IndexNode.GONE;
        }
        int height = base.height();
        // The tree grows at its top: the former root becomes the first child of the new one.
        while (IndexNode.span(height) < endOffset) {
            height++;
            if (root != IndexNode.NONE) {
                root = addNode(height, 0, new long[] {root});
                appendBatch();
            }
        }
        root = rewrite(base, root, height, 0, updates);
        appendBatch();
        return new ResultIndex(root, height, endOffset, trustedFrom, base.labelledFrom());
    }

    /**
     * Appends a new version of a node and of its changed descendants, and returns the node's new position. It removes
     * the old entries of the jobs from the {@link ResultIndex#endOffset end} of {@code base} on.
     *
     * @param updates those in the node's range
     */
    private long rewrite(
            ResultIndex base,
            long position,
            int level,
            long firstOffset,
            NavigableMap<Long, LongUnaryOperator> updates) {
        long[] slots = tree.slots(base, position, level, firstOffset);
        long span = IndexNode.span(level - 1);
        Long next = updates.ceilingKey(firstOffset);
        for (int i = 0; i < slots.length; i++) {
            long from = firstOffset + i * span;
            if (from >= base.endOffset()) {
                slots[i] = IndexNode.NONE;
            }
            boolean hasUpdates = next != null && next - from < span;
            boolean isPartlyValid = slots[i] != IndexNode.NONE && base.endOffset() - from < span;
            if (hasUpdates || isPartlyValid) {
                slots[i] = level == 1
                        ? Objects.requireNonNull(updates.get(from)).applyAsLong(slots[i])
                        : rewrite(base, slots[i], level - 1, from, updates.subMap(from, true, from + span, false));
                next = updates.higherKey(from + span - 1);
            }
        }
        return Arrays.stream(slots).allMatch(slot -> slot == IndexNode.NONE)
                ? IndexNode.NONE
                : addNode(level, firstOffset, slots);
    }

    /** Appends one node, and returns its position. */
    long writeNode(int level, long firstOffset, long[] slots) {
        long position = addNode(level, firstOffset, slots);
        appendBatch();
        return position;
    }

    private long addResult(long offset, JobResult result) {
        return add(0, offset, ResultCodec.encode(result), TimeUnit.MILLISECONDS.toMicros(result.endedMillis()));
    }

    private long addNode(int level, long firstOffset, long[] slots) {
        return add(level, firstOffset, IndexNode.encode(slots, batchPosition + batch.count()), 0);
    }

    private long add(int level, long firstOffset, byte[] payload, long timeMicros) {
        long position = batchPosition + batch.count();
        batch.begin();
        batch.payload(payload, 0, payload.length);
        batch.end(level, firstOffset, timeMicros);
        if (batch.bodyLength() >= BATCH_BYTES) {
            appendBatch();
        }
        return position;
    }

    private void appendBatch() {
        if (batch.count() > 0) {
            batchPosition = log.append(batch.build().at(batchPosition).storedWith(compression), deadline)
                    .endOffset();
            batch.reset();
        }
    }

    @Override
    public void close() {
        batch.close();
    }
}
