// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The server's confirmation of one message. */
public final class Receipt {
    private final Batch batch;
    private final long offset;
    private final long idHigh;
    private final long idLow;

    /** All messages of one request share this part of a receipt. The server tells the id only for a batch of one message. */
    record Batch(
            int partition,
            Durability durability,
            String storedIn,
            int copies,
            @Nullable UUID messageId) {
        /** @param partition stands in for a missing member */
        static Batch of(JsonNode confirmation, int partition, @Nullable UUID messageId) {
            return new Batch(
                    confirmation.path("partition_id").asInt(partition),
                    Durability.of(confirmation.path("durability")),
                    confirmation.path("stored_in").asString(""),
                    confirmation.path("copies").asInt(1),
                    messageId);
        }
    }

    /** Both halves of the id are zero if the server has drawn it. */
    Receipt(Batch batch, long offset, long idHigh, long idLow) {
        this.idHigh = idHigh;
        this.idLow = idLow;
        this.batch = batch;
        this.offset = offset;
    }

    public int partition() {
        return batch.partition();
    }

    /** The offset, or -1 in the rare case that the server stored the message's batch in pieces and confirmed only their range. */
    public long offset() {
        return offset;
    }

    /**
     * The message's id, by which {@link Admin#findJobs} finds its jobs. It can be null only for a message that has an idempotency key and no id
     * of its own, if it repeats an event that is gone.
     */
    public @Nullable UUID messageId() {
        return (idHigh | idLow) == 0 ? batch.messageId() : new UUID(idHigh, idLow);
    }

    /** The level that this write has reached. */
    public Durability durability() {
        return batch.durability();
    }

    /** {@code page_cache}, {@code stable_storage}, or in a cluster {@code ack_quorum}. */
    public String storedIn() {
        return batch.storedIn();
    }

    /** How many copies were confirmed. */
    public int copies() {
        return batch.copies();
    }

    @Override
    public String toString() {
        return "Receipt[partition=" + partition() + " offset=" + offset + " durability="
                + durability().wireName() + " storedIn=" + storedIn() + " copies=" + copies() + "]";
    }
}
