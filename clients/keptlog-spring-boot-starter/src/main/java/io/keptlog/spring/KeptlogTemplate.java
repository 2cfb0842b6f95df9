// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ClassUtils;

/**
 * Sends the application's objects. Thread-safe. It batches and retries as a {@link Producer} does: without duplicates, and in the order of each key.
 *
 * <p>A {@code byte[]} is sent as it is, a {@code String} as text, a {@link Message} or an event with its own key and headers, Spring's
 * {@code Message} as its payload with its headers, and anything else as JSON.
 * The application's own types get the header {@code keptlog-task}: their {@code @JsonTypeName}, or else their simple name.
 */
public class KeptlogTemplate {
    private static final Log LOG = LogFactory.getLog(KeptlogTemplate.class);
    private static final boolean HAS_TRANSACTIONS = ClassUtils.isPresent(
            "org.springframework.transaction.support.TransactionSynchronizationManager",
            KeptlogTemplate.class.getClassLoader());

    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private final DeferredSends sends;
    private final PayloadConverter converter;
    private final Observations observations;
    private final Duration shutdownTimeout;

    KeptlogTemplate(
            DeferredSends sends, PayloadConverter converter, Observations observations, Duration shutdownTimeout) {
        this.sends = sends;
        this.converter = converter;
        this.observations = observations;
        this.shutdownTimeout = shutdownTimeout;
    }

    /**
     * Sends a payload at once, also inside a transaction. The message is safe only when the future has its receipt.
     *
     * @return the receipt, or a {@link io.keptlog.client.SendException} that says whether the message may have been stored
     * @throws tools.jackson.core.JacksonException if the payload cannot be written as JSON
     */
    public CompletableFuture<Receipt> send(String stream, String topic, Object payload) {
        if (isInTransaction() && AfterCommit.mayWrite() && hasWarned.compareAndSet(false, true)) {
            LOG.warn(
                    "A message was sent inside a transaction. It leaves before the commit, and a rollback does not take it back."
                            + " Use sendAfterCommit, or Spring Modulith's @Externalized. This is logged once: topic="
                            + stream + "/" + topic + " transaction=" + AfterCommit.transactionName());
        }
        return observations.send(stream, topic, toMessage(payload), traced -> sends.sendNow(stream, topic, traced));
    }

    /** Sends a payload with a key. Messages with the same key are stored and handled in the order in which they were sent. */
    public CompletableFuture<Receipt> send(String stream, String topic, @Nullable String key, Object payload) {
        return send(stream, topic, key == null ? payload : toMessage(payload).withKey(key));
    }

    /**
     * Sends a payload when this thread's transaction has committed, or at once if there is none. The payload is converted now. If the application
     * dies between the commit and the receipt, the message is lost; Spring Modulith's {@code @Externalized} closes that gap.
     *
     * <p>The transaction never waits for the server. Once the messages that wait for it have filled the buffer, further ones fail at once.
     *
     * @return the receipt, or a {@link io.keptlog.client.SendException}, which is also logged. A rollback cancels the future. Waiting for it inside
     *     the transaction would never end, so that throws an {@link IllegalStateException}
     * @throws tools.jackson.core.JacksonException if the payload cannot be written as JSON
     */
    public CompletableFuture<Receipt> sendAfterCommit(String stream, String topic, Object payload) {
        Message message = toMessage(payload);
        if (!HAS_TRANSACTIONS || !AfterCommit.holdsConnection()) {
            sends.awaitRoom();
        }
        boolean hadRoom = sends.hasRoom();
        Function<SendOrder.Slot, CompletableFuture<Receipt>> send = slot -> observations
                .send(stream, topic, message, traced -> sends.sendLater(slot, hadRoom, stream, topic, traced))
                .whenComplete((receipt, failure) -> {
                    if (failure != null) {
                        LOG.error("A send has failed after its commit: topic=" + stream + "/" + topic, failure);
                    }
                });
        return isInTransaction()
                ? AfterCommit.run(sends.order(), send)
                : sends.order().withSlot(send);
    }

    /** The same as {@link #sendAfterCommit(String, String, Object)}, with a key. The messages of a transaction leave in the order of the calls. */
    public CompletableFuture<Receipt> sendAfterCommit(
            String stream, String topic, @Nullable String key, Object payload) {
        return sendAfterCommit(
                stream, topic, key == null ? payload : toMessage(payload).withKey(key));
    }

    private static boolean isInTransaction() {
        return HAS_TRANSACTIONS && AfterCommit.isInTransaction();
    }

    /** Converts a payload as {@code send} does, so that you can add a task, headers, an id, a partition or a time of delivery before you send it. */
    public Message toMessage(Object payload) {
        return converter.toMessage(payload);
    }

    void shutDown() throws InterruptedException {
        sends.close(shutdownTimeout);
    }
}
