// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.PartitionSpec;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Jobs of one group in one partition that have ended together, such as those of one acknowledgement.
 *
 * @param timeMillis Unix time
 * @param worker who has acknowledged the jobs; null if no worker has ended them
 */
public record Ending(
        long timeMillis,
        JobEnd end,
        List<Run> runs,
        @Nullable Worker worker) {

    /**
     * Consecutive jobs that were all delivered equally often.
     *
     * @param toOffset exclusive
     */
    public record Run(long fromOffset, long toOffset, int deliveries) {}

    /** Is told of every ending after its record was appended. It runs under the group's lock, so it must not wait. */
    public interface Listener {
        Listener NONE = (partition, groupId, ending) -> {};

        void ended(PartitionSpec partition, int groupId, Ending ending);
    }
}
