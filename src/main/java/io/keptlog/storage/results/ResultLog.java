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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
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

    /** Damage has taken a node, but results below it may have survived. Call {@link #repair}, and try again. */
    public static final class LostNodeException extends RuntimeException {
        LostNodeException() {
            super(null, null, false, false);
        }
    }

    /**
     * Returns the job's result, {@link JobResult#GONE} if it may have been deleted, or null if the job had none.
     *
     * @throws LostNodeException if the index needs a repair
     */
    public @Nullable JobResult find(ResultIndex index, long offset) {
        long position = positionOf(index, offset);
        if (position == IndexNode.NONE) {
            return null;
        }
        return Objects.requireNonNullElse(readResult(position, offset), JobResult.GONE);
    }

    /** Returns null if the result is deleted or damaged. */
    @Nullable
    JobResult readResult(long position, long offset) {
        Stored result = read(position, 0, offset);
        return result == null
                ? null
                : ResultCodec.decode(TimeUnit.MICROSECONDS.toMillis(result.timeMicros), result.payload);
    }

    /** Begins a search among the results of the jobs before {@code endOffset}. */
    public LabelSearch labels(ResultIndex index, long endOffset) {
        return new LabelSearch(this, index, log.status().firstOffset(), endOffset);
    }

    /**
     * Returns whether the job has a result that retention has not deleted. If {@link #find} says that it is gone, it is damaged.
     *
     * @throws LostNodeException if the index needs a repair
     */
    public boolean retains(ResultIndex index, long offset) {
        return positionOf(index, offset) >= log.status().firstOffset();
    }

    private long positionOf(ResultIndex index, long offset) {
        long position = offset < index.endOffset() ? index.root() : IndexNode.NONE;
        for (int level = index.height(); level > 0 && position >= 0; level--) {
            long within = offset % IndexNode.span(level);
            position = slots(index, position, level, offset - within)[(int) (within / IndexNode.span(level - 1))];
        }
        return position;
    }

    /**
     * Returns the first offsets in a range whose jobs have a result that is not deleted and has no label, in ascending
     * order. It reads only nodes.
     *
     * @throws LostNodeException if the index needs a repair
     */
    public List<Long> listUnlabelled(ResultIndex index, long fromOffset, long toOffset, int max) {
        if (index.labelledFrom() <= log.status().firstOffset()) {
            return List.of();
        }
        var listing = new Listing(index, fromOffset, Math.min(toOffset, index.endOffset()), max);
        listing.visit(index.root(), index.height(), 0);
        return listing.found;
    }

    /**
     * Returns, by the offsets of these jobs, the oldest position that {@link #find} needs for each. That is the job's
     * result, or the node that says that it has none. Jobs whose results are gone are left out. It reads only nodes.
     *
     * @param offsets ascending
     * @throws LostNodeException if the index needs a repair
     */
    public NavigableMap<Long, Long> locate(ResultIndex index, long[] offsets) {
        var found = new TreeMap<Long, Long>();
        for (long offset : offsets) {
            if (offset < index.endOffset()) {
                found.put(offset, index.root());
            }
        }
        long firstPosition = log.status().firstOffset();
        if (index.root() >= firstPosition) {
            descend(index, index.root(), index.height(), 0, found);
        }
        found.values().removeIf(position -> position < firstPosition);
        return found;
    }

    /** @param below the jobs below this node. Each gets the position of the last message on its way, or that of none */
    private void descend(
            ResultIndex index, long position, int level, long firstOffset, NavigableMap<Long, Long> below) {
        long[] slots = slots(index, position, level, firstOffset);
        long span = IndexNode.span(level - 1);
        for (Long next = below.ceilingKey(firstOffset); next != null; ) {
            int slot = (int) ((next - firstOffset) / span);
            long from = firstOffset + slot * span;
            long child = slots[slot];
            if (child != IndexNode.NONE) {
                NavigableMap<Long, Long> ofChild = below.subMap(next, true, below.floorKey(from + span - 1), true);
                ofChild.replaceAll((offset, parent) -> child);
                if (level > 1 && child != IndexNode.GONE) {
                    descend(index, child, level - 1, from, ofChild);
                }
            }
            next = below.higherKey(from + span - 1);
        }
    }

    private final class Listing {
        private final ResultIndex index;
        private final long fromOffset;
        private final long toOffset;
        private final int max;
        private final long firstPosition = log.status().firstOffset();
        private final List<Long> found = new ArrayList<>();

        Listing(ResultIndex index, long fromOffset, long toOffset, int max) {
            this.index = index;
            this.fromOffset = fromOffset;
            this.toOffset = toOffset;
            this.max = max;
        }

        void visit(long position, int level, long firstOffset) {
            if (position < firstPosition
                    || found.size() == max
                    || firstOffset >= toOffset
                    || fromOffset - firstOffset >= IndexNode.span(level)) {
                return;
            }
            if (level == 0) {
                if (position < index.labelledFrom()) {
                    found.add(firstOffset);
                }
                return;
            }
            long[] slots = slots(index, position, level, firstOffset);
            for (int i = 0; i < slots.length; i++) {
                visit(slots[i], level - 1, firstOffset + i * IndexNode.span(level - 1));
            }
        }
    }

    /**
     * Adds results, and returns once they are at least as durable as any acknowledgement of the topic. For
     * {@link JobResult#isNothing nothing}, it writes only the nodes, which say so for as long as a result would last.
     *
     * @param results by the offsets of their jobs; not empty
     * @return the index that finds these results, and all that {@code base} finds
     * @throws KeptlogException as {@link PartitionLog#append}. {@code base} stays valid
     * @throws LostNodeException if the index needs a repair
     */
    public ResultIndex add(
            ResultIndex base, NavigableMap<Long, JobResult> results, TopicOptions options, Deadline deadline) {
        try (var writer = new ResultWriter(this, log, pool, options.storedCompression(), deadline)) {
            return durable(writer.write(base, results), options, deadline);
        }
    }

    /**
     * Returns an index without lost nodes, which finds the results that have survived them. It may read the whole log,
     * and fails like {@link #add}.
     *
     * @param writeTimeout limits each write
     */
    public ResultIndex repair(ResultIndex base, TopicOptions options, Duration writeTimeout) {
        ResultIndex repaired = new IndexRepair(
                        log,
                        () -> new ResultWriter(this, log, pool, options.storedCompression(), Deadline.in(writeTimeout)))
                .run(this, base);
        return durable(repaired, options, Deadline.in(writeTimeout));
    }

    private ResultIndex durable(ResultIndex index, TopicOptions options, Deadline deadline) {
        // Bookies that do not sync confirm a write as well, which is enough unless acknowledgements are persisted.
        if (log.status().persistedEnd() <= index.root() || options.consumerOffsetDurability() == Durability.PERSISTED) {
            log.syncTarget().awaitPersisted(index.root() + 1, deadline);
        }
        return index;
    }

    /**
     * Returns the slots of the node at this position. If the node is deleted, so are all its children.
     *
     * @throws LostNodeException if the node is lost in another way, and the index trusts some earlier results
     */
    long[] slots(ResultIndex index, long position, int level, long firstOffset) {
        if (position == IndexNode.NONE) {
            return IndexNode.filledWith(IndexNode.NONE);
        }
        long[] slots = readNode(position, level, firstOffset);
        if (slots == null
                && position >= Math.max(index.trustedFrom(), log.status().firstOffset())) {
            throw new LostNodeException();
        }
        return slots == null ? IndexNode.filledWith(IndexNode.GONE) : slots;
    }

    /** Returns null if the node is deleted or damaged. */
    long @Nullable [] readNode(long position, int level, long firstOffset) {
        Stored node = read(position, level, firstOffset);
        return node == null ? null : IndexNode.decode(node.payload, position);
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
