// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.PartitionAppends;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.WriteOptions;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/**
 * Stores the messages of one request in a queue's topic, and waits once for all of them to be durable.
 *
 * <p>Repeats are found by the idempotency keys of frames. On a FIFO queue each message is a frame, whose key is its deduplication id. On a
 * standard queue the messages of one group share a frame, whose key is the request. So after an error, which may leave some frames stored, a
 * retry stores only the rest. Thread-safe.
 */
public final class QueueSender {
    /** Kept among the attributes of a FIFO queue. It is part of each key, so that no message counts as the repeat of a purged one. */
    static final String LAST_PURGE = "keptlog-last-purge";

    private static final WriteOptions AS_THE_TOPIC_SAYS =
            new WriteOptions(true, null, false, null, MessageBatch.ANY_OFFSET);
    private static final byte[] ANY_BODY = {};

    private final ProduceService produce;
    private final OpenLogs openLogs;
    private final BufferPool pool;
    private final InstantSource clock;
    private final Duration timeout;

    public QueueSender(
            ProduceService produce, OpenLogs openLogs, BufferPool pool, InstantSource clock, Duration timeout) {
        this.produce = produce;
        this.openLogs = openLogs;
        this.pool = pool;
        this.clock = clock;
        this.timeout = timeout;
    }

    /** For a repeat, those of the message that was stored first. */
    public record SentMessage(UUID id, long offset) {}

    /**
     * @param messages in the order of the request
     * @param receipts one for each partition
     */
    public record Sent(List<SentMessage> messages, List<Receipt> receipts) {}

    /** @param indexes of the frame's messages in the request */
    private record Frame(List<Integer> indexes, List<UUID> ids, Pending pending) {}

    public Sent send(Queue queue, List<SqsMessage> messages, Invocation invocation) {
        GroupName name = queue.groupName();
        var appends = new PartitionAppends(
                produce, name.stream(), name.topic(), Partitioning.BALANCED, AS_THE_TOPIC_SAYS, () -> {});

        var frames = new ArrayList<Frame>();
        for (List<Integer> indexes : framesOf(queue, messages)) {
            frames.add(append(queue, messages, indexes, invocation.id(), appends));
        }
        Stored stored = appends.await();
        if (stored.failure() != null) {
            throw stored.failure();
        }
        if (invocation.firstAttempt()
                && !queue.entry().fifo()
                && frames.stream().anyMatch(frame -> frame.pending.duplicate())) {
            // Another call has the same id. If both ran at once, parts of a batch may now be stored twice.
            return send(queue, messages, Invocation.unknown());
        }
        var sent = new SentMessage[messages.size()];
        for (Frame frame : frames) {
            List<UUID> ids = frame.pending.duplicate() ? storedIds(frame) : frame.ids;
            for (int i = 0; i < ids.size(); i++) {
                sent[frame.indexes.get(i)] = new SentMessage(ids.get(i), frame.pending.baseOffset() + i);
            }
        }
        return new Sent(List.of(sent), stored.receipts());
    }

    /** The same for every attempt, however many partitions the topic has by then. */
    private static Collection<List<Integer>> framesOf(Queue queue, List<SqsMessage> messages) {
        var frames = new LinkedHashMap<Object, List<Integer>>();
        for (int i = 0; i < messages.size(); i++) {
            Object frame = queue.entry().fifo()
                    ? i
                    : Objects.toString(messages.get(i).metadata().groupId(), "");
            frames.computeIfAbsent(frame, same -> new ArrayList<>()).add(i);
        }
        return frames.values();
    }

    private Frame append(
            Queue queue, List<SqsMessage> messages, List<Integer> indexes, String requestId, PartitionAppends appends) {
        Instant now = clock.instant();
        int expectedBytes = indexes.stream()
                .map(messages::get)
                .mapToInt(message -> RecordLayout.HEADER_BYTES
                        + message.body().length
                        + message.event().storedLength())
                .sum();
        var ids = new ArrayList<UUID>();
        try (var batch = new BatchBuilder(pool, expectedBytes)) {
            for (int index : indexes) {
                SqsMessage message = messages.get(index);
                UUID id = TimedIds.next(now, queue.topic().id());
                ids.add(id);
                batch.attributes(message.eventAt(now, queue));
                batch.begin();
                batch.payload(message.body(), 0, message.body().length);
                batch.end(id.getMostSignificantBits(), id.getLeastSignificantBits(), Micros.of(now));
            }
            SqsMessage first = messages.get(indexes.getFirst());
            byte[] key = idempotencyKey(queue, first.metadata(), requestId, indexes);
            MessageBatch once = batch.build()
                    .once(IdempotencyKey.of(
                            key,
                            ANY_BODY,
                            0,
                            IdempotencyWindow.seconds(queue.topic().options())));
            var partitioning = new Partitioning.MessagesKey(
                    Objects.requireNonNullElse(first.event().key(), key));
            return new Frame(indexes, ids, appends.appendOnce(partitioning, once, Micros.of(now)));
        }
    }

    /** These are hashed into stored keys, so they must never change. No id contains a space, and no key of an inbox begins with two zeros. */
    private static byte[] idempotencyKey(Queue queue, MessageMetadata first, String requestId, List<Integer> indexes) {
        String key;
        if (!queue.entry().fifo()) {
            key = "request " + requestId + " " + Objects.toString(first.groupId(), "") + " " + indexes.size();
        } else if (QueueAttribute.DEDUPLICATION_SCOPE.stored(queue).equals(QueueAttribute.PER_MESSAGE_GROUP)) {
            key = "group " + first.groupId() + " " + first.deduplicationId();
        } else {
            key = "queue " + first.deduplicationId();
        }
        String purge = queue.entry().attributes().get(LAST_PURGE);
        return ("\0\0sqs " + (purge == null ? "" : purge + " ") + key).getBytes(UTF_8);
    }

    /** A message that retention has deleted since keeps the id that it would have got now. */
    private List<UUID> storedIds(Frame frame) {
        PartitionLog log = openLogs.require(
                frame.pending.route().partition(), Deadline.in(timeout), ErrorCode.PARTITION_READ_TIMEOUT);
        var ids = new ArrayList<>(frame.ids);
        long base = frame.pending.baseOffset();
        long end = base + ids.size();
        for (long next = base; next < end; ) {
            try (Slice slice = log.read(next, (int) (end - next), QueueAttribute.MESSAGE_MAX_BYTES, Visibility.TOPIC)) {
                for (Slice.RecordRun run : slice.runs()) {
                    for (var message = new RecordReader(run); message.next() && message.offset() < end; ) {
                        ids.set((int) (message.offset() - base), new UUID(message.idHigh(), message.idLow()));
                    }
                }
                next = slice.count() == 0 ? end : slice.nextOffset();
            }
        }
        return ids;
    }
}
