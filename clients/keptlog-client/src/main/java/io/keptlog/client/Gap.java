// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.List;
import tools.jackson.databind.JsonNode;

/**
 * Events that a reader or a group expected and that no longer exist.
 *
 * @param partition where they were
 * @param fromOffset the first missing offset
 * @param toOffset the offset after the last missing one; 0 if nobody knows how many there were
 * @param reason {@code retention}, {@code deletion}, {@code recovery}, {@code damage}, {@code purge} or {@code partition_deleted}; a newer
 *     server may have others
 */
public record Gap(int partition, long fromOffset, long toOffset, String reason) {
    static List<Gap> allOf(JsonNode reply) {
        return reply.path("gaps")
                .valueStream()
                .map(gap -> new Gap(
                        gap.path("partition_id")
                                .asInt(reply.path("partition_id").asInt(0)),
                        gap.path("from_offset").asLong(),
                        gap.path("to_offset").asLong(),
                        gap.path("reason").asString()))
                .toList();
    }
}
