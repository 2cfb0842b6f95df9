// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.log.format.FrameVisitor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * An object with frames. It consists of {@link Block}s, whose content is a sequence of {@link Piece}s.
 *
 * @param key {@code data/}, the number of the commit that first names the object, and a random part
 * @param checksum CRC32C of the whole object
 */
public record DataObject(String key, int sizeBytes, int checksum) {
    public static final String PREFIX = "data/";
    private static final Pattern KEY = Pattern.compile("data/0[0-8][0-9]{18}-[0-9a-f]{32}");

    public DataObject {
        if (!isKey(key)) {
            throw new IllegalArgumentException("it names an object outside of data/");
        }
    }

    public static DataObject of(long commit, ByteBuffer content) {
        return new DataObject(
                String.format(Locale.ROOT, "%s%020d-%s", PREFIX, commit, ArchiveMarker.randomId()),
                content.remaining(),
                checksum(content));
    }

    private static int checksum(ByteBuffer content) {
        var crc = new CRC32C();
        crc.update(content.duplicate());
        return (int) crc.getValue();
    }

    public static boolean isKey(String key) {
        return KEY.matcher(key).matches();
    }

    public static long commitOf(String key) {
        return Long.parseLong(key, PREFIX.length(), key.indexOf('-'), 10);
    }

    /** Receives pieces whose bytes are valid during the call. */
    public interface PieceVisitor {
        void piece(Piece piece) throws IOException;
    }

    /** As {@link #read}, and verifies every frame. */
    public void verify(ObjectStore store, PieceVisitor visitor) throws IOException {
        read(store, piece -> {
            if (piece.scan(null, FrameVisitor.NONE).position() != piece.endPosition()) {
                throw new DamagedArchiveException("The object " + key + " has a damaged frame.");
            }
            visitor.piece(piece);
        });
    }

    /** Fetches the object and checks it before the visitor sees any of it. */
    public void read(ObjectStore store, PieceVisitor visitor) throws IOException {
        byte[] content = StoredObjects.fetch(store, key);
        if (content == null) {
            throw new DamagedArchiveException("The object " + key + " is missing.");
        }
        if (content.length != sizeBytes || checksum(ByteBuffer.wrap(content)) != checksum) {
            throw new DamagedArchiveException("The object " + key + " is damaged: its checksum is wrong.");
        }
        var blocks = new Block.Reader();
        for (ByteBuffer in = ByteBuffer.wrap(content); in.hasRemaining(); ) {
            for (ByteBuffer block = blocks.next(in); block.hasRemaining(); ) {
                visitor.piece(Piece.read(block));
            }
        }
    }
}
