// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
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
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends one topic's batches for one owner over HTTP, in one of three forms:
 *
 * <ul>
 *   <li>{@code split=batches} for several batches, and for a message with an idempotency key. With {@code follows=true},
 *       one partition can have several such messages;
 *   <li>{@code split=records} for one batch;
 *   <li>JSON for a batch with a message that no record can hold, because it has job options or something is wrong with it.
 * </ul>
 *
 * <p>Thread-safe.
 */
final class ProduceRequests {
    /** Even a message that is about to expire gets a request with a chance. */
    private static final long TIMEOUT_MIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    /** A topic whose last request took so long shares none, so that no other topic waits for its turn behind it. */
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    /** The server takes more, but reserves memory for each. */
    private static final int BATCHES_MAX = 256;

    private static final int MISMATCHES_IN_A_ROW_MAX = 3;
    /** A shorter body fits into a few packets anyway. */
    private static final int COMPRESS_FROM_BYTES = 4 << 10;

    private final ClientContext client;
    private final Map<String, String> headers;
    private final String eventsPath;
    private final int owner;
    private final Consumer<Answer> onHead;
    private final AtomicInteger mismatches = new AtomicInteger();
    private final AtomicBoolean topicIsCompressed;
    private volatile long combinedBytesMax;
    private volatile boolean nextGoesAlone;

    /**
     * @param headers of every request
     * @param topicIsCompressed what the last reply about the topic has said, whichever object has received it
     * @param onHead sees the head of each response before its results count
     */
    ProduceRequests(
            ProducerContext producer,
            String topicPath,
            Map<String, String> headers,
            int owner,
            AtomicBoolean topicIsCompressed,
            Consumer<Answer> onHead) {
        this.client = producer.client();
        this.headers = headers;
        this.eventsPath = topicPath + "/events";
        this.owner = owner;
        this.topicIsCompressed = topicIsCompressed;
        this.onHead = onHead;
        this.combinedBytesMax = producer.batchBytes();
    }

    String eventsPath() {
        return eventsPath;
    }

    /** Whether this topic's batches may share a request with those of others. */
    boolean canShare() {
        return !nextGoesAlone && client.sharedRequests().isUsable();
    }

    /** Whether a request with these attempts can take the next one too, which is for this topic and would make it this long. */
    boolean canCombine(List<Attempt> attempts, Attempt next, long bytes) {
        return attempts.size() < BATCHES_MAX
                && bytes <= combinedBytesMax
                && isCombinable(attempts.get(0))
                && isCombinable(next);
    }

    /**
     * Returns a further message for the partition of the last attempt, if both have idempotency keys and a request of this length has room.
     *
     * @param bytesMax of the request, besides this topic's own limit
     */
    @Nullable
    Attempt pollBehind(List<Attempt> attempts, long bytes, long bytesMax) {
        Attempt last = attempts.get(attempts.size() - 1);
        boolean possible = !last.batch().hasSequence() && last.batch().isBinary && attempts.size() < BATCHES_MAX;
        return possible ? last.sender().pollBehind(last, Math.min(bytesMax, combinedBytesMax) - bytes) : null;
    }

    /** The server may have to hold a follower back, so it has a request of its own. */
    private static boolean isCombinable(Attempt attempt) {
        return !attempt.follows() && attempt.batch().isBinary;
    }

    /** Sends no events, which returns the topic's headers even to a user who may not read it. */
    Answer sendEmpty(Duration timeout) throws IOException, InterruptedException {
        return sendBatch(eventsPath, headers, new InFlightBatch(List.of()), timeout);
    }

    /**
     * Sends one request, and completes each attempt exactly once, whatever happens.
     *
     * @param onPartialResponse runs when some attempts are complete and the others take longer
     */
    void send(List<Attempt> attempts, Runnable onPartialResponse) {
        Attempt first = attempts.get(0);
        var call = new Batches(attempts, onPartialResponse);
        try {
            if (attempts.size() > 1 || (!first.batch().hasSequence() && isCombinable(first))) {
                call.answered(client.sendToOwner(call.build(), owner, Duration.ZERO));
            } else {
                call.confirmOnly(sendAlone(first));
            }
        } catch (InterruptedException e) {
            call.failed(new IOException("The producer's thread was interrupted.", e));
        } catch (IOException | RuntimeException | Error e) {
            call.failed(e);
        }
    }

    /** The same as a call of a shared request. Null if the attempts have failed already. */
    @Nullable
    Call asCall(List<Attempt> attempts) {
        var call = new Batches(attempts, () -> {});
        try {
            var _ = call.build();
            return call;
        } catch (IOException | RuntimeException | Error e) {
            call.failed(e);
            return null;
        }
    }

    /** Attempts of this topic that are sent together. For one thread. */
    private final class Batches implements Call {
        private final List<Attempt> attempts;
        private final MultiBatchResponse response;
        private final long sentNanos = System.nanoTime();
        /** Null unless they are sent with {@code split=batches}. */
        private @Nullable Request request;

        Batches(List<Attempt> attempts, Runnable onPartialResponse) {
            this.attempts = attempts;
            this.response = new MultiBatchResponse(client, owner, attempts, onPartialResponse);
        }

