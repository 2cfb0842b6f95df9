// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * The file {@code archive-{id of the archive}} in a data directory. It proves that this directory, and not another one or an older copy of it,
 * wrote the archive's newest commit: each commit is noted here before it is sent. Two slots, 4096 bytes apart, are overwritten in turn, so that
 * a full disk does not stop commits. Each is a {@link ChecksummedFile} block without a seed:
 *
 * <pre>
 *  0  u32  magic "KLAL"   4  u32  checksum
 *  8  u64  sequence: higher is newer
 * 16  16 bytes  the directory's id
 * 32  u64  number of the commit that was sent last     40  32 bytes  its hash
 * 72  32 bytes  the hash of a commit with the same number that was sent before a restart, and may still arrive
 * 104  u64  Unix time in milliseconds at which the archive was last verified, or 0
 * </pre>
 */
public final class LineageFile implements LineageStore {
    private static final int MAGIC = 0x4C_41_4C_4B;
    private static final int SLOT_BYTES = 4096;
    private static final int USED_BYTES = 112;
    private static final int ID_BYTES = 16;
    private static final int HASH_BYTES = 32;

    /**
     * A writer of the archive records these facts about its last commit.
     *
     * @param lineage the writer's id
     * @param sent the number of the last commit that it sent, or was about to send
     * @param earlierHashes the hashes of its earlier attempts at the same number, which may still reach the store,
     *     newest first. The file stores only the first
     */
    public record Content(String lineage, long sent, String hash, List<String> earlierHashes, long verifiedMillis) {
        public Content(String lineage, long sent, String hash, String earlierHash, long verifiedMillis) {
            this(lineage, sent, hash, List.of(earlierHash), verifiedMillis);
        }

        public boolean isOwn(String commitHash) {
            return hash.equals(commitHash) || earlierHashes.contains(commitHash);
        }

        /** Returns this record in the form in which a cluster keeps it in ZooKeeper. */
        public String toJson() {
            return JsonMapper.shared().writeValueAsString(this);
        }

        public static Content fromJson(String json) {
            return JsonMapper.shared().readValue(json, Content.class);
        }
    }

    private final FileLayer files;
    private final Path path;
    private long sequence;

    public LineageFile(FileLayer files, Path dataDir, ArchiveMarker archive) {
        this.files = files;
        this.path = dataDir.resolve("archive-" + archive.id());
    }

    /** Whether a server or a backup has ever sent a commit of this directory to an archive. */
    public static boolean anyIn(FileLayer files, Path dataDir) throws IOException {
        return files.list(dataDir).stream()
                .anyMatch(entry -> String.valueOf(entry.getFileName()).matches("archive-[^.]+"));
    }

    /** Returns the path of the lock file that keeps a server and a backup from using this file at the same time. */
    public Path lockPath() {
        return path.resolveSibling(path.getFileName() + ".lock");
    }

    @Override
    public synchronized @Nullable Content read() throws IOException {
        MemorySegment bytes =
                files.exists(path) ? ChecksummedFile.read(files, path, 2 * SLOT_BYTES, 2 * SLOT_BYTES) : null;
        Content newest = null;
        sequence = 0;
        for (long at = 0; bytes != null && at < bytes.byteSize(); at += SLOT_BYTES) {
            MemorySegment slot = bytes.asSlice(at, USED_BYTES);
            ByteBuffer in = ChecksummedFile.content(slot);
            long number = in.getLong();
            if (ChecksummedFile.isValid(slot, MAGIC) && number > sequence) {
                sequence = number;
                newest = new Content(
                        hex(in, ID_BYTES), in.getLong(), hex(in, HASH_BYTES), hex(in, HASH_BYTES), in.getLong());
            }
        }
        return newest;
    }

    private static String hex(ByteBuffer in, int length) {
        byte[] bytes = new byte[length];
        in.get(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    @Override
    public synchronized void write(Content content) throws IOException {
        MemorySegment slot = ChecksummedFile.allocate(USED_BYTES);
        ChecksummedFile.content(slot)
                .putLong(sequence + 1)
                .put(HexFormat.of().parseHex(content.lineage))
                .putLong(content.sent)
                .put(HexFormat.of().parseHex(content.hash))
                .put(HexFormat.of().parseHex(content.earlierHashes.getFirst()))
                .putLong(content.verifiedMillis);
        ChecksummedFile.seal(slot, MAGIC);
        if (sequence == 0) {
            DurableFiles.replace(
                    files, path, ChecksummedFile.allocate(2 * SLOT_BYTES).copyFrom(slot));
        } else {
            try (StoreFile file = files.open(path, FileLayer.Mode.READ_WRITE)) {
                file.write(slot, sequence % 2 * SLOT_BYTES);
                file.syncData();
            }
        }
        sequence++;
    }
}
