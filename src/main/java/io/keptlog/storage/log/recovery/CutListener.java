// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;

/** Learns where a recovered log ends, before anything is appended to it. */
@FunctionalInterface
public interface CutListener {
    /**
     * Lowers the stored offsets that point beyond the end of the recovered log, such as consumer offsets, and syncs
     * them before it returns. Recovery calls this for every partition that becomes writable, because a power failure
     * can remove a log's last messages without a trace. It must be idempotent, because a recovery that was killed
     * starts again. It is not called for a damaged partition.
     *
     * @param endOffset exclusive
     */
    void onCut(PartitionSpec partition, long firstOffset, long endOffset);

    /** A listener for callers that store no offsets outside the log. */
    CutListener NONE = (partition, firstOffset, endOffset) -> {};
}
