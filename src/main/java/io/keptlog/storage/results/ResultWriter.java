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
import java.util.concurrent.TimeUnit;

/**
 * Carries out one {@link ResultLog#add}. It appends each result, and each changed node right after its last changed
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
        long endOffset = Math.max(base.endOffset(), results.lastKey() + 1);
        // A repair may have cut the root off the log, and a node can refer only to earlier positions.
        long root = base.root() < batchPosition ? base.root() : IndexNode.GONE;
        int height = base.height();
        // The tree grows at its top: the former root becomes the first child of the new one.
        while (IndexNode.span(height) < endOffset) {
            height++;
            if (root != IndexNode.NONE) {
                root = addNode(height, 0, new long[] {root});
                appendBatch();
            }
        }
        root = rewrite(root, height, 0, base.endOffset(), results);
        appendBatch();
        return new ResultIndex(root, height, endOffset);
    }

    /**
     * Appends a new version of a node and of its changed descendants, and returns the node's new position.
     *
     * @param validEnd the old entries of the jobs from this offset on are removed; see {@link ResultIndex#endOffset}
     * @param results the new results in the node's range
     */
    private long rewrite(
            long position, int level, long firstOffset, long validEnd, NavigableMap<Long, JobResult> results) {
        long[] slots = tree.slots(position, level, firstOffset);
        long span = IndexNode.span(level - 1);
        Long next = results.ceilingKey(firstOffset);
        for (int i = 0; i < slots.length; i++) {
            long from = firstOffset + i * span;
            if (from >= validEnd) {
                slots[i] = IndexNode.NONE;
            }
            boolean hasResults = next != null && next - from < span;
            boolean isPartlyValid = slots[i] != IndexNode.NONE && validEnd - from < span;
            if (hasResults || isPartlyValid) {
                slots[i] = level == 1
                        ? addResult(from, Objects.requireNonNull(results.get(from)))
                        : rewrite(slots[i], level - 1, from, validEnd, results.subMap(from, true, from + span, false));
                next = results.higherKey(from + span - 1);
            }
        }
        return Arrays.stream(slots).allMatch(slot -> slot == IndexNode.NONE)
                ? IndexNode.NONE
                : addNode(level, firstOffset, slots);
    }

    private long addResult(long offset, JobResult result) {
        return add(0, offset, result.json(), TimeUnit.MILLISECONDS.toMicros(result.endedMillis()));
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
