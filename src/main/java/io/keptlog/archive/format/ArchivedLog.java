// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.SegmentHeader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * One partition in a {@link Manifest}. Its frames are in its packs, which are objects of this partition alone, and in
 * mixed objects that it shares with others.
 *
 * @param incarnation changes when the partition is purged or created again
 * @param copy a random id of this upload of the partition. It changes when the partition is uploaded again from its
 *     start, for example after a repair, so that the frames of two uploads are never mixed up
 * @param deletedOnRequest whether a user, and not retention, deleted the messages before the first offset
 * @param end the offset and checksum after the last frame
 * @param lastFramePosition the position at which the last frame begins in the last segment
 * @param segments the segments that have frames, oldest first
 * @param mixed which mixed objects have frames of this partition; null if its packs have all of them
 */
public record ArchivedLog(
        PartitionRef ref,
        long incarnation,
        long copy,
        long firstOffset,
        boolean deletedOnRequest,
        FrameChain end,
        long lastFramePosition,
        List<Segment> segments,
        List<Pack> packs,
        @Nullable Mixed mixed) {

    /**
     * One segment of an archived log.
     *
     * @param endPosition the position after its last archived frame
     * @param previous the checksum of the frame header before the segment's first frame. A cluster needs it to rebuild
     *     the segment's bytes. It is null if an earlier version archived the segment
     */
    public record Segment(
            long baseOffset,
            long createdMicros,
            long endPosition,
            @Nullable Integer previous) {
        @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
        static Segment read(Map<String, Long> json) {
            Long previous = json.get("previous");
            return new Segment(
                    Objects.requireNonNull(json.get("base_offset")),
                    Objects.requireNonNull(json.get("created_micros")),
                    Objects.requireNonNull(json.get("end_position")),
                    previous == null ? null : previous.intValue());
        }

        public Segment upTo(long position) {
            return new Segment(baseOffset, createdMicros, position, previous);
        }

        public Segment {
            if (baseOffset < 0
                    || endPosition <= SegmentHeader.FIRST_FRAME_POSITION
                    || endPosition > Integer.MAX_VALUE) {
                throw new IllegalArgumentException("it has an impossible segment");
            }
        }
    }

    /**
     * A range of bytes in one segment that consists of whole frames.
     *
     * @param segment the segment's base offset
     * @param to exclusive
     */
    public record Extent(long segment, long from, long to) {
        public Extent {
            if (from < SegmentHeader.FIRST_FRAME_POSITION || to <= from) {
                throw new IllegalArgumentException("it has an impossible range of a segment");
            }
        }

        public long sizeBytes() {
            return to - from;
        }

        public Range<Long> range() {
            return Range.closedOpen(from, to);
        }
    }

    /** An object with frames of this partition alone. */
    public record Pack(DataObject object, List<Extent> extents) {
        public Pack {
            extents = List.copyOf(extents);
        }
    }

    /**
     * The range of commits in which to look for the frames of this partition that are not yet in a {@link Pack}. Those
     * frames are in the mixed objects of these commits, which several partitions share.
     *
     * @param lastCommit the last commit of the range, inclusive
     * @param sinceMillis the Unix time of the first of these commits
     */
    public record Mixed(long firstCommit, long lastCommit, long sinceMillis) {
        public Mixed {
            if (lastCommit < firstCommit) {
                throw new IllegalArgumentException("it has an impossible range of commits");
            }
        }
    }

    public ArchivedLog {
        segments = List.copyOf(segments);
        packs = List.copyOf(packs);
        if (firstOffset < 0 || end.endOffset() < firstOffset) {
            throw new IllegalArgumentException("it has a partition that ends before it begins");
        }
    }

    public static ArchivedLog empty(PartitionSpec spec) {
        return new ArchivedLog(
                spec.ref(),
                spec.incarnation(),
                UUID.randomUUID().getLeastSignificantBits(),
                0,
                false,
                FrameChain.beginning(spec.incarnation()),
                0,
                List.of(),
                List.of(),
                null);
    }

    public long endOffset() {
        return end.endOffset();
    }

    public long sizeBytes() {
        return segments.stream()
                .mapToLong(segment -> segment.endPosition - SegmentHeader.FIRST_FRAME_POSITION)
                .sum();
    }

    public ArchivedLog withSegments(List<Segment> newSegments, FrameChain newEnd, long newLastFramePosition) {
        return new ArchivedLog(
                ref,
                incarnation,
                copy,
                firstOffset,
                deletedOnRequest,
                newEnd,
                newLastFramePosition,
                newSegments,
                packs,
                mixed);
    }

    public ArchivedLog withObjects(List<Pack> newPacks, @Nullable Mixed newMixed) {
        return new ArchivedLog(
                ref,
                incarnation,
                copy,
                firstOffset,
                deletedOnRequest,
                end,
                lastFramePosition,
                segments,
                newPacks,
                newMixed);
    }

    /**
     * Returns this log without the segments before {@code first}, and without the objects that only they need.
     * {@code first} must not be inside a segment.
     */
    public ArchivedLog from(FrameChain first, boolean onRequest) {
        long offset = first.endOffset();
        List<Segment> left = segments.stream()
                .filter(segment -> segment.baseOffset >= offset)
                .toList();
        List<Pack> needed = packs.stream()
                .filter(pack -> pack.extents.stream().anyMatch(extent -> extent.segment >= offset))
                .toList();
        return new ArchivedLog(
                ref,
                incarnation,
                copy,
                offset,
                onRequest,
                offset > endOffset() ? first : end,
                lastFramePosition,
                left,
                needed,
                left.isEmpty() ? null : mixed);
    }

    /** Returns the ranges of the local log that come after the end of this archived log. */
    public List<Extent> missingOf(LogFiles files) {
        if (files.end().endOffset() <= endOffset()) {
            return List.of();
        }
        Segment last = segments.isEmpty() ? null : segments.getLast();
        List<Extent> missing = new ArrayList<>();
        for (LogFiles.Segment segment : files.segments()) {
            long from = last != null && last.baseOffset() == segment.baseOffset()
                    ? last.endPosition()
                    : SegmentHeader.FIRST_FRAME_POSITION;
            if ((last == null || segment.baseOffset() >= last.baseOffset()) && segment.endPosition() > from) {
                missing.add(new Extent(segment.baseOffset(), from, segment.endPosition()));
            }
        }
        return missing;
    }

    /** The frames that are in no pack, in the order of the log. */
    public List<Extent> unpacked() {
        Map<Long, RangeSet<Long>> left = new TreeMap<>();
        for (Segment segment : segments) {
            left.put(
                    segment.baseOffset,
                    TreeRangeSet.create(
                            List.of(Range.closedOpen(SegmentHeader.FIRST_FRAME_POSITION, segment.endPosition))));
        }
        for (Pack pack : packs) {
            pack.extents.forEach(extent ->
                    left.getOrDefault(extent.segment, TreeRangeSet.create()).remove(extent.range()));
        }
        List<Extent> extents = new ArrayList<>();
        left.forEach((segment, ranges) -> ranges.asRanges()
                .forEach(range -> extents.add(new Extent(segment, range.lowerEndpoint(), range.upperEndpoint()))));
        return extents;
    }
}
