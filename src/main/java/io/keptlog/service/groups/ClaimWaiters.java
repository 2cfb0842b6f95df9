// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Doorbell;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.LiveReader;
import io.keptlog.service.WaitingClients;
import io.keptlog.storage.Catalog;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Workers that wait for a claim, in one queue for each group. While a group has any, one virtual thread for each partition waits for work there, wakes the
 * first worker, and waits until that one has tried. So a message wakes one worker, however many wait. Thread-safe; this object's monitor guards the queues.
 */
final class ClaimWaiters {
    static final int ANY_PARTITION = -1;

    private static final Logger LOG = LoggerFactory.getLogger(ClaimWaiters.class);
    /** After this time a watcher asks anew who owns its partition, and whether anybody still waits. */
    private static final int WATCH_MILLIS = 2_000;

    private static final int AFTER_FAILURE_MILLIS = 500;
    /** A worker that takes longer to try no longer holds up the others. */
    private static final int OFFER_MAX_MILLIS = 1_000;

    enum Attempt {
        CLAIMED,
        EMPTY,
        FAILED
    }

    private record Offer(int partitionId, CompletableFuture<Attempt> attempt) {}

    private static final class Waiter {
        final int partitionId;
        final Doorbell bell = new Doorbell();

        @Nullable
        Offer offer;

        Waiter(int partitionId) {
            this.partitionId = partitionId;
        }

        boolean wants(int partition) {
            return partitionId == ANY_PARTITION || partitionId == partition;
        }
    }

    private static final class Queue {
        /** Those that have no offer. */
        final Set<Waiter> idle = new LinkedHashSet<>();

        final BitSet watched = new BitSet();
        /** Only one watcher at a time waits for the group's limits, because each check may ask all partitions. */
        final Semaphore atLimiter = new Semaphore(1, true);
    }

    private final Catalog catalog;
    private final ClaimRouter router;
    private final WaitingClients waitingClients;
    private final Map<ClaimId.Group, Queue> queues = new HashMap<>();

    ClaimWaiters(Catalog catalog, ClaimRouter router, WaitingClients waitingClients) {
        this.catalog = catalog;
        this.router = router;
        this.waitingClients = waitingClients;
    }

    synchronized boolean hasIdleWorkers(ClaimId.Group group) {
        Queue queue = queues.get(group);
        return queue != null && queue.idle.stream().anyMatch(waiter -> waiter.partitionId == ANY_PARTITION);
    }

    /**
     * Waits until an attempt has claimed something, the deadline has passed, or the server stops.
     *
     * @param attempt gets a partition that seems to have work
     * @throws KeptlogException what the callbacks throw, and why a live reader is refused
     */
    void await(
            ClaimId.Group group,
            int partitionId,
            int userId,
            Deadline deadline,
            Consumer<Runnable> sleepWrapper,
            IntFunction<Attempt> attempt) {
        var waiter = new Waiter(partitionId);
        try (LiveReader admitted = waitingClients.admit(userId, waiter.bell::ring)) {
            Attempt result = Attempt.EMPTY;
            while (result != Attempt.CLAIMED && !deadline.passed() && !admitted.isStopping()) {
                join(group, waiter);
                result = Attempt.EMPTY;
                try {
                    sleepWrapper.accept(() -> waiter.bell.await(deadline));
                    Offer offer = leave(group, waiter);
                    if (offer != null && !admitted.isStopping()) {
                        result = attempt.apply(offer.partitionId);
                    }
                } finally {
                    Offer offer = leave(group, waiter);
                    if (offer != null) {
                        offer.attempt.complete(result);
                    }
                }
            }
        }
    }

    private synchronized void join(ClaimId.Group group, Waiter waiter) {
        waiter.offer = null;
        Queue queue = queues.computeIfAbsent(group, id -> new Queue());
        queue.idle.add(waiter);
        if (waiter.partitionId == ANY_PARTITION) {
            watchAll(group, queue);
        } else {
            startWatcher(group, queue, waiter.partitionId);
        }
    }

    /** @return the turn that the waiter has been given */
    private synchronized @Nullable Offer leave(ClaimId.Group group, Waiter waiter) {
        Queue queue = queues.get(group);
        if (queue != null) {
            queue.idle.remove(waiter);
            dropIfUnused(group, queue);
        }
        return waiter.offer;
    }

    private void dropIfUnused(ClaimId.Group group, Queue queue) {
        if (queue.idle.isEmpty() && queue.watched.isEmpty()) {
            queues.remove(group);
        }
    }

