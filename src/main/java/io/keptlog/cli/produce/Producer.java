// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Sequence;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/**
 * An idempotent producer for one partition. Every request contains the producer ID and the sequence number of its first message, so the
 * server recognizes a request that it has already stored. For one thread.
 */
final class Producer {
    private final ServerClient client;
    private final String path;
    private final Map<String, String> headers;
    private final Duration retryFor;
    private final Sequence sequence = new Sequence();

    /**
     * @param path of the topic's messages, with the query
     * @param headers of every request
     */
    Producer(ServerClient client, String path, Map<String, String> headers, long retryNanos) {
        this.client = client;
        this.path = path;
        this.headers = headers;
        this.retryFor = Duration.ofNanos(retryNanos);
    }

    /**
     * Sends the messages in the body and retries until they are acknowledged or the time for retries is over.
     *
     * @return the confirmation; an empty object with ack=none
     * @throws ServerRefused the messages are not stored, except for {@link ServerRefused#storedLines}
     * @throws IOException there was no response, so the messages may be stored
     */
    JsonNode send(byte[] body, long messages) throws IOException, InterruptedException {
        Map<String, String> all = new HashMap<>(headers);
        if ("application/json".equals(all.get("Content-Type"))) {
            // The body has them.
            all.remove("Keptlog-Key");
            all.remove("Keptlog-Partition");
        }
        sequence.stamp(all);
        try {
            JsonNode reply = Retry.run(
                    retries(retryFor),
                    isRetry -> client.send("POST", path, Body.of(body), all).json());
            sequence.advance(messages);
            return reply.path("confirmations").path(0);
        } catch (ServerRefused e) {
            if (e.confirmsRetry()) {
                sequence.advance(messages);
                return e.error().path("confirmations").path(0);
            }
            sequence.advance(e.storedLines());
            throw e;
        }
    }

    /** Retries for a time, and says so if the server is not reachable. */
    static Retry.Policy retries(Duration time) {
        Retry.Policy inTime = Retry.within(time);
        return (failure, isFirstFailure) -> {
            boolean again = inTime.again(failure, isFirstFailure);
            if (again && isFirstFailure && !(failure instanceof ServerRefused)) {
                Output.notice(Output.reason(failure) + " Retrying for " + time.toSeconds() + " s.");
            }
            return again;
        };
    }

    /** The partition or key of the request headers, as a JSON body names it. */
    Map<String, Object> partitioning() {
        String key = headers.get("Keptlog-Key");
        if (key != null) {
            return Map.of("kind", "messages_key", "value", key.getBytes(StandardCharsets.US_ASCII));
        }
        int id = Integer.parseInt(String.valueOf(headers.get("Keptlog-Partition")));
        return Map.of(
                "kind",
                "partition_id",
                "value",
                ByteBuffer.allocate(Integer.BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .putInt(id)
                        .array());
    }

    /** The number of stored messages. */
    long sent() {
        return sequence.next();
    }
}
