// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ProducerSnapshotFile.Point;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.ScanEnd.Stop;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.log.recovery.Diagnosis.RebuiltIndex;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Examines one partition's files at startup and finds out where the log ends, or where it is damaged. Changes nothing.
 * <p>Reads the frames from the checkpoint to the end of the allocated space. What lies below the checkpoint is known from the segments'
 * headers and indexes, so the cost does not grow with the log. {@link TailVerdict} decides what the end of the frames means.
 * <p>Used once, by one thread.
 */
public final class TailCheck {
    private final FileLayer files;
    private final PartitionPaths paths;
    private final PartitionSpec spec;
    private final @Nullable Checkpoint cleanEnd;
    private final IndexRecovery indexes;

    private final List<RecoveredSegment> readable = new ArrayList<>();
    private final List<RebuiltIndex> rebuilt = new ArrayList<>();
    private List<FoundSegment> leftovers = List.of();
    private List<FoundSegment> kept = List.of();
    private List<FoundSegment> later = List.of();
    private CheckpointFile.Content evidence = new CheckpointFile.Content(null, null, false);
    private FrameChain end;
    private long firstOffset;
    private Diagnosis.@Nullable Tail tail;
    private EpochHistory epochs = EpochHistory.EMPTY;
    private @Nullable EpochHistory epochsOnDisk;
    private boolean epochsDamaged;
    private RecoveredProducers producers = RecoveredProducers.none();
    private boolean producerSeen;
    private long bytesRead;

    /**
     * @param cleanEnd where the log ended at the last graceful stop, or null after a crash
     * @param indexRebuilt called when an index file turns out to be damaged, which may be long after the check
     */
    TailCheck(
            FileLayer files,
            PartitionPaths paths,
            PartitionSpec spec,
            @Nullable Checkpoint cleanEnd,
            Consumer<SegmentSummary> indexRebuilt) {
        this.files = files;
        this.paths = paths;
        this.spec = spec;
        this.cleanEnd = cleanEnd;
        this.indexes = new IndexRecovery(files, paths, spec, indexRebuilt);
        this.end = FrameChain.beginning(spec.incarnation());
    }

    /**
     * Examines a partition as the next start would, for tools that must not change its files.
     *
     * @param cleanEnd where the log ended at the last graceful stop, or null if that is unknown
     */
    public static Diagnosis preview(FileLayer files, Path dataDir, PartitionSpec spec, @Nullable Checkpoint cleanEnd)
            throws NoDescriptorException {
        return new TailCheck(files, PartitionPaths.inPlace(dataDir, spec.ref()), spec, cleanEnd, summary -> {}).run();
    }

    /**
     * Examines the partition. A read error counts as damage.
     *
     * @throws NoDescriptorException if the process has too many open files, which is not the partition's fault
     */
    Diagnosis run() throws NoDescriptorException {
        Damage damage = null;
        try {
            examine();
        } catch (DamageFoundException e) {
            damage = e.damage();
        } catch (NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            damage = new Damage(Found.READ_ERROR, end.endOffset(), evidenceEnd(), -1, "The disk failed to read: " + e);
        }
        return new Diagnosis(
                spec,
                List.copyOf(readable),
                firstOffset,
                end,
                damage == null ? tail : null,
                damage,
                later,
                leftovers,
                evidence,
                epochs.cutAt(end.endOffset()).from(firstOffset),
                epochsOnDisk,
                epochsDamaged,
                List.copyOf(rebuilt),
                producers,
                bytesRead);
    }

    private void examine() throws IOException, DamageFoundException {
        if (!files.isDirectory(paths.directory())) {
            throw new DamageFoundException(Found.MISSING_PARTITION, 0, -1, -1, "The partition's directory is missing.");
        }
        evidence = CheckpointFile.read(files, paths.checkpoint(), spec.incarnation());
        epochsOnDisk = EpochFile.read(files, paths.epochs(), spec.incarnation());
        epochs = epochsOnDisk == null ? EpochHistory.EMPTY : epochsOnDisk;
        findSegments();
        ScanStart start = ScanStart.choose(evidence, kept);
        readSealedBelow(start);
        if (start.missingBase >= 0) {
            throw missing(start.missingBase);
        }
        readFrames(start);
        readProducers(start);
    }

