// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** What {@link ServerSource} and {@link DirectorySource} share: reading segment files, which go to the archive byte for byte. */
public interface FileSource extends Source {
    FileLayer files();

    Path dataDir();

    /**
     * Returns whether a known event, such as a repair, explains why the partition lacks frames that the archive has.
     */
    boolean wasRewritten(PartitionSpec partition);

    @Override
    default WriterLock openLineage(ArchiveMarker archive) throws IOException {
        var file = new LineageFile(files(), dataDir(), archive);
        Closeable lock = files().lock(file.lockPath());
        if (lock == null) {
            throw new IOException(
                    "Another process is copying this data directory to this archive: its server, or a backup.");
        }
        return new WriterLock(file, lock);
    }

    @Override
    default Piece read(ArchivedLog log, Extent wanted, Buffer buffer) throws IOException {
        Path path = PartitionPaths.inPlace(dataDir(), log.ref()).log(wanted.segment());
        try (StoreFile file = files().open(path, FileLayer.Mode.READ)) {
            int length = (int) Math.min(wanted.sizeBytes(), buffer.usualBytes());
            Piece piece = read(file, log, wanted, buffer.take(length));
            FrameHeader first = new FrameScanner(piece, log.incarnation()).headerAt(wanted.from());
            return first != null && first.frameLength() > length && first.frameLength() <= wanted.sizeBytes()
                    ? read(file, log, wanted, buffer.take(first.frameLength()))
                    : piece;
        } catch (FileLayer.NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            String why = e instanceof NoSuchFileException ? "its file is missing" : "the disk failed to read";
            throw new UnreadableException(wanted.segment(), wanted.from(), why, e);
        }
    }

    private static Piece read(StoreFile file, ArchivedLog log, Extent wanted, MemorySegment into) throws IOException {
        return new Piece(
                log.copy(),
                log.incarnation(),
                wanted.segment(),
                wanted.from(),
                into.asSlice(0, file.read(into, wanted.from())));
    }
}
