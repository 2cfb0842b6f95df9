// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.LoginThrottle;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.apache.catalina.connector.Connector;
import org.apache.coyote.ActionCode;
import org.apache.coyote.Processor;
import org.apache.coyote.UpgradeToken;
import org.apache.coyote.http11.Http11NioProtocol;
import org.apache.coyote.http11.Http11Processor;
import org.apache.coyote.http11.upgrade.InternalHttpUpgradeHandler;
import org.apache.tomcat.util.buf.MessageBytes;
import org.apache.tomcat.util.net.AbstractEndpoint.Handler.SocketState;
import org.apache.tomcat.util.net.NioChannel;
import org.apache.tomcat.util.net.NioEndpoint;
import org.apache.tomcat.util.net.SocketBufferHandler;
import org.apache.tomcat.util.net.SocketEvent;
import org.apache.tomcat.util.net.SocketProcessorBase;
import org.apache.tomcat.util.net.SocketWrapperBase;
import org.jspecify.annotations.Nullable;

/**
 * Tomcat's HTTP connector, with limits that keep a few clients from occupying all connections.
 *
 * <p>One address (for IPv6, one /64 network) may have a limited number of connections. They are counted only while so many are open that
 * one address could exceed its limit; until then this costs nothing. Only Tomcat's acceptor thread counts.
 *
 * <p>The request line and headers must arrive within the connection timeout, measured from their first byte. Tomcat measures from the last
 * byte, so a client could keep a connection open by sending one byte now and then. The same limit applies to the TLS handshake.
 *
 * <p>A request is read only when the {@link ConnectionMemory} has room for it. Until then it waits, and connections that no user answers for, such as
 * those with half a head, are closed to make room.
 *
 * <p>Tomcat creates this class by name.
 */
public final class HttpProtocol extends Http11NioProtocol {
    /** How long a request waits for memory before it is refused. */
    private static final int ROOM_WAIT_MILLIS = 5_000;
    /** When memory is short, a connection that has been busy for so long without a user is closed. */
    private static final int ANONYMOUS_MAX_MILLIS = 1_000;
    /** Keptlog reads no trailers, and Tomcat keeps a buffer of this size for each request. */
    private static final int TRAILERS_MAX_BYTES = 1 << 10;

    private static final ThreadLocal<OwnProcessor> SERVING = new ThreadLocal<>();

    private @Nullable Connector connector;

    public HttpProtocol() {
        super(new FairEndpoint());
        setMaxTrailerSize(TRAILERS_MAX_BYTES);
    }

    /**
     * Call it before the start.
     *
     * @param bytes for busy and waiting connections together
     */
    void serve(Connector of, long bytes) {
        connector = of;
        ((FairEndpoint) getEndpoint()).memory = new ConnectionMemory(bytes);
    }

    /** Frees most of the memory of this thread's request for as long as it waits. It must neither read nor write in that time. */
    static void whileWaiting(Runnable wait) {
        OwnProcessor processor = SERVING.get();
        if (processor == null) {
            wait.run();
        } else {
            processor.whileWaiting(wait);
        }
    }

    /**
     * Gives this thread's socket to the handler when the request has ended. Send the head of the reply first. The
     * servlet API's upgrade cannot do this, because Tomcat cancels it unless the status is 101.
     */
    public static void handOver(InternalHttpUpgradeHandler handler) {
        Objects.requireNonNull(SERVING.get(), "this thread serves no connection")
                .action(ActionCode.UPGRADE, new UpgradeToken(handler, null, null, null));
    }

    /** Says whether this thread's request counts towards the limits of a user. */
    static void countsForUser(boolean counted) {
        OwnProcessor processor = SERVING.get();
        if (processor != null && processor.lent != null) {
            processor.lent.ofUser(counted);
        }
    }

    /**
     * @param exempt addresses without a limit, such as proxies
     */
    void maxConnectionsPerAddress(int max, Predicate<InetAddress> exempt) {
        var endpoint = (FairEndpoint) getEndpoint();
        endpoint.exempt = exempt;
        endpoint.maxPerAddress = max;
    }

    /** Accepts no more connections, and closes each of the others after its next response. */
    void closeConnections() {
        closeServerSocketGraceful();
        setMaxKeepAliveRequests(1);
    }

    /** Whether a client has sent something on an open connection since then. */
    boolean isUsedSince(long millisSinceEpoch) {
        return ((FairEndpoint) getEndpoint()).isUsedSince(millisSinceEpoch);
    }