    /** Separates the segments of the log from those below its first offset, which a crash prevented from being deleted. */
    private void findSegments() throws IOException, DamageFoundException {
        List<FoundSegment> found = FoundSegment.list(files, paths, spec);
        if (found.isEmpty()) {
            throw new DamageFoundException(
                    Found.MISSING_SEGMENT, firstOffset, evidenceEnd(), -1, "The partition has no segment.");
        }
        Checkpoint newest = evidence.newest();
        firstOffset = newest == null ? found.getFirst().baseOffset() : newest.firstOffset();
        end = new FrameChain(firstOffset, end.lastHeaderCrc(), 0, 0);
        kept = found.stream().filter(s -> s.baseOffset() >= firstOffset).toList();
        if (kept.isEmpty() || kept.getFirst().baseOffset() != firstOffset) {
            throw missing(firstOffset);
        }
        leftovers = found.stream().filter(s -> s.baseOffset() < firstOffset).toList();
    }

    private void readSealedBelow(ScanStart start) throws IOException, DamageFoundException {
        for (int i = 0; i < start.segment; i++) {
            FoundSegment segment = usable(kept.get(i));
            boolean lastBeforeMissing = start.missingBase >= 0 && i == start.segment - 1;
            FoundSegment next = lastBeforeMissing ? null : kept.get(i + 1);
            long nextBase = next == null ? start.missingBase : next.baseOffset();
            SegmentSummary summary = indexes.summaryOnDisk(segment.baseOffset());
            if (summary != null
                    && summary.endOffset() == nextBase
                    && summary.endPosition() <= segment.sizeBytes()
                    && (next == null
                            || next.firstFrame() == null
                            || next.firstFrame().previous() == summary.end().lastHeaderCrc())) {
                add(new RecoveredSegment(
                        summary, segment.file(), segment.createdMicros(), true, indexes.onDisk(summary)));
            } else {
                rebuildSealed(segment, nextBase);
            }
        }
    }

    private void rebuildSealed(FoundSegment segment, long nextBase) throws IOException, DamageFoundException {
        ScanEnd scanned = readWhole(segment, true);
        if (scanned.end().endOffset() != nextBase) {
            throw new DamageFoundException(
                    scanned.stop() == Stop.READ_ERROR ? Found.READ_ERROR : Found.INTERIOR_DAMAGE,
                    end.endOffset(),
                    Math.max(nextBase, evidenceEnd()),
                    scanned.position(),
                    "The segment at offset " + segment.baseOffset() + " can be read up to offset " + end.endOffset()
                            + " (" + scanned.stop().description() + "), but the next segment begins at " + nextBase
                            + ".");
        }
        noteRebuilt(readable.getLast());
    }

    private ScanEnd readWhole(FoundSegment segment, boolean sealed) throws IOException {
        IndexRecovery.Rebuilt read = indexes.rebuild(segment.baseOffset(), readable.isEmpty() ? null : end);
        bytesRead += read.bytesRead();
        add(new RecoveredSegment(read.summary(), segment.file(), segment.createdMicros(), sealed, read.index()));
        return read.end();
    }

    /**
     * Records a rebuilt index, and decides whether its loss is reported as damage. Index files are written soon after
     * their segments are full, oldest first, and at the latest during a graceful stop. So a missing one is harmless
     * only after a crash, and only if neither this segment nor a later one has an index file.
     */
    private void noteRebuilt(RecoveredSegment segment) {
        boolean damaged = cleanEnd != null
                || kept.stream()
                        .filter(s -> s.baseOffset() >= segment.baseOffset())
                        .anyMatch(s -> files.exists(paths.index(s.baseOffset())));
        rebuilt.add(new RebuiltIndex(segment, damaged));
    }

