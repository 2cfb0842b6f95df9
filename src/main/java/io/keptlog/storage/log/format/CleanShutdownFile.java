// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data directory's {@code clean} file, which says where each log ended at the last graceful stop. It is written after everything was
 * synced, and the next start deletes it before it writes anything. Fenced and damaged partitions are left out. A damaged file counts as
 * missing. A {@link ChecksummedFile} without a seed:
 *
 * <pre>
 *  0  u32  magic "KLCL"   4  u32  checksum
 *  8  u32  format version, 1
 * 12  u32  number of partitions
 * 16       per partition: u32 stream id, u32 topic id, u32 partition id, u32 zero, then its {@link Checkpoint}
 * </pre>
 *
 * @param partitions each with its last checkpoint, whose end is the log's end
 */
public record CleanShutdownFile(Map<PartitionRef, Checkpoint> partitions) {
    /** Partitions in the clean-shutdown file, which then has 120 MB. */
    private static final int CLEAN_MARKER_PARTITIONS_MAX = 1_000_000;

    private static final Logger LOG = LoggerFactory.getLogger(CleanShutdownFile.class);
    private static final int MAGIC = 0x4C_43_4C_4B;
    private static final int VERSION = 1;
    private static final int HEADER_BYTES = 16;
    private static final int ENTRY_BYTES = 16 + Checkpoint.BYTES;

    public static final CleanShutdownFile NONE = new CleanShutdownFile(Map.of());

    public CleanShutdownFile {
        partitions = Map.copyOf(partitions);
        if (partitions.size() > CLEAN_MARKER_PARTITIONS_MAX) {
            throw new IllegalArgumentException("the clean file holds at most " + CLEAN_MARKER_PARTITIONS_MAX
                    + " partitions, not " + partitions.size());
        }
    }

    /** Where this incarnation of the partition ended at the last stop, or null when it was not stopped gracefully. */
    public @Nullable Checkpoint end(PartitionRef ref, long incarnation) {
        Checkpoint end = partitions.get(ref);
        return end != null && end.incarnation() == incarnation ? end : null;
    }

    /** On stable storage when this returns. */
    public void write(FileLayer files, Path dataDir) throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(HEADER_BYTES + (long) ENTRY_BYTES * partitions.size());
        ByteBuffer out = ChecksummedFile.content(bytes).putInt(VERSION).putInt(partitions.size());
        partitions.forEach((ref, end) -> {
            out.putInt(ref.streamId())
                    .putInt(ref.topicId())
                    .putInt(ref.partitionId())
                    .putInt(0);
            end.write(bytes, ChecksummedFile.CONTENT_AT + out.position());
            out.position(out.position() + Checkpoint.BYTES);
        });
        DurableFiles.replace(files, path(dataDir), ChecksummedFile.seal(bytes, MAGIC));
    }

    /** Reads the file and changes nothing; {@link #NONE} when it is missing or damaged. */
    public static CleanShutdownFile read(FileLayer files, Path dataDir) throws IOException {
        return Objects.requireNonNullElse(parse(files, dataDir), NONE);
    }

    public static boolean isDamaged(FileLayer files, Path dataDir) throws IOException {
        // Twice, because a server may write or delete the file meanwhile.
        return files.exists(path(dataDir)) && parse(files, dataDir) == null && files.exists(path(dataDir));
    }

    private static @Nullable CleanShutdownFile parse(FileLayer files, Path dataDir) throws IOException {
        long maxBytes = HEADER_BYTES + (long) ENTRY_BYTES * CLEAN_MARKER_PARTITIONS_MAX;
        MemorySegment bytes = ChecksummedFile.read(files, path(dataDir), HEADER_BYTES, maxBytes);
        if (bytes == null || !ChecksummedFile.isValid(bytes, MAGIC)) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(bytes);
        if (in.getInt() != VERSION || (long) in.getInt() * ENTRY_BYTES != in.remaining()) {
            return null;
        }
        var partitions = new LinkedHashMap<PartitionRef, Checkpoint>();
        while (in.hasRemaining()) {
            var ref = new PartitionRef(in.getInt(), in.getInt(), in.getInt());
            int _ = in.getInt();
            Checkpoint end = Checkpoint.read(bytes, ChecksummedFile.CONTENT_AT + in.position());
            if (end == null) {
                return null;
            }
            in.position(in.position() + Checkpoint.BYTES);
            partitions.put(ref, end);
        }
        return new CleanShutdownFile(partitions);
    }

    /**
     * Reads the file and deletes it, so that it exists only after a graceful stop. Before that, the end of each log is written to its
     * checkpoint, so that a start that is killed right after this call does not lose it.
     */
    public static CleanShutdownFile take(FileLayer files, Path dataDir) throws IOException {
        CleanShutdownFile clean = read(files, dataDir);
        for (Map.Entry<PartitionRef, Checkpoint> entry : clean.partitions.entrySet()) {
            try {
                raiseCheckpoint(files, PartitionPaths.inPlace(dataDir, entry.getKey()), entry.getValue());
            } catch (IOException e) {
                // The recovery of this partition will meet the error and report it. The others must go on.
                LOG.warn("The checkpoint of partition {} could not be updated", entry.getKey(), e);
            }
        }
        if (files.exists(path(dataDir))) {
            files.delete(path(dataDir));
            files.syncDirectory(dataDir);
        }
        return clean;
    }

    private static void raiseCheckpoint(FileLayer files, PartitionPaths paths, Checkpoint end) throws IOException {
        if (!files.isDirectory(paths.directory())) {
            return;
        }
        Checkpoint newest = CheckpointFile.read(files, paths.checkpoint(), end.incarnation())
                .newest();
        if (newest == null || newest.endOffset() < end.endOffset()) {
            CheckpointFile.put(files, paths.checkpoint(), newest == null ? end : end.after(newest));
            files.syncDirectory(paths.directory());
        }
    }

    public static Path path(Path dataDir) {
        return dataDir.resolve("clean");
    }
}
