// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.CharSource;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PushbackInputStream;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Turns a body of text into UTF-8 while it is read, by its byte order mark or else by its charset. UTF-8 passes unchecked. */
final class Utf8Text {
    static final int MARK_BYTES = 3;
    static final int HEAD_BYTES = 4;

    private static final int GZIP_MAGIC = 0x1F8B08;
    private static final int ZSTD_MAGIC = 0x28B52FFD;
    private static final byte[] MARK = {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF};

    private Utf8Text() {}

    /** The length of UTF-8's byte order mark if the text begins with it, otherwise 0. */
    static int markLength(byte[] text, int length) {
        return length >= MARK.length && Arrays.equals(text, 0, MARK.length, MARK, 0, MARK.length) ? MARK.length : 0;
    }

    /**
     * Reading throws INVALID_FORMAT where the body is not in its encoding.
     *
     * @throws KeptlogException UNSUPPORTED_MEDIA_TYPE; INVALID_FORMAT: the body is compressed
     */
    static InputStream of(InputStream body, @Nullable String contentType) throws IOException {
        byte[] head = body.readNBytes(HEAD_BYTES);
        refuseCompressed(head);
        var whole = new PushbackInputStream(body, HEAD_BYTES);
        whole.unread(head);
        Charset charset = charset(head, head.length, contentType);
        if (charset.equals(UTF_8)) {
            return whole;
        }
        var text = new CharSource() {
            @Override
            public Reader openStream() {
                return new InputStreamReader(whole, charset.newDecoder()) {
                    @Override
                    public int read(char[] into, int offset, int length) throws IOException {
                        try {
                            return super.read(into, offset, length);
                        } catch (CharacterCodingException e) {
                            throw KeptlogException.causedBy(
                                    e, ErrorCode.INVALID_FORMAT, "The body is not valid " + charset.name() + ".");
                        }
                    }
                };
            }
        };
        return text.asByteSource(UTF_8).openStream();
    }

    /** Otherwise the pieces between its line feeds would become events. */
    private static void refuseCompressed(byte[] head) {
        String coding = compression(head);
        if (coding != null) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "The body is " + coding + ", not text. Send it with Content-Encoding: " + coding
                            + ", or store it as one event with split=none.",
                    "content-encoding");
        }
    }

    private static @Nullable String compression(byte[] head) {
        int magic = head.length == HEAD_BYTES ? ByteBuffer.wrap(head).getInt() : 0;
        if (magic >>> Byte.SIZE == GZIP_MAGIC) {
            return "gzip";
        }
        return magic == ZSTD_MAGIC ? "zstd" : null;
    }

    /** Names the format of a body that cannot be split at line feeds, such as gzip or UTF-16. Returns null for any other body. */
    static @Nullable String otherFormat(byte[] head) {
        Charset marked = charset(head, head.length, null);
        return marked.equals(UTF_8) ? compression(head) : marked.name();
    }

    /** @throws KeptlogException UNSUPPORTED_MEDIA_TYPE */
    static Charset charset(byte[] head, int length, @Nullable String contentType) {
        ByteBuffer first = ByteBuffer.wrap(head);
        if (length >= Integer.BYTES && (first.getInt(0) == 0xFFFE_0000 || first.getInt(0) == 0xFEFF)) {
            return StandardCharsets.UTF_32;
        }
        if (length >= Character.BYTES && (first.getChar(0) == 0xFFFE || first.getChar(0) == 0xFEFF)) {
            return StandardCharsets.UTF_16;
        }
        String name = ContentTypes.charset(contentType);
        if (name == null || name.isEmpty() || markLength(head, length) > 0) {
            return UTF_8;
        }
        Charset named = Charset.forName(name, null);
        if (named == null) {
            throw new KeptlogException(
                    ErrorCode.UNSUPPORTED_MEDIA_TYPE,
                    "The charset of the content type is unknown; send UTF-8.",
                    "content-type");
        }
        // Without a mark, Java assumes big-endian, and Windows sends little-endian.
        if (named.equals(StandardCharsets.UTF_16) && length >= Character.BYTES && head[0] != 0 && head[1] == 0) {
            return StandardCharsets.UTF_16LE;
        }
        return named.equals(US_ASCII) ? UTF_8 : named;
    }
}
