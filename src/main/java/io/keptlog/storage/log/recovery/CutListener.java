// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;

/** Learns where a recovered log ends, before anything is appended to it. */
@FunctionalInterface
public interface CutListener {
    /**
     * Moves everything else that refers to offsets beyond the end of the log back to the end, on stable storage when this returns. Called
     * for every partition that becomes appendable, because a power failure can remove a tail without a trace. Must be repeatable, because a
     * recovery that was killed starts again. Not called for a damaged partition.
     *
     * @param endOffset exclusive
     */
    void onCut(PartitionSpec partition, long firstOffset, long endOffset);

    /** Nothing else refers to offsets. */
    CutListener NONE = (partition, firstOffset, endOffset) -> {};
}
