// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import com.github.luben.zstd.Zstd;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Arrays;
import net.jpountz.lz4.LZ4Factory;
import org.jspecify.annotations.Nullable;

/**
 * The compression libraries that the application has on its class path. Each is loaded only when a compressed topic needs it, and is no longer used
 * if that fails. Thread-safe.
 */
final class Codecs {
    private static final int LZ4 = 1;
    private static final int ZSTD = 2;
    private static final int ZSTD_LEVEL = 1;
    /** The server stores no larger block. */
    private static final int BLOCK_MAX_BYTES = 5 << 20;

    private static volatile boolean hasLz4 = isPresent("net.jpountz.lz4.LZ4Factory");
    private static volatile boolean hasZstd = isPresent("com.github.luben.zstd.Zstd");

    private Codecs() {}

    private static boolean isPresent(String name) {
        try {
            var _ = Class.forName(name, false, Codecs.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException | LinkageError absent) {
            return false;
        }
    }

    /** The parameter of the Accept header that lists the codecs which this client can decompress. */
    static String parameter() {
        if (hasLz4) {
            return hasZstd ? ";codecs=lz4+zstd" : ";codecs=lz4";
        }
        return hasZstd ? ";codecs=zstd" : "";
    }

    static byte[] inflate(int codec, byte[] block, int from, int to, int originalLength) throws IOException {
        if ((codec != LZ4 && codec != ZSTD) || originalLength < 0 || originalLength > BLOCK_MAX_BYTES) {
            throw DamagedReply.malformed("a block has an unknown codec or an impossible length");
        }
        byte[] records = new byte[originalLength];
        long length;
        try {
            // The pure Java form of lz4 needs no permission for native code.
            length = codec == LZ4
                    ? LZ4Factory.safeInstance().safeDecompressor().decompress(block, from, to - from, records, 0)
                    : Zstd.decompressByteArray(records, 0, originalLength, block, from, to - from);
        } catch (LinkageError | AssertionError e) {
            giveUp(codec, e);
            throw new IOException("A compression library cannot be loaded: " + e, e);
        } catch (RuntimeException e) {
            throw DamagedReply.malformed("a block cannot be inflated (" + e + ")");
        }
        if (length != originalLength) {
            throw DamagedReply.malformed("a block does not have its original length");
        }
        return records;
    }

    static boolean hasZstd() {
        return hasZstd;
    }

    /** One Zstandard frame; null if the library cannot be loaded. */
    static byte @Nullable [] zstd(byte[] bytes) {
        try {
            byte[] frame = new byte[(int) Zstd.compressBound(bytes.length)];
            long length = Zstd.compressByteArray(frame, 0, frame.length, bytes, 0, bytes.length, ZSTD_LEVEL);
            return Arrays.copyOf(frame, (int) length);
        } catch (LinkageError e) {
            giveUp(ZSTD, e);
            return null;
        }
    }

    private static synchronized void giveUp(int codec, Error why) {
        if (!(codec == LZ4 ? hasLz4 : hasZstd)) {
            return;
        }
        if (codec == LZ4) {
            hasLz4 = false;
        } else {
            hasZstd = false;
        }
        ClientContext.LOG.log(Level.WARNING, "Events travel uncompressed, because a library cannot be loaded: " + why);
    }
}
