// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Bytes;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.service.FormatGate;
import io.keptlog.service.Micros;
import io.keptlog.service.send.EventSendService.SendRequest;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.storage.Format;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Collects the events of one request and appends them in batches, one for each partition. All partitions share one array, so that the memory does
 * not grow with their number. Not thread-safe.
 */
public final class EventBatches implements EventSink, AutoCloseable {
    /** A receipt lists at most this many events. */
    public static final int LISTED_MAX = 100_000;
    /** About what an event takes in that list and in the reply. */
    private static final long LISTED_BYTES = 256;

    private static final int RESERVED_AT_ONCE = 256;

    private static final int NO_KEY = -1;

    /** The entry whose number of partitions {@link #places} is for. */
    private TopicEntry topic;

    private final SendRequest request;
    private final PartitionAppends appends;
    private final IntFunction<BatchBuilder> builders;
    private final LongConsumer memory;
    private final InstantSource clock;
    private final FormatGate format;
    /** For each collected event its partition in the high half and its position in the low half, so that sorting keeps the order. */
    private long[] places = new long[1];

    private @Nullable BatchBuilder collected;
    private @Nullable BatchBuilder ofOnePartition;
    private int bodyBytes;
    /** Reserved for the copies that parallel appends need. */
    private long copiedBytes;

    private EventAttributes attributes = EventAttributes.NONE;
    private int attributesBytes;
    private int partition = NO_KEY;
    private boolean spansPartitions;
    private long originMicros;
    private @Nullable IdempotencyKey idempotencyKey;
    /** What the sender calls the batch that has {@link #idempotencyKey}. */
    private byte @Nullable [] id;

    /** Which events have a random id; null unless the whole request has an idempotency key. */
    private @Nullable BitSet randomIds;

    private @Nullable ProducerStamp fence;
    private byte @Nullable [] idOfNext;
    private boolean nextIsRecord;

    /** Whether the builder has {@link #attributes}. A record brings its own. */
    private boolean attributesAreEncoded = true;

    private long added;

    /** The id of the first event, and those of all others if the request lists them. */
    private final List<UUID> ids = new ArrayList<>(1);
    /** The partition of each event, if a request with an idempotency key may have several. */
    private int @Nullable [] partitions;

    private boolean finished;

    /** The time from which the delays of the batch that is being collected count; null until an event needs it. */
    private @Nullable Instant now;

    private DeliveryTime.@Nullable After delayOfNext;
    /** Whether the body gives any event a time of delivery, so that a repeat with another time has another hash. */
    private boolean hasOwnTimes;

    /** Whether a request with an idempotency key has events with different keys, which choose their partitions. */
    private boolean hasSeveralKeys;

    EventBatches(
            TopicEntry topic,
            SendRequest request,
            PartitionAppends appends,
            IntFunction<BatchBuilder> builders,
            LongConsumer memory,
            InstantSource clock,
            FormatGate format) {
        this.topic = topic;
        this.request = request;
        this.appends = appends;
        this.builders = builders;
        this.memory = memory;
        this.clock = clock;
        this.format = format;
    }

    @Override
    public void body(byte[] bytes, int length) {
        bodyBytes = length;
        byte[] key = request.idempotencyKey();
        if (key != null) {
            identify(key, bytes, 0, length);
            randomIds = new BitSet();
        }
    }

    /**
     * Makes all events one batch with an idempotency key. Call it before the first event.
     *
     * @param fingerprint the sender's hash of the content, which replaces that of the body
     * @param sender see {@link MessageBatch#fence}
     */
    public void storeOnce(byte[] key, long fingerprint, ProducerStamp sender) {
        id = key;
        idempotencyKey = IdempotencyKey.of(key, fingerprint, IdempotencyWindow.ofOwnKeys(topic));
        fence = sender;
        randomIds = new BitSet();
    }

    @Override
    public void nextIdIsRandom() {
        if (randomIds != null) {
            randomIds.set((int) added);
        }
    }

    @Override
    public void nextIsDelayed(DeliveryTime.After delay) {
        delayOfNext = delay;
    }

    @Override
    public void nextOnce(byte[] eventId) {
        idOfNext = eventId;
    }

    @Override
    public boolean nextIsRecord() {
        nextIsRecord = request.deliveryTime() == null;
        return nextIsRecord;
    }