    private @Nullable TopicEntry topic(ClaimId.Group group) {
        return catalog.state().findTopic(group.streamId(), group.topicId());
    }

    /** Partition 0 is watched even if it does not exist: its watcher notices new partitions, and tells the workers of a deleted topic. */
    private void watchAll(ClaimId.Group group, Queue queue) {
        TopicEntry topic = topic(group);
        int partitions = Math.max(1, topic == null ? 0 : topic.partitions().size());
        for (int partition = queue.watched.nextClearBit(0);
                partition < partitions;
                partition = queue.watched.nextClearBit(partition)) {
            startWatcher(group, queue, partition);
        }
    }

    private void startWatcher(ClaimId.Group group, Queue queue, int partitionId) {
        if (!queue.watched.get(partitionId)) {
            queue.watched.set(partitionId);
            Thread.ofVirtual().name("claims-watch").start(() -> watch(group, queue, partitionId));
        }
    }

    private void watch(ClaimId.Group group, Queue queue, int partitionId) {
        while (goesOn(group, queue, partitionId)) {
            boolean failed = false;
            try {
                if (!hasWork(group, partitionId) || !hasRoom(group, queue)) {
                    continue;
                }
            } catch (KeptlogException e) {
                // The worker meets the same error, and reports it if it finds nothing else.
                failed = true;
            } catch (RuntimeException e) {
                LOG.warn("Waiting for work has failed: group={} partition={}", group, partitionId, e);
                failed = true;
            }
            Offer offer = makeOffer(queue, partitionId);
            Attempt attempt = offer == null ? Attempt.EMPTY : outcome(offer);
            if (attempt == Attempt.FAILED || (failed && attempt == Attempt.EMPTY && offer != null && exists(group))) {
                Deadline.inMillis(AFTER_FAILURE_MILLIS).parkUntil(() -> false);
            }
        }
    }

    /** The workers of a deleted group all get an offer at once, and with it the error. */
    private boolean exists(ClaimId.Group group) {
        TopicEntry topic = topic(group);
        return topic != null && topic.groups().containsKey(group.groupId());
    }

    private boolean hasWork(ClaimId.Group group, int partitionId) {
        TopicEntry topic = topic(group);
        return topic == null
                || router.call(
                        CatalogLookup.partition(topic, partitionId),
                        group.groupId(),
                        new ClaimCall.AwaitWork(),
                        Deadline.inMillis(WATCH_MILLIS));
    }

    private boolean hasRoom(ClaimId.Group group, Queue queue) {
        TopicEntry topic = topic(group);
        TopicEntry.GroupEntry entry = topic == null ? null : topic.groups().get(group.groupId());
        if (topic == null || entry == null || !entry.options().hasLimits()) {
            return true;
        }
        if (!Deadline.inMillis(WATCH_MILLIS).tryAcquire(queue.atLimiter)) {
            return false;
        }
        try {
            return new Permits(router, new ClaimService.Group(topic, entry)).awaitRoom(Deadline.inMillis(WATCH_MILLIS));
        } finally {
            queue.atLimiter.release();
        }
    }

    private synchronized boolean goesOn(ClaimId.Group group, Queue queue, int partitionId) {
        TopicEntry topic = topic(group);
        boolean exists = partitionId == 0
                || (topic != null && partitionId < topic.partitions().size());
        Waiter first = queue.idle.stream()
                .filter(waiter -> exists ? waiter.wants(partitionId) : waiter.partitionId == partitionId)
                .findFirst()
                .orElse(null);
        if (first == null) {
            queue.watched.clear(partitionId);
            dropIfUnused(group, queue);
        } else if (first.partitionId == ANY_PARTITION) {
            watchAll(group, queue);
        }
        return first != null;
    }

    private synchronized @Nullable Offer makeOffer(Queue queue, int partitionId) {
        for (Waiter waiter : queue.idle) {
            if (waiter.wants(partitionId)) {
                queue.idle.remove(waiter);
                var offer = new Offer(partitionId, new CompletableFuture<>());
                waiter.offer = offer;
                waiter.bell.ring();
                return offer;
            }
        }
        return null;
    }

    private static Attempt outcome(Offer offer) {
        Deadline.inMillis(OFFER_MAX_MILLIS).parkUntilDone(offer.attempt);
        return offer.attempt.getNow(Attempt.EMPTY);
    }
}
