// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import io.keptlog.archive.store.ObjectStore;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Compressed bytes: u32 length of the content, u32 length of what follows, and one zstd frame. Little-endian. */
public final class Block {
    /** The most uncompressed bytes in a block, unless a single frame or record is larger. */
    public static final int CONTENT_BYTES = 1 << 20;

    /**
     * A fast level of zstd, at which JSON logs shrink to 35 % of their size. Level 1 gives 24 %, but can take a third
     * of the processor time that the server needs to receive them.
     */
    private static final int LEVEL = -5;

    private static final int HEADER_BYTES = 8;

    private Block() {}

    /** Returns the largest size that a block with this much content can have after compression. */
    public static int bound(int contentBytes) {
        return Math.toIntExact(HEADER_BYTES + Zstd.compressBound(contentBytes));
    }

    /**
     * Compresses {@code content} from its start to its position, and appends it to {@code out} as one block. Both must
     * be heap buffers.
     */
    public static void write(ByteBuffer content, ByteBuffer out) {
        int at = out.position() + HEADER_BYTES;
        int stored = (int) Zstd.compressByteArray(
                out.array(),
                out.arrayOffset() + at,
                out.capacity() - at,
                content.array(),
                content.arrayOffset(),
                content.position(),
                LEVEL);
        out.order(ByteOrder.LITTLE_ENDIAN)
                .putInt(content.position())
                .putInt(stored)
                .position(at + stored);
    }

    /** Reads blocks into one buffer. */
    static final class Reader {
        private byte[] content = new byte[0];

        /** @return the content, valid until the next call */
        ByteBuffer next(ByteBuffer in) throws DamagedArchiveException {
            try {
                int length = in.order(ByteOrder.LITTLE_ENDIAN).getInt();
                int stored = in.getInt();
                if (length < 0 || length > ObjectStore.OBJECT_MAX_BYTES || stored < 0 || stored > in.remaining()) {
                    throw new DamagedArchiveException("A block has an impossible length.");
                }
                content = content.length < length ? new byte[length] : content;
                long read = Zstd.decompressByteArray(
                        content, 0, length, in.array(), in.arrayOffset() + in.position(), stored);
                in.position(in.position() + stored);
                return ByteBuffer.wrap(content, 0, (int) read).order(ByteOrder.LITTLE_ENDIAN);
            } catch (BufferUnderflowException | ZstdException e) {
                throw new DamagedArchiveException("A block cannot be decompressed.", e);
            }
        }
    }
}
