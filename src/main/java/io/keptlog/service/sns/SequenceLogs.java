// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.service.sqs.SqsMessage;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.lang.foreign.ValueLayout;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Manages the sequence logs. A sequence log is the partition in which a FIFO topic of SNS numbers its messages and
 * recognises repeats. It has one record for each message, whose idempotency key is made from the deduplication id. The
 * record's payload is the message group and the ids of the subscriptions that get a copy, separated by spaces. The
 * message's id and sequence number are derived from the record's offset. Thread-safe.
 */
public final class SequenceLogs {
    private static final int WINDOW_SECONDS = 300;
    private static final TopicSettings SETTINGS = new TopicSettings(
            Map.of(),
            Map.of(
                    "durability",
                    "persisted",
                    "partition_resize_policy",
                    "fixed",
                    IdempotencyWindow.KEY,
                    WINDOW_SECONDS + "s",
                    "message_expiry",
                    "15m"));

    private final Catalog catalog;
    private final CatalogService topics;
    private final ProduceService produce;
    private final OpenLogs openLogs;
    private final InstantSource clock;

    public SequenceLogs(
            Catalog catalog, CatalogService topics, ProduceService produce, OpenLogs openLogs, InstantSource clock) {
        this.catalog = catalog;
        this.topics = topics;
        this.produce = produce;
        this.openLogs = openLogs;
        this.clock = clock;
    }

    record Numbered(Publication.Published published, ProduceService.Pending pending) {}

    record FirstAttempt(String groupId, Set<String> subscriptionIds) {}

    /** Returns the sequence log of this SNS topic, and creates it first if it is missing. */
    TopicEntry require(int streamId, String snsTopic) {
        TopicEntry known = SnsTopics.stream(catalog.state(), streamId).findSequenceLog(snsTopic);
        if (known != null) {
            return known;
        }
        String name = StreamEntry.sequenceLogName(snsTopic);
        try {
            return topics.createTopicForSns(new Identifier.Numeric(streamId), name, SETTINGS)
                    .entry();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.TOPIC_NAME_ALREADY_EXISTS) {
                throw e;
            }
        }
        TopicEntry created = SnsTopics.stream(catalog.latest(), streamId).findSequenceLog(snsTopic);
        if (created == null) {
            throw SnsException.invalid("This FIFO topic needs the name '" + name
                    + "' for its sequence numbers. Rename the stream's topic that has it.");
        }
        return created;
    }

    /**
     * Appends the message's record to the sequence log, which gives the message its id and number. The caller must
     * store no copy until {@link #await} has returned, because a retry after a crash could otherwise get a different
     * id.
     */
    Numbered append(TopicEntry log, SnsTopicEntry topic, DeliveryPlan plan) {
        MessageMetadata ids = plan.message().metadata();
        String key = "\0\0sns " + topic.createdAtMicros() + " "
                + (TopicAttributes.deduplicatesByGroup(topic) ? ids.groupId() : "") + " " + ids.deduplicationId();
        byte[] payload = plan.targets().stream()
                .map(target -> " " + target.subscription().id())
                .collect(Collectors.joining("", Objects.requireNonNull(ids.groupId()), ""))
                .getBytes(UTF_8);
        TopicEntry.PartitionEntry partition = log.partitions().getFirst();
        var route = new ProduceService.Route(
                log.spec(partition), Durability.PERSISTED, Durability.PERSISTED, StoredCompression.NONE);
        try (var batch = new BatchBuilder(BufferPool.UNPOOLED, RecordLayout.HEADER_BYTES + payload.length)) {
            batch.begin();
            batch.payload(payload, 0, payload.length);
            batch.end(0, 0, Micros.now(clock));
            var pending = produce.append(
                    route, batch.build().once(IdempotencyKey.of(key.getBytes(UTF_8), 0, WINDOW_SECONDS)));
            // Add the log's creation time to the offset, so that the numbers keep rising after the log is purged or
            // deleted.
            String number = SqsMessage.sequenceNumber(partition.createdAtMicros() + pending.baseOffset());
            return new Numbered(
                    Publication.Published.of(partition.incarnation() + " " + number + key, number), pending);
        }
    }

    /**
     * Waits until the message's record is persisted. If the message is a repeat, this returns what its first attempt
     * recorded. It returns null for a new message, or if the first record was deleted.
     */
    @Nullable
    FirstAttempt await(Numbered numbered) {
        ProduceService.Pending pending = numbered.pending;
        produce.await(pending);
        if (!pending.duplicate()) {
            return null;
        }
        PartitionLog log = openLogs.require(
                pending.route().partition(), produce.writeDeadline(), ErrorCode.PARTITION_READ_TIMEOUT);
        try (Slice slice = log.read(pending.baseOffset(), 1, 1, Visibility.TOPIC)) {
            for (Slice.RecordRun run : slice.runs()) {
                var reader = new RecordReader(run);
                if (reader.next() && reader.offset() == pending.baseOffset()) {
                    byte[] payload = reader.records()
                            .asSlice(reader.payloadPosition(), reader.payloadLength())
                            .toArray(ValueLayout.JAVA_BYTE);
                    List<String> words = List.of(new String(payload, UTF_8).split(" "));
                    return new FirstAttempt(words.getFirst(), Set.copyOf(words.subList(1, words.size())));
                }
            }
            return null;
        }
    }
}
