// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Sends messages to any topic. Thread-safe, and fastest when all threads share one.
 * <p>A lone message is sent at once. Under load, messages that arrive while a request is in flight share the next one, whatever their
 * topics and partitions, and a full request does not wait for the reply. The producer retries by itself, without duplicates, and keeps the order of each partition. Messages without a key are spread over the partitions.
 * When the topic's number of partitions changes, the messages that are not stored yet move to their new partitions, in the order of each key.
 * <p>Futures complete on the producer's threads, in the order of each partition. A callback must not wait for another receipt; use an
 * {@code Async} method of the future for slow work. Cancelling a future does not take its message back.
 */
public final class Producer implements AutoCloseable {
    private final Map<Name, TopicProducer> topics = new ConcurrentHashMap<>();
    private final NamedThreads threads = new NamedThreads("keptlog-producer", true);
    private final ClientContext.Resource resource = new ClientContext.Resource(false, () -> {}, this::close);
    private final ProducerContext shared;
    private final Map<Integer, RequestDispatcher> dispatchers;
    private final int bufferBytes;
    private final Duration maxBlock;
    private final Duration deliveryTimeout;
    private volatile boolean closed;

    private record Name(String stream, String topic) {}

    private Producer(Builder settings) {
        bufferBytes = settings.bufferBytes;
        maxBlock = settings.maxBlock;
        deliveryTimeout = settings.deliveryTimeout;
        var pool = new SenderThreads(threads, this::abort);
        Map<String, String> headers = new HashMap<>();
        if (settings.durability != Durability.REPLICATED) {
            headers.put("Keptlog-Durability", settings.durability.wireName());
        }
        shared = new ProducerContext(
                settings.context,
                pool,
                new Semaphore(bufferBytes, true),
                Map.copyOf(headers),
                settings.batchBytes,
                settings.requestsPerPartition,
                settings.pipeliningPause,
                settings.thresholds);
        dispatchers = RequestDispatcher.byOwner(shared);
    }

    /**
     * Sends a message. Blocks, for at most {@link Builder#maxBlock}, while the buffer is full, and for the first message of a topic until the
     * server has said how many partitions it has.
     *
     * @return the receipt, or a {@link SendException} that says whether the message may have been stored
     */
    public CompletableFuture<Receipt> send(String stream, String topic, Message message) {
        try {
            requireOpen();
            long startNanos = System.nanoTime();
            long blockEndNanos = startNanos + maxBlock.toNanos();
            TopicProducer senders = sendersOf(new Name(stream, topic), blockEndNanos);
            var pending = new PendingMessage(message, startNanos + deliveryTimeout.toNanos());
            PartitionSender sender = senders.senderOf(pending, blockEndNanos);
            reserve(sender.queue(), pending.bufferBytes(), blockEndNanos);
            if (!sender.add(pending)) {
                senders.add(pending);
            }
            return pending.future;
        } catch (KeptlogException e) {
            return CompletableFuture.failedFuture(new SendException(SendException.Outcome.NOT_STORED, e));
        }
    }

    /**
     * Sends a batch of jobs and a last job, which groups hand out only when all the others have ended or are dead letters.
     * Either all of them are stored, in one partition, or none is. The call first {@link #flush flushes} this producer,
     * and then waits for the server.
     *
     * @param jobs up to 10,000 messages without a name from {@link Message#withUnique} or {@link Message#withReplace}
     * @param last must not expire. Its idempotency key, if it has one, is that of the whole batch
     * @return the receipts of the jobs in their order, followed by that of the last job
     * @throws SendException says whether the batch may have been stored
     */
    public List<Receipt> sendWithLast(String stream, String topic, List<Message> jobs, Message last) {
        var send = new LastJobSend(shared, ClientContext.topicPath(stream, topic), jobs, last);
        try {
            requireOpen();
            flush();
        } catch (KeptlogException e) {
            throw new SendException(SendException.Outcome.NOT_STORED, e);
        }
        return send.run(deliveryTimeout);
    }

    private void requireOpen() {
        shared.client().requireServer();
        if (closed) {
            throw new KeptlogException("closed", 0, "The producer is closed.", null);
        }
    }

    private TopicProducer sendersOf(Name name, long deadlineNanos) {
        TopicProducer known = topics.get(name);
        if (known != null) {
            return known;
        }
        var senders = new TopicProducer(shared, dispatchers, ClientContext.topicPath(name.stream(), name.topic()));
        senders.fetchMetadata(deadlineNanos);
        return topics.computeIfAbsent(name, first -> senders);
    }

