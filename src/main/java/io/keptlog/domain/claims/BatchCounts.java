// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * Counts the other jobs of a last job's batch, which have the offsets just before it.
 *
 * @param failed the jobs that are dead letters, or have ended without being done
 * @param open the jobs for which the last job waits
 */
public record BatchCounts(long fromOffset, int total, int failed, int open) {
    public int done() {
        return total - failed - open;
    }

    /** Returns the offset of the last job. */
    public long lastOffset() {
        return fromOffset + total;
    }
}
