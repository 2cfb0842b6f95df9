// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where a store keeps the full {@link KeyBlock}s of one partition, which its snapshots name by their ids. The store deletes a block when its newest
 * snapshot no longer names it.
 *
 * @param <X> what a failure throws
 */
public interface KeyBlockStore<X extends Exception> {
    /**
     * The block is durable when this returns.
     *
     * @param firstOffset of the block's first batch; no other block of the log has it
     * @return the block's id, which is not negative
     */
    long save(long firstOffset, byte[] block) throws X;

    /** Returns null if there is no such block. */
    byte @Nullable [] load(long id) throws X;

    /** Announces the blocks that are about to be loaded, for a store that can fetch several at once. */
    default void prefetch(List<Long> ids) {}
}
