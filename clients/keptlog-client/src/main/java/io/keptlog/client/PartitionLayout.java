// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.SendQueue.Wakeup;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Transport;
import java.net.HttpURLConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses partitions for one number of them, and holds their senders. Its requests name that number, so the server stores none of them after
 * the topic has got another. Thread-safe.
 *
 * <p>A layout that learns of another number gets a successor, and is then <em>outdated</em>. Each of its senders settles its batches, moves its
 * other messages to the successor, and <em>retires</em>. Until then, new messages for that partition still queue behind the old ones. So each key
 * keeps its order, and a partition that does not answer holds up no other.
 */
final class PartitionLayout {
    static final String PARTITIONS_COUNT = "Keptlog-Partitions-Count";
    private static final String CHECKS_PARTITIONS = "Keptlog-Checks-Partitions";
    private static final String EXPECTED_PARTITIONS = "Keptlog-Expected-Partitions";

    private final ProducerContext shared;
    private final TopicProducer topic;
    private final String path;
    private final int count;
    /** False during a rolling upgrade, while some brokers would refuse a request that names the number. */
    private final boolean isChecked;
    /** By owner. */
    private final Map<Integer, ProduceRequests> requests = new HashMap<>();
    /** By partition. An outdated layout gets no further sender. */
    private final Map<Integer, PartitionSender> senders = new ConcurrentHashMap<>();
    /** Messages without a key stay with one partition until a request is answered, so that they form batches. */
    private final AtomicInteger stickyPartition =
            new AtomicInteger(ThreadLocalRandom.current().nextInt());

    private volatile @Nullable PartitionLayout next;

    PartitionLayout(ProducerContext shared, TopicProducer topic, String path, int count, boolean isChecked) {
        this.shared = shared;
        this.topic = topic;
        this.path = path;
        this.count = count;
        this.isChecked = isChecked;
        Map<String, String> headers = new HashMap<>(shared.headers());
        if (isChecked) {
            headers.put(EXPECTED_PARTITIONS, Integer.toString(count));
        }
        for (int owner = Transport.ANY_SERVER; owner < shared.client().servers(); owner++) {
            requests.put(owner, new ProduceRequests(shared, path, headers, owner, topic.isCompressed, this::learnFrom));
        }
    }

    ProduceRequests requestsFor(int owner) {
        return Objects.requireNonNull(requests.get(owner));
    }

    RequestDispatcher dispatcherOf(int partition) {
        return topic.dispatcherOf(this, partition);
    }

    private void learnFrom(Answer head) {
        List<String> header = head.header(PARTITIONS_COUNT);
        if (!header.isEmpty()) {
            learn(
                    Integer.parseInt(header.get(0)),
                    !head.header(CHECKS_PARTITIONS).isEmpty());
        }
    }

    /** Takes in what a reply says about the topic. An outdated layout ignores it, because a slow reply would move keys back. */
    void learn(int presentCount, boolean serverChecks) {
        if (presentCount == count && serverChecks == isChecked) {
            return;
        }
        synchronized (this) {
            if (next != null) {
                return;
            }
            next = new PartitionLayout(shared, topic, path, presentCount, serverChecks);
        }
        // Idle senders must retire too.
        senders.values().forEach(sender -> sender.wake(Wakeup.ANY_MESSAGE));
        topic.dropRetiredLayouts();
    }

    @Nullable
    PartitionLayout next() {
        return next;
    }

    PartitionLayout newest() {
        PartitionLayout successor = next;
        return successor == null ? this : successor.newest();
    }

    boolean isOutdated() {
        return next != null;
    }

    boolean isRetired() {
        return isOutdated() && queues().allMatch(SendQueue::isRetired);
    }

    boolean hasPartitionFor(PendingMessage message) {
        return Math.max(0, message.namedPartition) < count;
    }

    /**
     * Returns the message's sender in the first layout from this one on in which that sender has not retired.
     *
     * @throws KeptlogException partition_not_found
     */
    PartitionSender senderOf(PendingMessage message) {
        PartitionSender sender = hasPartitionFor(message) ? senderOf(partitionOf(message)) : null;
        if (sender != null && !sender.queue().isRetired()) {
            return sender;
        }
        PartitionLayout successor = next;
        if (successor == null) {
            throw new KeptlogException(
                    "partition_not_found",
                    HttpURLConnection.HTTP_NOT_FOUND,
                    "The topic has " + count + " partitions, so it has no partition "
                            + Math.max(0, message.namedPartition) + ".",
                    null);
        }
        return successor.senderOf(message);
    }

    private int partitionOf(PendingMessage message) {
        if (message.namesPartition()) {
            return message.namedPartition;
        }
        return Integer.remainderUnsigned(
                message.routingHash < 0 ? stickyPartition.get() : (int) message.routingHash, count);
    }

    private @Nullable PartitionSender senderOf(int partition) {
        PartitionSender known = senders.get(partition);
        if (known != null) {
            return known;
        }
        synchronized (this) {
            return isOutdated()
                    ? senders.get(partition)
                    : senders.computeIfAbsent(partition, first -> new PartitionSender(shared, this, partition));
        }
    }

    /** Queues a message that has its part of the buffer already, or fails it if its partition is gone. */
    void add(PendingMessage message) {
        try {
            boolean added = false;
            while (!added) {
                added = senderOf(message).add(message);
            }
        } catch (KeptlogException e) {
            shared.buffer().release(message.bufferBytes());
            message.future.completeExceptionally(new SendException(SendException.Outcome.NOT_STORED, e));
        }
    }

    /** Moves the messages of a queue without batches to the next layout, also those that arrive meanwhile, and retires the queue. */
    void moveOn(SendQueue queue) {
        PartitionLayout successor = Objects.requireNonNull(next);
        while (!queue.isRetired()) {
            List<PendingMessage> messages = queue.takeAllOrRetire();
            if (!messages.isEmpty()) {
                messages.forEach(successor::add);
                topic.moved();
                queue.finished(messages.size());
            }
        }
        topic.dropRetiredLayouts();
    }

    /** Call this whenever an attempt has ended. Messages without a key then go on to the next partition. */
    void answered(int partition) {
        stickyPartition.updateAndGet(now -> Integer.remainderUnsigned(now, count) == partition ? now + 1 : now);
    }

    Stream<SendQueue> queues() {
        return senders.values().stream().map(PartitionSender::queue);
    }
}
