// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ResizeGate;
import io.keptlog.storage.Archive;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.time.Duration;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Produce: choose the partition, append, wait until the messages are as durable as requested. The receipt says what they have survived. An
 * error before the append means that nothing was stored; after SYNC_FAILED and PRODUCE_TIMEOUT the messages may be stored. Thread-safe.
 */
public final class ProduceService {
    /** Far more topics than a server has; each entry takes about 150 bytes. */
    private static final int BALANCED_TOPICS_MAX = 100_000;

    private final Catalog catalog;
    private final DurabilityStrategies strategies;
    private final OpenLogs openLogs;
    private final AppendGate gate;
    private final ResizeGate resizes;
    private final ServiceObserver observer;
    private final Duration writeTimeout;
    private final HeldBatches held = new HeldBatches(HeldBatches.HOLD, HeldBatches.PER_USER_MAX);
    /** The next partition of each topic, by stream and topic id. The rotation starts again with each process. */
    private final Cache<Long, AtomicInteger> nextPartitions =
            Caffeine.newBuilder().maximumSize(BALANCED_TOPICS_MAX).build();

    public ProduceService(
            Catalog catalog,
            OpenLogs openLogs,
            AppendGate gate,
            ResizeGate resizes,
            DurabilityStrategies strategies,
            ServiceObserver observer,
            Duration writeTimeout) {
        this.strategies = strategies;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.gate = gate;
        this.resizes = resizes;
        this.observer = observer;
        this.writeTimeout = writeTimeout;
    }

    /**
     * Appends a batch and waits until it is as durable as requested. If the server chooses the partition, it skips those that accept no
     * writes.
     *
     * @param wanted the requested durability, or null for the topic's
     */
    public Receipt produce(
            Identifier stream,
            Identifier topic,
            Partitioning partitioning,
            MessageBatch batch,
            @Nullable Durability wanted) {
        Deadline deadline;
        Pending pending;
        try (ResizeGate.Pass pass = resizes.enter(stream, topic)) {
            deadline = writeDeadline();
            pending = appendAnywhere(stream, topic, partitioning, batch, wanted, deadline);
            pass.confirm();
        }
        return await(pending, deadline);
    }

    /** Appends a batch without waiting for it ({@code ack=none}); where sends are synced, this also requests an fsync. */
    public Content dispatch(Identifier stream, Identifier topic, Partitioning partitioning, MessageBatch batch) {
        Pending pending = resizes.whileOpen(stream, topic, open -> append(stream, topic, partitioning, batch, null));
        begin(pending);
        return pending.content();
    }

    /**
     * Waits until the topic is open to sends, and runs appends while it keeps its number of partitions. They must choose
     * their partitions from the entry that they get. See {@link ResizeGate#whileOpen}.
     */
    public <T> T whileOpen(TopicEntry topic, Function<TopicEntry, T> appends) {
        return resizes.whileOpen(new Identifier.Numeric(topic.streamId()), new Identifier.Numeric(topic.id()), appends);
    }

    ResizeGate.Pass enter(Identifier stream, Identifier topic) {
        return resizes.enter(stream, topic);
    }

    /** Chooses a partition as {@link #produce} does, and appends the batch to it. The caller must have a pass. */
    Pending append(
            Identifier stream,
            Identifier topic,
            Partitioning partitioning,
            MessageBatch batch,
            @Nullable Durability wanted) {
        return appendAnywhere(stream, topic, partitioning, batch, wanted, writeDeadline());
    }

