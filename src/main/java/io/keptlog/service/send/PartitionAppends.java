// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import com.google.common.collect.Lists;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.EventBatches.StoredEvent;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.ProduceService.Route;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The appends of one request to the partitions of a topic. Their durability is awaited once, after the last of them. Not thread-safe. */
public final class PartitionAppends {
    /** So many partitions of a cluster are written at a time, each by a virtual thread. */
    static final int PARALLEL_MAX = 64;

    private final ProduceService produce;
    private final Identifier stream;
    private final Identifier topic;
    private final Partitioning own;
    private final WriteOptions options;
    private final Runnable beforeAppend;
    private final SortedMap<Integer, Written> written = new TreeMap<>();
    private @Nullable Route withoutKey;
    /** The topic as the open pass has it, or null outside {@link #whileOpen}. */
    private @Nullable TopicEntry open;

    private long events;
    /** The events before a batch that has reached only some of its partitions; null if there is none. */
    private @Nullable Long beforeSplit;

    /** All batches of the request in one partition. */
    private record Written(long baseOffset, boolean allDuplicates, Pending last) {
        /** A repeat may lie before what the request has stored so far, and the request must wait for the highest offset. */
        Written and(Written next) {
            boolean further =
                    next.last.appended().endOffset() >= last.appended().endOffset();
            return new Written(
                    Math.min(baseOffset, next.baseOffset),
                    allDuplicates && next.allDuplicates,
                    further ? next.last.after(last) : last.after(next.last));
        }
    }

    /** @param own chooses the partition of the batches that name none */
    public PartitionAppends(
            ProduceService produce,
            Identifier stream,
            Identifier topic,
            Partitioning own,
            WriteOptions options,
            Runnable beforeAppend) {
        this.produce = produce;
        this.stream = stream;
        this.topic = topic;
        this.own = own;
        this.options = options;
        this.beforeAppend = beforeAppend;
    }

    /**
     * Runs appends with one pass of the {@link ResizeGate}, so that they all see the same number of partitions. Calls may
     * be nested. Only the public methods take a pass by themselves.
     */
    <T> T whileOpen(Function<TopicEntry, T> appends) {
        if (open != null) {
            return appends.apply(open);
        }
        long before = events;
        try (ResizeGate.Pass pass = produce.enter(stream, topic)) {
            try {
                open = pass.topic();
                if (withoutKey != null && !isStillOwn(withoutKey, open)) {
                    withoutKey = null;
                }
                return appends.apply(open);
            } catch (KeptlogException e) {
                boolean isNoRepeat = e.code() == ErrorCode.OFFSET_MISMATCH || e.code() == ErrorCode.PARTITION_NOT_FOUND;
                throw isNoRepeat && hasOtherPartitions() ? partitionsChanged(pass.topic()) : e;
            } finally {
                open = null;
                // A request that has failed still gets receipts for what it has appended, so it needs this check too.
                if (events > before) {
                    confirm(pass);
                }
            }
        }
    }

    /** Whether the sender has expected another number of partitions. Such a request can only repeat what is stored. */
    private boolean hasOtherPartitions() {
        Long expected = options.expectedPartitions();
        return expected != null
                && expected != Objects.requireNonNull(open).partitions().size();
    }

    private KeptlogException partitionsChanged(TopicEntry present) {
        int count = present.partitions().size();
        return new KeptlogException(
                        ErrorCode.PARTITIONS_CHANGED,
                        "The batch was not stored, because the topic's number of partitions is " + count + ", not "
                                + options.expectedPartitions() + ".",
                        WriteOptions.EXPECTED_PARTITIONS)
                .with("partitions_count", count);
    }

    private boolean isStillOwn(Route route, TopicEntry present) {
        int partition = route.partition().ref().partitionId();
        int count = present.partitions().size();
        return partition < count
                && (!(own instanceof Partitioning.MessagesKey routing)
                        || partition == Integer.remainderUnsigned(ConsumerKey.hash(routing.key()), count));
    }

    /** If the pass is not confirmed, none of the request's events count as stored. */
    private void confirm(ResizeGate.Pass pass) {
        try {
            pass.confirm();
        } catch (KeptlogException e) {
            written.clear();
            beforeSplit = 0L;
            throw e;
        }
    }

