// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Worker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes back claims that have never reached their worker, once their partition answers again. The worker has got a
 * successful reply, so it will not ask again. A claim that this fails for ends with its lease. Thread-safe.
 */
final class LostClaims {
    private static final Logger LOG = LoggerFactory.getLogger(LostClaims.class);

    /** This is longer than a failover takes. */
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    private static final int PAUSE_MILLIS = 500;
    private static final int UNDER_WAY_MAX = 1_000;

    private final ClaimRouter router;
    private final Semaphore places = new Semaphore(UNDER_WAY_MAX);

    LostClaims(ClaimRouter router) {
        this.router = router;
    }

    /** Returns at once. Tokens that name no open claim of this user do no harm. */
    void withdrawLater(PartitionSpec partition, int groupId, int userId, List<Long> tokens) {
        if (!places.tryAcquire()) {
            LOG.debug("Jobs of a lost reply may wait for their lease: {}", partition.ref());
            return;
        }
        var call = new ClaimCall.Report(new Worker(userId, "", ""), List.of(), List.of(), tokens, null);
        Thread.ofVirtual().name("lost-claims").start(() -> {
            try {
                repeat(partition, groupId, call);
            } finally {
                places.release();
            }
        });
    }

    private void repeat(PartitionSpec partition, int groupId, ClaimCall.Report call) {
        var deadline = Deadline.in(PATIENCE);
        while (!deadline.passed()) {
            Deadline.inMillis(PAUSE_MILLIS).parkUntil(() -> false);
            try {
                var _ = router.call(partition, groupId, call, deadline);
                return;
            } catch (RuntimeException e) {
                LOG.debug("Jobs of a lost reply cannot be taken back yet: {}", partition.ref(), e);
            }
        }
    }
}
