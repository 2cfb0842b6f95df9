// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Writes HTTP/1.1 requests to one connection. A small request takes one system call, and a large one leaves in pieces while it is put together. */
final class RequestWriter extends OutputStream {
    private static final int PIECE_BYTES = 128 << 10;

    private final OutputStream out;
    private final Check betweenPieces;
    private byte[] buffer = new byte[0];
    private int filled;

    /** Ends the request by throwing. */
    interface Check {
        void run() throws IOException;
    }

    RequestWriter(OutputStream out, Check betweenPieces) {
        this.out = out;
        this.betweenPieces = betweenPieces;
    }

    /**
     * The request line and the headers.
     *
     * @param beforePath what the request line has before the request's own path
     * @throws IllegalArgumentException the path or a header has a character that HTTP does not allow there
     */
    static byte[] head(Request request, String beforePath, String authority, @Nullable String authorization) {
        var head = new StringBuilder(512);
        head.append(request.method()).append(' ').append(beforePath).append(ascii(request.path()));
        head.append(" HTTP/1.1\r\nHost: ").append(authority).append("\r\nUser-Agent: keptlog-java\r\n");
        if (authorization != null) {
            header(head, "Authorization", authorization);
        }
        for (Map.Entry<String, String> header : request.headers().entrySet()) {
            header(head, header.getKey(), header.getValue());
        }
        long length = request.body().length();
        if (length > 0 || request.method().startsWith("P")) {
            // Proxies demand a length for POST, PUT and PATCH.
            head.append("Content-Length: ").append(length).append("\r\n");
        }
        return head.append("\r\n").toString().getBytes(ISO_8859_1);
    }

    private static String ascii(String path) {
        return isToken(path) ? path : URI.create(path).toASCIIString();
    }

    private static boolean isToken(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) <= ' ' || text.charAt(i) > '~') {
                return false;
            }
        }
        return true;
    }

    private static void header(StringBuilder head, String name, String value) {
        boolean valid = !name.isEmpty() && isToken(name) && name.indexOf(':') < 0;
        for (int i = 0; i < value.length(); i++) {
            char c = value.charAt(i);
            valid &= c == '\t' || (c >= ' ' && c != 0x7f && c <= 0xff);
        }
        if (!valid) {
            // Without the value, which may be a secret.
            throw new IllegalArgumentException("The header " + name + " has a character that HTTP does not allow.");
        }
        head.append(name).append(": ").append(value).append("\r\n");
    }

    void send(byte[] head, Body body) throws IOException {
        long wanted = Math.min(PIECE_BYTES, head.length + body.length());
        if (buffer.length < wanted) {
            buffer = new byte[(int) Math.min(PIECE_BYTES, 2 * wanted)];
        }
        filled = 0;
        write(head, 0, head.length);
        body.writeTo(this);
        out.write(buffer, 0, filled);
    }

    @Override
    public void write(int one) throws IOException {
        makeRoom();
        buffer[filled++] = (byte) one;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        for (int done = 0; done < length; ) {
            makeRoom();
            int count = Math.min(length - done, buffer.length - filled);
            System.arraycopy(bytes, offset + done, buffer, filled, count);
            filled += count;
            done += count;
        }
    }

    private void makeRoom() throws IOException {
        if (filled == buffer.length) {
            out.write(buffer, 0, filled);
            filled = 0;
            betweenPieces.run();
        }
    }
}