    /** Appends to the request's own partition. The first call chooses it, and only a resize changes it. */
    public void append(MessageBatch batch) {
        withoutKey =
                whileOpen(present -> add(send(withoutKey, own, batch), batch)).route();
    }

    Pending append(int partition, MessageBatch batch) {
        return add(send(partition, batch), batch);
    }

    private Pending send(int partition, MessageBatch batch) {
        Written before = written.get(partition);
        return send(before == null ? null : before.last.route(), new Partitioning.PartitionId(partition), batch);
    }

    /** Whether {@link #appendAll} is allowed, and faster than one append after the other. */
    boolean prefersParallel(TopicEntry entry) {
        return options.producer() == null
                && options.expectedOffset() == MessageBatch.ANY_OFFSET
                && produce.appendsRemotely(CatalogLookup.partition(entry, 0));
    }

    /** Runs the appends of one batch that spans partitions. If it fails, none of its events count, because those that are stored are not the first ones. */
    void split(Runnable appends) {
        beforeSplit = events;
        appends.run();
        beforeSplit = null;
    }

    /** @param retraced see {@link #appendOnce} */
    record Share(
            int partition, MessageBatch batch, @Nullable RetracedEvents retraced) {}

    /** Appends to different partitions, in parallel if that is faster. */
    void appendEach(TopicEntry entry, List<Share> shares) {
        if (shares.size() > 1 && prefersParallel(entry)) {
            Lists.partition(shares, PARALLEL_MAX).forEach(this::appendAll);
            return;
        }
        for (Share share : shares) {
            beforeAppend.run();
            add(send(share), share.batch);
        }
    }

    /** Returns whether a partition has a batch with the idempotency key of this one. */
    boolean hasKey(int partition, MessageBatch probe) {
        return finds(partition, probe.at(MessageBatch.FIND_ANY_BODY));
    }

    /** Keeps delayed requests from storing this idempotency key in a partition. Returns false if the key is there. */
    boolean block(int partition, MessageBatch probe) {
        return !finds(partition, probe.at(IdempotencyKey.ONLY_LOOK));
    }

    private boolean finds(int partition, MessageBatch look) {
        try {
            return sendNow(null, new Partitioning.PartitionId(partition), look).duplicate();
        } catch (KeptlogException e) {
            return switch (e.code()) {
                case OFFSET_MISMATCH -> false;
                case IDEMPOTENCY_KEY_REUSED -> true;
                default -> throw e;
            };
        }
    }

    private record Outcome(
            Share share,
            @Nullable Pending pending,
            @Nullable RuntimeException failure) {}