    /** Throws if this server knows that the partition takes no writes. It asks no other broker. */
    public void requireWritable(PartitionSpec partition) {
        gate.requireOpen(partition.ref());
        PartitionLog log = openLogs.findNow(partition);
        LogStatus.State state = log == null || log.appendsRemotely()
                ? LogStatus.State.OPEN
                : log.status().state();
        if (state != LogStatus.State.OPEN) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_FENCED,
                    "Partition " + partition.ref() + " takes no writes, because it is "
                            + state.name().toLowerCase(Locale.ROOT).replace('_', '-') + ".");
        }
    }

    public boolean appendsRemotely(PartitionSpec partition) {
        PartitionLog log = openLogs.findNow(partition);
        return log != null && log.appendsRemotely();
    }

    HeldBatches held() {
        return held;
    }

    public Deadline writeDeadline() {
        return Deadline.in(writeTimeout);
    }

    private Pending appendAnywhere(
            Identifier stream,
            Identifier topic,
            Partitioning partitioning,
            MessageBatch batch,
            @Nullable Durability wanted,
            Deadline deadline) {
        int fencedLeft = partitioning instanceof Partitioning.Balanced
                ? CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC)
                                .partitions()
                                .size()
                        - 1
                : 0;
        boolean again = true;
        while (true) {
            try {
                return append(route(stream, topic, partitioning, wanted), batch, deadline);
            } catch (KeptlogException e) {
                if (e.code() == ErrorCode.PARTITION_NOT_FOUND && again) {
                    // The log may have been purged since it was looked up: try its successor.
                    again = false;
                } else if (e.code() == ErrorCode.PARTITION_FENCED && fencedLeft > 0) {
                    fencedLeft--;
                } else {
                    throw e;
                }
            }
        }
    }

    /**
     * Where the messages of one request go, and how durable they must be before it is answered.
     *
     * @param policy the topic's durability
     * @param level what this request waits for: the policy or more
     */
    public record Route(PartitionSpec partition, Durability policy, Durability level, StoredCompression compression) {}

    /** How messages with used sequence numbers compare with those that are stored, from best to worst. */
    public enum Content {
        /** Also when no sequence number was used before. */
        SAME,
        /** The stored messages are deleted or cannot be read. */
        NOT_COMPARED,
        /** No receipt has this, because such messages are refused. */
        DIFFERS;

        Content and(Content other) {
            return compareTo(other) < 0 ? other : this;
        }
    }

    /**
     * Chooses the partition of a request.
     *
     * @param wanted the requested durability, or null for the topic's; less than the topic's is refused
     */
    public Route route(Identifier stream, Identifier topic, Partitioning partitioning, @Nullable Durability wanted) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        Durability policy = entry.options().durability();
        if (wanted != null && wanted.compareTo(policy) < 0) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'Keptlog-Durability' must not be weaker than the topic's durability, which is " + policy.wireName()
                            + ".",
                    "Keptlog-Durability");
        }
        PartitionSpec partition = CatalogLookup.partition(entry, choose(entry, partitioning));
        if (partitioning instanceof Partitioning.PartitionId chosen) {
            partition = CatalogLookup.meant(catalog, partition, chosen.context());
        }
        Durability least = leastDurability(entry);
        return new Route(
                partition,
                policy,
                wanted == null ? least : least.atLeast(wanted),
                entry.options().storedCompression());
    }

    /** The durability that every send to this topic waits for. The senders of a queue expect a sync, so a queue raises the topic's own durability. */
    public static Durability leastDurability(TopicEntry topic) {
        Durability policy = topic.options().durability();
        if (policy != Durability.PERSISTED) {
            for (TopicEntry.GroupEntry group : topic.groups().values()) {
                if (group.options().queue() != null) {
                    return Durability.PERSISTED;
                }
            }
        }
        return policy;
    }

    /**
     * What a request would get, without advancing the rotation among the partitions.
     *
     * @param partitionId null if it is the next in turn of several
     * @param policy see {@link #leastDurability}
     */
    public record Destination(@Nullable Long partitionId, Durability policy) {}

    public Destination destination(Identifier stream, Identifier topic, Partitioning partitioning) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        boolean open = partitioning instanceof Partitioning.Balanced
                && entry.partitions().size() > 1;
        return new Destination(open ? null : Long.valueOf(choose(entry, partitioning)), leastDurability(entry));
    }

    /**
     * The partition that the client names, the one of the message key, or the topic's next one in turn.
     *
     * @return the partition's number; if the client chose it, the partition may not exist
     */
    private long choose(TopicEntry topic, Partitioning partitioning) {
        if (partitioning instanceof Partitioning.PartitionId chosen) {
            return chosen.id();
        }
        int partitions = topic.partitions().size();
        if (partitions == 0) {
            throw new KeptlogException(ErrorCode.PARTITION_NOT_FOUND, "The topic has no partitions.", "partition_id");
        }
        long topicKey = ((long) topic.streamId() << 32) | topic.id();
        int number = partitioning instanceof Partitioning.MessagesKey key
                ? ConsumerKey.hash(key.key())
                : nextPartitions.get(topicKey, ignored -> new AtomicInteger()).getAndIncrement();
        return Integer.toUnsignedLong(number) % partitions;
    }

    /**
     * Messages that are appended but not yet acknowledged.
     *
     * @param messages how many of them were not stored before
     * @param bytes their stored size
     */
    public record Pending(Route route, Appended appended, long messages, long bytes, long startNanos, Content content) {
        /** Also counts the earlier batches of the same request, which are acknowledged together with this one. */
        public Pending after(Pending earlier) {
            return new Pending(
                    route,
                    appended,
                    earlier.messages + messages,
                    earlier.bytes + bytes,
                    startNanos,
                    content.and(earlier.content));
        }

        public long baseOffset() {
            return appended.baseOffset();
        }

        /** Whether the whole batch was already stored; the offsets are those of the stored messages. */
        public boolean duplicate() {
            return appended.duplicate();
        }
    }

    /**
     * Appends a batch to the route's partition. Call it inside {@link #whileOpen}, unless the topic has no jobs.
     *
     * @throws KeptlogException PARTITION_NOT_FOUND (this incarnation was deleted or purged), PARTITION_FENCED, NO_SPACE,
     *     TRANSIENT_NOT_ACCEPTED, SEQUENCE_GAP, SEQUENCE_REUSED, PRODUCER_FENCED, OFFSET_MISMATCH, SERVER_BUSY, SHUTTING_DOWN: nothing was stored
     */
    public Pending append(Route route, MessageBatch batch) {
        return append(route, batch, Deadline.in(writeTimeout));
    }

    private Pending append(Route route, MessageBatch batch, Deadline deadline) {
        long start = System.nanoTime();
        Archive.Admission admission = gate.admit(route.partition().ref(), batch.bodyLength(), deadline);
        try {
            Pending pending = appendAdmitted(route, batch, start, deadline);
            if (pending.duplicate()) {
                admission.giveBack();
            }
            return pending;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PRODUCE_TIMEOUT) {
                admission.giveBack();
            }
            throw e;
        }
    }

    private Pending appendAdmitted(Route route, MessageBatch messages, long start, Deadline deadline) {
        MessageBatch batch = messages.storedWith(route.compression());
        PartitionLog log = openLogs.require(route.partition(), deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        IdempotentAppend.Result result = batch.producer() == null
                ? new IdempotentAppend.Result(log.append(batch, deadline), Content.SAME)
                : new IdempotentAppend(log, route, strategies.of(route.policy()), deadline).append(batch);
        Appended appended = result.appended();
        if (batch.producer() != null) {
            held.appended(batch.producer().producerId());
        }
        // An idempotent producer's batch may have been partly stored before: then these are the offsets of the rest.
        int added = appended.duplicate() ? 0 : (int) (appended.endOffset() - appended.baseOffset());
        long addedBytes =
                added == batch.count() ? batch.bodyLength() : batch.bodyLength() * (long) added / batch.count();
        return new Pending(route, appended, added, addedBytes, start, result.content());
    }

    /**
     * Finds the events that a batch repeats in another trace. Call it after its idempotency key was refused as reused.
     * It stores nothing.
     *
     * @return null if the key's events are other ones, or can no longer be compared
     */
    @Nullable
    Pending findRetraced(Route route, MessageBatch batch, RetracedEvents events) {
        Deadline deadline = writeDeadline();
        try {
            Pending first = append(route, batch.at(MessageBatch.FIND_ANY_BODY), deadline);
            Appended stored = first.appended();
            var _ = strategies.of(route.policy()).await(stored.syncTarget(), stored.endOffset(), deadline);
            PartitionLog log = openLogs.require(route.partition(), deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
            boolean isRepeat = events.repeat(
                    batch, log, () -> openLogs.carryLog(catalog, log.spec()), stored.baseOffset(), stored.endOffset());
            return isRepeat ? first : null;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.OFFSET_MISMATCH || e.code() == ErrorCode.PARTITION_DAMAGED) {
                // The key has expired since it was refused, or its events are lost.
                return null;
            }
            throw e;
        }
    }

    /**
     * Visits the stored messages that a request has repeated, except those that are deleted or damaged. Call it after
     * {@link #await}.
     *
     * @throws KeptlogException the partition cannot be read now
     */
    public void forEachRepeated(Pending repeat, Consumer<RecordReader> visitor) {
        try {
            PartitionLog log =
                    openLogs.require(repeat.route().partition(), writeDeadline(), ErrorCode.PARTITION_READ_TIMEOUT);
            RepeatedMessages.forEachStored(
                    repeat.baseOffset(),
                    repeat.appended().endOffset(),
                    log,
                    () -> openLogs.carryLog(catalog, log.spec()),
                    visitor);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED && e.code() != ErrorCode.PARTITION_NOT_FOUND) {
                throw e;
            }
        }
    }

    /** Requests what {@link #await} would wait for, without waiting. */
    public void begin(Pending pending) {
        requestSync(pending);
        observer.dispatched(pending.messages(), pending.bytes());
    }

    void requestSync(Pending pending) {
        strategies.of(pending.route().level()).begin(pending.appended().syncTarget());
    }

    /**
     * Waits until the pending messages, and all before them, are as durable as the route demands.
     *
     * @throws KeptlogException SYNC_FAILED, PRODUCE_TIMEOUT: the messages may be stored
     */
    public Receipt await(Pending pending) {
        return await(pending, Deadline.in(writeTimeout));
    }

    Receipt await(Pending pending, Deadline deadline) {
        Route route = pending.route();
        Evidence evidence = strategies
                .of(route.level())
                .await(pending.appended().syncTarget(), pending.appended().endOffset(), deadline);
        observer.produced(
                evidence.durability(), pending.messages(), pending.bytes(), System.nanoTime() - pending.startNanos());
        return new Receipt(
                route.partition().ref(),
                route.partition().incarnation(),
                route.level(),
                pending.baseOffset(),
                pending.appended().endOffset(),
                evidence,
                pending.appended().epoch(),
                pending.appended().syncTarget().persistedEnd(),
                pending.duplicate(),
                pending.content(),
                null,
                0);
    }

    /**
     * The acknowledgement of a produce request: where its messages are and what they have survived.
     *
     * @param level what the request has waited for
     * @param endOffset exclusive
     * @param epoch number of the server start that wrote the messages
     * @param persistedEndOffset everything in the partition before this offset was on stable storage when the receipt was made
     * @param duplicate whether the messages had already been stored; the offsets are those of the stored messages
     * @param messageId the id of a single event; null for other requests, and for a repeat whose event is gone
     * @param timeMicros the append time, if the request has a single event or lists its events; otherwise 0
     */
    public record Receipt(
            PartitionRef partition,
            long incarnation,
            Durability level,
            long baseOffset,
            long endOffset,
            Evidence evidence,
            long epoch,
            long persistedEndOffset,
            boolean duplicate,
            Content content,
            @Nullable UUID messageId,
            long timeMicros) {
        /**
         * The receipt for a request of several batches, made from that of the last one.
         *
         * @param firstOffset of the first batch
         * @param allDuplicates whether every batch had already been stored
         */
        public Receipt from(long firstOffset, boolean allDuplicates) {
            return new Receipt(
                    partition,
                    incarnation,
                    level,
                    firstOffset,
                    endOffset,
                    evidence,
                    epoch,
                    persistedEndOffset,
                    allDuplicates,
                    content,
                    messageId,
                    timeMicros);
        }

        Receipt with(@Nullable UUID id, long appendMicros) {
            return new Receipt(
                    partition,
                    incarnation,
                    level,
                    baseOffset,
                    endOffset,
                    evidence,
                    epoch,
                    persistedEndOffset,
                    duplicate,
                    content,
                    id,
                    appendMicros);
        }
    }

    /**
     * The state of a partition after {@link #flush}.
     *
     * @param endOffset end of the partition when the flush was requested
     * @param persistedEndOffset at least endOffset
     */
    public record Flushed(PartitionSpec partition, long endOffset, long persistedEndOffset, long epoch) {}

    /**
     * Returns when everything that was appended to the partition before the call is on stable storage, whatever the topic's durability is.
     *
     * @throws KeptlogException STREAM_ID_NOT_FOUND, TOPIC_ID_NOT_FOUND, PARTITION_NOT_FOUND, TRANSIENT_NOT_ACCEPTED; SYNC_FAILED and
     *     PRODUCE_TIMEOUT: some of it may not be persisted
     */
    public Flushed flush(Identifier stream, Identifier topic, long partitionId) {
        Deadline deadline = Deadline.in(writeTimeout);
        PartitionSpec partition = requirePartition(stream, topic, partitionId);
        PartitionLog log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        LogStatus status = log.status();
        log.syncTarget().awaitPersisted(status.endOffset(), deadline);
        return new Flushed(partition, status.endOffset(), log.syncTarget().persistedEnd(), status.epoch());
    }

    public PartitionSpec requirePartition(Identifier stream, Identifier topic, long partitionId) {
        return CatalogLookup.partition(catalog.state(), stream, topic, partitionId, Missing.SPECIFIC);
    }

    /** How the partition of a produce request is chosen. All messages of the request go to the same partition. */
    public sealed interface Partitioning {
        /** The server chooses the partitions in turn. */
        record Balanced() implements Partitioning {}

        /**
         * The client chooses the partition.
         *
         * @param id unsigned 32-bit number
         * @param context the incarnation that the messages are for; null = the present one
         */
        record PartitionId(long id, @Nullable PartitionContext context) implements Partitioning {
            public PartitionId(long id) {
                this(id, null);
            }
        }

        /**
         * Messages with the same key go to the same partition as long as the number of partitions does not change.
         *
         * @param key 1 to 255 bytes; not copied
         */
        record MessagesKey(byte[] key) implements Partitioning {}

        Partitioning BALANCED = new Balanced();
    }
}
