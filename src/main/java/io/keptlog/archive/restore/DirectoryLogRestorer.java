// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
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
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.RemovalFile;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Restores one partition into its directory. It keeps the frames that an earlier attempt has left, and can grow with
 * later commits. Several threads may call {@link #put} at once. The other methods are for one thread at a time. After
 * an exception, close it and open another.
 *
 * <p>After a take-over from an earlier commit, the archive has different frames at the same positions. So existing
 * frames are trusted only if an empty marker file names the lineage and the copy that they came from. Others stay
 * untrusted until their checksum chain reaches the end that the commit names.
 */
final class DirectoryLogRestorer implements AutoCloseable {
    /** Frames are verified whenever this many new bytes have arrived, so that they are still in the page cache. */
    private static final long SCAN_EVERY_BYTES = 8 << 20;

    /** A checkpoint is saved after this many bytes, so that an interrupted restore need not verify everything again. */
    private static final long SAVE_EVERY_BYTES = 256 << 20;

    private final FileLayer files;
    private final PartitionPaths paths;
    private final Path origin;
    private final NavigableMap<Long, SegmentRestorer> segments = new TreeMap<>();
    private final ReentrantLock scanning = new ReentrantLock();
    private final LogVerifier scan;
    private ArchivedLog log;
    private boolean untrusted;

    private DirectoryLogRestorer(
            FileLayer files, PartitionPaths paths, ArchivedLog log, String lineage, LogVerifier scan) {
        this.files = files;
        this.paths = paths;
        this.log = log;
        this.origin = origin(log, lineage);
        this.scan = scan;
    }

    static DirectoryLogRestorer open(FileLayer files, Path root, ArchivedLog log, String lineage) throws IOException {
        PartitionPaths paths = PartitionPaths.inPlace(root, log.ref());
        DurableFiles.createDirectories(files, paths.directory());
        LogVerifier saved = LogVerifier.resume(files, paths, log.incarnation());
        boolean resumes = saved != null && fits(files, paths, log, saved);
        if (saved != null && !resumes) {
            saved.close();
        }
        LogVerifier scan = saved != null && resumes
                ? saved
                : LogVerifier.begin(files, paths, log.incarnation(), log.firstOffset());
        var assembly = new DirectoryLogRestorer(files, paths, log, lineage, scan);
        try {
            assembly.prepare(resumes);
            return assembly;
        } catch (IOException | RuntimeException e) {
            assembly.close();
            throw e;
        }
    }

    private Path origin(ArchivedLog of, String lineage) {
        return paths.directory().resolve("from-" + Hashing.sha256().hashString(lineage + " " + of.copy(), UTF_8));
    }

    /** Whether the checkpoint is within the log, and all segments before it are there. */
    private static boolean fits(FileLayer files, PartitionPaths paths, ArchivedLog log, LogVerifier saved)
            throws IOException {
        for (ArchivedLog.Segment segment : log.segments()) {
            long base = segment.baseOffset();
            if (base >= saved.base()) {
                return base == saved.base()
                        && saved.position() <= segment.endPosition()
                        && files.exists(paths.log(base));
            }
            SegmentSummary sealed = IndexFile.summary(files, paths.index(base), log.incarnation(), base);
            if (sealed == null || sealed.endPosition() != segment.endPosition() || !files.exists(paths.log(base))) {
                return false;
            }
        }
        return false;
    }

    private void prepare(boolean resumes) throws IOException {
        Set<Path> wanted = new HashSet<>(Set.of(origin));
        for (ArchivedLog.Segment segment : log.segments()) {
            wanted.add(paths.log(segment.baseOffset()));
            if (resumes && segment.baseOffset() <= scan.base()) {
                wanted.add(paths.index(segment.baseOffset()));
            }
        }
        List<Path> found = files.list(paths.directory());
        boolean deleted = false;
        for (Path file : found) {
            if (!wanted.contains(file) && !(resumes && LogVerifier.needs(paths, file))) {
                files.delete(file);
                deleted = true;
            }
        }
        if (deleted) {
            files.syncDirectory(paths.directory());
        }
        untrusted = !found.contains(origin) && found.stream().anyMatch(wanted::contains);
        for (ArchivedLog.Segment segment : log.segments()) {
            long base = segment.baseOffset();
            segments.put(
                    base,
                    base < scan.base()
                            ? new SegmentRestorer(files, paths.log(base), segment.endPosition())
                            : prepare(segment));
        }
        if (!untrusted || isWhole()) {
            recordOrigin();
        }
    }

    /**
     * Creates the marker file that says where the frames came from, which makes them trusted. The file is not synced,
     * because losing it only makes the frames untrusted again.
     */
    private void recordOrigin() throws IOException {
        if (untrusted) {
            // Sync the segments first. Otherwise a power failure could undo their truncation, and the marker would then
            // make the old frames trusted.
            for (SegmentRestorer unsealed : segments.tailMap(scan.base()).values()) {
                unsealed.sync();
            }
        }
        if (!files.exists(origin)) {
            files.open(origin, FileLayer.Mode.CREATE_NEW).close();
        }
        untrusted = false;
    }

    private SegmentRestorer prepare(ArchivedLog.Segment segment) throws IOException {
        long base = segment.baseOffset();
        var header = new SegmentHeader(log.ref(), log.incarnation(), base, segment.createdMicros());
        SegmentRestorer prepared = SegmentRestorer.prepare(files, paths.log(base), header, intactEnd(segment));
        prepared.grow(segment.endPosition());
        return prepared;
    }

    /** Returns the position up to which an earlier process has left intact frames in the segment's file. */
    private long intactEnd(ArchivedLog.Segment segment) throws IOException {
        long base = segment.baseOffset();
        if (!files.exists(paths.log(base))) {
            return SegmentHeader.FIRST_FRAME_POSITION;
        }
        try (FileFrameBytes bytes = FileFrameBytes.open(files, paths.log(base))) {
            var scanner = new FrameScanner(bytes, log.incarnation());
            FrameChain known = base == scan.base() ? scan.end() : null;
            ScanEnd end = known == null
                    ? scanner.scan(SegmentHeader.FIRST_FRAME_POSITION, scanner.startOf(base), FrameVisitor.NONE)
                    : scanner.scan(scan.position(), known, FrameVisitor.NONE);
            if (end.error() != null) {
                throw end.error();
            }
            return Math.min(end.position(), segment.endPosition());
        }
    }

    /**
     * Switches to the partition's state in a later commit, and deletes the segments that are no longer in it.
     *
     * @return false if that state does not continue this log. Nothing has changed then, and the directory must be
     *     opened again
     */
    boolean advanceTo(ArchivedLog later, String lineage) throws IOException {
        if (!origin(later, lineage).equals(origin)
                || later.firstOffset() < log.firstOffset()
                || later.firstOffset() > scan.base()
                || later.endOffset() < log.endOffset()) {
            return false;
        }
        log = later;
        while (!segments.isEmpty() && segments.firstKey() < later.firstOffset()) {
            long base = segments.pollFirstEntry().getKey();
            files.delete(paths.log(base));
            files.delete(paths.index(base));
        }
        for (ArchivedLog.Segment segment : later.segments()) {
            SegmentRestorer known = segments.get(segment.baseOffset());
            if (known == null) {
                segments.put(segment.baseOffset(), prepare(segment));
            } else {
                known.grow(segment.endPosition());
            }
        }
        return true;
    }

    ArchivedLog log() {
        return log;
    }

    boolean lacksAny(List<Extent> extents) {
        return extents.stream().anyMatch(extent -> {
            SegmentRestorer segment = segments.get(extent.segment());
            return segment != null && segment.lacks(extent);
        });
    }

    long missingBytes() {
        return segments.values().stream()
                .mapToLong(SegmentRestorer::missingBytes)
                .sum();
    }

    /** Writes the missing parts of a piece to its segment file, and returns their size in bytes. */
    long put(Piece piece) throws IOException {
        SegmentRestorer segment = segments.get(piece.segment());
        long written = segment == null || piece.incarnation() != log.incarnation() ? 0 : segment.put(piece);
        // While one thread verifies, the others go on fetching.
        if (written > 0 && scanning.tryLock()) {
            try {
                SegmentRestorer current = segments.get(scan.base());
                if (current != null
                        && (current.isComplete() || current.presentEnd() - scan.position() >= SCAN_EVERY_BYTES)) {
                    verify();
                }
            } finally {
                scanning.unlock();
            }
        }
        return written;
    }

    /** Verifies the frames that have arrived, up to the first that is missing. Each full segment is synced and gets its index. */
    void verify() throws IOException {
        for (SegmentRestorer current = segments.get(scan.base());
                current != null;
                current = segments.get(scan.base())) {
            if (scan.position() < current.presentEnd()) {
                scan.read();
            }
            FrameChain end = scan.end();
            Long next = segments.higherKey(scan.base());
            if (!isScanned(current) || end == null || next == null || next != end.endOffset()) {
                break;
            }
            current.sync();
            if (scan.unsavedBytes() >= SAVE_EVERY_BYTES) {
                scan.save();
            }
            scan.seal();
        }
        if (untrusted && isWhole()) {
            recordOrigin();
        }
    }

    private boolean isScanned(@Nullable SegmentRestorer segment) {
        return segment != null && segment.isComplete() && scan.position() == segment.endPosition();
    }

    /** Whether all frames are verified and form one chain, from the first offset to the end that the commit names. */
    boolean isWhole() {
        return segments.isEmpty()
                ? log.firstOffset() == log.endOffset()
                : scan.base() == segments.lastKey()
                        && isScanned(segments.get(scan.base()))
                        && log.end().equals(scan.end());
    }

    /**
     * Whether frames that were in the directory may differ from the archive's, because they come from before a
     * take-over or from another upload.
     */
    boolean isUntrusted() {
        return untrusted;
    }

    /** Closes this restorer, and deletes all files of the partition. */
    void discard() throws IOException {
        close();
        LogVerifier.forget(files, paths);
        for (Path file : files.list(paths.directory())) {
            files.delete(file);
        }
        files.syncDirectory(paths.directory());
    }

    /** Saves a checkpoint of a complete log, if the next process would otherwise have to verify this many bytes again. */
    void saveAfter(long unsavedBytes) throws IOException {
        if (scan.unsavedBytes() >= unsavedBytes && !segments.isEmpty() && isWhole()) {
            segments.lastEntry().getValue().sync();
            scan.save();
        }
    }

    /**
     * Writes the partition's checkpoint, epochs and producer state, so that a server can open the log. If frames are
     * missing, the caller must repair the log afterwards.
     */
    void finish(long nowMicros) throws IOException {
        boolean whole = isWhole();
        for (SegmentRestorer unsealed : segments.tailMap(scan.base()).values()) {
            unsealed.sync();
        }
        LogVerifier.forget(files, paths);
        for (Path file : files.list(paths.directory())) {
            if (file.equals(origin)
                    || file.equals(paths.index(scan.base()))
                    || (!whole && LogVerifier.needs(paths, file))) {
                files.delete(file);
            }
        }
        if (whole) {
            scan.saveProducers();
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
                        scan.producerSeen() || !whole,
                        whole ? scan.savedBytes() : 0));
        if (!scan.epochs().entries().isEmpty()) {
            EpochFile.write(files, paths.epochs(), log.incarnation(), scan.epochs());
        }
        if (log.deletedOnRequest()) {
            RemovalFile.write(files, paths.removal(), log.incarnation(), Gap.Reason.DELETION);
        }
        files.syncDirectory(paths.directory());
    }

    @Override
    public void close() {
        scan.close();
    }
}
