// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.SyncTarget;
import java.util.List;
import java.util.OptionalLong;

/** A group's claims in the ledger of its partition's consumer offsets. */
record LedgerClaimLog(OffsetLedger ledger, ConsumerKey group) implements ClaimLog {
    @Override
    public Position position() {
        return ledger.position(group);
    }

    @Override
    public Replay replay() {
        return ledger.replay(group);
    }

    @Override
    public OptionalLong append(Position after, List<ClaimRecord> records, Deadline deadline) {
        return ledger.append(group, after, records, deadline);
    }

    @Override
    public SyncTarget syncTarget() {
        return ledger;
    }
}