    @Override
    protected Processor createProcessor() {
        return new OwnProcessor();
    }

    /** Makes Tomcat reset the timeout before it reads the body. Otherwise only the time left from the headers would remain. */
    @Override
    public boolean getDisableUploadTimeout() {
        return false;
    }

    @Override
    public int getConnectionUploadTimeout() {
        return getConnectionTimeout();
    }

    /** Serves requests with borrowed buffers, closes a connection whose headers take too long, and accepts more host names than Tomcat. */
    private final class OwnProcessor extends Http11Processor {
        private final RequestBuffers buffers;
        private @Nullable LentBuffers lent;

        OwnProcessor() {
            super(HttpProtocol.this, HttpProtocol.this.getAdapter());
            buffers = new RequestBuffers(Objects.requireNonNull(connector), request, response);
        }

        /** Docker Compose makes host names with underscores. RFC 3986 allows them, so Tomcat gets to check the name with letters in their place. */
        @Override
        protected void parseHost(@Nullable MessageBytes host) {
            if (host == null || host.isNull() || host.getByteChunk().indexOf('_', 0) < 0) {
                super.parseHost(host);
                return;
            }
            String sent = host.getByteChunk().toString();
            byte[] plain = sent.replace('_', 'x').getBytes(StandardCharsets.ISO_8859_1);
            MessageBytes checked = MessageBytes.newInstance();
            checked.setBytes(plain, 0, plain.length);
            super.parseHost(checked);
            if (!request.serverName().isNull()) {
                request.serverName()
                        .setString(sent.substring(0, request.serverName().getLength()));
            }
        }

        @Override
        public SocketState service(SocketWrapperBase<?> socket) throws IOException {
            if (!(socket.getSocketBufferHandler() instanceof LentBuffers own)) {
                return SocketState.CLOSED;
            }
            boolean hasRoom = own.tryTakeRoom();
            SocketState state = SocketState.CLOSED;
            own.borrow();
            lent = own;
            SERVING.set(this);
            try {
                state = hasRoom ? withHeadDeadline(socket, super.service(socket)) : refuse(socket);
                return state;
            } finally {
                SERVING.remove();
                lent = null;
                // An asynchronous request is still at work on another thread.
                if (!isAsync()) {
                    switch (state) {
                        case OPEN -> own.idle();
                        case UPGRADING -> own.streaming();
                        case CLOSED -> own.finished();
                        default -> {}
                    }
                }
            }
        }

        void whileWaiting(Runnable wait) {
            LentBuffers own = Objects.requireNonNull(lent);
            own.waiting();
            try {
                buffers.shrinkDuring(wait);
            } finally {
                own.borrow();
            }
        }

        /** Parses nothing, and waits for nothing. */
        private SocketState refuse(SocketWrapperBase<?> socket) throws IOException {
            // Closing a connection with unread bytes resets it, and the client may lose the reply.
            var _ = socket.read(false, ByteBuffer.allocate(ConnectionMemory.SOCKET_READ_BYTES));
            byte[] body = ErrorWriter.toJson(KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The server has no memory left for another request; retry in 1 s.", 1));
            byte[] head =
                    ("HTTP/1.1 503 \r\nRetry-After: 1\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: "
                                    + body.length + "\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII);
            socket.write(false, head, 0, head.length);
            socket.write(false, body, 0, body.length);
            socket.flush(false);
            return SocketState.CLOSED;
        }

        /** Called whenever a part of the headers arrives; LONG means that they are not complete yet. */
        private SocketState withHeadDeadline(SocketWrapperBase<?> socket, SocketState state) {
            int maxMillis = getConnectionTimeout();
            if (state != SocketState.LONG || isAsync() || maxMillis <= 0) {
                return state;
            }
            long leftMillis =
                    maxMillis - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - request.getStartTimeNanos());
            if (leftMillis <= 0) {
                return SocketState.CLOSED;
            }
            socket.setReadTimeout(leftMillis);
            return state;
        }
    }

    /** Accepts connections. */
    static final class FairEndpoint extends NioEndpoint {
        private volatile int maxPerAddress = Integer.MAX_VALUE;
        private volatile Predicate<InetAddress> exempt = address -> false;
        private volatile ConnectionMemory memory = new ConnectionMemory(Long.MAX_VALUE);

        private final AtomicLong searchedAtNanos = new AtomicLong(System.nanoTime());

