// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketTimeoutException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A response that the client must read at a minimum speed; otherwise a write throws and the connection is closed. Only the time spent
 * waiting for the client counts, not the time needed to produce the reply. Tomcat's own timeout handles clients that read nothing at all.
 *
 * <p>Only a few long replies are produced at the same time. A virtual thread keeps its carrier until it waits for something, so without this
 * limit hundreds of long lists would leave no carrier for anybody else. A reply holds its permit from the end of one write to the start of the next,
 * never while it waits for the client.
 *
 * <p>Used by one thread, which must close it.
 */
final class PacedResponse extends HttpServletResponseWrapper implements AutoCloseable {
    /** A client can make the server wait for this long in total while it reads a reply ... */
    static final int REPLY_GRACE_MILLIS = 30_000;
    /** ... and must then have read it at this average rate while the server waited. */
    static final int REPLY_MIN_BYTES_PER_SECOND = 4 << 10;
    /** Longer replies need a permit while they are produced. There are as many permits as cores. */
    static final int REPLY_SHORT_BYTES = 4 << 10;
    /** A reply that has waited this long continues without its permit: in a cluster, those who have one may be waiting for another broker. */
    private static final int PERMIT_WAIT_MAX_MILLIS = 1_000;

    private final Semaphore permits;
    private final LongSupplier nanoClock;
    private @Nullable Paced paced;

    /**
     * @param permits as many as long replies may be produced at the same time
     */
    PacedResponse(HttpServletResponse response, Semaphore permits, LongSupplier nanoClock) {
        super(response);
        this.permits = permits;
        this.nanoClock = nanoClock;
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        if (paced == null) {
            paced = new Paced(super.getOutputStream(), permits, nanoClock);
        }
        return paced;
    }

    @Override
    public void close() {
        if (paced != null) {
            paced.releasePermit();
        }
    }

    private static final class Paced extends ServletOutputStream {
        private final ServletOutputStream out;
        private final Semaphore permits;
        private final LongSupplier nanoClock;
        private long written;
        private long waitedNanos;
        private boolean hasPermit;

        Paced(ServletOutputStream out, Semaphore permits, LongSupplier nanoClock) {
            this.out = out;
            this.permits = permits;
            this.nanoClock = nanoClock;
        }

        @Override
        public void write(int oneByte) throws IOException {
            write(new byte[] {(byte) oneByte}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            releasePermit();
            long begun = nanoClock.getAsLong();
            out.write(bytes, offset, length);
            waitedNanos += nanoClock.getAsLong() - begun;
            written += length;
            long waitedMillis = TimeUnit.NANOSECONDS.toMillis(waitedNanos);
            if (waitedMillis > REPLY_GRACE_MILLIS
                    && written < TimeUnit.MILLISECONDS.toSeconds(waitedMillis) * REPLY_MIN_BYTES_PER_SECOND) {
                throw new SocketTimeoutException("The client reads the reply too slowly.");
            }
            if (written > REPLY_SHORT_BYTES) {
                acquirePermit();
            }
        }

        private void acquirePermit() throws IOException {
            try {
                hasPermit = permits.tryAcquire(PERMIT_WAIT_MAX_MILLIS, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("Interrupted while writing a reply.");
            }
        }

        private void releasePermit() {
            if (hasPermit) {
                hasPermit = false;
                permits.release();
            }
        }

        @Override
        public void flush() throws IOException {
            releasePermit();
            out.flush();
        }

        @Override
        public void close() throws IOException {
            out.close();
        }

        @Override
        public boolean isReady() {
            return out.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            out.setWriteListener(listener);
        }
    }
}
