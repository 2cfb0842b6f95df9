// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ProducerSnapshotFile;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.producer.ProducerStates;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * Verifies the frames of a restored partition in order, each once, and builds its indexes, epoch history and producer state on the way. It saves
 * checkpoints, so that the next process verifies only what came later. Not thread-safe.
 */
final class LogVerifier implements FrameVisitor, AutoCloseable {
    private static final String CHECKPOINT = "scanned";
    private static final int CHECKPOINT_MAGIC = 0x43_53_4C_4B;
    private static final int CHECKPOINT_MAX_BYTES = 16 << 20;

    /** Everything before the end of {@code last} is verified and on stable storage. */
    record Checkpoint(SegmentSummary last, EpochHistory epochs, boolean producers) {}

    private final FileLayer files;
    private final PartitionPaths paths;
    private final long incarnation;
    private final ProducerStates producers;
    private boolean producerSeen;
    private EpochHistory epochs = EpochHistory.EMPTY;
    private long unsavedBytes;

    /** The offset and checksum after the last verified frame, or null before the first frame. */
    private @Nullable FrameChain end;

    /** This field and the next three describe the current segment. */
    private OffsetIndex index;

    private long position = SegmentHeader.FIRST_FRAME_POSITION;
    private long firstTimeMicros;
    private long savedBytes;

    private LogVerifier(FileLayer files, PartitionPaths paths, long incarnation, long base, ProducerStates producers) {
        this.files = files;
        this.paths = paths;
        this.incarnation = incarnation;
        this.index = new OffsetIndex(base);
        this.producers = producers;
        producers.keys().open();
    }

    /** Begins at the first segment, and deletes a saved checkpoint. */
    static LogVerifier begin(FileLayer files, PartitionPaths paths, long incarnation, long base) throws IOException {
        forget(files, paths);
        return new LogVerifier(files, paths, incarnation, base, new ProducerStates());
    }

    static void forget(FileLayer files, PartitionPaths paths) throws IOException {
        if (files.exists(checkpointPath(paths))) {
            files.delete(checkpointPath(paths));
            files.syncDirectory(paths.directory());
        }
    }

    /** @return null when there is no checkpoint, or if a crash during saving has left its files inconsistent */
    static @Nullable LogVerifier resume(FileLayer files, PartitionPaths paths, long incarnation) throws IOException {
        MemorySegment bytes =
                ChecksummedFile.read(files, checkpointPath(paths), ChecksummedFile.CONTENT_AT, CHECKPOINT_MAX_BYTES);
        if (bytes == null || !ChecksummedFile.isValid(bytes, CHECKPOINT_MAGIC, incarnation)) {
            return null;
        }
        Checkpoint checkpoint = JsonMapper.shared()
                .readValue(bytes.asSlice(ChecksummedFile.CONTENT_AT).toArray(ValueLayout.JAVA_BYTE), Checkpoint.class);
        SegmentSummary last = checkpoint.last;
        // The index file may cover more than the checkpoint, if the segment was completed after the checkpoint was
        // saved.
        IndexFile.Content indexed =
                IndexFile.read(files, paths.index(last.baseOffset()), incarnation, last.baseOffset());
        ProducerSnapshotFile.Content snapshot =
                checkpoint.producers ? ProducerSnapshotFile.read(files, paths.producers(), incarnation) : null;
        if (indexed == null
                || indexed.summary().endPosition() < last.endPosition()
                || (checkpoint.producers
                        && (snapshot == null || !snapshot.point().equals(pointOf(last))))) {
            return null;
        }
        var scan = new LogVerifier(
                files,
                paths,
                incarnation,
                last.baseOffset(),
                snapshot == null ? new ProducerStates() : snapshot.states());
        indexed.entries().stream()
                .filter(entry -> entry.position() < last.endPosition())
                .forEach(entry -> scan.index.note(entry.offset(), entry.position(), entry.appendTimeMicros()));
        scan.producerSeen = checkpoint.producers;
        scan.epochs = checkpoint.epochs;
        scan.end = last.end();
        scan.position = last.endPosition();
        scan.firstTimeMicros = last.firstAppendTimeMicros();
        scan.savedBytes = last.savedBytes();
        return scan;
    }

