// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.PublishedId;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Routing;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.Micros;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.ParallelTasks;
import io.keptlog.service.send.PartitionAppends;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.WriteOptions;
import io.keptlog.service.sns.FailingQueues.Place;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Appends the copies of one SNS Publish call to the subscribed queues, and then waits once for all of them. Each copy
 * has its own idempotency key, so an SDK's retry stores only the copies that are missing.
 *
 * <p>When the publishing program itself calls Publish again, the copies have new keys, and duplicates would pile up in
 * the healthy queues. To limit that, a partition that is known to take no writes fails the call before anything is
 * stored, and a partition that failed last time must confirm its copies before the others get theirs. Thread-safe.
 */
public final class CopyWriter {
    private static final WriteOptions AS_THE_TOPIC_SAYS =
            new WriteOptions(true, null, false, null, MessageBatch.ANY_OFFSET);
    /**
     * Limits the size of the messages that one call appends in parallel, because each running append has its own copy
     * of a message in memory.
     */
    private static final int PARALLEL_MAX_BYTES = 4 * SnsMessage.MAX_BYTES;

    private final ProduceService produce;
    private final FailingQueues failing;
    private final BufferPool pool;
    private final InstantSource clock;

    public CopyWriter(ProduceService produce, FailingQueues failing, BufferPool pool, InstantSource clock) {
        this.produce = produce;
        this.failing = failing;
        this.pool = pool;
        this.clock = clock;
    }

    /** @param index the position of the message among the messages of its Publish call */
    private record Copy(
            int index,
            DeliveryPlan.Target target,
            UUID messageId,
            Envelope envelope,
            ProduceService.Partitioning partitioning) {}

    /**
     * Returns the queue's partition to which a copy with this key goes. Throws SERVER_BUSY if that partition is known
     * to take no writes.
     */
    PartitionSpec writablePartition(Queue queue, String key) {
        var name = queue.groupName();
        int partitionId = 0;
        try {
            PartitionSpec partition =
                    produce.route(name.stream(), name.topic(), byKey(key), null).partition();
            partitionId = partition.ref().partitionId();
            produce.requireWritable(partition);
            return partition;
        } catch (KeptlogException e) {
            throw failing.refused(Place.of(queue, partitionId), e);
        }
    }

    private static ProduceService.Partitioning byKey(String key) {
        return new ProduceService.Partitioning.MessagesKey(key.getBytes(UTF_8));
    }

    /**
     * Appends all copies. Call {@link Written#await} on the result to wait until they are durable.
     *
     * @throws KeptlogException SERVER_BUSY if a queue fails; other queues may have their copies nevertheless
     */
    Written append(Publication publication, List<DeliveryPlan> messages, List<Publication.Published> published) {
        Instant now = clock.instant();
        var shares = new LinkedHashMap<Place, Share>();
        for (int i = 0; i < messages.size(); i++) {
            SnsMessage message = messages.get(i).message();
            UUID id = published.get(i).id();
            var envelope = new Envelope(publication, message, published.get(i), now);
            String key = Objects.requireNonNullElseGet(message.metadata().groupId(), id::toString);
            for (DeliveryPlan.Target target : messages.get(i).targets()) {
                PartitionSpec partition = writablePartition(target.queue(), key);
                shares.computeIfAbsent(
                                Place.of(target.queue(), partition.ref().partitionId()),
                                place -> new Share(place, target.queue(), partition))
                        .copies
                        .add(new Copy(i, target, id, envelope, byKey(key)));
            }
        }
        var healthy = new ArrayList<Share>();
        for (Share share : shares.values()) {
            if (failing.has(share.place)) {
                share.append();
                awaitAll(List.of(share));
            } else {
                healthy.add(share);
            }
        }
        appendAll(healthy, messages);
        return new Written(List.copyOf(shares.values()), healthy);
    }

    /**
     * Appends the copies of all shares, but starts no further append after one has failed. On a stalled disk, each
     * append would otherwise wait for its own deadline.
     */
    private void appendAll(List<Share> shares, List<DeliveryPlan> messages) {
        int lanes = lanes(shares, messages);
        var failed = new AtomicBoolean();
        ParallelTasks.start(lanes, lane -> {
                    for (int i = lane; i < shares.size() && !failed.get(); i += lanes) {
                        if (!shares.get(i).append()) {
                            failed.set(true);
                        }
                    }
                    return lane;
                })
                .close();
    }