    /** Reads and verifies every frame from the start to the end of the log, across segments. */
    private void readFrames(ScanStart start) throws IOException, DamageFoundException {
        int i = start.segment;
        long position = start.position;
        FrameChain chain = start.chain != null || readable.isEmpty() ? start.chain : end;
        while (true) {
            FoundSegment segment = usable(kept.get(i));
            later = kept.subList(i + 1, kept.size());
            if (segment.sizeBytes() < position) {
                throw shorterThanCheckpoint(segment, position);
            }
            try (FileFrameBytes bytes = FileFrameBytes.openSparse(files, segment.file())) {
                var scanner = new FrameScanner(bytes, spec.incarnation());
                if (chain == null) {
                    chain = scanner.startOf(segment.baseOffset());
                }
                if (readable.size() == start.segment) {
                    readEpochs(segment, position, chain);
                }
                long first =
                        segment.firstFrame() == null ? 0 : segment.firstFrame().appendTimeMicros();
                var tally = new SegmentTally(indexes.from(segment.baseOffset(), position), epochs, first);
                tally.savedBytes = i == start.segment ? start.savedBytes : 0;
                ScanEnd scanned = scanner.scan(position, chain, tally);
                epochs = tally.epochs;
                producerSeen |= tally.producerSeen;
                boolean continues = !later.isEmpty()
                        && later.getFirst().fault() == null
                        && later.getFirst().baseOffset() == scanned.end().endOffset();
                addScanned(segment, scanned, tally, position, continues);
                if (!continues) {
                    judge(segment, scanned, bytes);
                    return;
                }
                bytesRead += bytes.bytesRead();
                chain = scanned.end();
            }
            i++;
            position = SegmentHeader.FIRST_FRAME_POSITION;
        }
    }

    private void judge(FoundSegment segment, ScanEnd scanned, FileFrameBytes bytes)
            throws IOException, DamageFoundException {
        try {
            tail = new TailVerdict(files, spec, segment, later, scanned).judge(bytes, evidence.newest(), cleanEnd);
        } finally {
            bytesRead += bytes.bytesRead();
        }
    }

    private void addScanned(FoundSegment segment, ScanEnd scanned, SegmentTally tally, long startedAt, boolean sealed)
            throws IOException, DamageFoundException {
        long first = scanned.position() == SegmentHeader.FIRST_FRAME_POSITION ? 0 : tally.firstAppendTimeMicros;
        var summary =
                new SegmentSummary(segment.baseOffset(), scanned.position(), first, scanned.end(), tally.savedBytes);
        if (!sealed) {
            add(new RecoveredSegment(summary, segment.file(), segment.createdMicros(), false, tally.index));
        } else if (summary.equals(indexes.summaryOnDisk(segment.baseOffset()))) {
            add(new RecoveredSegment(summary, segment.file(), segment.createdMicros(), true, indexes.onDisk(summary)));
        } else if (startedAt == SegmentHeader.FIRST_FRAME_POSITION) {
            add(new RecoveredSegment(summary, segment.file(), segment.createdMicros(), true, tally.index));
            noteRebuilt(readable.getLast());
        } else {
            rebuildSealed(segment, scanned.end().endOffset());
        }
    }

    /**
     * Finds the epochs of the frames before the start of the scan. They come from the epochs file if it agrees with the
     * log at that point, and are otherwise rebuilt from the frames.
     */
    private void readEpochs(FoundSegment segment, long position, FrameChain start) throws IOException {
        boolean nothingBelow = start.endOffset() == firstOffset;
        boolean matches = epochsOnDisk != null
                && (nothingBelow || epochsOnDisk.cutAt(start.endOffset()).newest() == start.epoch());
        epochsDamaged = !matches && files.exists(paths.epochs());
        if (matches || nothingBelow) {
            epochs = epochs.cutAt(start.endOffset());
            return;
        }
        EpochHistory below = EpochHistory.EMPTY;
        for (RecoveredSegment sealed : readable) {
            below = indexes.epochs(sealed.baseOffset(), sealed.endPosition(), below);
        }
        epochs = indexes.epochs(segment.baseOffset(), position, below);
    }

    /**
     * Restores the state with which duplicate sends are detected. This reads nothing if no frame affects that state.
     */
    private void readProducers(ScanStart start) throws IOException {
        if (!start.producersBelow && !producerSeen) {
            return;
        }
        FrameChain chain = start.chain == null && start.segment > 0
                ? readable.get(start.segment - 1).summary().end()
                : start.chain;
        Point noneBefore = start.producersBelow || chain == null
                ? null
                : new Point(readable.get(start.segment).baseOffset(), start.position, chain);
        var recovery = new ProducerRecovery(files, paths, spec, readable);
        producers = recovery.run(noneBefore);
        bytesRead += recovery.bytesRead();
    }

