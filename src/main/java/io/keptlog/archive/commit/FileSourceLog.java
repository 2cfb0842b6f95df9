// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.RemovalFile;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.NoSuchFileException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The {@link SourceLog} of a partition in a data directory. */
record FileSourceLog(FileSource source, LogFiles files) implements SourceLog {
    static List<SourceLog> of(FileSource source, List<LogFiles> logs) {
        return logs.stream()
                .<SourceLog>map(files -> new FileSourceLog(source, files))
                .toList();
    }

    @Override
    public PartitionSpec spec() {
        return files.spec();
    }

    @Override
    public long endOffset() {
        return files.end().endOffset();
    }

    @Override
    public @Nullable String damage() {
        return files.damaged() ? "is damaged" : null;
    }

    @Override
    public boolean isReadable() {
        return !files.damaged() || !files.segments().isEmpty();
    }

    /** Each header has the checksum of the one before it, so it is enough to compare the last archived frame. */
    @Override
    public boolean continues(ArchivedLog log, boolean known) throws IOException {
        if (known) {
            return true;
        }
        if (endOffset() < log.endOffset() || files.firstOffset() < log.firstOffset()) {
            return false;
        }
        if (log.segments().isEmpty() || files.firstOffset() >= log.endOffset()) {
            return true;
        }
        long segment = log.segments().getLast().baseOffset();
        if (files.segments().stream().noneMatch(local -> local.baseOffset() == segment)) {
            return false;
        }
        MemorySegment header = MemorySegment.ofArray(new byte[FrameHeader.HEADER_BYTES]);
        try (StoreFile file = open(segment)) {
            int _ = file.read(header, log.lastFramePosition());
        } catch (NoSuchFileException e) {
            throw new Source.SourceChangedException("A segment of partition " + log.ref() + " is gone.");
        }
        boolean same = FrameHeader.storedCrc(header, 0) == log.end().lastHeaderCrc();
        if (!same && !source.stillHas(log.ref(), log.incarnation(), segment)) {
            throw new Source.SourceChangedException("Partition " + log.ref() + " was purged.");
        }
        return same;
    }

    private StoreFile open(long segment) throws IOException {
        return source.files().open(files.paths().log(segment), FileLayer.Mode.READ);
    }

    @Override
    public void explainDifference(ArchivedLog log) throws RefusedException {
        if (!source.wasRewritten(spec())) {
            throw new RefusedException(
                    "Partition " + log.ref()
                            + " lacks messages that the archive has, and no repair explains that: this is an older copy of the data directory.");
        }
    }

    @Override
    public FrameChain start(ArchivedLog log) {
        return files.firstOffset() == endOffset() ? files.end() : new FrameChain(files.firstOffset(), 0, 0, 0);
    }

    @Override
    public boolean deletedOnRequest() throws IOException {
        return RemovalFile.read(source.files(), files.paths().removal(), spec().incarnation()) == Gap.Reason.DELETION;
    }

    @Override
    public long missingBytes(ArchivedLog log) {
        return log.missingOf(files).stream().mapToLong(Extent::sizeBytes).sum();
    }

    @Override
    public @Nullable Piece next(ArchivedLog log, Source.Buffer buffer) throws IOException {
        List<Extent> missing = log.missingOf(files);
        return missing.isEmpty() ? null : source.read(log, missing.getFirst(), buffer);
    }

    /**
     * Describes a segment for the manifest. This also succeeds if the file's header is damaged or missing, because its
     * frames should be archived all the same.
     */
    @Override
    public ArchivedLog.Segment segment(long baseOffset, long endPosition) throws IOException {
        MemorySegment start = MemorySegment.ofArray(new byte[SegmentHeader.BYTES + FrameHeader.HEADER_BYTES]);
        try (StoreFile file = open(baseOffset)) {
            int length = file.read(start, 0);
            SegmentHeader header = SegmentHeader.read(start.asSlice(0, length));
            FrameHeader first = FrameHeader.read(
                    start, SegmentHeader.BYTES, SegmentHeader.FIRST_FRAME_POSITION, spec().incarnation());
            return new ArchivedLog.Segment(
                    baseOffset,
                    header == null ? 0 : header.createdMicros(),
                    endPosition,
                    first == null ? null : first.previous());
        } catch (NoSuchFileException e) {
            return new ArchivedLog.Segment(baseOffset, 0, endPosition, null);
        }
    }
}
