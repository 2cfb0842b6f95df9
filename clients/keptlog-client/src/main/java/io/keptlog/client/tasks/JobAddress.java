// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Names a job by its id, its position or both. The first answer adds the position, which is cheaper to look up. */
final class JobAddress {
    /** Stands for the id of a job whose message retention has deleted. Nothing finds a job by it. */
    static final UUID NO_ID = new UUID(0, 0);

    volatile @Nullable UUID id;
    volatile @Nullable Position position;
    /** The transaction of this process that has put the job into the outbox, until the job is known to be stored. */
    volatile @Nullable OutboxTransaction transaction;
    /** The id of the job's row with the job's index, if the job has no id because it has the user's idempotency key. */
    private @Nullable UUID idOfRow;

    record Position(int partition, long offset) {
        static Position of(JsonNode job) {
            return new Position(
                    job.path("partition_id").asInt(), job.path("offset").asLong());
        }
    }

    JobAddress(@Nullable UUID id, @Nullable Position position) {
        this.id = id;
        this.position = position;
    }

    /** @param job an answer of the server, or one from the outbox, which has no position */
    static JobAddress of(JsonNode job) {
        return new JobAddress(idOf(job), job.has("offset") ? Position.of(job) : null);
    }

    static JobAddress in(OutboxRow row, int index) {
        UUID place = JobIds.withIndex(UUID.fromString(row.id()), index);
        var address = new JobAddress(row.idempotencyKey() == null ? place : null, null);
        address.idOfRow = row.idempotencyKey() == null ? null : place;
        return address;
    }

    /** Returns the id by which the outbox has the job, or null if it cannot be there. */
    @Nullable
    UUID placeInOutbox() {
        UUID known = id;
        if (position != null) {
            return null;
        }
        return known != null && JobIds.isOfSender(known) ? known : idOfRow;
    }

    /** Tells the jobs of a row, if anybody still has them, where the server has stored them. */
    static void storedAs(@Nullable List<JobAddress> jobs, List<JobAddress> receipts) {
        for (int index = 0; jobs != null && index < Math.min(jobs.size(), receipts.size()); index++) {
            JobAddress job = jobs.get(index);
            JobAddress receipt = receipts.get(index);
            if (receipt.id != null) {
                job.id = receipt.id;
            }
            job.position = receipt.position;
            job.transaction = null;
        }
    }

    /** Returns the id, which is {@link #NO_ID} for a stored job whose message is gone. */
    UUID requireId() {
        // The relay sets the id before the position.
        boolean isStored = position != null;
        UUID known = id;
        if (known == null && !isStored) {
            throw new IllegalStateException("This job has no id yet, because only the server knows whether its"
                    + " idempotency key belongs to an earlier job. After the commit, a repeat of the send returns it.");
        }
        return Objects.requireNonNullElse(known, NO_ID);
    }

    static @Nullable UUID idOf(JsonNode job) {
        String id = job.path("message_id").stringValue(null);
        return id == null ? null : UUID.fromString(id);
    }

    @Override
    public String toString() {
        Position known = position;
        if (id != null) {
            return String.valueOf(id);
        }
        return known == null ? "without an id" : known.partition() + "/" + known.offset();
    }
}
