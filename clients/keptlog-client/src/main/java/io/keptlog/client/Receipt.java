// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The server's confirmation of one message. */
public final class Receipt {
    private final Batch batch;
    private final long offset;

    /** What the messages of one request share. Only a batch of one message has an id. */
    record Batch(int partition, Durability durability, String storedIn, int copies, @Nullable UUID messageId) {}

    Receipt(Batch batch, long offset) {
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
     * The message's id, by which {@link Admin#findJobs} finds its jobs. The server tells it only for a message that has a batch to itself, as
     * one with an idempotency key always has. It is null otherwise, for a repeat whose event is gone, and from a server before 0.8.0.
     */
    public @Nullable UUID messageId() {
        return batch.messageId();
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