    private static Path checkpointPath(PartitionPaths paths) {
        return paths.directory().resolve(CHECKPOINT);
    }

    /** Whether a scan that has resumed needs this file, apart from the segments and their indexes. */
    static boolean needs(PartitionPaths paths, Path file) {
        return file.equals(checkpointPath(paths))
                || file.equals(paths.producers())
                || file.toString().endsWith(".keys");
    }

    private static ProducerSnapshotFile.Point pointOf(SegmentSummary summary) {
        return new ProducerSnapshotFile.Point(summary.baseOffset(), summary.endPosition(), summary.end());
    }

    /** Continues to verify the current segment, for as long as the frames are whole and form a chain. */
    void read() throws IOException {
        try (FileFrameBytes bytes = FileFrameBytes.open(files, paths.log(base()))) {
            var scanner = new FrameScanner(bytes, incarnation);
            ScanEnd scanned = scanner.scan(position, end == null ? scanner.startOf(base()) : end, this);
            if (scanned.position() > position) {
                unsavedBytes += scanned.position() - position;
                position = scanned.position();
                end = scanned.end();
            }
            if (scanned.error() != null) {
                throw scanned.error();
            }
        }
    }

    @Override
    public void frame(FrameHeader header, int headerCrc, long at, MemorySegment bytes) {
        index.note(header.baseOffset(), at, header.appendTimeMicros());
        epochs = epochs.with(header.epoch(), header.baseOffset());
        firstTimeMicros = firstTimeMicros == 0 ? header.appendTimeMicros() : firstTimeMicros;
        savedBytes += BlockTable.savedBytes(header, bytes);
        producers.applied(header);
        producerSeen |= header.isRepeatable();
    }

    /** Writes the index of the current segment, which must be synced, and goes on with the one that begins at its end. */
    void seal() throws IOException {
        SegmentSummary sealed = summary();
        IndexFile.write(files, paths.index(base()), incarnation, sealed, index);
        index = new OffsetIndex(sealed.endOffset());
        position = SegmentHeader.FIRST_FRAME_POSITION;
        firstTimeMicros = 0;
        savedBytes = 0;
    }

    /** Saves a checkpoint. The caller must sync the current segment first. */
    void save() throws IOException {
        IndexFile.write(files, paths.index(base()), incarnation, summary(), index);
        saveProducers();
        byte[] json = JsonMapper.shared().writeValueAsBytes(new Checkpoint(summary(), epochs, producerSeen));
        MemorySegment bytes = ChecksummedFile.allocate(ChecksummedFile.CONTENT_AT + (long) json.length);
        ChecksummedFile.content(bytes).put(json);
        DurableFiles.replace(files, checkpointPath(paths), ChecksummedFile.seal(bytes, CHECKPOINT_MAGIC, incarnation));
        unsavedBytes = 0;
    }

    void saveProducers() throws IOException {
        if (producerSeen) {
            ProducerSnapshotFile.write(files, paths.producers(), incarnation, pointOf(summary()), producers.snapshot());
        }
    }

    private SegmentSummary summary() {
        return new SegmentSummary(base(), position, firstTimeMicros, Objects.requireNonNull(end), savedBytes);
    }

    /** Returns the base offset of the segment that is being verified. */
    long base() {
        return index.baseOffset();
    }

    long position() {
        return position;
    }

    @Nullable
    FrameChain end() {
        return end;
    }

    EpochHistory epochs() {
        return epochs;
    }

    boolean producerSeen() {
        return producerSeen;
    }

    /** Returns the bytes that compression has saved in the current segment. */
    long savedBytes() {
        return savedBytes;
    }

    /** Returns how many bytes were verified since the last checkpoint. A resumed restore would verify them again. */
    long unsavedBytes() {
        return unsavedBytes;
    }

    /** Releases the memory that was reserved for this partition's idempotency keys. */
    @Override
    public void close() {
        producers.keys().close();
    }
}
