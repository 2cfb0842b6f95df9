// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import jakarta.servlet.http.HttpServletResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A body of unknown length that will be flushed. If it stays short, it gets a {@code Content-Length}: as chunks, its end would take a second write
 * to the socket. For one thread, which must call {@link #finish}.
 */
public final class ShortReply extends OutputStream {
    private static final int SHORT_BYTES = 4 << 10;

    private final HttpServletResponse response;
    /** Null once it was passed on. */
    private @Nullable ByteArrayOutputStream held = new ByteArrayOutputStream(0);

    public ShortReply(HttpServletResponse response) {
        this.response = response;
    }

    @Override
    public void write(int oneByte) throws IOException {
        write(new byte[] {(byte) oneByte}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        if (held != null && length <= SHORT_BYTES - held.size()) {
            held.write(bytes, offset, length);
        } else {
            passOn();
            response.getOutputStream().write(bytes, offset, length);
        }
    }

    public void finish() throws IOException {
        if (held != null) {
            response.setContentLength(held.size());
        }
        passOn();
    }

    private void passOn() throws IOException {
        if (held != null) {
            held.writeTo(response.getOutputStream());
            held = null;
        }
    }
}