    private FoundSegment usable(FoundSegment segment) throws DamageFoundException {
        if (segment.fault() != null) {
            throw new DamageFoundException(
                    segment.unreadable() ? Found.READ_ERROR : Found.MISSING_SEGMENT,
                    end.endOffset(),
                    evidenceEnd(),
                    -1,
                    "The segment at offset " + segment.baseOffset() + " " + segment.fault() + ".");
        }
        return segment;
    }

    private void add(RecoveredSegment segment) {
        readable.add(segment);
        end = segment.summary().end();
    }

    private long evidenceEnd() {
        Checkpoint newest = evidence.newest();
        return newest == null ? -1 : newest.endOffset();
    }

    private DamageFoundException shorterThanCheckpoint(FoundSegment segment, long position) throws IOException {
        ScanEnd scanned = readWhole(segment, false);
        return new DamageFoundException(
                Found.INTERIOR_DAMAGE,
                end.endOffset(),
                evidenceEnd(),
                scanned.position(),
                "The segment at offset " + segment.baseOffset() + " ends at byte " + segment.sizeBytes()
                        + ", before its checkpoint at byte " + position + ".");
    }

    private DamageFoundException missing(long baseOffset) {
        return new DamageFoundException(
                Found.MISSING_SEGMENT,
                end.endOffset(),
                evidenceEnd(),
                -1,
                "The segment at offset " + baseOffset + " is missing.");
    }

    /**
     * Where the check begins to read frames. Earlier frames are trusted without being read.
     *
     * @param segment index of the segment in {@link #kept}
     * @param chain what the first frame must follow. It is null at the start of a segment, where that is the end of the
     *     previous segment
     * @param producersBelow whether earlier frames may affect the detection of duplicate sends
     * @param missingBase base offset of the checkpoint's segment when it is missing, otherwise −1
     */
    private record ScanStart(
            int segment,
            long position,
            @Nullable FrameChain chain,
            boolean producersBelow,
            long missingBase,
            long savedBytes) {
        /**
         * Starts at the older of the two checkpoints if possible. The frames just before the newest checkpoint are then
         * read as well, so that their loss is noticed. Starts at the beginning of the segment if one read covers it
         * anyway. Without a checkpoint, starts at the newest segment.
         */
        static ScanStart choose(CheckpointFile.Content evidence, List<FoundSegment> kept) {
            Checkpoint newest = evidence.newest();
            if (newest == null) {
                return new ScanStart(kept.size() - 1, SegmentHeader.FIRST_FRAME_POSITION, null, true, -1, 0);
            }
            Checkpoint older = evidence.older();
            boolean olderIsBelow = older != null
                    && older.endOffset() <= newest.endOffset()
                    && older.segmentBase() <= newest.segmentBase()
                    && exists(kept, older.segmentBase());
            Checkpoint from = older != null && olderIsBelow ? older : newest;
            int before = (int) kept.stream()
                    .filter(s -> s.baseOffset() < from.segmentBase())
                    .count();
            long missingBase = exists(kept, from.segmentBase()) ? -1 : from.segmentBase();
            // If the log consists of one empty segment, only the checkpoint has the checksum to which the next frame
            // must be chained.
            boolean onlyCheckpointKnows = before == 0
                    && missingBase < 0
                    && from.position() == SegmentHeader.FIRST_FRAME_POSITION
                    && kept.getFirst().firstFrame() == null;
            return from.position() <= FileFrameBytes.RECOVERY_READ_BYTES && !onlyCheckpointKnows
                    ? new ScanStart(before, SegmentHeader.FIRST_FRAME_POSITION, null, from.producers(), missingBase, 0)
                    : new ScanStart(
                            before, from.position(), from.end(), from.producers(), missingBase, from.savedBytes());
        }

        private static boolean exists(List<FoundSegment> kept, long baseOffset) {
            return kept.stream().anyMatch(s -> s.baseOffset() == baseOffset);
        }
    }
}
