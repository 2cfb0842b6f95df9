// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.Durability;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import org.jspecify.annotations.Nullable;

/**
 * How the messages of a request are to be written, whatever their form.
 *
 * @param waits whether the request is answered when its messages are as durable as promised, and not already when they are appended
 * @param wanted the requested durability, or null for the topic's
 * @param archived whether the messages must also be in the archive; then the requested durability is persisted
 * @param producer the stamp of the request's first message
 * @param expectedOffset the only offset at which the first message may be stored, or {@link MessageBatch#ANY_OFFSET}
 * @param followingUser if the request follows one of its producer that may still be under way: the user for whom it is held back
 * @param expectedPartitions the only number of partitions with which the topic may store the messages, or null for any
 */
public record WriteOptions(
        boolean waits,
        @Nullable Durability wanted,
        boolean archived,
        @Nullable ProducerStamp producer,
        long expectedOffset,
        @Nullable Integer followingUser,
        @Nullable Long expectedPartitions) {
    public static final String EXPECTED_PARTITIONS = "Keptlog-Expected-Partitions";

    public WriteOptions(
            boolean waits,
            @Nullable Durability wanted,
            boolean archived,
            @Nullable ProducerStamp producer,
            long expectedOffset) {
        this(waits, wanted, archived, producer, expectedOffset, null, null);
    }

    /** For a producer's request that is stored only behind the messages before it, and waits briefly for them. */
    public WriteOptions following(int userId) {
        return new WriteOptions(
                waits, wanted, archived, producer, MessageBatch.ONLY_FOLLOWING, userId, expectedPartitions);
    }

    public WriteOptions expectingPartitions(@Nullable Long count) {
        return new WriteOptions(waits, wanted, archived, producer, expectedOffset, followingUser, count);
    }

    WriteOptions persisted() {
        return new WriteOptions(
                waits, Durability.PERSISTED, archived, producer, expectedOffset, followingUser, expectedPartitions);
    }

    /** @param messagesBefore messages of the same request in earlier batches */
    public MessageBatch applyTo(MessageBatch batch, long messagesBefore) {
        MessageBatch stamped = producer == null ? batch : batch.by(producer.after(messagesBefore));
        return expectedOffset == MessageBatch.ANY_OFFSET || messagesBefore > 0 ? stamped : stamped.at(expectedOffset);
    }
}
