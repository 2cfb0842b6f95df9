// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import java.util.function.BiFunction;

/** On one node, every partition is here. */
public final class LocalClaims implements ClaimRouter {
    private final OpenLogs logs;
    private final BiFunction<PartitionSpec, Integer, ClaimLog> records;
    private final ClaimCoordinator coordinator;

    /** @param records of a partition and a group's id */
    public LocalClaims(
            OpenLogs logs, BiFunction<PartitionSpec, Integer, ClaimLog> records, ClaimCoordinator coordinator) {
        this.logs = logs;
        this.records = records;
        this.coordinator = coordinator;
    }

    @Override
    public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        PartitionLog log = logs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        return coordinator.call(log, records.apply(partition, groupId), groupId, call, deadline);
    }
}
