// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import io.keptlog.domain.StoredCompression;
import java.io.IOException;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.zip.DataFormatException;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Compresses and inflates one block of records. A library is loaded when it is first needed. Thread-safe. */
sealed interface BlockCodec {
    static BlockCodec of(StoredCompression compression) {
        return switch (compression) {
            case NONE -> throw new IllegalArgumentException("uncompressed frames have no blocks");
            case LZ4 -> Lz4Codec.INSTANCE;
            case ZSTD -> ZstdCodec.INSTANCE;
        };
    }

    /** False if the library cannot be loaded on this machine. */
    boolean works();

    /** The room that {@link #compress} needs for so many bytes. */
    int bound(int length);

    /** @return the bytes written */
    int compress(byte[] from, int at, int length, byte[] into);

    /** @return the bytes written, never more than fit */
    int inflate(byte[] stored, byte[] into) throws DataFormatException;

    /** The LZ4 block format. */
    final class Lz4Codec implements BlockCodec {
        static final Lz4Codec INSTANCE = new Lz4Codec();

        private final LZ4Factory factory = load();

        /** The library's own choice would fall back to sun.misc.Unsafe. */
        private static LZ4Factory load() {
            try {
                return LZ4Factory.nativeInstance();
            } catch (LinkageError | AssertionError e) {
                LoggerFactory.getLogger(BlockCodec.class)
                        .info(
                                "lz4 runs at about half speed, because its native library cannot be loaded: {}",
                                e.toString());
                return LZ4Factory.safeInstance();
            }
        }

        @Override
        public boolean works() {
            return true;
        }

        @Override
        public int bound(int length) {
            return factory.fastCompressor().maxCompressedLength(length);
        }

        @Override
        public int compress(byte[] from, int at, int length, byte[] into) {
            return factory.fastCompressor().compress(from, at, length, into, 0, into.length);
        }

        @Override
        public int inflate(byte[] stored, byte[] into) throws DataFormatException {
            try {
                return factory.safeDecompressor().decompress(stored, into);
            } catch (LZ4Exception | IndexOutOfBoundsException e) {
                throw malformed(e);
            }
        }
    }

    /** One Zstandard frame for each block. A context takes about half a megabyte outside the heap, so one is kept for each processor. */
    final class ZstdCodec implements BlockCodec {
        private static final Logger LOG = LoggerFactory.getLogger(BlockCodec.class);
        private static final int LEVEL = 1;
        private static final int KEPT = Runtime.getRuntime().availableProcessors();

        static final ZstdCodec INSTANCE = new ZstdCodec();

        private final BlockingQueue<ZstdCompressCtx> compressors = new ArrayBlockingQueue<>(KEPT);
        private final BlockingQueue<ZstdDecompressCtx> inflaters = new ArrayBlockingQueue<>(KEPT);
        private final @Nullable String problem = load();

        private static @Nullable String load() {
            try {
                ZstdLibrary.require();
                return null;
            } catch (IOException e) {
                LOG.error("{} Until then, new batches are stored uncompressed.", e.getMessage());
                return String.valueOf(e.getMessage());
            }
        }

        @Override
        public boolean works() {
            return problem == null;
        }

        @Override
        public int bound(int length) {
            return (int) Zstd.compressBound(length);
        }

        @Override
        public int compress(byte[] from, int at, int length, byte[] into) {
            ZstdCompressCtx kept = compressors.poll();
            ZstdCompressCtx context = kept != null ? kept : new ZstdCompressCtx().setLevel(LEVEL);
            try {
                return context.compressByteArray(into, 0, into.length, from, at, length);
            } finally {
                if (!compressors.offer(context)) {
                    context.close();
                }
            }
        }

        @Override
        public int inflate(byte[] stored, byte[] into) throws DataFormatException {
            if (problem != null) {
                throw new IllegalStateException(problem);
            }
            ZstdDecompressCtx kept = inflaters.poll();
            ZstdDecompressCtx context = kept != null ? kept : new ZstdDecompressCtx();
            try {
                return context.decompressByteArray(into, 0, into.length, stored, 0, stored.length);
            } catch (ZstdException e) {
                throw malformed(e);
            } finally {
                if (!inflaters.offer(context)) {
                    context.close();
                }
            }
        }
    }

    private static DataFormatException malformed(RuntimeException cause) {
        var malformed = new DataFormatException("a block cannot be inflated");
        malformed.initCause(cause);
        return malformed;
    }
}
