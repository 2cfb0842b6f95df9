// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.JournalCopy;
import io.keptlog.archive.format.LineageStore;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The data directory or cluster that is being archived. For one thread. */
public interface Source {
    /** Takes the right to continue this archive, which no other writer has until it is closed. */
    WriterLock openLineage(ArchiveMarker archive) throws IOException;

    /** Throws if another writer of the same source has taken this one's place, and may have written what this one takes for foreign commits. */
    default void requireLeader() throws IOException {}

    /**
     * Takes the consumer offsets and claims, and then the end of every log. So whatever was written before a job was acknowledged is in every moment
     * that has the acknowledgement.
     *
     * @throws SourceChangedException try again
     */
    Moment capture() throws IOException;

    /**
     * Reads the first frames of an extent that is archived already, with the same bytes.
     *
     * @throws UnreadableException it may work later
     * @throws FrameMismatchException it never will
     */
    Piece read(ArchivedLog log, Extent wanted, Buffer buffer) throws IOException;

    /** The bytes that {@link #read} has had to read so far besides those that it was asked for. */
    default long extraBytesRead() {
        return 0;
    }

    /** Whether this segment should still be there, so that a failure to read it means damage. */
    boolean stillHas(PartitionRef ref, long incarnation, long segment) throws IOException;

    /** See {@link #openLineage}. */
    record WriterLock(LineageStore lineage, Closeable lock) {}

    /** Memory for the frames of one piece. */
    interface Buffer {
        /** A piece has more only if its first frame is larger. */
        int usualBytes();

        /** Valid until the next call. */
        MemorySegment take(int bytes);
    }

    /**
     * @param millis Unix time
     * @param logs of all partitions of the catalog
     * @param incomplete a sentence for each log that had messages beyond the end that is given here
     */
    record Moment(
            long millis,
            long epoch,
            JournalCopy catalog,
            JournalCopy offsets,
            List<SourceLog> logs,
            List<String> incomplete) {}

    /** Messages were deleted or replaced under the reader. A new moment does not have them. */
    final class SourceChangedException extends IOException {
        public SourceChangedException(String what) {
            super(what);
        }
    }

    /** Frames that should be there cannot be read. The message is a part of a sentence. */
    final class UnreadableException extends IOException {
        private final long segment;

        UnreadableException(long segment, String what, @Nullable Throwable cause) {
            super(what, cause);
            this.segment = segment;
        }

        UnreadableException(long segment, long position, String why, @Nullable Throwable cause) {
            this(
                    segment,
                    "the segment at offset " + segment + " cannot be read at byte " + position + " (" + why + ")",
                    cause);
        }

        long segment() {
            return segment;
        }
    }

    /** The source has the messages, but not in the frames that the archive has. */
    final class FrameMismatchException extends IOException {
        FrameMismatchException(long segment) {
            super("the segment at offset " + segment + " is stored in other frames now");
        }
    }

    static List<PartitionSpec> partitions(CatalogState catalog) {
        return catalog.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.storedSpecs().stream())
                .toList();
    }
}
