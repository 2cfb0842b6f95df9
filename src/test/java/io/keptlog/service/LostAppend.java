// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import static org.mockito.ArgumentMatchers.any;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.SyncTarget;
import org.mockito.Mockito;

/** Acts like a failover, in which the old owner has taken a batch that no bookie has, and the new owner takes the next. */
public final class LostAppend {
    private LostAppend() {}

    /** Returns a service whose first append seems to succeed, but stores nothing and is never confirmed. */
    public static ProduceService first(ProduceService produce) {
        SyncTarget unconfirmed = Mockito.mock(SyncTarget.class, call -> {
            throw new KeptlogException(ErrorCode.PRODUCE_TIMEOUT, "The bookies have not confirmed the write.");
        });
        var lost = new Appended(0, 1, 0, false, unconfirmed);
        ProduceService losing = Mockito.spy(produce);
        Mockito.doAnswer(call ->
                        new ProduceService.Pending(call.getArgument(0), lost, 1, 1, 0, ProduceService.Content.SAME))
                .doCallRealMethod()
                .when(losing)
                .append(any(), any());
        return losing;
    }
}
