// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Names a job by its id, its position or both. The first answer adds the position, which is cheaper to look up. */
final class JobAddress {
    /** Stands for the id of a job whose message retention has deleted. Nothing finds a job by it. */
    static final UUID NO_ID = new UUID(0, 0);

    final @Nullable UUID id;
    volatile @Nullable Position position;

    record Position(int partition, long offset) {
        static Position of(JsonNode job) {
            return new Position(job.path("partition_id").asInt(), job.path("offset").asLong());
        }
    }

    JobAddress(@Nullable UUID id, @Nullable Position position) {
        this.id = id;
        this.position = position;
    }

    static JobAddress of(JsonNode job) {
        return new JobAddress(idOf(job), Position.of(job));
    }

    static @Nullable UUID idOf(JsonNode job) {
        String id = job.path("message_id").stringValue(null);
        return id == null ? null : UUID.fromString(id);
    }

    @Override
    public String toString() {
        Position known = position;
        return id != null || known == null ? String.valueOf(id) : known.partition() + "/" + known.offset();
    }
}
