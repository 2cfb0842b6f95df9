// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import io.keptlog.domain.claims.Skip;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link JobHistory} that knows which jobs the server itself has skipped, because they gave way or
 * expired. There can be millions of them, scattered among other jobs, so each takes one bit instead of a range. A full
 * history forgets its lowest offsets. Not thread-safe.
 */
public final class SkipHistory {
    /** The offsets are kept in blocks of this many. A block has that many bits for each cause, one after the other. */
    public static final int BLOCK_OFFSETS = 4_096;

    public static final int BLOCKS_MAX = 2_048;

    /** The limit of blocks while the group is among the largest ones, and the memory for claims is short. */
    public static final int BLOCKS_MAX_SHORT = 16;

    /** So many of the jobs that gave way last are kept with their survivors. */
    static final int SURVIVORS_MAX = 10_000;

    /** So many survivors are kept however short memory is. */
    private static final int SURVIVORS_MIN = 100;

    /** The causes, indexed by the numbers under which they are stored. */
    static final List<Skip.Cause> CAUSES = List.of(Skip.Cause.values());

    private static final int BLOCK_BYTES = 1_200;
    private static final int SURVIVOR_BYTES = 40;

    /** The job at {@code offset} has given way to the job at {@code survivor}. */
    public record GaveWay(long offset, long survivor) {}

    /** The blocks that have any bit, by their first offset. */
    private final TreeMap<Long, BitSet> blocks = new TreeMap<>();

    /** The oldest decision comes first. */
    private ArrayDeque<GaveWay> survivors = new ArrayDeque<>(0);

    private int survivorsMax = SURVIVORS_MAX;

    private long exactFrom;

    /** Returns the offset before which the server may have skipped jobs that this history has forgotten. */
    public long exactFrom() {
        return exactFrom;
    }

    /** Returns the changes that record these skips, one for each block. */
    public static List<Change.Skips> changesFor(OffsetRanges offsets, Skip.Cause cause) {
        var changes = new ArrayList<Change.Skips>();
        Change.Skips last = null;
        for (long offset : offsets.toArray()) {
            if (last == null || blockOf(offset) != blockOf(last.from())) {
                last = new Change.Skips(cause, offset, new BitSet());
                changes.add(last);
            }
            last.bits().set((int) (offset - last.from()));
        }
        return changes;
    }

    private static long blockOf(long offset) {
        return offset - offset % BLOCK_OFFSETS;
    }

    private static int bitOf(long offset, Skip.Cause cause) {
        return cause.stored() * BLOCK_OFFSETS + (int) (offset % BLOCK_OFFSETS);
    }

    public void add(Change.Skips skips) {
        BitSet block = blocks.computeIfAbsent(blockOf(skips.from()), first -> new BitSet());
        int first = bitOf(skips.from(), skips.cause());
        skips.bits().stream().forEach(bit -> block.set(first + bit));
    }

    void add(Change.Survivors decided) {
        survivors.addAll(decided.jobs());
        while (survivors.size() > survivorsMax) {
            survivors.removeFirst();
        }
    }

    /** Returns the memory that {@link #shrinkSurvivors} can free. */
    public long spareSurvivorBytes() {
        return (long) SURVIVOR_BYTES * Math.max(0, survivors.size() - SURVIVORS_MIN);
    }

    /** While memory is short, the list of survivors does not grow. */
    public void setMemoryShort(boolean shortOfMemory) {
        survivorsMax = shortOfMemory ? Math.max(SURVIVORS_MIN, survivors.size()) : SURVIVORS_MAX;
    }

    /**
     * Forgets the survivors of the older half of the jobs that gave way, and returns false if only a few were left. No
     * change describes that, so a replay may know more.
     */
    public boolean shrinkSurvivors() {
        if (survivors.size() <= SURVIVORS_MIN) {
            return false;
        }
        int kept = Math.max(SURVIVORS_MIN, survivors.size() / 2);
        survivors = new ArrayDeque<>(
                survivors.stream().skip(survivors.size() - kept).toList());
        return true;
    }

    /** Returns why the server has skipped this job, or null if it has not, or has forgotten that. */
    public Skip.@Nullable Cause causeOf(long offset) {
        BitSet block = blocks.isEmpty() ? null : blocks.get(blockOf(offset));
        return block == null ? null : causeIn(block, offset);
    }

    private static Skip.@Nullable Cause causeIn(BitSet block, long offset) {
        for (Skip.Cause cause : CAUSES) {
            if (block.get(bitOf(offset, cause))) {
                return cause;
            }
        }
        return null;
    }

    /** Works like {@link #causeOf}, and also searches for the job that has stayed in the end, through all steps. */
    public @Nullable Skip find(long offset) {
        Skip.Cause cause = causeOf(offset);
        if (cause != Skip.Cause.GAVE_WAY) {
            return cause == null ? null : new Skip(cause, null);
        }
        // A job gives way only to an unfinished one, so the decision about its survivor comes later in the list.
        long survivor = offset;
        for (GaveWay job : survivors) {
            survivor = job.offset == survivor ? job.survivor : survivor;
        }
        return new Skip(cause, survivor == offset ? null : Long.valueOf(survivor));
    }

