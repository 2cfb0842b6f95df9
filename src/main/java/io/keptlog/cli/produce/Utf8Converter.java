// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;

/** Text in another encoding as UTF-8. Passes on what has arrived without waiting for more, and never replaces invalid bytes. */
final class Utf8Converter extends InputStream {
    private static final int BUFFER_CHARS = 1 << 18;

    private final Reader text;
    private final Charset charset;
    private final char[] chars = new char[BUFFER_CHARS];
    private ByteBuffer converted = ByteBuffer.allocate(0);

    Utf8Converter(InputStream in, Charset charset) {
        this.text = new InputStreamReader(in, charset.newDecoder());
        this.charset = charset;
    }

    @Override
    public int read() throws IOException {
        return fill() ? Byte.toUnsignedInt(converted.get()) : -1;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
        if (length > 0 && !fill()) {
            return -1;
        }
        int count = Math.min(length, converted.remaining());
        converted.get(into, offset, count);
        return count;
    }

    /** Returns false at the end. A decoder returns both halves of a surrogate pair together. */
    private boolean fill() throws IOException {
        try {
            while (!converted.hasRemaining()) {
                int count = text.read(chars);
                if (count < 0) {
                    return false;
                }
                converted = StandardCharsets.UTF_8.newEncoder().encode(CharBuffer.wrap(chars, 0, count));
            }
            return true;
        } catch (CharacterCodingException e) {
            throw new IOException(
                    "it begins as " + charset + ", but is cut off or continues in another encoding."
                            + " Use --whole or --raw to send its bytes as they are.",
                    e);
        }
    }

    @Override
    public int available() {
        return converted.remaining();
    }

    @Override
    public void close() throws IOException {
        text.close();
    }
}
