// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ProducerSnapshotFile;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.log.recovery.Damage;
import io.keptlog.storage.log.recovery.Diagnosis;
import io.keptlog.storage.log.recovery.FoundSegment;
import io.keptlog.storage.log.recovery.TailCheck;
import io.keptlog.storage.tools.Verifier.Finding.Severity;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Verifies one partition: every byte of every segment, the indexes, the checkpoint, epochs and producers, and whether the next start would
 * accept the log. When a server is using the partition, what it appends during the verification is not checked.
 */
final class PartitionVerifier {
    private final FileLayer files;
    private final DataDirectorySnapshot data;
    private final PartitionSpec spec;
    private final PartitionPaths paths;
    private final Verifier verifier;
    private final String component;

    PartitionVerifier(FileLayer files, DataDirectorySnapshot data, PartitionSpec spec, Verifier verifier) {
        this.files = files;
        this.data = data;
        this.spec = spec;
        this.paths = PartitionPaths.inPlace(data.root(), spec.ref());
        this.verifier = verifier;
        this.component = "partition " + spec.ref();
    }

    /** @param cleanEnd where the log ended at the last graceful stop, when that is known */
    void run(@Nullable Checkpoint cleanEnd) throws IOException {
        Diagnosis start = TailCheck.preview(files, data.root(), spec, cleanEnd);
        if (start.damage() != null && data.inUse()) {
            // The server may have changed the log between the reads of two files, so only a second look is believed.
            start = TailCheck.preview(files, data.root(), spec, cleanEnd);
        }
        Damage damage = start.damage();
        if (damage != null && damage.found() == Found.MISSING_PARTITION) {
            damage(damage.found(), paths.directory(), damage.reason());
            return;
        }
        int before = verifier.findings.size();
        segments(start);
        boolean explained = damage != null
                && verifier.findings.stream()
                        .skip(before)
                        .anyMatch(f -> f.severity() == Severity.DAMAGE && f.fromOffset() == damage.fromOffset());
        if (damage != null && !explained) {
            verifier.add(
                    Severity.DAMAGE,
                    component,
                    damage.found(),
                    paths.directory(),
                    damage.fromOffset(),
                    damage.toOffset(),
                    damage.position(),
                    -1,
                    damage.reason());
        }
        smallFiles(start);
    }

    private void segments(Diagnosis start) throws IOException {
        List<FoundSegment> segments = FoundSegment.list(files, paths, spec).stream()
                .filter(segment -> segment.baseOffset() >= start.firstOffset())
                .toList();
        long last = segments.isEmpty() ? -1 : segments.getLast().baseOffset();
        if (!segments.isEmpty() && segments.getFirst().baseOffset() > start.firstOffset() && start.damage() != null) {
            missing(start.firstOffset(), segments.getFirst().baseOffset(), start);
        }
        FrameChain chain = null;
        for (FoundSegment segment : segments) {
            if (chain != null && chain.endOffset() != segment.baseOffset()) {
                missing(chain.endOffset(), segment.baseOffset(), start);
                chain = null;
            }
            verifier.segments++;
            String fault = segment.fault();
            boolean unreadable = segment.unreadable();
            boolean torn = start.isTorn(segment.baseOffset(), 0);
            try {
                chain = fault == null || (segment.mayHaveFrames() && !torn)
                        ? segment(segment, segment.baseOffset() == last, chain, start)
                        : null;
            } catch (IOException e) {
                fault = "cannot be read: " + e.getMessage();
                unreadable = true;
                chain = null;
            }
            boolean deleted = data.inUse() && !files.exists(segment.file()); // By retention, since it was listed.
            if (fault != null && !deleted && !torn) {
                long intactEnd = chain == null ? segment.baseOffset() : chain.endOffset();
                verifier.add(
                        Severity.DAMAGE,
                        component,
                        unreadable ? Found.READ_ERROR : Found.MISSING_SEGMENT,
                        segment.file(),
                        segment.baseOffset(),
                        intactEnd,
                        -1,
                        -1,
                        "The segment " + fault + "."
                                + (intactEnd > segment.baseOffset() ? " A repair keeps its intact messages." : ""));
            }
        }
    }

    /** @return the point after the segment */
    private FrameChain segment(FoundSegment segment, boolean last, @Nullable FrameChain before, Diagnosis start)
            throws IOException {
        var tally = new Tally(verifier);
        FrameScanner.Contents result;
        try (FileFrameBytes bytes = FileFrameBytes.open(files, segment.file())) {
            var scanner = new FrameScanner(bytes, spec.incarnation());
            result = scanner.readAll(before != null ? before : scanner.startOf(segment.baseOffset()), tally);
            verifier.read(Math.max(0, bytes.sizeBytes() - tally.toldBytes));
        }
        for (FrameScanner.Hole hole : result.holes()) {
            hole(segment, last, hole, start);
        }
        for (long odd : tally.oddFrames) {
            verifier.add(
                    Severity.DAMAGE,
                    component,
                    Found.INTERIOR_DAMAGE,
                    segment.file(),
                    -1,
                    -1,
                    odd,
                    -1,
                    "The checksum of the frame at byte " + odd + " is valid, but its records do not fill the frame.");
        }
        if (!last && result.holes().isEmpty()) {
            index(new SegmentSummary(
                    segment.baseOffset(),
                    result.endPosition(),
                    tally.firstAppendTimeMicros,
                    result.end(),
                    tally.savedBytes));
        }
        return result.end();
    }

