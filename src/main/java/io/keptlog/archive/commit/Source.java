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
    /** Takes the exclusive right to write this source's commits to the archive, until the returned lock is closed. */
    WriterLock openLineage(ArchiveMarker archive) throws IOException;

    /**
     * Throws if another broker of this cluster has become the archive leader. Its commits look like those of a
     * stranger, so call this before you treat the archive as refused.
     */
    default void requireLeader() throws IOException {}

    /**
     * Captures the state for one commit: first the consumer offsets and claims, and then the end of every log. So if a
     * worker writes a message and then acknowledges its job, no commit has the acknowledgement without the message.
     *
     * @throws SourceChangedException if the source changed during the capture, which should then be repeated
     */
    Moment capture() throws IOException;

    /**
     * Reads frames from the start of an extent that is already archived, and returns exactly the bytes that the archive
     * has.
     *
     * @throws UnreadableException if they cannot be read now, but may be later
     * @throws FrameMismatchException if the source can no longer produce these bytes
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
        /** Returns the usual limit for a piece's bytes. Only a single frame may be larger. */
        int usualBytes();

        /** Returns memory of this size, which is valid until the next call. */
        MemorySegment take(int bytes);
    }

    /**
     * The consistent state of the source that one commit records.
     *
     * @param millis the Unix time of the capture
     * @param logs the logs of all partitions in the catalog
     * @param incomplete one sentence for each part of the state that could not be captured completely
     */
    record Moment(
            long millis,
            long epoch,
            JournalCopy catalog,
            JournalCopy offsets,
            List<SourceLog> logs,
            List<String> incomplete) {}

    /**
     * The source changed while it was being read, for example because retention deleted messages. A new capture will
     * succeed.
     */
    final class SourceChangedException extends IOException {
        public SourceChangedException(String what) {
            super(what);
        }
    }

    /** Frames that should be there cannot be read. The message is a clause, for use within a sentence. */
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