        Request build() throws IOException {
            String path = eventsPath + "?split=batches" + (follows() ? "&follows=true" : "");
            request = binary(path, headers, new MultiBatchBody(attempts), timeout(attempts))
                    .withOnHead(onHead)
                    .withOnPartialBody(response::readPart);
            return request;
        }

        private boolean follows() {
            return attempts.stream().anyMatch(Attempt::follows);
        }

        @Override
        public Request request() {
            return Objects.requireNonNull(request);
        }

        @Override
        public void answered(Answer success) {
            ended();
            succeeded(success);
            response.readAll(success);
        }

        void confirmOnly(Answer success) throws IOException {
            ended();
            response.confirmOnly(success);
        }

        @Override
        public void failed(Throwable failure) {
            ended();
            if (request != null && failure instanceof ServerRefused refused && adaptTo(refused)) {
                response.sendAgain(refused);
            } else {
                response.failRest(failure);
            }
        }

        @Override
        public void sendAlone(ServerRefused refused) {
            nextGoesAlone = true;
            response.sendAgain(refused);
        }

        private void ended() {
            nextGoesAlone = System.nanoTime() - sentNanos >= SLOW_NANOS;
        }

        /** Returns whether only the size of the request was refused, or it was damaged. */
        private boolean adaptTo(ServerRefused refused) {
            if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE && attempts.size() > 1) {
                combinedBytesMax = new MultiBatchBody(attempts).length() / 2;
                return true;
            }
            return wasDamagedOnItsWay(refused);
        }
    }

    private Answer sendAlone(Attempt attempt) throws IOException, InterruptedException {
        InFlightBatch batch = attempt.batch();
        Map<String, String> all = new HashMap<>(headers);
        if (batch.hasSequence()) {
            attempt.stamp().addTo(all);
        } else {
            // The server removes the quotes, which keep spaces and quotes at the ends of the key.
            all.put("Idempotency-Key", '"' + batch.first().idempotencyKey + '"');
        }
        String target = batch.isRoutedByServer()
                ? eventsPath
                : eventsPath + "?partition_id=" + attempt.sender().partition();
        return sendBatch(attempt.follows() ? target + "&follows=true" : target, all, batch, timeout(List.of(attempt)));
    }

    /** Repeats the request at once if it was damaged on its way. Nothing was stored then. */
    private Answer sendBatch(String target, Map<String, String> headers, InFlightBatch batch, Duration timeout)
            throws IOException, InterruptedException {
        // Without split=batches, the server recognises the repeat of an idempotency key by its JSON.
        boolean binary = batch.isBinary && !headers.containsKey("Idempotency-Key");
        while (binary) {
            String path = target + (target.indexOf('?') < 0 ? "?" : "&") + "split=records";
            try {
                return exchange(binary(path, headers, new BatchBody(batch.messages), timeout));
            } catch (ServerRefused refused) {
                if (!wasDamagedOnItsWay(refused)) {
                    throw refused;
                }
            }
        }
        Map<String, String> all = new HashMap<>(headers);
        all.put("Content-Type", JsonEvents.TYPE);
        return exchange(new Request("POST", target, all, JsonEvents.body(batch.messages), timeout));
    }

    /** Long enough for the attempt that has the most time left. */
    private Duration timeout(List<Attempt> attempts) {
        long nowNanos = System.nanoTime();
        long leftNanos = TIMEOUT_MIN_NANOS;
        for (Attempt attempt : attempts) {
            leftNanos = Math.max(leftNanos, attempt.deadlineNanos() - nowNanos);
        }
        return Duration.ofNanos(Math.min(leftNanos, client.requestTimeout().toNanos()));
    }

    private Request binary(String path, Map<String, String> headers, Body body, Duration timeout) throws IOException {
        Map<String, String> all = new HashMap<>(headers);
        all.put("Content-Type", Records.TYPE);
        Body compressed = compressed(body);
        if (compressed != null) {
            all.put("Content-Encoding", "zstd");
        }
        return new Request("POST", path, all, compressed == null ? body : compressed, timeout);
    }

    private @Nullable Body compressed(Body body) throws IOException {
        if (!topicIsCompressed.get() || body.length() < COMPRESS_FROM_BYTES || !Codecs.hasZstd()) {
            return null;
        }
        var plain = new ByteArrayOutputStream((int) body.length());
        body.writeTo(plain);
        byte[] frame = Codecs.zstd(plain.toByteArray());
        return frame == null || frame.length >= body.length() ? null : Body.of(frame);
    }

    private Answer exchange(Request request) throws IOException, InterruptedException {
        Answer answer = client.sendToOwner(request.withOnHead(onHead), owner, Duration.ZERO);
        succeeded(answer);
        return answer;
    }

    private void succeeded(Answer answer) {
        mismatches.set(0);
        topicIsCompressed.set(!answer.header("Keptlog-Stored-Compression").isEmpty());
    }

    /** Counts the damage, and returns false once it seems permanent. An error that names an event is about a record that was damaged here. */
    private boolean wasDamagedOnItsWay(ServerRefused refused) {
        return (refused.isCode("checksum_mismatch") || refused.isCode("invalid_format"))
                && !field(refused).startsWith("events[")
                && mismatches.incrementAndGet() <= MISMATCHES_IN_A_ROW_MAX;
    }

    private static String field(ServerRefused refused) {
        return refused.error().path("field").asString("");
    }
}