    /** The bytes that an inbox puts before its ids are hashed into stored keys, so they must never change. */
    private void identify(byte[] sent, byte[] body, int from, int length) {
        String inbox = request.inbox();
        byte[] key = inbox == null ? sent : Bytes.concat(("\0" + inbox + "\0").getBytes(UTF_8), sent);
        id = sent;
        idempotencyKey =
                IdempotencyKey.of(key, body, from, inbox == null ? length : 0, IdempotencyWindow.ofOwnKeys(topic));
        if (request.task() != null) {
            idempotencyKey = idempotencyKey.withTask(request.task());
        }
        idempotencyKey =
                idempotencyKey.withOptions(request.last() ? request.jobOptions().asLastOf(0) : request.jobOptions());
    }

    @Override
    public void add(EventAttributes sent, byte[] payload, int from, int length, long idHigh, long idLow) {
        EventAttributes next = toStore(sent);
        boolean changed = !next.equals(attributes);
        int bytes = RecordLayout.HEADER_BYTES + length + (changed ? next.storedLength() : attributesBytes);
        if (collected == null) {
            collected = builders.apply(Math.max(bodyBytes, bytes));
        }
        BatchBuilder builder = collected;
        if (builder.count() == request.size().events()
                || (builder.count() > 0
                        && (long) builder.bodyLength() + bytes > request.size().bytes())) {
            requireSeveralBatchesAllowed();
            flush(builder);
            next = toStore(sent);
            changed = !next.equals(attributes);
        }
        hasOwnTimes |= delayOfNext != null || sent.deliverAtMillis() != EventAttributes.AT_ONCE;
        delayOfNext = null;
        int index = builder.count();
        if (request.last()) {
            JobBatchRules.requireMember(index, next.jobOptions());
        }
        if (changed) {
            noteKey(next, index);
            requireNoLetterForOtherGroups(next);
            attributesAreEncoded = false;
            attributes = next;
            attributesBytes = next.storedLength();
            partition = partitionOf(next.routingKey());
        }
        if (index == 0) {
            originMicros = Micros.now(clock);
        } else if (index == places.length) {
            places = Arrays.copyOf(places, 2 * index);
        }
        places[index] = (long) partition << Integer.SIZE | builder.bodyLength();
        spansPartitions |= partition != partitionAt(0);
        if (nextIsRecord) {
            nextIsRecord = false;
            builder.addSent(payload, from - RecordLayout.HEADER_BYTES, originMicros);
        } else {
            encode(builder, payload, from, length, idHigh, idLow);
        }
        if (added++ == 0 || request.listsEvents()) {
            list(new UUID(idHigh, idLow));
        }
        if (idOfNext != null) {
            identify(idOfNext, payload, from, length);
            idOfNext = null;
            flush(builder);
        }
    }

