// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Transport;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the partitions of one topic's messages, and holds their senders. Thread-safe. */
final class TopicProducer {
    private static final String PARTITIONS_COUNT = "Keptlog-Partitions-Count";

    private final ProducerContext shared;
    private final PartitionOwners owners;
    // All three by owner.
    private final Map<Integer, ProduceRequests> requests = new HashMap<>();
    private final Map<Integer, RequestDispatcher> ofAllTopics;
    private final Map<Integer, RequestDispatcher> ofThisTopic;

    private final Map<Integer, PartitionSender> senders = new ConcurrentHashMap<>();
    /** Messages without a key stay with one partition until a request is answered, so that they form batches. */
    private final AtomicInteger stickyPartition =
            new AtomicInteger(ThreadLocalRandom.current().nextInt());

    private volatile int partitions;
    private long changedNanos = System.nanoTime();

    TopicProducer(ProducerContext shared, Map<Integer, RequestDispatcher> ofAllTopics, String path) {
        this.shared = shared;
        this.owners = new PartitionOwners(shared.client(), path);
        this.ofAllTopics = ofAllTopics;
        this.ofThisTopic = RequestDispatcher.byOwner(shared);
        for (int owner : ofAllTopics.keySet()) {
            requests.put(owner, new ProduceRequests(shared, path, owner, this::updatePartitionCount));
        }
    }

    private ProduceRequests requestsFor(int owner) {
        return Objects.requireNonNull(requests.get(owner));
    }

    private RequestDispatcher dispatcherOf(int partition) {
        int owner = owners.serverOf(partition);
        return Objects.requireNonNull((requestsFor(owner).canShare() ? ofAllTopics : ofThisTopic).get(owner));
    }

    /** Asks for the number of partitions by sending no events, because a user who may only send cannot read the topic. */
    void fetchMetadata(long deadlineNanos) {
        Answer answer =
                ClientContext.call(Retry.within(Duration.ofNanos(deadlineNanos - System.nanoTime())), isRetry -> {
                    long leftNanos = Math.max(deadlineNanos - System.nanoTime(), TimeUnit.SECONDS.toNanos(2));
                    Duration timeout = Duration.ofNanos(
                            Math.min(leftNanos, shared.client().requestTimeout().toNanos()));
                    return requestsFor(Transport.ANY_SERVER).sendEmpty(timeout);
                });
        if (answer.header(PARTITIONS_COUNT).isEmpty()) {
            throw new KeptlogException(
                    "http_error",
                    answer.status(),
                    "The reply does not say how many partitions the topic has. Is this the address of a Keptlog server?",
                    null);
        }
    }

    /** A slow reply may have a number from before the last change, which would move keys back. */
    private synchronized void updatePartitionCount(Answer answer, long sentNanos) {
        List<String> header = answer.header(PARTITIONS_COUNT);
        if (header.isEmpty()) {
            return;
        }
        int count = Integer.parseInt(header.get(0));
        if (count > partitions || (count < partitions && sentNanos - changedNanos >= 0)) {
            partitions = count;
            changedNanos = System.nanoTime();
        }
    }

    /** A message stays in the partition that it gets here, also if partitions are added before it is stored. */
    PartitionSender senderOf(Message message, long deadlineNanos) {
        int named = message.partition().orElse(0);
        if (named >= partitions) {
            fetchMetadata(deadlineNanos);
        }
        int count = partitions;
        if (named >= count) {
            throw new KeptlogException(
                    "partition_not_found",
                    HttpURLConnection.HTTP_NOT_FOUND,
                    "The topic has " + count + " partitions, so it has no partition " + named + ".",
                    null);
        }
        byte[] key = routingKey(message);
        int partition = message.partition().isPresent()
                ? named
                : Integer.remainderUnsigned(key == null ? stickyPartition.get() : Xxh32.hash(key), count);
        PartitionSender sender = senders.get(partition);
        return sender != null ? sender : senders.computeIfAbsent(partition, this::newSender);
    }

    /** Returns the bytes by which the server would choose the message's partition, or null if any partition will do. */
    private static byte @Nullable [] routingKey(Message message) {
        String name = message.jobOptions().name();
        String instead = name != null ? name : message.idempotencyKey();
        return message.keyBytes() == null && instead != null ? instead.getBytes(UTF_8) : message.keyBytes();
    }

    private PartitionSender newSender(int partition) {
        return new PartitionSender(
                shared,
                () -> dispatcherOf(partition),
                this::requestsFor,
                partition,
                () -> stickyPartition.updateAndGet(
                        now -> Integer.remainderUnsigned(now, Math.max(1, partitions)) == partition ? now + 1 : now));
    }

    Stream<SendQueue> queues() {
        return senders.values().stream().map(PartitionSender::queue);
    }
}
