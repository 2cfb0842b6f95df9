// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What this broker owns, or takes when nobody has it. All throw NOT_PRIMARY when another broker has the partition. */
public interface LocalPartitions {
    PartitionLog log(PartitionRef ref, long incarnation);

    /** For answers that another owner could contradict: the lease must hold. */
    PartitionLog readableLog(PartitionRef ref, long incarnation);

    /** An answer that another owner could contradict: the lease must hold still when it is given. */
    <T> T current(T answer);

    /** What a refusal is when the lease may have run out meanwhile. */
    KeptlogException current(KeptlogException refusal);

    OffsetLedger offsets(PartitionRef ref, long incarnation);

    <R> R claims(PartitionRef ref, long incarnation, int groupId, ClaimCall<R> call, Deadline deadline);

    /** Ends where a read would need a bookie. Never waits; null unless the partition is open here. */
    @Nullable
    Slice readFromMemory(PartitionRef ref, long incarnation, long fromOffset, int maxMessages, long maxBytes);

    /** Refreshes the catalog and the keys, and throws unless this broker then has at least the caller's versions of them. */
    void catalogChanged(List<Long> versions, Deadline deadline);

    /** Refreshes the catalog if it is older than the caller's revision. Returns this broker's revision. */
    long catchUp(long revision);

    PartitionLog.Appended append(PartitionRef ref, long incarnation, MessageBatch batch, Deadline deadline);

    List<LedgerReplication> ledgers(PartitionRef ref, long incarnation);
}
