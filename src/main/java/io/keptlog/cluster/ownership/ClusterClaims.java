// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.peer.PeerClient;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.Settled;
import org.jspecify.annotations.Nullable;

/**
 * Routes the calls of groups to the broker that owns their partition. That broker stores the claims in the ledger of
 * the partition's consumer offsets. Thread-safe.
 */
public final class ClusterClaims implements ClaimRouter {
    private final PartitionOwnership ownership;
    private final PartitionRouter router;
    private final PeerClient peers;
    private volatile @Nullable ClaimCoordinator coordinator;

    public ClusterClaims(PartitionOwnership ownership, PartitionRouter router, PeerClient peers) {
        this.ownership = ownership;
        this.router = router;
        this.peers = peers;
    }

    /**
     * Sets the coordinator that serves the calls on this broker. It is set late, because it needs the cluster's catalog
     * and so is built after the store. Until then, callers are told to try again.
     */
    public ClaimRouter servedBy(ClaimCoordinator here) {
        coordinator = here;
        return this;
    }

    @Override
    public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        try {
            return router.callOwner(
                    partition,
                    deadline,
                    owned -> callHere(partition, groupId, call, deadline),
                    address -> peers.claims(address, partition, groupId, call, deadline));
        } catch (KeptlogException e) {
            throw e.code() == ErrorCode.PRODUCE_TIMEOUT
                    ? KeptlogException.causedBy(e, ErrorCode.OFFSET_WRITE_TIMEOUT, e.reason())
                    : e;
        }
    }

    <R> R callHere(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        ClaimCoordinator here = coordinator;
        if (here == null) {
            throw ClusterErrors.notPrimary("This broker is still starting.");
        }
        OwnedPartition owned = ownership.acquireForRead(partition);
        OffsetLedger offsets = owned.offsets();
        // Opening the offsets can take seconds, in which the caller may have lost access.
        CallerCheck.current().beforeOwnerCall(deadline);
        // The coordinator also works for the whole group on this thread, such as counting leases or moving results. If
        // this caller were refused there, the coordinator would remember a failure, and hold up the other workers.
        R reply = CallerCheck.without(() -> here.call(owned.log(), offsets.claims(groupId), groupId, call, deadline));
        // A reply that the ack quorum has confirmed is valid whoever owns the partition by now. Any other reply is
        // valid only if this broker still has its lease.
        boolean confirmed = reply instanceof Settled || Grant.in(reply) != null;
        return confirmed ? reply : ownership.current(reply);
    }
}