    /** Returns the last of the known sends that have given way to each older job, directly or through others. */
    public SortedMap<Long, Long> lastSends() {
        var last = new TreeMap<Long, Long>();
        for (GaveWay job : survivors) {
            long send = Objects.requireNonNullElse(last.remove(job.offset), job.offset);
            if (send > job.survivor) {
                last.merge(job.survivor, send, Math::max);
            }
        }
        return last;
    }

    /** Counts the jobs that have given way, from one offset up to another, which is exclusive. */
    public long countGaveWay(long from, long to) {
        long count = 0;
        for (var block : blocks.subMap(blockOf(from), Math.max(from, to)).entrySet()) {
            int first = bitOf(block.getKey(), Skip.Cause.GAVE_WAY);
            count += block.getValue().stream()
                    .filter(bit -> bit >= first && bit < first + BLOCK_OFFSETS)
                    .mapToLong(bit -> block.getKey() + bit - first)
                    .filter(offset -> offset >= from && offset < to)
                    .count();
        }
        return count;
    }

    /** Returns the offset after the last job that has given way, or 0 if there is none. */
    public long end() {
        for (var block : blocks.descendingMap().entrySet()) {
            int first = bitOf(block.getKey(), Skip.Cause.GAVE_WAY);
            int last = block.getValue().previousSetBit(first + BLOCK_OFFSETS - 1);
            if (last >= first) {
                return block.getKey() + last - first + 1;
            }
        }
        return 0;
    }

    /** Returns an offset from which all offsets up to the given one have the same {@link #causeOf cause}, or none. */
    long alikeFrom(long offset) {
        Map.Entry<Long, BitSet> block = blocks.floorEntry(offset);
        if (block == null || block.getKey() != blockOf(offset)) {
            return block == null ? 0 : block.getKey() + BLOCK_OFFSETS;
        }
        Skip.Cause cause = causeIn(block.getValue(), offset);
        long from = offset;
        while (from > block.getKey() && causeIn(block.getValue(), from - 1) == cause) {
            from--;
        }
        return from;
    }

    /** Adds to the given jobs those that are known to have given way to one of them, directly or through others. */
    public void addThoseThatGaveWayTo(RangeSet<Long> jobs) {
        for (GaveWay job : survivors.reversed()) {
            if (jobs.contains(job.survivor)) {
                jobs.add(Range.closedOpen(job.offset, job.offset + 1));
            }
        }
    }

    /**
     * Returns the change that leaves at most so many blocks, or null if there are no more than that.
     *
     * @param keptFrom the blocks from this offset on stay, even beyond that limit
     */
    public Change.@Nullable SkipsForgotten trimmedTo(int blocksMax, long keptFrom) {
        if (blocks.size() <= blocksMax || !hasBlocksBefore(keptFrom)) {
            return null;
        }
        long end = List.copyOf(blocks.keySet()).get(blocks.size() - blocksMax - 1) + BLOCK_OFFSETS;
        return new Change.SkipsForgotten(Math.min(end, blockOf(keptFrom)));
    }

    boolean hasBlocksBefore(long offset) {
        return !blocks.isEmpty() && blocks.firstKey() < blockOf(offset);
    }

    /** Drops the blocks that lie wholly before this offset, and is no longer exact before it. */
    public void forgetBefore(long offset) {
        blocks.headMap(blockOf(offset)).clear();
        exactFrom = Math.max(exactFrom, offset);
    }

    /** Forgets the jobs from this offset on, because they run again or other messages get their offsets. */
    void cutAt(long end) {
        CAUSES.forEach(cause -> cutAt(end, cause));
        survivors.removeIf(job -> job.offset >= end);
    }

    /** Forgets only those of the jobs from this offset on that were skipped for this cause. */
    void cutAt(long end, Skip.Cause cause) {
        SortedMap<Long, BitSet> tail = blocks.tailMap(blockOf(end));
        tail.forEach(
                (from, block) -> block.clear(bitOf(Math.max(from, end), cause), (cause.stored() + 1) * BLOCK_OFFSETS));
        tail.values().removeIf(BitSet::isEmpty);
        exactFrom = Math.min(exactFrom, end);
    }

    /** Returns the changes that restate this history. There are none if the server has never skipped a job. */
    List<Change> snapshot() {
        var changes = new ArrayList<Change>();
        if (exactFrom > 0) {
            changes.add(new Change.SkipsForgotten(exactFrom));
        }
        blocks.forEach((from, block) -> CAUSES.forEach(cause -> {
            BitSet bits = block.get(bitOf(from, cause), bitOf(from, cause) + BLOCK_OFFSETS);
            if (!bits.isEmpty()) {
                changes.add(new Change.Skips(cause, from, bits));
            }
        }));
        if (!survivors.isEmpty()) {
            changes.add(new Change.Survivors(List.copyOf(survivors)));
        }
        return changes;
    }

    long heapBytes() {
        return (long) BLOCK_BYTES * blocks.size() + (long) SURVIVOR_BYTES * survivors.size();
    }
}
