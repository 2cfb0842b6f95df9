// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Caller;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.codec.PollWriter;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.edge.HttpProtocol;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.service.WaitingClients;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;

/**
 * Starts live streams (server-sent events). Errors that are known at the start get an HTTP status. After the response headers are sent, the
 * connection leaves its request, and a virtual thread serves it. The response has neither a length nor chunks: it ends with the connection.
 * Keeps no state.
 */
@Component
public class LiveStreamHandler {
    private static final Logger LOG = LoggerFactory.getLogger(LiveStreamHandler.class);
    private static final long TAKEN_WITHIN_MILLIS = 10_000;

    private final HttpSettings settings;
    private final AccessControl access;

    LiveStreamHandler(HttpSettings settings, AccessControl access) {
        this.settings = settings;
        this.access = access;
    }

    /** @param feed is closed when the stream ends */
    void serve(LiveFeed feed, HttpServletRequest request, HttpServletResponse response) throws IOException {

        boolean begun = false;
        try {
            if ("HEAD".equals(request.getMethod())) {
                head(response);
                return;
            }
            head(response);
            response.flushBuffer();
            var connection = new LiveConnection();
            HttpProtocol.handOver(connection);
            connection.whenGone(feed::wake);

            Caller.Url link = access.caller().url();
            LongSupplier nanosLeft = link == null ? () -> Long.MAX_VALUE : link.nanosLeft();
            var _ = Thread.ofVirtual()
                    .name("live-stream")
                    .start(CallerCheck.inherited(() -> run(feed, connection, nanosLeft)));
            begun = true;
        } finally {
            if (!begun) {
                feed.close();
            }
        }
    }

    /** A reply that closes its connection is not chunked, so the stream can write to the socket itself. */
    private static void head(HttpServletResponse response) {
        response.setStatus(HttpServletResponse.SC_OK);
        response.setContentType(MediaType.TEXT_EVENT_STREAM_VALUE);
        response.setHeader(HttpHeaders.CONNECTION, "close");
        // Without it, a proxy may buffer the events.
        response.setHeader("X-Accel-Buffering", "no");
    }

    /**
     * One live stream, on its own virtual thread. It closes the connection when the client has gone or is too slow. It sends a last event
     * with the reason when the server stops, the partition is deleted, the credentials are no longer valid, or a read fails. A reader
     * resumes after the last event that it has.
     *
     * @param nanosLeft until a read link expires
     */
    private void run(LiveFeed feed, LiveConnection connection, LongSupplier nanosLeft) {
        try (feed) {
            if (!connection.awaitTaken(TAKEN_WITHIN_MILLIS)) {
                return;
            }
            KeptlogException end;
            try {
                sendUntilGone(feed, connection, nanosLeft);
                return;
            } catch (KeptlogException e) {
                end = e;
            } catch (RuntimeException e) {
                LOG.error("live stream failed", e);
                end = new KeptlogException(
                        ErrorCode.INTERNAL_ERROR, "The server failed unexpectedly; its log has the details.");
            }
            OutputStream out = connection.writing(TimeUnit.MILLISECONDS.toNanos(Limits.LIVE_STOP_MAX_MILLIS));
            PollWriter.writeEnd(ErrorWriter.toJson(end), out);
            out.flush();
        } catch (IOException e) {
            LOG.debug("live stream ended by its connection: {}", e.toString());
        } finally {
            connection.close();
        }
    }

    /** Sends what is there, then sleeps until there is more. */
    private void sendUntilGone(LiveFeed feed, LiveConnection connection, LongSupplier nanosLeft) throws IOException {
        long heartbeatNanos = settings.liveHeartbeat().toNanos();
        long heartbeatAt = System.nanoTime() + heartbeatNanos;
        Supplier<OutputStream> writing =
                () -> connection.writing(settings.liveStall().toNanos());

        while (!connection.isGone()) {
            if (feed.isStopping()) {
                throw WaitingClients.stopped();
            }
            if (feed.send(writing, System.nanoTime() - heartbeatAt >= 0)) {
                heartbeatAt = System.nanoTime() + heartbeatNanos;
                continue;
            }
            feed.sleep(Math.min(heartbeatAt - System.nanoTime(), nanosLeft.getAsLong()));
            if (nanosLeft.getAsLong() <= 0) {
                // The read link has expired, so this check ends the stream before the next heartbeat.
                CallerCheck.current().now();
            }
        }
    }
}
