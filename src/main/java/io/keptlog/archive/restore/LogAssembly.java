// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.RemovalFile;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The directory of one partition, put together from an archive. Thread-safe. */
final class LogAssembly {
    private final FileLayer files;
    private final PartitionPaths paths;
    private final ArchivedLog log;
    private final SortedMap<Long, SegmentAssembly> segments = new TreeMap<>();

    LogAssembly(FileLayer files, Path root, ArchivedLog log) {
        this.files = files;
        this.paths = PartitionPaths.inPlace(root, log.ref());
        this.log = log;
        for (ArchivedLog.Segment segment : log.segments()) {
            segments.put(
                    segment.baseOffset(),
                    new SegmentAssembly(
                            files,
                            paths,
                            log,
                            segment,
                            !segment.equals(log.segments().getLast())));
        }
    }

    ArchivedLog log() {
        return log;
    }

    /** @return the bytes that an interrupted restore has left */
    long prepare() throws IOException {
        DurableFiles.createDirectories(files, paths.directory());
        Set<Path> wanted = segments.values().stream().map(SegmentAssembly::path).collect(Collectors.toSet());
        for (Path file : files.list(paths.directory())) {
            if (!wanted.contains(file)) {
                files.delete(file);
            }
        }
        long present = 0;
        for (SegmentAssembly segment : segments.values()) {
            present += segment.prepare();
        }
        return present;
    }

    boolean lacksAny(List<Extent> extents) {
        return extents.stream().anyMatch(extent -> {
            SegmentAssembly segment = segments.get(extent.segment());
            return segment != null && segment.lacks(extent);
        });
    }

    /** @return the bytes of the piece that were still missing */
    long put(Piece piece) throws IOException {
        SegmentAssembly segment = segments.get(piece.segment());
        return segment == null || piece.incarnation() != log.incarnation() ? 0 : segment.put(piece);
    }

    /** Whether all frames are there and form one chain, from the first offset to the end that the commit names. */
    boolean isWhole() {
        FrameChain end = null;
        for (SegmentAssembly segment : segments.values()) {
            SegmentAssembly.Verified found = segment.verified();
            if (found == null
                    || found.before().endOffset() != (end == null ? log.firstOffset() : end.endOffset())
                    || (end != null && found.before().lastHeaderCrc() != end.lastHeaderCrc())) {
                return false;
            }
            end = found.end();
        }
        return end == null ? log.firstOffset() == log.endOffset() : end.equals(log.end());
    }

    /** Writes the small files, which describe the log as the commit has it. If it is not whole, a repair has to follow. */
    void finish(long nowMicros) throws IOException {
        EpochHistory epochs = EpochHistory.EMPTY;
        boolean producers = false;
        long savedInLast = 0;
        for (SegmentAssembly segment : segments.values()) {
            SegmentAssembly.Verified found = segment.verified();
            savedInLast = found == null ? 0 : found.savedBytes();
            if (found != null) {
                producers |= found.producers();
                for (EpochHistory.Entry entry : found.epochs().entries()) {
                    epochs = epochs.with(entry.epoch(), entry.baseOffset());
                }
            }
        }
        long base = log.firstOffset();
        long position = SegmentHeader.FIRST_FRAME_POSITION;
        if (segments.isEmpty()) {
            DurableFiles.replace(
                    files, paths.log(base), new SegmentHeader(log.ref(), log.incarnation(), base, nowMicros).toBlock());
        } else {
            base = log.segments().getLast().baseOffset();
            position = log.segments().getLast().endPosition();
        }
        CheckpointFile.create(
                files,
                paths.checkpoint(),
                new Checkpoint(
                        1,
                        log.incarnation(),
                        log.firstOffset(),
                        base,
                        base,
                        position,
                        log.end(),
                        producers,
                        savedInLast));
        if (!epochs.entries().isEmpty()) {
            EpochFile.write(files, paths.epochs(), log.incarnation(), epochs);
        }
        if (log.deletedOnRequest()) {
            RemovalFile.write(files, paths.removal(), log.incarnation(), Gap.Reason.DELETION);
        }
        files.syncDirectory(paths.directory());
    }
}
