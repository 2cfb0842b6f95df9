// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import jakarta.servlet.ReadListener;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the size and the slowness of a request body while it is read. A read throws PAYLOAD_TOO_LARGE when the body is too long, even if
 * its length was not declared, and REQUEST_TIMEOUT when it arrives too slowly. For ndjson, only the length of a line matters. The
 * connector's timeout handles clients that stop sending altogether. Used by one thread.
 */
final class BoundedRequest extends HttpServletRequestWrapper {
    /** A body without authentication: several times the size of a name with a password or token. */
    static final int ANONYMOUS_BODY_MAX_BYTES = 16 << 10;
    /** The whole of such a body must arrive within this time. */
    static final int ANONYMOUS_BODY_MAX_MILLIS = 10_000;
    /** A body can arrive at any speed for this long ... */
    static final int BODY_GRACE_MILLIS = 30_000;
    /** ... and must then have arrived at this average rate, so that a slow client does not hold memory for long. */
    private static final int BODY_MIN_BYTES_PER_SECOND = 4 << 10;

    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final long MILLIS_PER_SECOND = 1_000;

    private final Watch watch;
    private @Nullable ServletInputStream bounded;

    BoundedRequest(HttpServletRequest request, Watch watch) {
        super(request);
        this.watch = watch;
    }

    /** Called for each piece of a body that arrives, of at least one byte. May throw. */
    @FunctionalInterface
    interface Watch {
        void arrived(byte[] buffer, int offset, int length);

        /** Called when a read finds the end of the body. May throw. */
        default void ended() {}
    }

    /**
     * @param graceMillis after this time, the body must have arrived at {@link #BODY_MIN_BYTES_PER_SECOND} or faster
     * @param rule the error's reason when the body is longer than maxBytes
     */
    record Bounds(long maxBytes, long graceMillis, String rule) {
        /** The grace period is the deadline for the whole body, because a body of the maximum size is too slow after it. */
        static final Bounds ANONYMOUS = new Bounds(
                ANONYMOUS_BODY_MAX_BYTES,
                ANONYMOUS_BODY_MAX_MILLIS,
                "Without valid credentials, a request body can have at most " + ANONYMOUS_BODY_MAX_BYTES + " bytes.");

        /** For bodies without messages. */
        static Bounds ofPlainBody(long maxBytes) {
            return new Bounds(
                    maxBytes,
                    BODY_GRACE_MILLIS,
                    "A request body without messages can have at most " + maxBytes
                            + " bytes (keptlog.max-body-without-messages).");
        }

        static Bounds ofBody(long maxBytes) {
            return new Bounds(
                    maxBytes,
                    BODY_GRACE_MILLIS,
                    "The request body is too large: keptlog.max-request-body allows " + maxBytes + " bytes.");
        }

        KeptlogException tooLarge() {
            return new KeptlogException(ErrorCode.PAYLOAD_TOO_LARGE, rule);
        }
    }

    @Override
    public ServletInputStream getInputStream() throws IOException {
        if (bounded == null) {
            bounded = new Watched(super.getInputStream(), watch);
        }
        return bounded;
    }

    @Override
    public BufferedReader getReader() throws IOException {
        return new BufferedReader(new InputStreamReader(getInputStream(), StandardCharsets.UTF_8));
    }

    static final class SizeAndSpeed implements Watch {
        private final Bounds bounds;
        private final LongSupplier nanoClock;
        private final long begunNanos;
        private long read;

        SizeAndSpeed(Bounds bounds, LongSupplier nanoClock) {
            this.bounds = bounds;
            this.nanoClock = nanoClock;
            this.begunNanos = nanoClock.getAsLong();
        }

        @Override
        public void arrived(byte[] buffer, int offset, int length) {
            read += length;
            if (read > bounds.maxBytes()) {
                throw bounds.tooLarge();
            }
            if (isTooSlow((nanoClock.getAsLong() - begunNanos) / NANOS_PER_MILLI)) {
                throw new KeptlogException(
                        ErrorCode.REQUEST_TIMEOUT,
                        "The request body arrived too slowly: it must arrive at " + BODY_MIN_BYTES_PER_SECOND
                                + " bytes per second or more.");
            }
        }

        private boolean isTooSlow(long millis) {
            return millis > bounds.graceMillis() && read < millis * BODY_MIN_BYTES_PER_SECOND / MILLIS_PER_SECOND;
        }
    }

    /** For ndjson, which may have any length and speed; the codec limits each line. */
    static final class LineLength implements Watch {
        /** A batch that ends with a longer line may need a larger array. */
        private static final int LONG_BYTES = Limits.NDJSON_BATCH_BYTES / 2;

        private final Runnable onLongLine;
        private long open;

        /**
         * @param onLongLine called, possibly often, while a line arrives that may need more memory than a batch; an exception ends the request
         */
        LineLength(Runnable onLongLine) {
            this.onLongLine = onLongLine;
        }

        /** Searches backwards for the last line end, which is near unless lines are long. */
        @Override
        public void arrived(byte[] buffer, int offset, int length) {
            int tail = 0;
            while (tail < length && buffer[offset + length - 1 - tail] != '\n') {
                tail++;
            }
            open = tail == length ? open + length : tail;
            if (open > LONG_BYTES) {
                onLongLine.run();
            }
        }
    }

    private static final class Watched extends ServletInputStream {
        private final ServletInputStream body;
        private final Watch watch;

        Watched(ServletInputStream body, Watch watch) {
            this.body = body;
            this.watch = watch;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int got = body.read(into, offset, length);
            if (got > 0) {
                watch.arrived(into, offset, got);
            } else if (got < 0) {
                watch.ended();
            }
            return got;
        }

        @Override
        public boolean isFinished() {
            return body.isFinished();
        }

        @Override
        public boolean isReady() {
            return body.isReady();
        }

        @Override
        public void setReadListener(ReadListener listener) {
            body.setReadListener(listener);
        }
    }
}
