// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.OwnedLog;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.peer.LocalPartitions;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Serves the requests of other brokers from the partitions that this broker owns. Thread-safe. */
public final class ServedPartitions implements LocalPartitions {
    /** After this time, the caller had better look for the owner again. */
    private static final Duration PATIENCE = Duration.ofSeconds(1);

    private final ClusterCatalog catalog;
    private final ClusterCatalogLease lease;
    private final PartitionOwnership ownership;
    private final ClusterClaims claims;

    public ServedPartitions(
            ClusterCatalog catalog, ClusterCatalogLease lease, PartitionOwnership ownership, ClusterClaims claims) {
        this.claims = claims;
        this.catalog = catalog;
        this.lease = lease;
        this.ownership = ownership;
    }

    /**
     * Looks the partition up, and refreshes the catalog if it is missing, because a caller that does not tell its
     * revision may know of a partition that this broker has not heard of yet.
     */
    private PartitionSpec spec(PartitionRef ref, long incarnation) {
        orNotPrimary(() -> lease.require(PATIENCE));
        PartitionSpec spec = catalog.state().findPartition(ref);
        if (spec == null || spec.incarnation() != incarnation) {
            refresh();
            spec = catalog.state().findPartition(ref);
        }
        if (spec == null || spec.incarnation() != incarnation) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + ref + " does not exist.", "partition_id");
        }
        return spec;
    }

    private void refresh() {
        orNotPrimary(() -> lease.refresh(Deadline.in(PATIENCE)));
    }

    /** A broker without ZooKeeper is about to lose its partitions, so the caller should try again. */
    private static void orNotPrimary(Runnable check) {
        try {
            check.run();
        } catch (KeptlogException e) {
            throw ClusterErrors.notPrimary(e.reason());
        }
    }

    @Override
    public void catalogChanged(List<Long> versions, Deadline deadline) {
        lease.confirm(versions, deadline);
    }

    @Override
    public long catchUp(long revision) {
        if (catalog.revision() < revision) {
            refresh();
        }
        return catalog.revision();
    }

    @Override
    public PartitionLog.Appended append(PartitionRef ref, long incarnation, MessageBatch batch, Deadline deadline) {
        return ownership.append(ownership.acquire(spec(ref, incarnation)), batch, deadline);
    }

    @Override
    public PartitionLog log(PartitionRef ref, long incarnation) {
        return ownership.acquire(spec(ref, incarnation)).log();
    }

    @Override
    public OwnedLog readableLog(PartitionRef ref, long incarnation) {
        return ownership.acquireForRead(spec(ref, incarnation)).log();
    }

    @Override
    public OffsetLedger offsets(PartitionRef ref, long incarnation) {
        return ownership.acquireForRead(spec(ref, incarnation)).offsets();
    }

    @Override
    public <R> R claims(PartitionRef ref, long incarnation, int groupId, ClaimCall<R> call, Deadline deadline) {
        return claims.callHere(spec(ref, incarnation), groupId, call, deadline);
    }

    @Override
    public @Nullable Slice readFromMemory(
            PartitionRef ref, long incarnation, long fromOffset, int maxMessages, long maxBytes) {
        PartitionSpec spec = catalog.state().findPartition(ref);
        OwnedPartition owned = spec == null || spec.incarnation() != incarnation ? null : ownership.find(spec);
        return owned == null ? null : owned.log().readFromMemory(fromOffset, maxMessages, maxBytes);
    }

    @Override
    public List<LedgerReplication> ledgers(PartitionRef ref, long incarnation) {
        return ownership.ledgers(ownership.acquireForRead(spec(ref, incarnation)));
    }

    @Override
    public <T> T current(T answer) {
        return ownership.current(answer);
    }

    @Override
    public KeptlogException current(KeptlogException refusal) {
        return ownership.current(refusal);
    }
}
