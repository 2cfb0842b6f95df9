// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Sends several calls in one {@code POST /calls}, and knows when the client should not: for a while after such a request
 * was refused, as by a proxy that passes only the paths that it knows, after it has failed, and after answers were held back, as by a proxy that
 * buffers responses. Thread-safe.
 */
final class SharedRequests {
    static final int CALLS_MAX = 64;
    /** Half of what the server takes. */
    static final int BODY_MAX_BYTES = 1 << 20;
    /** The longest wait of a claim in a shared request, and so the longest that it can hold the other answers in a proxy. */
    static final Duration WAIT = Duration.ofMillis(250);

    /** After this time the proxy's rules may have changed. */
    private static final Duration AFTER_REFUSAL = Duration.ofMinutes(1);

    private static final Duration AFTER_TROUBLE = Duration.ofSeconds(10);
    /** Sharing pauses when answers were held back for so long in all. Each response makes up for a fiftieth of it. */
    private static final long HELD_MAX_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ClientContext client;
    private volatile long pausedUntilNanos = System.nanoTime();
    private long heldNanos;

    SharedRequests(ClientContext client) {
        this.client = client;
    }

    boolean isUsable() {
        return System.nanoTime() - pausedUntilNanos >= 0;
    }

    /**
     * Sends one request, and ends each call exactly once, whatever happens.
     *
     * @param onProgress runs when answers have arrived, and others may take longer
     */
    void send(List<? extends Call> calls, int owner, Runnable onProgress) {
        var response = new CallsResponse(client, client.serverFor(owner), calls);
        try {
            exchange(calls, owner, response, onProgress);
        } catch (IOException e) {
            if (e instanceof ServerRefused refused && !refused.isTransient()) {
                pause(AFTER_REFUSAL);
                response.endRest(call -> call.sendAlone(refused));
            } else {
                pause(AFTER_TROUBLE);
                response.endRest(call -> call.failed(e));
            }
        } catch (InterruptedException e) {
            response.endRest(call -> call.failed(new IOException("The request's thread was interrupted.", e)));
        } catch (RuntimeException | Error e) {
            response.endRest(call -> call.failed(e));
        }
    }

    private void exchange(List<? extends Call> calls, int owner, CallsResponse response, Runnable onProgress)
            throws IOException, InterruptedException {
        Duration timeout = calls.stream()
                .map(call -> call.request().timeout())
                .max(Duration::compareTo)
                .orElseThrow();

        Request request = new Request(
                        "POST", "/calls", Map.of("Content-Type", CallsBody.TYPE), new CallsBody(calls), timeout)
                .withOnPartialBody((bytes, length) -> {
                    if (response.read(bytes, length) && !response.isComplete()) {
                        onProgress.run();
                    }
                });
        byte[] body = client.sendToOwner(request, owner, WAIT).body();
        var _ = response.read(body, body.length);
        if (!response.isComplete()) {
            throw new IOException("The reply does not answer all calls. Is this the address of a Keptlog server?");
        }
        noteHeld(response.heldNanos());
    }

    private synchronized void noteHeld(long nanos) {
        heldNanos = Math.max(0, heldNanos + nanos - HELD_MAX_NANOS / 50);
        if (heldNanos >= HELD_MAX_NANOS) {
            pause(AFTER_TROUBLE);
        }
    }

    private synchronized void pause(Duration time) {
        heldNanos = 0;
        long untilNanos = System.nanoTime() + time.toNanos();
        if (untilNanos - pausedUntilNanos > 0) {
            pausedUntilNanos = untilNanos;
        }
    }
}
