// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import io.keptlog.domain.text.TextStart;
import io.keptlog.domain.text.Utf8Converter;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/** Turns a body of text into UTF-8 while it is read, by its byte order mark or its charset. UTF-8 passes unchecked. */
final class Utf8Text {
    /** So many bytes at the start of a body decide whether it is text. */
    static final int HEAD_BYTES = 512;

    private static final int BUFFER_CHARS = 1 << 13;

    private Utf8Text() {}

    /**
     * Reading throws {@link Utf8Converter.Malformed} where the body is not in its encoding.
     *
     * @throws KeptlogException as for {@link #charset}
     */
    static InputStream of(InputStream body, @Nullable String contentType) throws IOException {
        var whole = new BufferedInputStream(body, HEAD_BYTES);
        byte[] head = TextStart.peek(whole, HEAD_BYTES);
        Charset charset = charset(head, head.length, contentType);
        return charset.equals(UTF_8) ? whole : new Utf8Converter(whole, charset, BUFFER_CHARS);
    }

    /** @throws KeptlogException UNSUPPORTED_MEDIA_TYPE; INVALID_FORMAT: the body is not text */
    static Charset charset(byte[] body, int length, @Nullable String contentType) {
        Charset marked = SavedText.markedCharset(body, length);
        if (marked != null) {
            return marked;
        }
        Charset named = named(contentType);
        boolean hasZeroBytes = named.name().contains("UTF-16") || named.name().contains("UTF-32");
        if (!hasZeroBytes && TextStart.isBinary(body, Math.min(length, HEAD_BYTES))) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "The body " + TextStart.NOT_TEXT + ". You can also name gzip or zstd in Content-Encoding, or store"
                            + " the body as one event with split=none.");
        }
        return named;
    }

    private static Charset named(@Nullable String contentType) {
        String name = ContentTypes.charset(contentType);
        Charset named = name == null || name.isEmpty() ? UTF_8 : Charset.forName(name, null);
        if (named == null) {
            throw unsupported("The charset of the content type is unknown; send UTF-8.");
        }
        // Java would assume big-endian, and Windows sends little-endian.
        if (named.equals(UTF_16)) {
            throw unsupported("The body has no byte order mark, so its charset must be UTF-16LE or UTF-16BE.");
        }
        return named.equals(US_ASCII) ? UTF_8 : named;
    }

    private static KeptlogException unsupported(String reason) {
        return new KeptlogException(ErrorCode.UNSUPPORTED_MEDIA_TYPE, reason, "content-type");
    }
}
