// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.apache.hc.core5.http.ClassicHttpRequest;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.ConnectionClosedException;
import org.apache.hc.core5.http.HttpException;
import org.apache.hc.core5.http.HttpStatus;
import org.apache.hc.core5.http.NoHttpResponseException;
import org.apache.hc.core5.http.TruncatedChunkException;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.impl.DefaultConnectionReuseStrategy;
import org.apache.hc.core5.http.impl.io.DefaultBHttpClientConnection;
import org.apache.hc.core5.http.io.entity.EntityTemplate;
import org.apache.hc.core5.http.message.MessageSupport;
import org.apache.hc.core5.http.protocol.HttpCoreContext;
import org.apache.hc.core5.util.Timeout;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/1.1 connection. The calling thread writes and reads by itself, and nothing is ever repeated. It has no timeouts: {@link #close}
 * from another thread ends every call, and so does an interrupt. Otherwise for one thread at a time.
 */
final class HttpConnection {
    /** In each direction. A request that fits takes one system call. */
    private static final int BUFFER_BYTES = 16 << 10;
    /** A large body leaves in such pieces while it is put together. */
    private static final int PIECE_BYTES = 128 << 10;

    private static final Http1Config CONFIG = Http1Config.custom()
            .setBufferSize(BUFFER_BYTES)
            .setChunkSizeHint(BUFFER_BYTES)
            .setMaxLineLength(16 << 10)
            .setMaxHeaderCount(1_000)
            .build();

    private final DefaultBHttpClientConnection http = new DefaultBHttpClientConnection(CONFIG);
    private final Endpoint server;
    private final SocketChannel channel;
    private final ByteBuffer probe = ByteBuffer.allocate(1);
    /** A response that came before the end of its request. */
    private @Nullable ClassicHttpResponse early;

    private String beforePath;
    private boolean reusable;
    private boolean hasResponse;
    private int lastBodyBytes;

    HttpConnection(Endpoint server) throws IOException {
        this.server = server;
        this.beforePath = server.prefix();
        this.channel = SocketChannel.open();
    }

    Endpoint server() {
        return server;
    }

    /**
     * @param tls null for that of the Java runtime
     * @param isProxy whether the address is that of an HTTP proxy
     */
    void connect(InetSocketAddress address, boolean isProxy, @Nullable Supplier<SSLContext> tls) throws IOException {
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.connect(address);
        if (server.encrypted()) {
            if (isProxy) {
                tunnel();
            }
            http.bind(encrypted(tls));
        } else {
            beforePath = isProxy ? "http://" + server.authority() + server.prefix() : server.prefix();
            http.bind(channel.socket());
        }
    }

    private void tunnel() throws IOException {
        String target = server.url().getHost() + ":" + server.port();
        try {
            var plain = new DefaultBHttpClientConnection(CONFIG);
            plain.bind(channel.socket());
            plain.sendRequestHeader(HttpMessages.head(Request.of("CONNECT", "", Duration.ZERO), target, target, null));
            plain.flush();
            int status = plain.receiveResponseHeader().getCode();
            if (status >= HttpStatus.SC_REDIRECTION) {
                throw new IOException("the proxy refused a tunnel with status " + status);
            }
        } catch (HttpException | IllegalArgumentException e) {
            throw notHttp(e);
        }
    }

    private Socket encrypted(@Nullable Supplier<SSLContext> tls) throws IOException {
        SSLContext context;
        try {
            context = tls == null ? SSLContext.getDefault() : Objects.requireNonNull(tls.get());
        } catch (RuntimeException e) {
            throw new SSLException("the supplier of the SSLContext failed with " + e, e);
        } catch (NoSuchAlgorithmException e) {
            throw new SSLException("this Java runtime has no default SSLContext", e);
        }
        String host = server.host().replaceFirst("\\.$", "");
        var below = new SocketBelowTls(channel.socket());
        var socket = (SSLSocket) context.getSocketFactory().createSocket(below, host, server.port(), true);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        if (!host.matches("[0-9.]+|.*:.*")) {
            // By itself, the socket names only hosts with a dot.
            parameters.setServerNames(List.of(new SNIHostName(host)));
        }
        socket.setSSLParameters(parameters);
        socket.startHandshake();
        return socket;
    }

    Answer exchange(Request request, @Nullable String authorization) throws IOException {
        reusable = false;
        hasResponse = false;
        ClassicHttpRequest head = HttpMessages.head(request, beforePath, server.authority(), authorization);
        try {
            send(head, request.body());
        } catch (IOException notWritten) {
            try {
                // The server may have said why it has stopped reading.
                return receive(request, head, false);
            } catch (IOException notRead) {
                notWritten.addSuppressed(notRead);
                throw notWritten;
            }
        }
        return receive(request, head, true);
    }

    private void send(ClassicHttpRequest head, Body body) throws IOException {
        try {
            http.sendRequestHeader(head);
            if (body.length() > 0) {
                head.setEntity(new EntityTemplate(body.length(), null, null, out -> write(body, out)));
                http.sendRequestEntity(head);
            }
            http.flush();
        } catch (HttpException e) {
            throw new IllegalArgumentException("The request is not valid HTTP.", e);
        }
    }

    private void write(Body body, OutputStream out) throws IOException {
        if (body.length() <= BUFFER_BYTES) {
            body.writeTo(out);
        } else {
            var pieces = new InPieces(out, (int) Math.min(body.length(), PIECE_BYTES));
            body.writeTo(pieces);
            pieces.flush();
        }
    }

    private Answer receive(Request request, ClassicHttpRequest head, boolean wasSent) throws IOException {
        try {
            ClassicHttpResponse response = early;
            while (response == null) {
                response = finalOrNull();
            }
            hasResponse = true;
            if (MessageSupport.canResponseHaveBody(head.getMethod(), response)) {
                http.receiveResponseEntity(response);
            }
            Answer answer = HttpMessages.answer(response, request, lastBodyBytes);
            lastBodyBytes = answer.body().length;
            reusable = wasSent
                    && DefaultConnectionReuseStrategy.INSTANCE.keepAlive(head, response, HttpCoreContext.create());
            return answer;
        } catch (NoHttpResponseException | ConnectionClosedException | TruncatedChunkException | EOFException e) {
            throw new IOException("the connection was closed", e);
        } catch (HttpException | IllegalArgumentException e) {
            throw notHttp(e);
        }
    }

    private @Nullable ClassicHttpResponse finalOrNull() throws IOException {
        try {
            ClassicHttpResponse response = http.receiveResponseHeader();
            if (response == null) {
                throw new EOFException();
            }
            return response.getCode() < HttpStatus.SC_OK ? null : response;
        } catch (HttpException e) {
            throw notHttp(e);
        }
    }

    private static IOException notHttp(Exception cause) {
        var failure = new ProtocolException("what it sent is not valid HTTP");
        failure.initCause(cause);
        return failure;
    }

    /** Looks for a response after each piece of a body, because a server that refuses a large request may read no more of it. */
    private final class InPieces extends OutputStream {
        private final OutputStream out;
        private final byte[] piece;
        private int filled;

        InPieces(OutputStream out, int pieceBytes) {
            this.out = out;
            this.piece = new byte[pieceBytes];
        }

        @Override
        public void write(int one) throws IOException {
            write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            for (int done = 0; done < length; ) {
                if (filled == piece.length) {
                    flush();
                    stopIfAnswered();
                }
                int count = Math.min(length - done, piece.length - filled);
                System.arraycopy(bytes, offset + done, piece, filled, count);
                filled += count;
                done += count;
            }
        }

        @Override
        public void flush() throws IOException {
            out.write(piece, 0, filled);
            filled = 0;
        }

        private void stopIfAnswered() throws IOException {
            // Bytes on the socket may also be those of TLS itself.
            if (channel.socket().getInputStream().available() > 0 && http.isDataAvailable(Timeout.ONE_MILLISECOND)) {
                early = finalOrNull();
            }
            if (early != null) {
                throw new IOException("the server has answered before the end of the request");
            }
        }
    }

    /** Whether the last exchange has left the connection fit for another. */
    boolean isReusable() {
        return reusable;
    }

    /** Whether the last exchange received the head of a response. */
    boolean hasResponse() {
        return hasResponse;
    }

    /** Whether the server has closed this idle connection, or sent something that nobody asked for. Does not wait. */
    boolean isStale() {
        try {
            channel.configureBlocking(false);
            int got = channel.read(probe.clear());
            channel.configureBlocking(true);
            return got != 0;
        } catch (IOException reset) {
            return true;
        }
    }

    /** Never waits, so it skips TLS's close_notify. */
    void close() {
        try {
            channel.close();
        } catch (IOException e) {
            System.getLogger("io.keptlog.client").log(Level.DEBUG, "A connection could not be closed.", e);
        }
    }
}
