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

/** Where the archive has intact frames that a partition lacks, as found by reading them. Thread-safe. */
final class Sources {
    private final int frameMaxBytes;
    private final RangeSet<Place> wanted = TreeRangeSet.create();
    private final RangeSet<Place> missing = TreeRangeSet.create();
    /** By the place at which their turn comes. */
    private final NavigableMap<Place, DataObject> packs = new TreeMap<>();

    private final Set<DataObject> mixed = new HashSet<>();
    private final NavigableSet<Long> tooLarge = new TreeSet<>();

    Sources(int frameMaxBytes) {
        this.frameMaxBytes = frameMaxBytes;
    }

    /** Adds to the frames to look for. */
    synchronized void want(Range<Place> range) {
        RangeSet<Place> added = TreeRangeSet.create(List.of(range));
        added.removeAll(wanted);
        missing.addAll(added);
        wanted.add(range);
    }

    synchronized boolean lacksAny(List<Extent> extents) {
        return extents.stream().anyMatch(extent -> missing.intersects(Place.range(extent)));
    }

    synchronized boolean lacks(Place place) {
        return missing.contains(place);
    }

    synchronized boolean hasHoles() {
        return !missing.isEmpty();
    }

    /** Verifies the piece, if it has frames that were not found yet. */
    void examine(Piece piece, DataObject object, boolean isPack) throws IOException {
        synchronized (this) {
            if (!missing.intersects(Place.range(piece))) {
                return;
            }
        }
        List<Long> large = new ArrayList<>();
        ScanEnd end = piece.scan(null, (header, crc, position, frame) -> {
            if (header.frameLength() > frameMaxBytes && lacks(new Place(piece.segment(), position))) {
                FrameParts.split(header, frame, frameMaxBytes, (part, body) -> {}, large::add);
            }
        });
        Range<Place> intact = Place.range(piece.segment(), piece.position(), end.position());
        synchronized (this) {
            tooLarge.addAll(large);
            for (Range<Place> found : missing.subRangeSet(intact).asRanges()) {
                if (isPack) {
                    packs.put(found.lowerEndpoint(), object);
                } else {
                    mixed.add(object);
                }
            }
            missing.remove(intact);
        }
    }

    /** The offsets of messages that fit into no frame. */
    synchronized NavigableSet<Long> tooLarge() {
        return new TreeSet<>(tooLarge);
    }

    synchronized boolean isBroken() {
        return !missing.isEmpty() || !tooLarge.isEmpty();
    }

    synchronized Set<DataObject> mixed() {
        return Set.copyOf(mixed);
    }

    /** A pack whose turn lasts until this place, where frames from another object follow. */
    record Turn(DataObject pack, Place until) {}

    synchronized boolean hasPacksBefore(Place limit) {
        return !packs.isEmpty() && packs.firstKey().isBefore(limit);
    }

    /** Removes the packs whose turn comes before this place, in their order. A pack has several turns if other objects have frames between its own. */
    synchronized List<Turn> takePacksBefore(Place limit) {
        List<Turn> turns = new ArrayList<>();
        while (hasPacksBefore(limit)) {
            DataObject pack = packs.pollFirstEntry().getValue();
            if (!turns.isEmpty() && turns.getLast().pack.equals(pack)) {
                turns.removeLast();
            }
            turns.add(new Turn(pack, hasPacksBefore(limit) ? packs.firstKey() : limit));
        }
        return turns;
    }
}
