// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import com.google.common.base.Splitter;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.zip.Deflater;
import java.util.zip.GZIPInputStream;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;
import java.util.zip.ZipException;

/**
 * The ways in which a body with messages may be compressed. A decoder throws EOFException where its input is cut off, and another IOException where it is
 * wrong. None of them ignores bytes after the end, which could be messages.
 */
enum ContentCoding {
    GZIP,
    DEFLATE,
    ZSTD;

    static final String ALL = "gzip, deflate, zstd";

    /** 8 MiB, as RFC 9659 demands for HTTP. */
    private static final int ZSTD_WINDOW_BITS = 23;

    private static final int BUFFER_BYTES = 8 << 10;

    /** What senders write for a body that is not compressed. Some take the header for that of a charset or of a mail. */
    private static final Set<String> IDENTITY =
            Set.of("identity", "none", "utf-8", "utf8", "us-ascii", "ascii", "binary", "7bit", "8bit");

    /** The codings of a header that change the body; empty if there are none. */
    static String withoutIdentity(String header) {
        return Splitter.on(',')
                .trimResults()
                .omitEmptyStrings()
                .splitToStream(header)
                .filter(name -> !IDENTITY.contains(name.toLowerCase(Locale.ROOT)))
                .collect(Collectors.joining(","));
    }

    static Optional<ContentCoding> parse(String header) {
        return switch (header.strip().toLowerCase(Locale.ROOT)) {
            case "gzip", "x-gzip" -> Optional.of(GZIP);
            case "deflate" -> Optional.of(DEFLATE);
            case "zstd" -> Optional.of(ZSTD);
            default -> Optional.empty();
        };
    }

    String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The memory of a decoder that has produced so many bytes. */
    long memoryAfter(long decodedBytes) {
        return this == ZSTD ? (384 << 10) + Math.min(decodedBytes, 1 << ZSTD_WINDOW_BITS) : 64 << 10;
    }

    /** The caller must close the decoder, which has memory outside the heap. */
    InputStream decoder(InputStream compressed) throws IOException {
        return switch (this) {
            case GZIP -> new Gzip(new LastBytes(compressed));
            case DEFLATE -> Deflate.open(new PushbackInputStream(compressed, 2));
            case ZSTD -> new ZstdInputStreamNoFinalizer(new LastByteAlone(compressed)).setLongMax(ZSTD_WINDOW_BITS);
        };
    }

    private static ZipException surplus() {
        return new ZipException("other bytes follow its end");
    }

    /** The zstd decoder overlooks a cut-off frame if it gets that in one read with the end of the frame before it. */
    private static final class LastByteAlone extends PushbackInputStream {
        LastByteAlone(InputStream in) {
            super(in);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int count = super.read(into, offset, length);
            if (count > 1) {
                count--;
                unread(into[offset + count]);
            }
            return count;
        }
    }

    /** Remembers the last four bytes that were read. */
    private static final class LastBytes extends InputStream {
        private final InputStream in;
        private int littleEndian;

        LastBytes(InputStream in) {
            this.in = in;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int count = in.read(into, offset, length);
            for (int i = Math.max(0, count - Integer.BYTES); i < count; i++) {
                littleEndian = littleEndian >>> Byte.SIZE | into[offset + i] << (Integer.SIZE - Byte.SIZE);
            }
            return count;
        }

        /** Makes the JDK's decoder wait for a further member, instead of ending when none has arrived yet. */
        @Override
        public int available() {
            return 1;
        }
    }

    /** The JDK's decoder ends silently at anything that is not a further member, and calls itself for each empty one. */
    private static final class Gzip extends GZIPInputStream {
        private final LastBytes compressed;
        private boolean reading;

        Gzip(LastBytes compressed) throws IOException {
            super(compressed, BUFFER_BYTES);
            this.compressed = compressed;
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            if (reading || length == 0) {
                return 0;
            }
            reading = true;
            int count = 0;
            try {
                while (count == 0) {
                    count = super.read(into, offset, length);
                }
            } finally {
                reading = false;
            }
            // A member ends with its length.
            if (count < 0 && (compressed.littleEndian != (int) inf.getBytesWritten() || compressed.read() >= 0)) {
                throw surplus();
            }
            return count;
        }
    }

    /** HTTP's deflate is the zlib format, but some senders leave out its header. */
    private static final class Deflate extends InflaterInputStream {
        private Deflate(InputStream compressed, boolean raw) {
            super(compressed, new Inflater(raw), BUFFER_BYTES);
        }

        static Deflate open(PushbackInputStream compressed) throws IOException {
            byte[] head = compressed.readNBytes(2);
            compressed.unread(head);
            boolean zlib = head.length == 2
                    && (head[0] & 0x8F) == Deflater.DEFLATED
                    && ByteBuffer.wrap(head).getChar() % 31 == 0;
            return new Deflate(compressed, !zlib);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int count = super.read(into, offset, length);
            if (count < 0 && !inf.finished()) {
                throw new ZipException("it needs a dictionary");
            }
            if (count < 0 && (inf.getRemaining() > 0 || in.read() >= 0)) {
                throw surplus();
            }
            return count;
        }

        @Override
        public void close() {
            inf.end();
        }
    }
}
