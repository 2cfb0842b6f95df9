// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.SyncTarget;

/**
 * The durability wait for writes to ledgers. Bookies sync their journals before they respond, so one wait serves both levels of durability, and there is no
 * sync to start. The evidence says PERSISTED only if all bookies are verified to sync.
 */
public interface LedgerSyncTarget extends SyncTarget {
    @Override
    default Evidence awaitPersisted(long end, Deadline deadline) {
        Evidence reached = awaitReplicated(end, deadline);
        if (reached.durability() != Durability.PERSISTED) {
            throw new KeptlogException(
                    ErrorCode.SYNC_FAILED,
                    "Stored, but a power failure may destroy it: the server could not confirm that all of its bookies"
                            + " sync their journals.");
        }
        return reached;
    }

    @Override
    default void kick() {}
}
