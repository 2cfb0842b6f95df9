// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Jobs of one partition, by offset.
 *
 * @param nextOffset where the search goes on; null at the end of the partition
 */
public record JobPage(List<Listed> jobs, @Nullable Long nextOffset) {
    /**
     * @param dueMillis Unix time; null unless it is scheduled or retrying
     * @param userId who has claimed it; null unless it is running
     * @param moved whether it is a dead letter that went to the dead letter topic
     * @param copy null unless it was ever moved
     * @param running null unless it is running
     * @param heldBy the offset of the job that a held job waits for; null in other states, and for a last job unless a dead
     *     letter holds its batch
     */
    public record Listed(
            long offset,
            JobState state,
            int deliveries,
            int payloadBytes,
            @Nullable Long dueMillis,
            @Nullable String reason,
            @Nullable Integer userId,
            boolean moved,
            @Nullable DeadLetterCopy copy,
            @Nullable Running running,
            @Nullable Long heldBy) {}

    /**
     * A running job has these details in addition to its state.
     *
     * @param startedMillis the Unix time at which the job was handed out; null if that was before a restart or a failover
     * @param progress the JSON that its worker has last reported; null if there is none
     */
    public record Running(@Nullable Long startedMillis, byte @Nullable [] progress, boolean cancelled) {}
}