    private void hole(FoundSegment segment, boolean last, FrameScanner.Hole hole, Diagnosis start) {
        boolean torn = start.isTorn(segment.baseOffset(), hole.position());
        if (torn && data.inUse()) {
            return; // The server is writing it.
        }
        String what = torn
                ? "a write cut off by a crash; the next start removes it"
                : "damaged (" + hole.stop().description() + ")";
        String beyond = hole.toOffset() >= 0 ? " The log is intact again from offset " + hole.toOffset() + " on." : "";
        verifier.add(
                torn ? Severity.CRASH : Severity.DAMAGE,
                component,
                torn ? Found.TORN_TAIL : Found.INTERIOR_DAMAGE,
                segment.file(),
                hole.fromOffset(),
                hole.toOffset() >= 0 || torn || last ? hole.toOffset() : hole.fromOffset(),
                hole.position(),
                hole.endPosition(),
                "Bytes " + hole.position() + " to " + hole.endPosition() + " are " + what + "." + beyond);
    }

    private void missing(long fromOffset, long toOffset, Diagnosis start) {
        if (start.damage() == null && fromOffset >= start.end().endOffset()) {
            return; // Behind a torn tail.
        }
        verifier.add(
                Severity.DAMAGE,
                component,
                Found.MISSING_SEGMENT,
                paths.directory(),
                fromOffset,
                toOffset,
                -1,
                -1,
                "The log is missing " + Offsets.text(fromOffset, toOffset) + ".");
    }

    private void smallFiles(Diagnosis start) throws IOException {
        if (start.evidence().damaged()) {
            damage(
                    Found.DAMAGED_CHECKPOINT,
                    paths.checkpoint(),
                    "The checkpoint is missing or damaged, so it cannot show whether the end of the log is complete."
                            + (start.damage() == null ? " The next start rebuilds it." : ""));
        }
        if (start.epochsDamaged() || (start.epochsOnDisk() == null && files.exists(paths.epochs()))) {
            damage(
                    Found.DAMAGED_INDEX,
                    paths.epochs(),
                    "The list of epochs does not match the frames; the next start rebuilds it.");
        }
        if (files.exists(paths.producers())
                && ProducerSnapshotFile.read(files, paths.producers(), spec.incarnation()) == null) {
            damage(
                    Found.DAMAGED_INDEX,
                    paths.producers(),
                    "The snapshot of producers is damaged; the next start rebuilds it.");
        }
    }

    /** A missing index is no damage, because it is rebuilt when it is needed; an existing one must match the segment. */
    private void index(SegmentSummary segment) throws IOException {
        Path path = paths.index(segment.baseOffset());
        String wrong = files.exists(path) ? wrong(path, segment) : null;
        if (wrong != null) {
            damage(Found.DAMAGED_INDEX, path, wrong + " The server rebuilds it when it next needs it.");
        }
    }

    private @Nullable String wrong(Path path, SegmentSummary segment) throws IOException {
        IndexFile.Content index = IndexFile.read(files, path, spec.incarnation(), segment.baseOffset());
        if (index == null) {
            return "The index is damaged.";
        }
        if (!index.summary().equals(segment)) {
            return "The index and the segment end at different places.";
        }
        try (FileFrameBytes bytes = FileFrameBytes.open(files, paths.log(segment.baseOffset()))) {
            var scanner = new FrameScanner(bytes, spec.incarnation());
            for (IndexFile.Entry entry : index.entries()) {
                FrameHeader header = scanner.headerAt(entry.position());
                if (header == null
                        || header.baseOffset() != entry.offset()
                        || header.appendTimeMicros() != entry.appendTimeMicros()) {
                    return "The index has an entry for offset " + entry.offset() + " at byte " + entry.position()
                            + ", where no such frame starts.";
                }
            }
        }
        return null;
    }

    private void damage(Found found, Path file, String detail) {
        verifier.damage(component, found, file, detail);
    }

    /** Counts frames and reports progress. */
    private static final class Tally implements FrameVisitor {
        private static final long PROGRESS_STEP_BYTES = 1 << 20;

        private final Verifier verifier;
        /** Positions of frames with a valid checksum whose records do not fill them. */
        private final List<Long> oddFrames = new ArrayList<>();

        private long firstAppendTimeMicros;
        private long toldBytes;
        private long savedBytes;

        Tally(Verifier verifier) {
            this.verifier = verifier;
        }

        @Override
        public void frame(FrameHeader header, int headerCrc, long position, MemorySegment bytes) {
            if (!BlockTable.recordsFill(header, header.body(bytes))) {
                oddFrames.add(position);
            }
            verifier.frames++;
            savedBytes += BlockTable.savedBytes(header, bytes);
            verifier.messages += header.count();
            if (firstAppendTimeMicros == 0) {
                firstAppendTimeMicros = header.appendTimeMicros();
            }
            long end = position + header.frameLength();
            if (end - toldBytes >= PROGRESS_STEP_BYTES) {
                verifier.read(end - toldBytes);
                toldBytes = end;
            }
        }
    }
}