        FairEndpoint() {
            // Tomcat's own buffers are replaced at once, and a channel serves one connection only.
            getSocketProperties().setAppReadBufSize(1);
            getSocketProperties().setAppWriteBufSize(1);
            getSocketProperties().setBufferPool(0);
        }

        /** An implementation that returns false must have closed the connection. */
        @Override
        protected boolean setSocketOptions(SocketChannel socket) {
            if (isOneTooMany(socket)) {
                destroySocket(socket);
                return false;
            }
            return super.setSocketOptions(socket);
        }

        /**
         * Ends a TLS handshake that takes too long. Tomcat measures from the last byte, also during a
         * handshake. Called whenever a part of the handshake arrives.
         */
        @Override
        public boolean processSocket(SocketWrapperBase<NioChannel> socket, SocketEvent event, boolean dispatch) {
            boolean isLate = getConnectionTimeout() > 0
                    && !socket.getSocket().isHandshakeComplete()
                    && socket.getSocketBufferHandler() instanceof LentBuffers own
                    && own.ageMillis() > getConnectionTimeout();
            return super.processSocket(socket, isLate ? SocketEvent.ERROR : event, dispatch);
        }

        @Override
        protected NioChannel createChannel(SocketBufferHandler unused) {
            return super.createChannel(new LentBuffers(memory, isSSLEnabled()));
        }

        /** Waits for memory before Tomcat takes any for the request. */
        @Override
        protected SocketProcessorBase<NioChannel> createSocketProcessor(
                SocketWrapperBase<NioChannel> socket, SocketEvent first) {
            return new SocketProcessor(socket, first) {
                @Override
                protected void doRun() {
                    if (event == SocketEvent.OPEN_READ
                            && socketWrapper.getSocket().isHandshakeComplete()
                            && socketWrapper.getCurrentProcessor() == null
                            && socketWrapper.getSocketBufferHandler() instanceof LentBuffers own
                            && !own.tryTakeRoom()) {
                        awaitRoom(own);
                    }
                    super.doRun();
                }
            };
        }

        private void awaitRoom(LentBuffers own) {
            var deadline = Deadline.inMillis(ROOM_WAIT_MILLIS);
            do {
                closeAnonymous();
            } while (!own.takeRoom(Deadline.inMillis(ANONYMOUS_MAX_MILLIS)) && !deadline.passed());
        }

        /** At most ten times a second, however many wait. Their threads notice it, and give the memory back. */
        private void closeAnonymous() {
            long now = System.nanoTime();
            long maxNanos = TimeUnit.MILLISECONDS.toNanos(ANONYMOUS_MAX_MILLIS);
            long last = searchedAtNanos.get();
            if (now - last < maxNanos / 10 || !searchedAtNanos.compareAndSet(last, now)) {
                return;
            }
            for (SocketWrapperBase<NioChannel> connection : getConnections()) {
                SocketChannel channel = connection.getSocket().getIOChannel();
                if (channel != null
                        && connection.getSocketBufferHandler() instanceof LentBuffers other
                        && other.anonymousNanos(now) > maxNanos) {
                    try {
                        channel.shutdownOutput().shutdownInput();
                    } catch (IOException e) {
                        getLog().debug("Connection was closed already.", e);
                    }
                }
            }
        }

        private boolean isUsedSince(long millisSinceEpoch) {
            return getConnections().stream()
                    .anyMatch(connection ->
                            connection instanceof NioSocketWrapper open && open.getLastRead() >= millisSinceEpoch);
        }

        private boolean isOneTooMany(SocketChannel socket) {
            if (getConnectionCount() <= maxPerAddress) {
                return false;
            }
            try {
                if (!(socket.getRemoteAddress() instanceof InetSocketAddress remote)) {
                    return false;
                }
                InetAddress address = remote.getAddress();
                byte[] client = LoginThrottle.network(address);
                if (exempt.test(address)) {
                    return false;
                }
                int held = 0;
                for (SocketWrapperBase<NioChannel> connection : getConnections()) {
                    held += isFrom(client, connection) ? 1 : 0;
                }
                return held >= maxPerAddress;
            } catch (IOException e) {
                getLog().debug("Connection closed before its address could be read.", e);
                return false;
            }
        }

        static boolean isFrom(byte[] client, SocketWrapperBase<NioChannel> connection) {
            // Null if another thread is closing the connection.
            SocketChannel channel = connection.getSocket().getIOChannel();
            InetAddress address = channel == null ? null : channel.socket().getInetAddress();
            return address != null && Arrays.equals(client, LoginThrottle.network(address));
        }
    }
}