    /** Appends to different partitions in parallel. If some fail, the others still count, and a batch that may be stored decides the error. */
    void appendAll(List<Share> shares) {
        beforeAppend.run();
        List<Outcome> outcomes = new ArrayList<>();
        try (ParallelTasks<Outcome> tasks = ParallelTasks.start(shares.size(), index -> attempt(shares.get(index)))) {
            while (!tasks.isDrained()) {
                outcomes.addAll(tasks.take(Duration.ofSeconds(1)));
            }
        }
        RuntimeException failure =
                outcomes.size() < shares.size() ? new IllegalStateException("an append has ended with an Error") : null;
        for (Outcome outcome : outcomes) {
            if (outcome.pending != null) {
                add(outcome.pending, outcome.share.batch);
            } else if (failure == null
                    || (failure instanceof KeptlogException known && known.code() != ErrorCode.PRODUCE_TIMEOUT)) {
                failure = outcome.failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private Outcome attempt(Share share) {
        try {
            return new Outcome(share, send(share), null);
        } catch (RuntimeException e) {
            return new Outcome(share, null, e);
        }
    }

    /** Changes nothing in this object, so it can run on any thread. */
    private Pending send(Share share) {
        Written before = written.get(share.partition);
        var where = new Partitioning.PartitionId(share.partition);
        return orRetraced(
                where,
                share.batch,
                share.retraced,
                () -> sendChecked(before == null ? null : before.last.route(), where, share.batch));
    }

    /** The request's own partition. */
    public int partitionWithoutKey() {
        if (withoutKey == null) {
            withoutKey = produce.route(stream, topic, own, options.wanted());
        }
        return withoutKey.partition().ref().partitionId();
    }

    /** Appends a batch with an idempotency key, unless it is stored where it would have gone before partitions were added. */
    public Pending appendOnce(Partitioning partitioning, MessageBatch batch, long nowMicros) {
        return whileOpen(present -> appendOnce(present, partitioning, batch, nowMicros, null));
    }

    /** @param retraced recognises a repeat whose body differs; null if the body of a repeat must be the same */
    Pending appendOnce(
            TopicEntry topic,
            Partitioning partitioning,
            MessageBatch batch,
            long nowMicros,
            @Nullable RetracedEvents retraced) {
        if (!(partitioning instanceof Partitioning.MessagesKey routing)
                || topic.partitions().isEmpty()) {
            return add(orRetraced(partitioning, batch, retraced, () -> send(null, partitioning, batch)), batch);
        }
        int hash = ConsumerKey.hash(routing.key());
        int present = Integer.remainderUnsigned(hash, topic.partitions().size());
        for (int earlier : earlierPartitions(topic, hash, present, nowMicros)) {
            try {
                var there = new Partitioning.PartitionId(earlier);
                return add(
                        orRetraced(there, batch, retraced, () -> send(null, there, batch.at(IdempotencyKey.ONLY_LOOK))),
                        batch);
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.OFFSET_MISMATCH) {
                    throw e;
                }
            }
        }
        return add(
                orRetraced(new Partitioning.PartitionId(present), batch, retraced, () -> send(present, batch)), batch);
    }

    private Pending orRetraced(
            Partitioning where, MessageBatch batch, @Nullable RetracedEvents retraced, Supplier<Pending> append) {
        try {
            return append.get();
        } catch (KeptlogException e) {
            Pending first = e.code() == ErrorCode.IDEMPOTENCY_KEY_REUSED && retraced != null
                    ? produce.findRetraced(produce.route(stream, topic, where, options.wanted()), batch, retraced)
                    : null;
            if (first == null) {
                throw e;
            }
            return first;
        }
    }

    /** Where a hash led while the topic had fewer partitions, within its window. */
    private static Set<Integer> earlierPartitions(TopicEntry topic, int hash, int present, long nowMicros) {
        List<Integer> counts = earlierCounts(topic, nowMicros);
        if (counts.isEmpty()) {
            return Set.of();
        }
        Set<Integer> earlier = new LinkedHashSet<>();
        counts.forEach(count -> earlier.add(Integer.remainderUnsigned(hash, count)));
        earlier.remove(present);
        return earlier;
    }

    /**
     * Returns the smaller numbers of partitions that the topic had within its window, the latest first. Partitions that
     * were added together have the same time.
     */
    static List<Integer> earlierCounts(TopicEntry topic, long nowMicros) {
        List<PartitionEntry> all = topic.partitions();
        if (all.getLast().createdAtMicros() == all.getFirst().createdAtMicros()) {
            return List.of();
        }
        long since = nowMicros
                - TimeUnit.SECONDS.toMicros(
                        (long) IdempotencyWindow.ofOwnKeys(topic) + Limits.CLOCKS_APART_MAX_SECONDS);
        List<Integer> counts = new ArrayList<>();
        for (int count = all.size() - 1; count > 0 && all.get(count).createdAtMicros() >= since; count--) {
            if (all.get(count).createdAtMicros() != all.get(count - 1).createdAtMicros()) {
                counts.add(count);
            }
        }
        return counts;
    }

    /** @param route of an earlier batch; null lets the partitioning choose */
    private Pending send(@Nullable Route route, Partitioning partitioning, MessageBatch batch) {
        Integer user = options.followingUser();
        return user == null || options.producer() == null || events > 0 || hasOtherPartitions()
                ? sendNow(route, partitioning, batch)
                : produce.held().appendInSequence(user, options.producer(), () -> sendNow(route, partitioning, batch));
    }

    private Pending sendNow(@Nullable Route route, Partitioning partitioning, MessageBatch batch) {
        beforeAppend.run();
        return sendChecked(route, partitioning, batch);
    }

    private Pending sendChecked(@Nullable Route route, Partitioning partitioning, MessageBatch batch) {
        MessageBatch stamped = options.applyTo(batch, events);
        if (hasOtherPartitions() && batch.expectedOffset() == MessageBatch.ANY_OFFSET) {
            stamped = stamped.onlyAsRepeat();
        }
        return route != null
                ? produce.append(route, stamped)
                : produce.append(stream, topic, partitioning, stamped, options.wanted());
    }

    private Pending add(Pending pending, MessageBatch batch) {
        events += batch.count();
        written.merge(
                pending.route().partition().ref().partitionId(),
                new Written(pending.baseOffset(), pending.duplicate(), pending),
                Written::and);
        if (!options.waits()) {
            produce.begin(pending);
        }
        return pending;
    }

    /** So that the fsyncs of all partitions run at the same time. */
    public void requestSyncs() {
        written.values().forEach(one -> produce.requestSync(one.last));
    }

    public Stored await() {
        return await(produce.writeDeadline());
    }

    public Stored await(Deadline deadline) {
        Content content = Content.SAME;
        for (Written one : written.values()) {
            content = content.and(one.last.content());
        }
        if (options.waits() && written.size() > 1) {
            requestSyncs();
        }
        var receipts = new ArrayList<Receipt>(written.size());
        KeptlogException failure = null;
        if (options.waits()) {
            for (Written one : written.values()) {
                try {
                    receipts.add(produce.await(one.last, deadline).from(one.baseOffset, one.allDuplicates));
                } catch (KeptlogException e) {
                    failure = failure == null ? e : failure;
                }
            }
        }
        return new Stored(receipts, beforeSplit == null ? events : beforeSplit, content, failure, List.of());
    }

    /**
     * Adds the id and the position of each event to what was stored. Call it only if each partition has got one batch.
     *
     * @param sentIds the ids that the events had in this request. A repeat gets those of the stored events instead
     * @param partitions the partition of each event, or null if all share one
     */
    Stored withEvents(Stored stored, List<UUID> sentIds, int @Nullable [] partitions) {
        Map<Integer, Placing> placings = new HashMap<>();
        try {
            written.forEach((partition, one) -> placings.put(partition, new Placing(one.last)));
        } catch (KeptlogException e) {
            // A receipt without an id would tell the sender that its event is gone.
            var failure = new KeptlogException(
                    ErrorCode.PRODUCE_TIMEOUT,
                    "The event was stored by an earlier request, but its id cannot be read now. Repeat the request. The cause: "
                            + e.reason());
            return new Stored(stored.receipts(), stored.events(), stored.content(), failure, List.of());
        }
        List<StoredEvent> listed = new ArrayList<>(sentIds.size());
        for (int i = 0; i < sentIds.size(); i++) {
            int partition = partitions == null ? written.firstKey() : partitions[i];
            listed.add(Objects.requireNonNull(placings.get(partition)).next(sentIds.get(i)));
        }
        UUID onlyId = listed.size() == 1 ? listed.getFirst().id() : null;
        List<Receipt> receipts = new ArrayList<>(placings.size());
        for (Receipt receipt : stored.receipts()) {
            Placing placing =
                    Objects.requireNonNull(placings.get(receipt.partition().partitionId()));
            receipts.add(receipt.with(onlyId, placing.timeMicros));
        }
        return new Stored(receipts, stored.events(), stored.content(), null, listed);
    }

    /** Gives the events of one partition's batch their offsets and ids, one after the other. */
    private final class Placing {
        private final Pending batch;
        /** The ids of a repeated batch, by offset. */
        private final Map<Long, UUID> storedIds = new HashMap<>();

        private long timeMicros;
        private long offset;

        Placing(Pending batch) {
            this.batch = batch;
            this.offset = batch.baseOffset();
            this.timeMicros = batch.appended().timeMicros();
            // For an idempotent producer, the log may know only a longer range, which also has other messages.
            boolean exact = options.producer() == null || batch.appended().endOffset() == offset + 1;
            if (batch.duplicate() && exact) {
                produce.forEachRepeated(batch, event -> {
                    storedIds.put(event.offset(), new UUID(event.idHigh(), event.idLow()));
                    timeMicros = event.timestampMicros();
                });
            }
        }

        StoredEvent next(UUID sentId) {
            UUID id = batch.duplicate() ? storedIds.get(offset) : sentId;
            return new StoredEvent(id, batch.route().partition().ref().partitionId(), offset++, batch.duplicate());
        }
    }
}
