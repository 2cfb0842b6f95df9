// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.base.Splitter;
import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import com.google.common.hash.Hashing;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The offsets to which a retry or a skip is limited: those that a dry run has counted, or those that an earlier call has
 * not reached. The cancellation of a name can be limited to those that existed at some time. The caller keeps them as
 * text, so any broker can continue. A partition is named by its incarnation, so none of its offsets is in the bound
 * after a purge. Not thread-safe.
 *
 * <p>The text is a {@code b}, and for each partition an underscore, its incarnation, and the distances between the
 * beginnings and ends of its ranges. Each {@link Block} follows with a colon, its beginning, its length and its
 * checksum. The numbers are in base 36, with a dot between them.
 */
public final class JobBound {
    public static final String MEMBER = "bound";

    /** Further offsets go into blocks, so that the text fits into a request. */
    private static final int RANGES_MAX = 5_000;

    /** Further offsets are not in the bound. */
    private static final int BLOCKS_MAX = 1_000;

    private static final int BLOCK_JOBS_MAX = 1_000;
    private static final int BLOCK_LENGTH_MAX = 100_000;

    private static final String PREFIX = "b";

    private final Map<Long, RangeSet<Long>> byIncarnation = new TreeMap<>();
    private final ListMultimap<Long, Block> blocks = ArrayListMultimap.create();
    private int ranges;
    private int jobsInLastBlock;

    /**
     * Scattered offsets of which the bound has only a checksum. They are in the bound while the filter matches exactly
     * the same jobs between them.
     *
     * @param to exclusive
     */
    record Block(long from, long to, long checksum) {
        boolean isOf(long[] offsets) {
            return Arrays.stream(offsets).map(JobBound::hash).sum() == checksum;
        }
    }

    private static long hash(long offset) {
        return Hashing.farmHashFingerprint64().hashLong(offset).asLong();
    }

    /** Returns a bound that has every offset of these partitions. */
    static JobBound all(Collection<PartitionSpec> partitions) {
        return before(partitions, partition -> Long.MAX_VALUE);
    }

    /** Returns a bound that has the offsets before each partition's end. */
    static JobBound before(Collection<PartitionSpec> partitions, ToLongFunction<PartitionSpec> ends) {
        var bound = new JobBound();
        partitions.forEach(
                partition -> bound.of(partition.incarnation()).add(Range.closedOpen(0L, ends.applyAsLong(partition))));
        return bound;
    }

    JobBound copy() {
        var copy = new JobBound();
        byIncarnation.forEach((incarnation, offsets) -> copy.of(incarnation).addAll(offsets));
        copy.blocks.putAll(blocks);
        return copy;
    }

    private RangeSet<Long> of(long incarnation) {
        return byIncarnation.computeIfAbsent(incarnation, first -> TreeRangeSet.create());
    }

    /** @param offsets ascending, and behind all that this partition has in the bound */
    void add(PartitionSpec partition, long[] offsets) {
        RangeSet<Long> present = of(partition.incarnation());
        int from = 0;
        for (int to = 1; to <= offsets.length; to++) {
            if (to == offsets.length || offsets[to] != offsets[to - 1] + 1) {
                boolean continues = present.contains(offsets[from] - 1);
                if (continues || ranges < RANGES_MAX) {
                    ranges += continues ? 0 : 1;
                    present.add(Range.closedOpen(offsets[from], offsets[to - 1] + 1));
                } else {
                    Arrays.stream(offsets, from, to).forEach(offset -> addToBlock(partition, offset));
                }
                from = to;
            }
        }
    }

    private void addToBlock(PartitionSpec partition, long offset) {
        List<Block> present = blocks.get(partition.incarnation());
        if (!present.isEmpty()
                && jobsInLastBlock < BLOCK_JOBS_MAX
                && offset - present.getLast().from < BLOCK_LENGTH_MAX) {
            Block last = present.getLast();
            present.set(present.size() - 1, new Block(last.from, offset + 1, last.checksum + hash(offset)));
            jobsInLastBlock++;
        } else if (blocks.size() < BLOCKS_MAX) {
            present.add(new Block(offset, offset + 1, hash(offset)));
            jobsInLastBlock = 1;
        }
    }