    private void list(UUID eventId) {
        if (ids.size() == LISTED_MAX) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    "With 'ids', a request can have at most " + LISTED_MAX + " events. Send fewer events at once.",
                    SendRequest.IDS);
        }
        ids.add(eventId);
        if (ids.size() % RESERVED_AT_ONCE == 0) {
            memory.accept(RESERVED_AT_ONCE * LISTED_BYTES);
        }
    }

    private void encode(BatchBuilder builder, byte[] payload, int from, int length, long idHigh, long idLow) {
        if (!attributesAreEncoded) {
            builder.attributes(attributes);
            attributesAreEncoded = true;
        }
        builder.begin();
        builder.payload(payload, from, length);
        builder.end(idHigh, idLow, originMicros);
    }

    private EventAttributes toStore(EventAttributes sent) {
        if (request.withdrawn()) {
            return sent.withdrawn();
        }
        EventAttributes timed = withTime(sent);
        return timed.jobOptions().name() == null || format.isOpen(Format.BEGUN_JOBS) ? timed : timed.keyedByName();
    }

    /** Applies the request's time of delivery, or else the event's own delay. */
    private EventAttributes withTime(EventAttributes sent) {
        DeliveryTime ofRequest = request.deliveryTime();
        if (ofRequest != null) {
            EventAttributes timed = sent.withDeliverAt(ofRequest.millis(now()));
            return ofRequest instanceof DeliveryTime.At ? meantForItsTime(timed) : timed;
        }
        DeliveryTime delay = delayOfNext;
        long millis = delay == null ? sent.deliverAtMillis() : delay.millis(now());
        if (millis != EventAttributes.AT_ONCE) {
            DeliveryTime.requireWithinReach(
                    millis, now(), "events[" + added + "]." + (delay == null ? DeliveryTime.AT : DeliveryTime.AFTER));
        }
        return delay == null ? meantForItsTime(sent) : sent.withDeliverAt(millis);
    }

    /**
     * Makes the expiry count from the time that the sender has named, even if that has passed. A delay needs none of
     * this, because it counts from the arrival.
     */
    private EventAttributes meantForItsTime(EventAttributes event) {
        return event.jobOptions().expires()
                        && event.deliverAtMillis() != EventAttributes.AT_ONCE
                        && format.isOpen(Format.BEGUN_JOBS)
                ? event.withJobOptions(event.jobOptions().meantFor(event.deliverAtMillis()))
                : event;
    }

    /** A body of lines may be endless, so a delay counts anew for each batch. */
    private Instant now() {
        if (now == null) {
            now = clock.instant();
        }
        return now;
    }

    private boolean eachKeyChooses() {
        return request.partitioning() instanceof Partitioning.Balanced;
    }

    private int partitionOf(byte @Nullable [] key) {
        return key == null || !eachKeyChooses() || topic.partitions().isEmpty()
                ? NO_KEY
                : Integer.remainderUnsigned(
                        ConsumerKey.hash(key), topic.partitions().size());
    }

    private int partitionAt(int index) {
        return (int) (places[index] >> Integer.SIZE);
    }

    private void requireSeveralBatchesAllowed() {
        if (idempotencyKey != null) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    "A request with an idempotency key is one batch of at most "
                            + request.size().events() + " events and "
                            + request.size().bytes() + " stored bytes. Send fewer events at once.");
        }
    }

    private void noteKey(EventAttributes next, int index) {
        if (idempotencyKey == null
                || index == 0
                || !eachKeyChooses()
                || Arrays.equals(next.routingKey(), attributes.routingKey())) {
            return;
        }
        if (fence != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "With split=batches, each batch goes to one partition, but these events have different keys. Name a"
                            + " partition, or send one batch for each key.",
                    "events[" + index + "].key");
        }
        hasSeveralKeys = true;
    }

    private void requireNoLetterForOtherGroups(EventAttributes next) {
        if (topic.groups().size() > 1 && DeadLetterHeaders.comeFrom(next, topic.name())) {
            throw new KeptlogException(
                    ErrorCode.SEVERAL_GROUPS,
                    "This event is a dead letter from this topic, and the topic's other groups would run it again. Retry the"
                            + " job in its own group, with 'keptlog group retry' or POST .../jobs/retry. To send it to all"
                            + " groups on purpose, remove its header keptlog-origin-topic.",
                    "events[" + added + "].headers");
        }
    }

    private void flush(BatchBuilder builder) {
        MessageBatch all = builder.build();
        topic = appends.whileOpen(present -> {
            if (present.partitions().size() != topic.partitions().size()) {
                divideAgain(all, present);
            }
            append(all);
            return present;
        });
        spansPartitions = false;
        now = null;
        builder.reset();
    }

    /** Chooses the partitions of the collected events again, because the topic was resized while they arrived. */
    private void divideAgain(MessageBatch all, TopicEntry resized) {
        topic = resized;
        partition = partitionOf(attributes.routingKey());
        spansPartitions = false;
        RecordReader event = RepeatedMessages.reader(all);
        for (int i = 0; event.next(); i++) {
            places[i] = (long) partitionOf(event.routingKey()) << Integer.SIZE | (int) places[i];
            spansPartitions |= partitionAt(i) != partitionAt(0);
        }
    }

    private void append(MessageBatch all) {
        if (idempotencyKey != null) {
            appendOnce(all.once(idempotencyKey, fence), Objects.requireNonNull(id));
        } else if (spansPartitions) {
            appends.split(() -> appendByPartition(all));
        } else if (partitionAt(0) == NO_KEY) {
            appends.append(all);
        } else {
            appends.append(partitionAt(0), all);
        }
    }

    private void appendOnce(MessageBatch all, byte[] sentKey) {
        RetracedEvents retraced =
                randomIds == null ? null : new RetracedEvents(hasOwnTimes || request.task() != null, randomIds::get);
        if (hasSeveralKeys && topic.partitions().size() > 1) {
            memory.accept(all.bodyLength());
            ofOnePartition = builders.apply(0);
            var shares = new PartitionShares(appends, all, sentKey, retraced, ofOnePartition);
            appends.split(() -> partitions = shares.store(topic, Micros.now(clock), request.last()));
            return;
        }
        byte[] routingKey = Objects.requireNonNullElse(attributes.routingKey(), sentKey);
        Partitioning wanted = eachKeyChooses() ? new Partitioning.MessagesKey(routingKey) : request.partitioning();
        appends.appendOnce(topic, wanted, all, Micros.now(clock), retraced);
    }

    private void appendByPartition(MessageBatch all) {
        for (int i = 0; i < all.count(); i++) {
            if (partitionAt(i) == NO_KEY) {
                places[i] = (long) appends.partitionWithoutKey() << Integer.SIZE | (int) places[i];
            }
        }
        Arrays.sort(places, 0, all.count());
        if (ofOnePartition == null) {
            ofOnePartition = builders.apply(0);
        }
        boolean parallel = appends.prefersParallel(topic);
        if (parallel && all.bodyLength() > copiedBytes) {
            memory.accept(all.bodyLength() - copiedBytes);
            copiedBytes = all.bodyLength();
        }
        List<PartitionAppends.Share> shares = new ArrayList<>();
        for (int i = 0; i < all.count(); i++) {
            ofOnePartition.copy(all, (int) places[i]);
            if (i + 1 == all.count() || partitionAt(i + 1) != partitionAt(i)) {
                MessageBatch batch = ofOnePartition.build();
                if (parallel) {
                    shares.add(new PartitionAppends.Share(partitionAt(i), batch.copy(), null));
                } else {
                    appends.append(partitionAt(i), batch);
                }
                ofOnePartition.reset();
            }
            if (parallel && (shares.size() == PartitionAppends.PARALLEL_MAX || i + 1 == all.count())) {
                appends.appendAll(shares);
                shares.clear();
            }
        }
    }

    /** How the topic stores its batches. */
    public StoredCompression compression() {
        return topic.options().storedCompression();
    }

    /** Appends the events that are left. */
    public void finish() {
        int count = collected == null ? 0 : collected.count();
        if (request.last()) {
            JobOptions ofLast = JobBatchRules.optionsOfLast(count, attributes.jobOptions());
            Objects.requireNonNull(collected)
                    .replaceLastAttributes((int) places[count - 1], attributes.withJobOptions(ofLast));
        }
        if (collected != null && count > 0) {
            flush(collected);
        }
        finished = true;
    }

    /**
     * Waits until what was appended is as durable as requested. Call it once, also after a failure. If the request had a
     * single event or lists its events, the result has their ids and their time.
     */
    public Stored await() {
        Stored stored = appends.await();
        boolean listed = added == 1 || (request.listsEvents() && finished);
        return listed && stored.failure() == null && !stored.receipts().isEmpty()
                ? appends.withEvents(stored, ids, partitions)
                : stored;
    }

    /**
     * What a request has stored.
     *
     * @param receipts one for each partition that was confirmed, by its number; none for a request that does not wait
     * @param events how many were appended, up to the first that may be missing
     * @param content how repeated messages of an idempotent producer compare with the stored ones
     * @param failure why a partition that was written has no receipt
     * @param listed the events in the order of the request, if it has a single one or lists them; otherwise empty
     */
    public record Stored(
            List<Receipt> receipts,
            long events,
            Content content,
            @Nullable KeptlogException failure,
            List<StoredEvent> listed) {}

    /**
     * @param id null if the event is a repeat, and the stored one is gone
     * @param isRepeat whether an earlier request has stored the event
     */
    public record StoredEvent(@Nullable UUID id, int partitionId, long offset, boolean isRepeat) {}

    @Override
    public void close() {
        if (collected != null) {
            collected.close();
        }
        if (ofOnePartition != null) {
            ofOnePartition.close();
        }
    }
}
