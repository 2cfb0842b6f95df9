// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.lang.foreign.ValueLayout;
import java.util.NavigableMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The results of one group's jobs in one partition, with a tree that finds them by the job's offset. Results and nodes
 * are the messages of an ordinary log, whose offsets are called positions here. A message's id consists of its level in
 * the tree and the first job offset that it covers. A result's origin timestamp is the time of its acknowledgement.
 *
 * <p>Nothing is changed in place. A write appends its results and a new version of each node above them, so every node
 * is newer than its children, and retention can delete the oldest segments without knowing of the tree. Thread-safe, but
 * of two writes at the same time, one fails.
 */
public final class ResultLog {
    private final PartitionLog log;
    private final BufferPool pool;

    public ResultLog(PartitionLog log, BufferPool pool) {
        this.log = log;
        this.pool = pool;
    }

    /** Returns the job's result, {@link JobResult#GONE} if it may have been deleted, or null if the job had none. */
    public @Nullable JobResult find(ResultIndex index, long offset) {
        long position = offset < index.endOffset() ? index.root() : IndexNode.NONE;
        for (int level = index.height(); level > 0 && position >= 0; level--) {
            long within = offset % IndexNode.span(level);
            position = slots(position, level, offset - within)[(int) (within / IndexNode.span(level - 1))];
        }
        if (position == IndexNode.NONE) {
            return null;
        }
        Stored result = read(position, 0, offset);
        return result == null
                ? JobResult.GONE
                : new JobResult(TimeUnit.MICROSECONDS.toMillis(result.timeMicros), result.payload);
    }

    /**
     * Adds results, and returns once they are at least as durable as any acknowledgement of the topic.
     *
     * @param results by the offsets of their jobs; not empty
     * @return the index that finds these results, and all that {@code base} finds
     * @throws KeptlogException as {@link PartitionLog#append}. {@code base} stays valid
     */
    public ResultIndex add(
            ResultIndex base, NavigableMap<Long, JobResult> results, TopicOptions options, Deadline deadline) {
        try (var writer = new ResultWriter(this, log, pool, options.storedCompression(), deadline)) {
            ResultIndex index = writer.write(base, results);
            // Bookies that do not sync confirm a write as well, which is enough unless acknowledgements are persisted.
            if (log.status().persistedEnd() <= index.root()
                    || options.consumerOffsetDurability() == Durability.PERSISTED) {
                log.syncTarget().awaitPersisted(index.root() + 1, deadline);
            }
            return index;
        }
    }

    /** Returns the slots of the node at this position. If the node is deleted, so are all its children. */
    long[] slots(long position, int level, long firstOffset) {
        if (position == IndexNode.NONE) {
            return IndexNode.filledWith(IndexNode.NONE);
        }
        Stored node = read(position, level, firstOffset);
        return node == null ? IndexNode.filledWith(IndexNode.GONE) : IndexNode.decode(node.payload, position);
    }

    private record Stored(long timeMicros, byte[] payload) {}

    /**
     * Returns null if the message is deleted or damaged. It also checks the message's id, because a repair or a restore can cut
     * the log, and other messages then get the same positions.
     */
    private @Nullable Stored read(long position, int level, long firstOffset) {
        if (position == IndexNode.GONE) {
            return null;
        }
        try (Slice slice = log.read(position, 1, 1, Visibility.TOPIC)) {
            RecordReader message = slice.gap() == null ? slice.first() : null;
            if (message == null || message.idHigh() != level || message.idLow() != firstOffset) {
                return null;
            }
            return new Stored(
                    message.originTimestampMicros(),
                    message.records()
                            .asSlice(message.payloadPosition(), message.payloadLength())
                            .toArray(ValueLayout.JAVA_BYTE));
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            // The store reports the damage itself. It must not stop the lookup of jobs, or the writing of later
            // results.
            return null;
        }
    }
}