    /** Returns the partition's blocks, which lie behind its {@link #span}. */
    List<Block> blocks(PartitionSpec partition) {
        return List.copyOf(blocks.get(partition.incarnation()));
    }

    void remove(PartitionSpec partition, Block block) {
        blocks.remove(partition.incarnation(), block);
    }

    void removeBefore(PartitionSpec partition, long offset) {
        of(partition.incarnation()).remove(Range.lessThan(offset));
    }

    boolean contains(PartitionSpec partition, long offset) {
        return of(partition.incarnation()).contains(offset);
    }

    /** Returns the closed-open range that encloses the partition's ranges, or null if it has none. */
    @Nullable
    Range<Long> span(PartitionSpec partition) {
        RangeSet<Long> offsets = of(partition.incarnation());
        return offsets.isEmpty() ? null : offsets.span();
    }

    public String text() {
        var text = new StringBuilder(PREFIX);
        byIncarnation.forEach((incarnation, offsets) -> {
            if (!offsets.isEmpty() || blocks.containsKey(incarnation)) {
                text.append('_').append(Long.toUnsignedString(incarnation, Character.MAX_RADIX));
            }
            long at = 0;
            for (Range<Long> range : offsets.asRanges()) {
                for (long next : List.of(range.lowerEndpoint(), range.upperEndpoint())) {
                    text.append('.').append(Long.toString(next - at, Character.MAX_RADIX));
                    at = next;
                }
            }
            for (Block block : blocks.get(incarnation)) {
                text.append(':').append(Long.toString(block.from, Character.MAX_RADIX));
                text.append('.').append(Long.toString(block.to - block.from, Character.MAX_RADIX));
                text.append('.').append(Long.toUnsignedString(block.checksum, Character.MAX_RADIX));
            }
        });
        return text.toString();
    }

    /** @throws KeptlogException INVALID_FORMAT if it is not a result of {@link #text} */
    public static JobBound parse(String text) {
        List<String> parts = Splitter.on('_').splitToList(text);
        var bound = new JobBound();
        try {
            parts.stream()
                    .skip(1)
                    .forEach(part -> bound.parsePartition(Splitter.on(':').splitToList(part)));
        } catch (IllegalArgumentException | ArithmeticException e) {
            throw invalid();
        }
        if (!bound.text().equals(text)) {
            throw invalid();
        }
        return bound;
    }

    private void parsePartition(List<String> parts) {
        List<String> numbers = Splitter.on('.').splitToList(parts.getFirst());
        long incarnation = Long.parseUnsignedLong(numbers.getFirst(), Character.MAX_RADIX);
        RangeSet<Long> offsets = of(incarnation);
        long at = 0;
        for (int i = 1; i + 1 < numbers.size(); i += 2) {
            long from = Math.addExact(at, distance(numbers.get(i)));
            at = Math.addExact(from, distance(numbers.get(i + 1)));
            offsets.add(Range.closedOpen(from, at));
        }
        parts.stream().skip(1).forEach(part -> blocks.put(incarnation, parseBlock(part)));
    }

    private static Block parseBlock(String text) {
        List<String> numbers = Splitter.on('.').splitToList(text);
        if (numbers.size() != 3 || distance(numbers.get(1)) > BLOCK_LENGTH_MAX) {
            throw invalid();
        }
        long from = distance(numbers.get(0));
        return new Block(
                from,
                Math.addExact(from, distance(numbers.get(1))),
                Long.parseUnsignedLong(numbers.get(2), Character.MAX_RADIX));
    }

    private static long distance(String text) {
        // The text of a negative number does not match the bound's own text afterwards.
        return Math.absExact(Long.parseLong(text, Character.MAX_RADIX));
    }

    private static KeptlogException invalid() {
        return new KeptlogException(
                ErrorCode.INVALID_FORMAT, "'bound' must be that of an earlier reply, as it is.", MEMBER);
    }
}
