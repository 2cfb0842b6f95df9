// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.net.URI;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;
import org.apache.hc.core5.http.ClassicHttpRequest;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpEntity;
import org.apache.hc.core5.http.message.BasicClassicHttpRequest;
import org.jspecify.annotations.Nullable;

/** Converts between this package's requests and answers and those of HttpCore. */
final class HttpMessages {
    /** Names the process, so that the server's list of workers can tell it from others at the same address. */
    private static final String USER_AGENT =
            "keptlog-java (pid " + ProcessHandle.current().pid()
                    + Stream.of("HOSTNAME", "COMPUTERNAME")
                            .map(System::getenv)
                            .filter(host -> host != null && host.matches("[A-Za-z0-9._-]{1,64}"))
                            .findFirst()
                            .map(host -> " on " + host)
                            .orElse("")
                    + ")";

    private static final int BODY_BYTES_MAX = Integer.MAX_VALUE - 8;
    /** Beyond this, memory grows with the bytes that arrive, whatever length a response declares. */
    private static final int TRUSTED_BYTES = 8 << 20;

    private static final int UNKNOWN_LENGTH_BYTES = 4 << 10;
    /** The JDK keeps native memory of the size of a thread's largest read. */
    private static final int READ_BYTES_MAX = 256 << 10;

    private HttpMessages() {}

    /**
     * The request without its body.
     *
     * @param beforePath what the request line has before the request's own path
     * @throws IllegalArgumentException the path or a header has a character that HTTP does not allow there
     */
    static ClassicHttpRequest head(Request request, String beforePath, String host, @Nullable String authorization) {
        String path = isPlain(request.path())
                ? request.path()
                : URI.create(request.path()).toASCIIString();
        var head = new BasicClassicHttpRequest(request.method(), null, null, beforePath + path);
        head.addHeader("Host", host);
        head.addHeader("User-Agent", USER_AGENT);
        if (authorization != null) {
            add(head, "Authorization", authorization);
        }
        for (Map.Entry<String, String> header : request.headers().entrySet()) {
            add(head, header.getKey(), header.getValue());
        }
        long length = request.body().length();
        if (length > 0 || request.method().startsWith("P")) {
            // Proxies demand a length for POST, PUT and PATCH.
            head.addHeader("Content-Length", Long.toString(length));
        }
        return head;
    }

    private static boolean isPlain(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) <= ' ' || text.charAt(i) > '~') {
                return false;
            }
        }
        return true;
    }

    /** HttpCore would replace such characters silently. */
    private static void add(ClassicHttpRequest head, String name, String value) {
        boolean valid = !name.isEmpty() && isPlain(name) && name.indexOf(':') < 0;
        for (int i = 0; i < value.length(); i++) {
            char c = value.charAt(i);
            valid &= c == '\t' || (c >= ' ' && c <= '~') || (c >= 0xa0 && c <= 0xff);
        }
        if (!valid) {
            // Without the value, which may be a secret.
            throw new IllegalArgumentException("The header " + name + " has a character that HTTP does not allow.");
        }
        head.addHeader(name, value);
    }

    /**
     * Reads the whole body, if the response has one.
     *
     * @param likelyBytes a guess at the length of a body that declares none, which saves copying it while it grows
     */
    static Answer answer(ClassicHttpResponse response, Request request, int likelyBytes) throws IOException {
        Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        for (Header header : response.getHeaders()) {
            headers.computeIfAbsent(header.getName(), name -> new ArrayList<>(1))
                    .add(header.getValue());
        }
        var head = new Answer(response.getCode(), headers, new byte[0]);
        request.onHead().accept(head);
        ObjIntConsumer<byte[]> onPart = head.isSuccess() ? request.onPartialBody() : (bytes, length) -> {};
        HttpEntity entity = response.getEntity();
        byte[] body = entity == null
                ? new byte[0]
                : read(entity.getContent(), entity.getContentLength(), likelyBytes, onPart);
        if (entity != null && body.length == 0 && entity.getContentLength() < 0 && !entity.isChunked()) {
            // For HttpCore, a connection that ends among the headers ends them.
            throw new EOFException();
        }
        return new Answer(response.getCode(), headers, body);
    }

    /** @param declared negative if the length is not known */
    private static byte[] read(InputStream in, long declared, int likely, ObjIntConsumer<byte[]> onPart)
            throws IOException {
        byte[] body =
                new byte[(int) Math.min(declared < 0 ? (long) likely + UNKNOWN_LENGTH_BYTES : declared, TRUSTED_BYTES)];
        int length = 0;
        while (length != declared) {
            if (length == BODY_BYTES_MAX) {
                throw new ProtocolException("the response has more than 2 GiB");
            }
            if (length == body.length) {
                long most = declared < 0 ? BODY_BYTES_MAX : Math.min(declared, BODY_BYTES_MAX);
                body = Arrays.copyOf(body, (int) Math.min(2L * length, most));
            }
            int got = in.read(body, length, Math.min(body.length - length, READ_BYTES_MAX));
            if (got < 0) {
                return Arrays.copyOf(body, length);
            }
            length += got;
            if (declared < 0) {
                onPart.accept(body, length);
            }
        }
        return body;
    }
}
