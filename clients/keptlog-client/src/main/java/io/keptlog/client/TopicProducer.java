// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Transport;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** Holds what one topic's messages share across changes of its partitions, and the chain of its {@link PartitionLayout}s. Thread-safe. */
final class TopicProducer {
    final AtomicBoolean isCompressed = new AtomicBoolean();

    private final ProducerContext shared;
    private final PartitionOwners owners;
    // Both by owner.
    private final Map<Integer, RequestDispatcher> ofAllTopics;
    private final Map<Integer, RequestDispatcher> ofThisTopic;

    private final AtomicLong moves = new AtomicLong();

    /** No earlier layout has messages. The topic counts as having no partitions until the server has answered. */
    private volatile PartitionLayout oldest;

    TopicProducer(ProducerContext shared, Map<Integer, RequestDispatcher> ofAllTopics, String path) {
        this.shared = shared;
        this.owners = new PartitionOwners(shared.client(), path);
        this.ofAllTopics = ofAllTopics;
        this.ofThisTopic = RequestDispatcher.byOwner(shared);
        this.oldest = new PartitionLayout(shared, this, path, 0, false);
    }

    RequestDispatcher dispatcherOf(PartitionLayout layout, int partition) {
        int owner = owners.serverOf(partition);
        return Objects.requireNonNull((layout.requestsFor(owner).canShare() ? ofAllTopics : ofThisTopic).get(owner));
    }

    /** Asks for the number of partitions by sending no events, because a user who may only send cannot read the topic. */
    void fetchMetadata(long deadlineNanos) {
        Answer answer =
                ClientContext.call(Retry.within(Duration.ofNanos(deadlineNanos - System.nanoTime())), isRetry -> {
                    long leftNanos = Math.max(deadlineNanos - System.nanoTime(), TimeUnit.SECONDS.toNanos(2));
                    Duration timeout = Duration.ofNanos(
                            Math.min(leftNanos, shared.client().requestTimeout().toNanos()));
                    return oldest.newest().requestsFor(Transport.ANY_SERVER).sendEmpty(timeout);
                });
        if (answer.header(PartitionLayout.PARTITIONS_COUNT).isEmpty()) {
            throw new KeptlogException(
                    "http_error",
                    answer.status(),
                    "The reply does not say how many partitions the topic has. Is this the address of a Keptlog server?",
                    null);
        }
    }

    /** Returns the sender for a new message. If the topic seems to have no partition for it, the server is asked first. */
    PartitionSender senderOf(PendingMessage message, long deadlineNanos) {
        if (!oldest.newest().hasPartitionFor(message)) {
            fetchMetadata(deadlineNanos);
        }
        return oldest.senderOf(message);
    }

    /** See {@link PartitionLayout#add}. */
    void add(PendingMessage message) {
        oldest.add(message);
    }

    /** Call this after messages have joined other queues, and before their old queue counts them as finished. */
    void moved() {
        moves.incrementAndGet();
    }

    /** How often messages have moved to other queues. */
    long moves() {
        return moves.get();
    }

    synchronized void dropRetiredLayouts() {
        for (PartitionLayout next = oldest.next(); next != null && oldest.isRetired(); next = oldest.next()) {
            oldest = next;
        }
    }

    Stream<SendQueue> queues() {
        Stream.Builder<PartitionLayout> layouts = Stream.builder();
        for (PartitionLayout layout = oldest; layout != null; layout = layout.next()) {
            layouts.add(layout);
        }
        return layouts.build().flatMap(PartitionLayout::queues);
    }
}
