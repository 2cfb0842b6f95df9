// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/1.1 connection. The calling thread writes and reads by itself, and nothing is ever repeated. It has no timeouts: {@link #close}
 * from another thread ends every call, and so does an interrupt. Otherwise for one thread at a time.
 */
final class HttpConnection {
    private final Endpoint server;
    private final SocketChannel channel;
    private final ByteBuffer probe = ByteBuffer.allocate(1);
    private @Nullable Streams streams;
    private String beforePath;
    private boolean reusable;

    private record Streams(RequestWriter writer, ReplyReader reader) {}

    HttpConnection(Endpoint server) throws IOException {
        this.server = server;
        this.beforePath = server.prefix();
        this.channel = SocketChannel.open();
    }

    Endpoint server() {
        return server;
    }

    /** @param tls null for that of the Java runtime */
    void connect(@Nullable SSLContext tls) throws IOException {
        InetSocketAddress proxy = server.proxy();
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.connect(
                proxy == null
                        ? new InetSocketAddress(InetAddress.getByName(server.host()), server.port())
                        : resolved(proxy));
        if (server.encrypted()) {
            if (proxy != null) {
                tunnel();
            }
            streams = streamsOf(encrypted(tls));
        } else {
            beforePath = proxy == null ? server.prefix() : "http://" + server.authority() + server.prefix();
            streams = streamsOf(channel.socket());
        }
    }

    private static InetSocketAddress resolved(InetSocketAddress address) throws IOException {
        return address.isUnresolved()
                ? new InetSocketAddress(InetAddress.getByName(address.getHostString()), address.getPort())
                : address;
    }

    private void tunnel() throws IOException {
        String target = server.url().getHost() + ":" + server.port();
        Streams plain = streamsOf(channel.socket());
        plain.writer()
                .send(RequestWriter.head(Request.of("CONNECT", "", Duration.ZERO), target, target, null), Body.NONE);
        Answer answer = plain.reader().head();
        if (!answer.isSuccess()) {
            throw new IOException("the proxy refused a tunnel with status " + answer.status());
        }
    }

    private Socket encrypted(@Nullable SSLContext tls) throws IOException {
        SSLContext context;
        try {
            context = tls == null ? SSLContext.getDefault() : tls;
        } catch (NoSuchAlgorithmException e) {
            throw new SSLException("this Java runtime has no default SSLContext", e);
        }
        String host = server.host().replaceFirst("\\.$", "");
        var socket = (SSLSocket) context.getSocketFactory().createSocket(channel.socket(), host, server.port(), true);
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

    private Streams streamsOf(Socket socket) throws IOException {
        var reader = new ReplyReader(socket.getInputStream());
        return new Streams(new RequestWriter(socket.getOutputStream(), () -> stopIfRefused(socket, reader)), reader);
    }

    /** A server that refuses a large request may read no more of it. */
    private void stopIfRefused(Socket socket, ReplyReader reader) throws IOException {
        if (channel.socket().getInputStream().available() == 0) {
            return;
        }
        boolean refused;
        socket.setSoTimeout(1);
        try {
            refused = reader.beginsWithError();
        } catch (SocketTimeoutException onlyBytesOfTls) {
            refused = false;
        }
        socket.setSoTimeout(0);
        if (refused) {
            throw new IOException("the server has answered before the end of the request");
        }
    }

    Answer exchange(Request request, @Nullable String authorization) throws IOException {
        Streams open = Objects.requireNonNull(streams);
        reusable = false;
        try {
            open.writer()
                    .send(RequestWriter.head(request, beforePath, server.authority(), authorization), request.body());
        } catch (IOException notWritten) {
            try {
                // The server may have said why it has stopped reading.
                return open.reader().read(request.method());
            } catch (IOException notRead) {
                notWritten.addSuppressed(notRead);
                throw notWritten;
            }
        }
        Answer answer = open.reader().read(request.method());
        reusable = open.reader().isReusable();
        return answer;
    }

    /** Whether the last exchange has left the connection fit for another. */
    boolean isReusable() {
        return reusable;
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

    /** Never waits, so it does not take leave with TLS. */
    void close() {
        try {
            channel.close();
        } catch (IOException e) {
            System.getLogger("io.keptlog.client").log(Level.DEBUG, "A connection could not be closed.", e);
        }
    }
}
