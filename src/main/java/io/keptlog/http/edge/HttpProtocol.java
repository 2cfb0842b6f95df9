// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.LoginThrottle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.apache.coyote.Processor;
import org.apache.coyote.http11.Http11NioProtocol;
import org.apache.coyote.http11.Http11Processor;
import org.apache.tomcat.util.buf.MessageBytes;
import org.apache.tomcat.util.net.AbstractEndpoint.Handler.SocketState;
import org.apache.tomcat.util.net.NioChannel;
import org.apache.tomcat.util.net.NioEndpoint;
import org.apache.tomcat.util.net.SocketBufferHandler;
import org.apache.tomcat.util.net.SocketEvent;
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
 * <p>Tomcat creates this class by name.
 */
public final class HttpProtocol extends Http11NioProtocol {
    /** Read from a socket at once. With Tomcat's 8 KiB, a body of 1,000 × 256 B takes 46 system calls. */
    static final int SOCKET_READ_BYTES = 16 << 10;
    /** The same for the first connections, which makes long replies faster. */
    private static final int SOCKET_WRITE_LARGE_BYTES = 128 << 10;
    /** One in so many of the allowed connections can have the large buffer. Together they take 1 % of the heap. */
    private static final int SOCKET_WRITE_LARGE_PART = 64;

    public HttpProtocol() {
        super(new FairEndpoint());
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
        return new HeadDeadline();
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

    /** Closes a connection whose headers take too long, and accepts more host names than Tomcat. */
    private final class HeadDeadline extends Http11Processor {
        HeadDeadline() {
            super(HttpProtocol.this, HttpProtocol.this.getAdapter());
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

        /** Called whenever a part of the headers arrives; LONG means that they are not complete yet. */
        @Override
        public SocketState service(SocketWrapperBase<?> socket) throws IOException {
            SocketState state = super.service(socket);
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

    /** The buffers of the first connections. Outside the heap, they save the JDK a copy of every reply; TLS makes a copy anyway. */
    private static final class LargeBuffers extends SocketBufferHandler {
        LargeBuffers(boolean direct) {
            super(SOCKET_READ_BYTES, SOCKET_WRITE_LARGE_BYTES, direct);
        }

        /** Left to the garbage collector, because Tomcat would free them with sun.misc.Unsafe, which prints a warning. */
        @Override
        public void free() {}
    }

    /** Accepts connections. */
    static final class FairEndpoint extends NioEndpoint {
        private volatile int maxPerAddress = Integer.MAX_VALUE;
        private volatile Predicate<InetAddress> exempt = address -> false;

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
         * Ends a TLS handshake that takes too long. Tomcat looks for expired connections about once a second, but skips those that have
         * just received a byte. Called whenever a part of the handshake arrives.
         */
        @Override
        public boolean processSocket(SocketWrapperBase<NioChannel> socket, SocketEvent event, boolean dispatch) {
            boolean isLate = getConnectionTimeout() > 0
                    && !socket.getSocket().isHandshakeComplete()
                    && socket instanceof NioSocketWrapper handshaking
                    // Until the handshake is complete, this is the time when the connection was accepted.
                    && System.currentTimeMillis() - handshaking.getLastRead() > getConnectionTimeout();
            return super.processSocket(socket, isLate ? SocketEvent.ERROR : event, dispatch);
        }

        /** Tomcat creates a channel only when it has none to reuse, so the count limits the large buffers. */
        @Override
        protected NioChannel createChannel(SocketBufferHandler buffers) {
            boolean few = getConnectionCount() <= getMaxConnections() / SOCKET_WRITE_LARGE_PART;
            return super.createChannel(few ? new LargeBuffers(!isSSLEnabled()) : buffers);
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
