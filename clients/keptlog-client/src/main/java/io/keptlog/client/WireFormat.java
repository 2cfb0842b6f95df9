// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the form of one topic's batches: binary, or JSON for a server before 0.2.0. Such a server would store a body of an unknown type as one event,
 * so every binary request has {@code split=records}, which it refuses. That also holds when a load balancer mixes releases. Thread-safe.
 */
final class WireFormat {
    /** After this time the server may have been upgraded. */
    private static final long JSON_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int MISMATCHES_IN_A_ROW_MAX = 3;
    /** A shorter body fits into a few packets anyway. */
    private static final int COMPRESS_FROM_BYTES = 4 << 10;

    private final AtomicInteger mismatches = new AtomicInteger();
    private volatile long jsonUntilNanos = System.nanoTime();
    private volatile boolean topicIsCompressed;

    interface Exchange {
        Answer send(Request request) throws IOException, InterruptedException;
    }

    /** Sends the batch, and again at once for as long as {@link #repeats} says so. */
    Answer send(
            Exchange exchange, String target, Map<String, String> headers, List<PendingMessage> batch, Duration timeout)
            throws IOException, InterruptedException {
        while (true) {
            Request request = request(target, headers, batch, timeout);
            try {
                Answer answer = exchange.send(request);
                accepted(answer);
                return answer;
            } catch (ServerRefused refused) {
                if (!repeats(request, refused)) {
                    throw refused;
                }
            }
        }
    }

    private Request request(String target, Map<String, String> headers, List<PendingMessage> batch, Duration timeout)
            throws IOException {
        Map<String, String> all = new HashMap<>(headers);
        if (System.nanoTime() - jsonUntilNanos < 0 || !allAreRecords(batch)) {
            all.put("Content-Type", JsonEvents.TYPE);
            return new Request("POST", target, all, JsonEvents.body(batch), timeout);
        }
        all.put("Content-Type", Records.TYPE);
        Body body = new BatchBody(batch);
        Body compressed = compressed(body);
        if (compressed != null) {
            all.put("Content-Encoding", "zstd");
        }
        String path = target + (target.indexOf('?') < 0 ? "?" : "&") + "split=records";
        return new Request("POST", path, all, compressed == null ? body : compressed, timeout);
    }

    private static boolean allAreRecords(List<PendingMessage> batch) {
        for (PendingMessage one : batch) {
            if (!one.isRecord) {
                return false;
            }
        }
        return true;
    }

    private @Nullable Body compressed(Body body) throws IOException {
        if (!topicIsCompressed || body.length() < COMPRESS_FROM_BYTES || !Codecs.hasZstd()) {
            return null;
        }
        var plain = new ByteArrayOutputStream((int) body.length());
        body.writeTo(plain);
        byte[] frame = Codecs.zstd(plain.toByteArray());
        return frame == null || frame.length >= body.length() ? null : Body.of(frame);
    }

    private void accepted(Answer answer) {
        mismatches.set(0);
        topicIsCompressed = !answer.header("Keptlog-Stored-Compression").isEmpty();
    }

    /** Whether only the form or the way was at fault. Then nothing was stored, and the batch can go again under the same numbers. */
    private boolean repeats(Request request, ServerRefused refused) {
        if (!Records.TYPE.equals(request.headers().get("Content-Type"))) {
            return false;
        }
        String field = refused.error().path("field").asString("");
        if (refused.status() == HttpURLConnection.HTTP_UNSUPPORTED_TYPE
                || (refused.status() == HttpURLConnection.HTTP_BAD_REQUEST && field.equals("split"))) {
            jsonUntilNanos = System.nanoTime() + JSON_NANOS;
            return true;
        }
        // An error that names an event is about a record that was damaged here.
        boolean damagedOnItsWay = (refused.isCode("checksum_mismatch") || refused.isCode("invalid_format"))
                && !field.startsWith("events[");
        return damagedOnItsWay && mismatches.incrementAndGet() <= MISMATCHES_IN_A_ROW_MAX;
    }
}