    /**
     * Returns how many appends to run in parallel. That is more than one only in a cluster, because only there does an
     * append wait for another machine.
     */
    private int lanes(List<Share> shares, List<DeliveryPlan> messages) {
        if (shares.size() < 2 || !produce.appendsRemotely(shares.getFirst().partition)) {
            return 1;
        }
        long largest = messages.stream()
                .mapToLong(one -> one.message().sizeBytes())
                .max()
                .orElseThrow();
        return Math.clamp(PARALLEL_MAX_BYTES / largest, 1, shares.size());
    }

    /**
     * Waits for all shares to be confirmed, and then throws the first failure, if any. It keeps waiting after a
     * failure, so that every failing queue is recorded.
     */
    private void awaitAll(List<Share> shares) {
        if (shares.size() > 1) {
            shares.forEach(share -> share.appends.requestSyncs());
        }
        Deadline deadline = produce.writeDeadline();
        var refusals = new ArrayList<KeptlogException>();
        for (Share share : shares) {
            KeptlogException failure =
                    share.complete ? share.appends.await(deadline).failure() : share.failure;
            if (failure != null) {
                refusals.add(failing.refused(share.place, failure));
            } else if (share.complete) {
                failing.confirmed(share.place);
            }
        }
        if (!refusals.isEmpty()) {
            throw refusals.getFirst();
        }
        if (!shares.stream().allMatch(share -> share.complete)) {
            throw new IllegalStateException("an append has ended its thread with an unexpected error");
        }
    }

    /**
     * The copies of one Publish call after the attempt to append them. They may not be durable yet, and some may have
     * failed.
     */
    final class Written {
        private final List<Share> all;
        private final List<Share> unconfirmed;

        private Written(List<Share> all, List<Share> unconfirmed) {
            this.all = all;
            this.unconfirmed = unconfirmed;
        }

        /** Returns when every copy is as durable as its queue demands. */
        void await() {
            awaitAll(unconfirmed);
        }

        /**
         * Returns how many copies of the message at this index were duplicates, because an earlier call had stored
         * them.
         */
        int repeats(int index) {
            int count = 0;
            for (Share share : all) {
                count += share.repeated.get(index) ? 1 : 0;
            }
            return count;
        }
    }

    /** The copies that one call sends to one partition of one queue, in order. Only one thread at a time may use it. */
    private final class Share {
        private final Place place;
        private final Queue queue;
        private final PartitionSpec partition;
        private final PartitionAppends appends;
        private final List<Copy> copies = new ArrayList<>();
        private final BitSet repeated = new BitSet();
        private boolean complete;
        private @Nullable KeptlogException failure;

        Share(Place place, Queue queue, PartitionSpec partition) {
            this.place = place;
            this.queue = queue;
            this.partition = partition;
            var name = queue.groupName();
            appends = new PartitionAppends(
                    produce,
                    name.stream(),
                    name.topic(),
                    ProduceService.Partitioning.BALANCED,
                    AS_THE_TOPIC_SAYS,
                    () -> {});
        }

        /** Appends this share's copies, and returns false if one of them could not be appended. */
        boolean append() {
            try {
                copies.forEach(this::append);
                complete = true;
            } catch (KeptlogException e) {
                failure = e;
            }
            return complete;
        }

        private void append(Copy copy) {
            Instant now = clock.instant();
            Subscription subscription = copy.target.subscription();
            byte[] body = subscription.raw() ? copy.target.copy().body() : copy.envelope.to(subscription);
            // Address the copy to the queue's group, and put the group in the idempotency key. Other groups of the same
            // topic must neither get this copy nor have their own copy dropped as its duplicate.
            int groupId = queue.group().id();
            EventAttributes event = PublishedId.added(copy.target.copy().eventAt(now, queue), copy.messageId)
                    .withRouting(new Routing.Recipient(groupId));
            var key = IdempotencyKey.of(
                    ("\0\0sns " + groupId + " " + copy.messageId).getBytes(UTF_8),
                    0,
                    IdempotencyWindow.seconds(queue.topic().options()));
            UUID id = TimedIds.next(now, queue.topic().id());
            try (var batch = new BatchBuilder(pool, RecordLayout.HEADER_BYTES + body.length + event.storedLength())) {
                batch.attributes(event);
                batch.begin();
                batch.payload(body, 0, body.length);
                batch.end(id.getMostSignificantBits(), id.getLeastSignificantBits(), Micros.of(now));
                repeated.set(
                        copy.index,
                        appends.appendOnce(copy.partitioning, batch.build().once(key), Micros.of(now))
                                .duplicate());
            }
        }
    }
}
