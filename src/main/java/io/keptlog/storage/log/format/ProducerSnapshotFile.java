// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.producer.IdempotencyKeys;
import io.keptlog.storage.producer.ProducerSnapshot;
import io.keptlog.storage.producer.ProducerStates;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A partition's {@code producers} file: the state of its idempotent producers at one point of the log. Recovery applies the frames after
 * that point to it. When the file is missing, damaged or does not fit the log, recovery reads all frames instead. A
 * {@link ChecksummedFile}, seeded with the incarnation and the file's length:
 *
 * <pre>
 *  0  u32  magic "KLPR"   4  u32  checksum
 *  8  u64  incarnation
 * 16  u64  base offset of the segment that the point lies in
 * 24  u64  position of the point in that segment
 * 32  u64  end offset: the offset of the next message
 * 40  u32  header CRC of the last frame before the point
 * 44  u32  zero
 * 48  u64  epoch of that frame
 * 56  u64  append time of that frame, microseconds since the epoch
 * 64       the producers and idempotency keys, {@link ProducerSnapshot}
 * </pre>
 */
public final class ProducerSnapshotFile {
    private static final int HEADER_BYTES = 64;
    private static final int MAGIC = 0x52_50_4C_4B;

    private ProducerSnapshotFile() {}

    /** A point of the log: {@code position} in the segment that begins at {@code segmentBase}. */
    public record Point(long segmentBase, long position, FrameChain chain) {}

    /** The producers as they were at a point. */
    public record Content(Point point, ProducerStates states) {}

    /** On stable storage when this returns, with its blocks of keys. The blocks that only earlier snapshots needed are deleted. */
    public static void write(FileLayer files, Path path, long incarnation, Point point, ProducerSnapshot snapshot)
            throws IOException {
        KeyBlockFiles blocks = blocks(files, path);
        byte[] encoded = snapshot.encode(blocks);
        MemorySegment bytes = ChecksummedFile.allocate(HEADER_BYTES + (long) encoded.length);
        ByteBuffer out = ChecksummedFile.content(bytes)
                .putLong(incarnation)
                .putLong(point.segmentBase)
                .putLong(point.position);
        point.chain.write(out);
        out.put(encoded);
        DurableFiles.replace(files, path, ChecksummedFile.seal(bytes, MAGIC, incarnation, bytes.byteSize()));
        if (!snapshot.keys().equals(IdempotencyKeys.Snapshot.NONE)) {
            blocks.deleteAllBut(snapshot.blockIds());
        }
    }

    private static KeyBlockFiles blocks(FileLayer files, Path path) {
        return new KeyBlockFiles(files, Objects.requireNonNull(path.getParent()));
    }

    /**
     * @return null when the file or one of its blocks of keys is missing, damaged or of another incarnation
     */
    public static @Nullable Content read(FileLayer files, Path path, long incarnation) throws IOException {
        long maxBytes = HEADER_BYTES + (long) ProducerSnapshot.BYTES_MAX;
        MemorySegment bytes = ChecksummedFile.read(files, path, HEADER_BYTES, maxBytes);
        if (bytes == null || !ChecksummedFile.isValid(bytes, MAGIC, incarnation, bytes.byteSize())) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(bytes);
        if (in.getLong() != incarnation) {
            return null;
        }
        var point = new Point(in.getLong(), in.getLong(), FrameChain.read(in));
        byte[] encoded = new byte[in.remaining()];
        in.get(encoded);
        ProducerSnapshot snapshot = ProducerSnapshot.decode(encoded, blocks(files, path));
        return snapshot == null ? null : new Content(point, new ProducerStates(snapshot));
    }
}
