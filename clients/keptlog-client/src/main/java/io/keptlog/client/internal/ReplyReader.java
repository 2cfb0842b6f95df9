// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Reads HTTP/1.1 responses from one connection, as RFC 9112 frames them. It trusts no length: memory grows with the bytes that arrive. */
final class ReplyReader {
    /** Also the longest line. */
    private static final int BUFFER_BYTES = 16 << 10;

    private static final int HEADER_LINES_MAX = 1_000;
    private static final int BODY_BYTES_MAX = Integer.MAX_VALUE - 8;
    private static final int TRUSTED_BYTES = 8 << 20;
    /** The JDK keeps native memory of the size of a thread's largest read. */
    private static final int READ_BYTES_MAX = 256 << 10;

    private static final int STATUS_START = "HTTP/1.1 ".length();
    private static final int STATUS_END = STATUS_START + 3;
    private static final byte[] EMPTY = {};

    private final InputStream in;
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int position;
    private int limit;
    private boolean keepsAlive;
    private byte[] body = EMPTY;
    private int bodyLength;

    ReplyReader(InputStream in) {
        this.in = in;
    }

    /** Whether the connection can take another request after the last response. */
    boolean isReusable() {
        return keepsAlive && position == limit;
    }

    /** Waits for more bytes, and says whether the response that has begun is an error. */
    boolean beginsWithError() throws IOException {
        if (limit - position <= STATUS_START) {
            fill();
        }
        return limit - position > STATUS_START && buffer[position + STATUS_START] >= '4';
    }

    /** The next response without its body. */
    Answer head() throws IOException {
        while (true) {
            String line = line();
            if (!line.startsWith("HTTP/1.") || line.length() < STATUS_END) {
                throw notHttp("no status line");
            }
            int status = (int) number(line.substring(STATUS_START, STATUS_END), 10);
            var head = new Answer(status, headers(), EMPTY);
            if (status >= HttpURLConnection.HTTP_OK) {
                keepsAlive = !line.startsWith("HTTP/1.0") && !lists(head.header("Connection"), "close");
                return head;
            }
        }
    }

    Answer read(String method) throws IOException {
        Answer head = head();
        if (method.equals("HEAD")
                || head.status() == HttpURLConnection.HTTP_NO_CONTENT
                || head.status() == HttpURLConnection.HTTP_NOT_MODIFIED) {
            return head;
        }
        try {
            readBody(head);
            return new Answer(
                    head.status(), head.headers(), body.length == bodyLength ? body : Arrays.copyOf(body, bodyLength));
        } finally {
            body = EMPTY;
            bodyLength = 0;
        }
    }

    private void readBody(Answer head) throws IOException {
        List<String> codings = head.header("Transfer-Encoding");
        List<String> lengths = head.header("Content-Length");
        if (!codings.isEmpty()) {
            if (codings.size() > 1 || !codings.get(0).equalsIgnoreCase("chunked")) {
                throw notHttp("an unknown Transfer-Encoding");
            }
            for (long size = chunkSize(); size > 0; size = chunkSize()) {
                append(size);
                if (!line().isEmpty()) {
                    throw notHttp("a chunk that is longer than it says");
                }
            }
            var trailers = headers();
            keepsAlive &= lengths.isEmpty() && !lists(trailers.getOrDefault("Connection", List.of()), "close");
        } else if (!lengths.isEmpty()) {
            for (String other : lengths) {
                if (!other.equals(lengths.get(0))) {
                    throw notHttp("two lengths");
                }
            }
            append(number(lengths.get(0), 10));
        } else {
            keepsAlive = false;
            while (position < limit || tryFill()) {
                append(limit - position);
            }
        }
    }

    private long chunkSize() throws IOException {
        String line = line();
        int extension = line.indexOf(';');
        return number((extension < 0 ? line : line.substring(0, extension)).trim(), 16);
    }

    private void append(long count) throws IOException {
        if (count > BODY_BYTES_MAX - bodyLength) {
            throw notHttp("a body of more than 2 GiB");
        }
        int end = bodyLength + (int) count;
        while (bodyLength < end) {
            if (bodyLength == body.length) {
                long size = Math.max(2L * bodyLength, Math.min(end, TRUSTED_BYTES));
                body = Arrays.copyOf(body, (int) Math.min(size, BODY_BYTES_MAX));
            }
            int wanted = Math.min(end, body.length) - bodyLength;
            int got = Math.min(wanted, limit - position);
            if (got > 0) {
                System.arraycopy(buffer, position, body, bodyLength, got);
                position += got;
            } else {
                got = in.read(body, bodyLength, Math.min(wanted, READ_BYTES_MAX));
                if (got < 0) {
                    throw closed();
                }
            }
            bodyLength += got;
        }
    }

    private Map<String, List<String>> headers() throws IOException {
        Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        List<String> values = null;
        int lines = 0;
        for (String line = line(); !line.isEmpty(); line = line()) {
            int colon = line.indexOf(':');
            if (++lines > HEADER_LINES_MAX) {
                throw notHttp("more than " + HEADER_LINES_MAX + " headers");
            } else if (values != null && line.charAt(0) <= ' ') {
                // An old way to continue a value.
                values.add(values.remove(values.size() - 1) + " " + line.trim());
            } else if (colon > 0) {
                values = headers.computeIfAbsent(line.substring(0, colon), name -> new ArrayList<>(1));
                values.add(line.substring(colon + 1).trim());
            } else {
                throw notHttp("a header without a name");
            }
        }
        return headers;
    }

    private String line() throws IOException {
        for (int length = 0; ; length++) {
            if (position + length == limit) {
                fill();
            }
            if (buffer[position + length] == '\n') {
                boolean hasReturn = length > 0 && buffer[position + length - 1] == '\r';
                var line = new String(buffer, position, hasReturn ? length - 1 : length, ISO_8859_1);
                position += length + 1;
                return line;
            }
        }
    }

    private void fill() throws IOException {
        if (!tryFill()) {
            throw closed();
        }
    }

    /** Adds at least one byte to those that are unread, or returns false at the end of the stream. */
    private boolean tryFill() throws IOException {
        System.arraycopy(buffer, position, buffer, 0, limit - position);
        limit -= position;
        position = 0;
        if (limit == buffer.length) {
            throw notHttp("a line of more than " + BUFFER_BYTES + " bytes");
        }
        int got = in.read(buffer, limit, buffer.length - limit);
        limit += Math.max(0, got);
        return got > 0;
    }

    private static boolean lists(List<String> values, String word) {
        for (String value : values) {
            for (String one : value.split(",")) {
                if (one.trim().equalsIgnoreCase(word)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static long number(String digits, int radix) throws ProtocolException {
        try {
            if (!digits.startsWith("+") && !digits.startsWith("-")) {
                return Long.parseLong(digits, radix);
            }
        } catch (NumberFormatException e) {
            throw notHttp("a status or length that is no number");
        }
        throw notHttp("a status or length with a sign");
    }

    private static EOFException closed() {
        return new EOFException("the connection was closed");
    }

    private static ProtocolException notHttp(String what) {
        return new ProtocolException("what it sent is not valid HTTP: it has " + what);
    }
}
