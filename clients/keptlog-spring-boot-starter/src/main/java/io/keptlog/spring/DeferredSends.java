// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import io.keptlog.client.SendException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The messages of {@code sendAfterCommit} on their way to the producer, which may block. They wait here, so that no thread waits with a database
 * connection in its hand. Thread-safe.
 */
final class DeferredSends {
    /** About what a waiting message takes besides its payload. */
    private static final int OVERHEAD_BYTES = 1_000;

    private final SendOrder order = new SendOrder("keptlog-after-commit");
    /** How many messages of each key the producer does not have yet. Changed under this object's monitor. */
    private final Map<Key, Integer> waiting = new ConcurrentHashMap<>();

    private final Producer producer;
    private final KeptlogClientProperties.Producer settings;
    private volatile long waitingBytes;

    private record Key(
            String stream, String topic, @Nullable String key) {}

    DeferredSends(Producer producer, KeptlogClientProperties.Producer settings) {
        this.producer = producer;
        this.settings = settings;
    }

    SendOrder order() {
        return order;
    }

    boolean hasRoom() {
        return waitingBytes < settings.bufferSize().toBytes();
    }

    /** Waits for at most {@code max-block}. */
    void awaitRoom() {
        await(this::hasRoom);
    }

    /** Sends at once, but behind the waiting messages of its key. It may block as the producer does. */
    CompletableFuture<Receipt> sendNow(String stream, String topic, Message message) {
        if (!waiting.isEmpty()) {
            var key = new Key(stream, topic, message.key());
            if (!await(() -> !waiting.containsKey(key))) {
                return notStored("timeout", "Earlier messages with its key are still waiting for the server.");
            }
        }
        return producer.send(stream, topic, message);
    }

    /** A callback that runs on the sending thread would wait for itself. */
    private synchronized boolean await(BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + settings.maxBlock().toNanos();
        try {
            while (!condition.getAsBoolean() && !order.isOwnThread() && deadlineNanos - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadlineNanos - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return condition.getAsBoolean();
    }

    /**
     * Never blocks.
     *
     * @param hadRoom whether there was room when the transaction asked. Its messages are in memory already, so they may exceed the limit together
     */
    CompletableFuture<Receipt> sendLater(
            SendOrder.Slot slot, boolean hadRoom, String stream, String topic, Message message) {
        if (!hadRoom && !hasRoom()) {
            return notStored(
                    "buffer_full",
                    "The messages that wait for the server have reached keptlog.client.producer.buffer-size.");
        }
        var key = new Key(stream, topic, message.key());
        long bytes = OVERHEAD_BYTES + (long) message.payload().length;
        long deadlineNanos = System.nanoTime() + settings.deliveryTimeout().toNanos();
        var sent = new CompletableFuture<CompletableFuture<Receipt>>();
        count(key, 1, bytes);
        slot.fill(() -> {
            CompletableFuture<Receipt> receipt;
            try {
                receipt = deadlineNanos - System.nanoTime() > 0
                        ? producer.send(stream, topic, message)
                        : notStored("timeout", "The server was away for keptlog.client.producer.delivery-timeout.");
            } catch (RuntimeException e) {
                receipt = CompletableFuture.failedFuture(e);
            } finally {
                count(key, -1, -bytes);
            }
            sent.complete(receipt);
        });
        return sent.thenCompose(receipt -> receipt);
    }

    private synchronized void count(Key key, int messages, long bytes) {
        waiting.merge(key, messages, (before, change) -> before + change == 0 ? null : before + change);
        waitingBytes += bytes;
        notifyAll();
    }

    private static CompletableFuture<Receipt> notStored(String code, String reason) {
        return CompletableFuture.failedFuture(SendException.notStored(code, reason));
    }

    /** Closes the producer. Messages that have no receipt after the timeout fail. */
    void close(Duration timeout) throws InterruptedException {
        long startNanos = System.nanoTime();
        try {
            order.flush(timeout);
        } finally {
            producer.close(Duration.ofNanos(Math.max(0, timeout.toNanos() - (System.nanoTime() - startNanos))));
            order.close().forEach(Runnable::run);
        }
    }
}
