// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import com.google.common.base.CharMatcher;
import com.google.common.collect.Iterables;
import io.keptlog.http.edge.BufferedReply;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.ByteArrayOutputStream;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;

/**
 * Collects the answer to one call, and passes it on when its route has returned. If the route flushes a body of unknown
 * length, that part goes ahead. For one thread.
 */
final class CallResponse extends HttpServletResponseWrapper implements BufferedReply {
    /** Every method that this class does not override throws, so that no call can change the shared response. */
    private static final HttpServletResponse UNSUPPORTED = (HttpServletResponse) Proxy.newProxyInstance(
            HttpServletResponse.class.getClassLoader(),
            new Class<?>[] {HttpServletResponse.class},
            (proxy, method, arguments) -> {
                throw new UnsupportedOperationException("the answer to a call has no " + method.getName());
            });

    private static final CharMatcher LINE_END = CharMatcher.anyOf("\r\n");

    private final int index;
    private final Answers answers;
    private final List<Header> headers = new ArrayList<>();
    private final ByteArrayOutputStream body = new ByteArrayOutputStream(0);
    private final ServletOutputStream out = new Out();
    private int status = SC_OK;
    private boolean hasLength;
    private boolean committed;
    private @Nullable Runnable takeBack;

    private record Header(String name, String value) {}

    CallResponse(int index, Answers answers) {
        super(UNSUPPORTED);
        this.index = index;
        this.answers = answers;
    }

    @Override
    public void ifUnsent(Runnable takeBack) {
        this.takeBack = takeBack;
    }

    /** Must be called exactly once. */
    void finish() {
        passOn(true);
    }

    private void passOn(boolean last) {
        var lines = new StringBuilder();
        if (!committed) {
            headers.forEach(one -> lines.append(one.name)
                    .append(": ")
                    .append(LINE_END.replaceFrom(one.value, ' '))
                    .append('\n'));
        }
        answers.add(
                new Answers.Part(index, status, lines.toString(), body.toByteArray(), last, last ? takeBack : null));
        body.reset();
        committed = true;
    }

    @Override
    public void flushBuffer() {
        if (!hasLength) {
            passOn(false);
        }
    }

    @Override
    public boolean isCommitted() {
        return committed;
    }

    @Override
    public void resetBuffer() {
        body.reset();
        takeBack = null;
    }

    @Override
    public int getStatus() {
        return status;
    }

    @Override
    public void setStatus(int status) {
        this.status = status;
    }

    @Override
    public void setHeader(String name, @Nullable String value) {
        headers.removeIf(one -> one.name.equalsIgnoreCase(name));
        addHeader(name, value);
    }

    @Override
    public void addHeader(String name, @Nullable String value) {
        if (value != null) {
            headers.add(new Header(name, value));
        }
    }

    @Override
    public List<String> getHeaders(String name) {
        return headers.stream()
                .filter(one -> one.name.equalsIgnoreCase(name))
                .map(Header::value)
                .toList();
    }

    @Override
    public @Nullable String getHeader(String name) {
        return Iterables.getFirst(getHeaders(name), null);
    }

    @Override
    public void setContentType(@Nullable String type) {
        setHeader(HttpHeaders.CONTENT_TYPE, type);
    }

    @Override
    public void setContentLength(int length) {
        hasLength = true;
    }

    @Override
    public void setContentLengthLong(long length) {
        hasLength = true;
    }

    @Override
    public ServletOutputStream getOutputStream() {
        return out;
    }

    private final class Out extends ServletOutputStream {
        @Override
        public void write(int oneByte) {
            write(new byte[] {(byte) oneByte}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) {
            if (takeBack != null) {
                answers.reserve(index, length);
            }
            body.write(bytes, offset, length);
        }

        @Override
        public boolean isReady() {
            return true;
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            throw new IllegalStateException("a call is not asynchronous");
        }
    }
}
