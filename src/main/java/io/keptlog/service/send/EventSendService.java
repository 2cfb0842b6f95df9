// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.FormatGate;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Stores events, each in the partition of its own key. Thread-safe. */
public final class EventSendService {
    private final Catalog catalog;
    private final ProduceService produce;
    private final BufferPool pool;
    private final InstantSource clock;

    public EventSendService(Catalog catalog, ProduceService produce, BufferPool pool, InstantSource clock) {
        this.catalog = catalog;
        this.produce = produce;
        this.pool = pool;
        this.clock = clock;
    }

    /**
     * What a request says about all its events.
     *
     * @param partitioning BALANCED lets each event's key choose; the events without one share a partition
     * @param size where one batch ends and the next begins
     * @param idempotencyKey if there is one, all events must fit into one batch, of which each partition stores its share once
     * @param deliveryTime replaces the events' own
     * @param inbox the name of the inbox that has received the events. Its ids are its own, and a repeat may have another body
     * @param task the value of the task's header, if the request gives it to all events. A repeat must have the same
     * @param jobOptions those that the request gives to all events, which a repeat must have too
     * @param last whether the last event waits for all others, which allows a larger body. It needs an idempotency key
     * @param listsEvents whether the receipt has the id and the position of each event. It needs such a key too
     * @param withdrawn whether the events are stored as jobs that never run. That uses up their idempotency key, so the
     *     same request without this is only a repeat
     */
    public record SendRequest(
            Identifier stream,
            Identifier topic,
            Partitioning partitioning,
            WriteOptions options,
            BatchSize size,
            byte @Nullable [] idempotencyKey,
            @Nullable DeliveryTime deliveryTime,
            @Nullable String inbox,
            byte @Nullable [] task,
            JobOptions jobOptions,
            boolean last,
            boolean listsEvents,
            boolean withdrawn) {
        public static final String IDS = "ids";
        public static final String WITHDRAWN = "withdrawn";

        /** @throws KeptlogException BAD_REQUEST */
        public SendRequest {
            if ((last || listsEvents) && idempotencyKey == null) {
                String field = last ? JobOptions.LAST : IDS;
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "'" + field + "' needs the header Idempotency-Key, which makes the request one batch.",
                        field);
            }
            if (withdrawn && (last || idempotencyKey == null)) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "'withdrawn' needs the header Idempotency-Key, and cannot be combined with 'last'.",
                        WITHDRAWN);
            }
            if (listsEvents && !options.waits()) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST, "'ids' cannot be combined with ack=none, which has no receipt.", IDS);
            }
        }

        public SendRequest(
                Identifier stream,
                Identifier topic,
                Partitioning partitioning,
                WriteOptions options,
                BatchSize size,
                byte @Nullable [] idempotencyKey) {
            this(
                    stream,
                    topic,
                    partitioning,
                    options,
                    size,
                    idempotencyKey,
                    null,
                    null,
                    null,
                    JobOptions.NONE,
                    false,
                    false,
                    false);
        }
    }

    /** @param bytes as stored; a larger event gets a batch of its own */
    public record BatchSize(int events, long bytes) {}

    public int partitionsCount(Identifier stream, Identifier topic) {
        return CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC)
                .partitions()
                .size();
    }

    /** Whether every broker knows {@link WriteOptions#expectedPartitions}. One of an earlier release refuses such a request. */
    public boolean checksPartitions() {
        return catalog.uses(Format.BEGUN_JOBS);
    }

    /** For a request that sends messages instead of events, under an idempotency key. */
    public KeyedAppends keyed(
            PartitionAppends appends, Identifier stream, Identifier topic, Partitioning partitioning, byte[] key) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        return new KeyedAppends(appends, entry, partitioning, key, clock);
    }

    /** See {@link TaskPayloads}. */
    public boolean tasksTakeObjects(Identifier stream, Identifier topic) {
        return TaskPayloads.mustBeObjects(CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC));
    }

    public StoredCompression compression(Identifier stream, Identifier topic) {
        return CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC)
                .options()
                .storedCompression();
    }

    /**
     * @param beforeAppend throws when the caller may no longer send
     * @param memory is told before the request takes this many bytes more than its body; throws when there are none
     * @throws KeptlogException what is wrong with the topic, the partition or the durability
     */
    public EventBatches begin(SendRequest request, Runnable beforeAppend, LongConsumer memory) {
        return newBatches(
                request, beforeAppend, memory, expectedBytes -> new BatchBuilder(pool, expectedBytes, memory));
    }

    /** As {@link #begin}, for one of many batches in a request whose permission was just checked. A small batch takes no array from the pool. */
    public EventBatches beginBatch(SendRequest request, int recordBytes, LongConsumer memory) {
        BufferPool arrays = recordBytes < BufferPool.SMALLEST_BYTES ? BufferPool.UNPOOLED : pool;
        return newBatches(
                request,
                () -> {},
                memory,
                expectedBytes -> new BatchBuilder(arrays, Math.max(expectedBytes, recordBytes), memory));
    }

    private EventBatches newBatches(
            SendRequest request, Runnable beforeAppend, LongConsumer memory, IntFunction<BatchBuilder> builders) {
        TopicEntry topic = CatalogLookup.topic(catalog.state(), request.stream(), request.topic(), Missing.SPECIFIC);
        if (request.withdrawn()) {
            new FormatGate(catalog).require(Format.BEGUN_JOBS, "Withdrawn jobs");
        }
        DeliveryTime time = request.deliveryTime();
        if (time != null) {
            Instant now = clock.instant();
            DeliveryTime.requireWithinReach(time.millis(now), now, time.field());
        }
        // The sender of a webhook can neither ask for a sync nor notice a loss.
        WriteOptions options =
                request.inbox() == null ? request.options() : request.options().persisted();
        return new EventBatches(
                topic,
                request,
                new PartitionAppends(
                        produce, request.stream(), request.topic(), request.partitioning(), options, beforeAppend),
                builders,
                memory,
                clock,
                new FormatGate(catalog));
    }
}
