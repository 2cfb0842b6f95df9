// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.log.format.ScanEnd;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** For a restore into a cluster: which objects have intact copies of the frames that one partition still needs. Thread-safe. */
final class FrameLocations {
    private final int frameMaxBytes;
    private final RangeSet<SegmentPosition> wanted = TreeRangeSet.create();
    private final RangeSet<SegmentPosition> missing = TreeRangeSet.create();
    /** The packs that have needed frames, by the start of each range that is needed from them. */
    private final NavigableMap<SegmentPosition, DataObject> packs = new TreeMap<>();

    private final Set<DataObject> mixed = new HashSet<>();
    private final NavigableSet<Long> tooLarge = new TreeSet<>();

    FrameLocations(int frameMaxBytes) {
        this.frameMaxBytes = frameMaxBytes;
    }

    /** Adds to the frames to look for. */
    synchronized void want(Range<SegmentPosition> range) {
        RangeSet<SegmentPosition> added = TreeRangeSet.create(List.of(range));
        added.removeAll(wanted);
        missing.addAll(added);
        wanted.add(range);
    }

    synchronized boolean lacksAny(List<Extent> extents) {
        return extents.stream().anyMatch(extent -> missing.intersects(SegmentPosition.range(extent)));
    }

    synchronized boolean lacks(SegmentPosition position) {
        return missing.contains(position);
    }

    synchronized boolean hasHoles() {
        return !missing.isEmpty();
    }

    /** If the piece has frames that are still missing, this verifies them and records that the object has them. */
    void examine(Piece piece, DataObject object, boolean isPack) throws IOException {
        synchronized (this) {
            if (!missing.intersects(SegmentPosition.range(piece))) {
                return;
            }
        }
        List<Long> large = new ArrayList<>();
        ScanEnd end = piece.scan(null, (header, crc, position, frame) -> {
            if (header.frameLength() > frameMaxBytes && lacks(new SegmentPosition(piece.segment(), position))) {
                FrameSplitter.split(header, frame, frameMaxBytes, (part, body) -> {}, large::add);
            }
        });
        Range<SegmentPosition> intact = SegmentPosition.range(piece.segment(), piece.position(), end.position());
        synchronized (this) {
            tooLarge.addAll(large);
            for (Range<SegmentPosition> found : missing.subRangeSet(intact).asRanges()) {
                if (isPack) {
                    packs.put(found.lowerEndpoint(), object);
                } else {
                    mixed.add(object);
                }
            }
            missing.remove(intact);
        }
    }

    /** The offsets of messages that are too large for the cluster, even in a frame of their own. */
    synchronized NavigableSet<Long> tooLarge() {
        return new TreeSet<>(tooLarge);
    }

    synchronized boolean isBroken() {
        return !missing.isEmpty() || !tooLarge.isEmpty();
    }

    synchronized Set<DataObject> mixed() {
        return Set.copyOf(mixed);
    }

    /**
     * A pack whose frames are needed up to the position {@code until}. The frames after that come from another object.
     */
    record PackRange(DataObject pack, SegmentPosition until) {}

    synchronized boolean hasPacksBefore(SegmentPosition limit) {
        return !packs.isEmpty() && packs.firstKey().isBefore(limit);
    }

    /** Removes and returns the packs that are needed before this position, in order. A pack appears again if other objects have frames between its own. */
    synchronized List<PackRange> takePacksBefore(SegmentPosition limit) {
        List<PackRange> ranges = new ArrayList<>();
        while (hasPacksBefore(limit)) {
            DataObject pack = packs.pollFirstEntry().getValue();
            if (!ranges.isEmpty() && ranges.getLast().pack.equals(pack)) {
                ranges.removeLast();
            }
            ranges.add(new PackRange(pack, hasPacksBefore(limit) ? packs.firstKey() : limit));
        }
        return ranges;
    }
}
