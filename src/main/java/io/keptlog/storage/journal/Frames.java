// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import com.google.common.collect.Range;
import com.google.common.collect.RangeMap;
import com.google.common.collect.TreeRangeMap;
import io.keptlog.storage.journal.JournalFile.Frame;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Frames that a {@link JournalScan} has found valid. Only their places are in memory, so the heap that they take grows
 * with the number of gaps and not with the size of the journal. {@link #read} reads them again from their files, which
 * must still be open. Not thread-safe.
 */
public final class Frames {
    static final Frames NONE = new Frames(List.of());

    /**
     * Adjacent frames of one file, with consecutive indexes.
     *
     * @param id the id in the file's header
     * @param position where the frame {@code from} begins, or an earlier one of the same run
     * @param to the index after the last frame
     */
    record Run(JournalReader file, long id, long position, long from, long to) {
        Run between(long newFrom, long newTo) {
            return new Run(file, id, position, newFrom, newTo);
        }
    }

    private final List<Run> runs;

    Frames(List<Run> runs) {
        this.runs = List.copyOf(runs);
    }

    public long size() {
        return runs.stream().mapToLong(run -> run.to - run.from).sum();
    }

    public boolean isEmpty() {
        return runs.isEmpty();
    }

    /** Returns these frames, followed by the others. */
    public Frames plus(Frames others) {
        return new Frames(Stream.concat(runs.stream(), others.runs.stream()).toList());
    }

    /** Returns the frames in the order of their indexes. Of several frames with one index, the first one stays. */
    Frames merged() {
        RangeMap<Long, Run> byIndex = TreeRangeMap.create();
        runs.reversed().forEach(run -> byIndex.put(Range.closedOpen(run.from, run.to), run));
        var merged = new ArrayList<Run>();
        byIndex.asMapOfRanges()
                .forEach((range, run) -> merged.add(run.between(range.lowerEndpoint(), range.upperEndpoint())));
        return new Frames(merged);
    }

    /** Returns the frames from the index 0 up to the first gap. The frames must be {@link #merged}. */
    Frames beforeGap() {
        return new Frames(runs.subList(0, runsBeforeGap()));
    }

    /** Returns the frames that {@link #beforeGap} leaves out. */
    Frames afterGap() {
        return new Frames(runs.subList(runsBeforeGap(), runs.size()));
    }

    private int runsBeforeGap() {
        int count = 0;
        for (long next = 0; count < runs.size() && runs.get(count).from == next; count++) {
            next = runs.get(count).to;
        }
        return count;
    }

    /** @throws IOException also if a frame is no longer what the scan has found */
    public void read(Consumer<Frame> visitor) throws IOException {
        for (Run run : runs) {
            long position = run.position;
            Frame frame;
            do {
                frame = run.file.frame(run.id, position);
                if (frame == null) {
                    throw new IOException(run.file.path + " changed at position " + position + " while it was read");
                }
                if (frame.index() >= run.from) {
                    visitor.accept(frame);
                }
                position += JournalLayout.frameBytes(frame.payload().length);
            } while (frame.index() + 1 < run.to);
        }
    }
}
