// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import jakarta.servlet.http.WebConnection;
import java.io.IOException;
import java.io.OutputStream;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.coyote.http11.upgrade.InternalHttpUpgradeHandler;
import org.apache.tomcat.util.net.AbstractEndpoint.Handler.SocketState;
import org.apache.tomcat.util.net.SSLSupport;
import org.apache.tomcat.util.net.SocketEvent;
import org.apache.tomcat.util.net.SocketWrapperBase;
import org.jspecify.annotations.Nullable;

/**
 * The connection of a live stream. Tomcat has ended the request, taken back its buffers, and handed over the socket, as it does for
 * WebSocket.
 *
 * <p>One thread writes. A write waits for a slow client until its deadline and then throws; after that, the connection is unusable.
 * Tomcat's threads report that the client has gone. Any thread may close the connection, more than once.
 */
final class LiveConnection implements InternalHttpUpgradeHandler {
    /** Written to the socket at once, so that a reader that takes only a few bytes now and then is noticed. */
    private static final int LIVE_WRITE_BYTES = 16 << 10;

    private static final int DISCARD_BYTES = 256;

    private final CountDownLatch taken = new CountDownLatch(1);
    private volatile @Nullable SocketWrapperBase<?> socket;
    private volatile boolean gone;
    private volatile Runnable whenGone = () -> {};

    /**
     * @param whenGone runs on one of Tomcat's threads when the client has gone; must return at once
     */
    void whenGone(Runnable run) {
        whenGone = run;
    }

    /**
     * Waits until Tomcat has handed over the socket.
     *
     * @return false when that will not happen
     */
    boolean awaitTaken(long millis) {
        try {
            return taken.await(millis, TimeUnit.MILLISECONDS) && !gone;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    boolean isGone() {
        return gone;
    }

    /** Everything written to this stream must reach the client within this time, counted from now. */
    OutputStream writing(long stallNanos) {
        return new Out(System.nanoTime() + stallNanos);
    }

    @Override
    public void setSocketWrapper(SocketWrapperBase<?> wrapper) {
        socket = wrapper;
    }

    @Override
    public void init(WebConnection connection) {
        taken.countDown();
    }

    /** Clients have nothing to send on a live stream: the bytes are read and thrown away. */
    @Override
    public SocketState upgradeDispatch(SocketEvent event) {
        SocketWrapperBase<?> wrapper = socket;
        if (wrapper == null || gone) {
            return left();
        }
        return switch (event) {
            case OPEN_READ -> discard(wrapper) ? SocketState.UPGRADED : left();
            case OPEN_WRITE -> SocketState.UPGRADED;
            case STOP, TIMEOUT, DISCONNECT, ERROR, CONNECT_FAIL -> left();
        };
    }

    private static boolean discard(SocketWrapperBase<?> wrapper) {
        try {
            return wrapper.read(false, ByteBuffer.allocate(DISCARD_BYTES)) >= 0;
        } catch (IOException e) {
            return false;
        }
    }

    private SocketState left() {
        gone = true;
        whenGone.run();
        return SocketState.CLOSED;
    }

    @Override
    public void destroy() {
        var _ = left();
    }

    void close() {
        gone = true;
        SocketWrapperBase<?> wrapper = socket;
        if (wrapper != null) {
            wrapper.close();
        }
    }

    /** Live streams end by themselves when the server stops. */
    @Override
    public void pause() {}

    @Override
    public void timeoutAsync(long now) {}

    @Override
    public void setSslSupport(SSLSupport sslSupport) {}

    private final class Out extends OutputStream {
        private final long endNanos;

        Out(long endNanos) {
            this.endNanos = endNanos;
        }

        @Override
        public void write(int oneByte) throws IOException {
            write(new byte[] {(byte) oneByte}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            for (int done = 0; done < length; done += LIVE_WRITE_BYTES) {
                inTime().write(true, bytes, offset + done, Math.min(LIVE_WRITE_BYTES, length - done));
            }
        }

        @Override
        public void flush() throws IOException {
            inTime().flush(true);
        }

        private SocketWrapperBase<?> inTime() throws IOException {
            SocketWrapperBase<?> wrapper = socket;
            if (wrapper == null || gone) {
                throw new IOException("the reader closed the connection");
            }
            long millis = TimeUnit.NANOSECONDS.toMillis(endNanos - System.nanoTime());
            if (millis <= 0) {
                throw new SocketTimeoutException("the reader is too slow");
            }
            wrapper.setWriteTimeout(millis);
            return wrapper;
        }
    }
}
