// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Sends the application's objects. Thread-safe. It batches and retries as a {@link Producer} does: without duplicates, and in the order of each key.
 *
 * <p>A {@code byte[]} is sent as it is, a {@code String} as text, a {@link Message} with its own key and headers, and anything else as JSON.
 */
public class KeptlogTemplate {
    private final Producer producer;
    private final PayloadConverter converter;
    private final Observations observations;
    private final Duration shutdownTimeout;

    KeptlogTemplate(
            Producer producer, PayloadConverter converter, Observations observations, Duration shutdownTimeout) {
        this.producer = producer;
        this.converter = converter;
        this.observations = observations;
        this.shutdownTimeout = shutdownTimeout;
    }

    /**
     * Sends a payload. The message is safe only when the future has its receipt.
     *
     * @return the receipt, or a {@link io.keptlog.client.SendException} that says whether the message may have been stored
     * @throws tools.jackson.core.JacksonException if the payload cannot be written as JSON
     */
    public CompletableFuture<Receipt> send(String stream, String topic, Object payload) {
        return observations.send(stream, topic, toMessage(payload), message -> producer.send(stream, topic, message));
    }

    /** Sends a payload with a key. Messages with the same key are stored and handled in the order in which they were sent. */
    public CompletableFuture<Receipt> send(String stream, String topic, @Nullable String key, Object payload) {
        return send(stream, topic, key == null ? payload : toMessage(payload).withKey(key));
    }

    /** Converts a payload as {@code send} does, so that you can add headers, an id or a partition before you send it. */
    public Message toMessage(Object payload) {
        return converter.toMessage(payload);
    }

    void shutDown() {
        producer.close(shutdownTimeout);
    }
}