    private void reserve(SendQueue queue, int bytes, long deadlineNanos) {
        if (bytes > bufferBytes) {
            throw new KeptlogException(
                    "buffer_full",
                    0,
                    "The message needs " + bytes + " bytes, and the whole buffer has " + bufferBytes + ".",
                    null);
        }
        try {
            // A callback would wait for its own thread.
            if (!(threads.isCurrent()
                    ? shared.buffer().tryAcquire(bytes)
                    : queue.awaitShare(deadlineNanos)
                            && shared.buffer()
                                    .tryAcquire(bytes, deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS))) {
                throw new KeptlogException(
                        "buffer_full",
                        0,
                        "The buffer of " + bufferBytes + " bytes is full of messages without a receipt.",
                        null);
            }
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    /** Waits until every message that was sent before has a receipt or has failed. Only their futures say which. */
    public void flush() {
        if (threads.isCurrent()) {
            throw new IllegalStateException("A callback of a producer must not flush it.");
        }
        try {
            if (!awaitResults(longestDelivery())) {
                throw new KeptlogException(
                        "timeout",
                        0,
                        "Messages still have no result after their delivery timeout. Does a callback block?",
                        null);
            }
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    private Duration longestDelivery() {
        return deliveryTimeout.plus(shared.client().requestTimeout().multipliedBy(2));
    }

    private boolean awaitResults(Duration timeout) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        long movesBefore;
        do {
            movesBefore = moves();
            if (!awaitPresentMessages(deadlineNanos)) {
                return false;
            }
        } while (moves() != movesBefore);
        return true;
    }

    private long moves() {
        return topics.values().stream().mapToLong(TopicProducer::moves).sum();
    }

    /** Waits until the messages have their results, or have moved to other queues. */
    private boolean awaitPresentMessages(long deadlineNanos) throws InterruptedException {
        Map<SendQueue, Long> counts = queues().collect(Collectors.toMap(queue -> queue, SendQueue::added));
        for (Map.Entry<SendQueue, Long> count : counts.entrySet()) {
            if (!count.getKey().awaitFinished(count.getValue(), deadlineNanos)) {
                return false;
            }
        }
        return true;
    }

    private Stream<SendQueue> queues() {
        return topics.values().stream().flatMap(TopicProducer::queues);
    }

    private void abort() {
        queues().forEach(SendQueue::abort);
    }

    /** Takes no more messages, and waits until the others have a receipt or have failed. */
    @Override
    public void close() {
        close(longestDelivery());
    }

    /** The same as {@link #close()}, but messages that have no receipt after the timeout fail. A callback does not wait at all. */
    public void close(Duration timeout) {
        Duration limit = Require.notNegative(timeout, "timeout");
        closed = true;
        try {
            var _ = awaitResults(threads.isCurrent() ? Duration.ZERO : limit);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            shared.threads().shutdownNow();
            abort();
            shared.client().closed(resource);
        }
    }

    /** The settings of a producer. */
    public static final class Builder {
        private final ClientContext context;
        private int bufferBytes = 32 << 20;
        private int batchBytes = 1 << 20;
        private int requestsPerPartition = 4;
        private Duration pipeliningPause = Duration.ofSeconds(30);
        private RequestDispatcher.Thresholds thresholds = RequestDispatcher.Thresholds.DEFAULT;
        private Duration maxBlock = Duration.ofSeconds(60);
        private Duration deliveryTimeout = Duration.ofMinutes(2);
        private Durability durability = Durability.REPLICATED;

        Builder(ClientContext context) {
            this.context = context;
        }

        /** The memory for messages without a receipt. A message takes about 200 bytes more than its payload, and one partition gets seven eighths. The default is 32 MiB. */
        public Builder bufferBytes(int bytes) {
            bufferBytes = Require.between(bytes, 1, Integer.MAX_VALUE, "bufferBytes");
            return this;
        }

        /** The longest request; a larger message goes alone. The default is 1 MiB. The producer lowers it if the server accepts less. */
        public Builder batchBytes(int bytes) {
            batchBytes = Require.between(bytes, 1, 1 << 30, "batchBytes");
            return this;
        }

        /** How many requests may be in flight for one partition, from 1 to 5. Any number keeps the order. The default is 4. */
        public Builder requestsPerPartition(int requests) {
            // A partition can repeat a producer's last five confirmations.
            requestsPerPartition = Require.between(requests, 1, 5, "requestsPerPartition");
            return this;
        }

        /** For how long a partition has only one request in flight after a failure. */
        Builder pipeliningPause(Duration time) {
            pipeliningPause = time;
            return this;
        }

        Builder thresholds(RequestDispatcher.Thresholds when) {
            thresholds = when;
            return this;
        }

        /** How long {@link Producer#send} may block. The default is 60 s. */
        public Builder maxBlock(Duration time) {
            maxBlock = Require.notNegative(time, "maxBlock");
            return this;
        }

        /** How long after {@link Producer#send} a message is retried. A request that is in flight may still end. The default is 2 min. */
        public Builder deliveryTimeout(Duration timeout) {
            deliveryTimeout = Require.positive(timeout, "deliveryTimeout");
            return this;
        }

        /** The least durability of this producer's writes. They always have that of their topic. */
        public Builder durability(Durability atLeast) {
            durability = Objects.requireNonNull(atLeast);
            return this;
        }

        public Producer build() {
            var producer = new Producer(this);
            context.opened(producer.resource);
            return producer;
        }
    }
}
