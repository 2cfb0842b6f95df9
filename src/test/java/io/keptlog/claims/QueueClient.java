// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.ReceiptHandle;
import java.util.List;

/** The calls of a queue on a {@link ClaimsNode}. */
record QueueClient(ClaimsNode node) {
    /** @param changes as for {@link TestOptions#group} */
    static GroupOptions options(boolean fifo, Object... changes) {
        GroupOptions options = TestOptions.with(
                GroupOptions.QUEUE_DEFAULT.withQueue(new QueueEntry(fifo ? "q.fifo" : "q", 1)),
                "order",
                fifo ? GroupOptions.Order.KEY : GroupOptions.Order.NONE);
        for (int i = 0; i < changes.length; i += 2) {
            options = TestOptions.with(options, (String) changes[i], changes[i + 1]);
        }
        return options;
    }

    Grant receive(int max, long leaseMillis) {
        return node.call(new ClaimCall.Receive(ClaimsNode.USER, max, Long.MAX_VALUE, leaseMillis));
    }

    static ReceiptHandle handle(Grant grant, long offset) {
        return new ReceiptHandle(0, 0, offset, (int) grant.token());
    }

    Outcome delete(Grant grant, long offset) {
        return node.call(new ClaimCall.Delete(List.of(handle(grant, offset))))
                .outcomes()
                .getFirst();
    }

    Outcome changeVisibility(Grant grant, long offset, long leaseMillis) {
        var entry = new ClaimCall.ChangeVisibility.Entry(handle(grant, offset), leaseMillis);
        return node.call(new ClaimCall.ChangeVisibility(ClaimsNode.USER, List.of(entry)))
                .outcomes()
                .getFirst();
    }

    QueueCounts counts() {
        return node.call(new ClaimCall.CountMessages());
    }
}
