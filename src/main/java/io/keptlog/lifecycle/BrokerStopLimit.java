// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Shutdown;
import io.keptlog.process.ProcessLog;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextClosedEvent;

/**
 * Ends a stopping broker that has lost ZooKeeper. Most steps of a stop wait for it, also inside libraries, and their time-outs add up to minutes. A broker stores
 * nothing itself, so no acknowledged write depends on these steps.
 */
public final class BrokerStopLimit implements ApplicationListener<ContextClosedEvent> {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerStopLimit.class);

    /** With the wait for an answer, this covers the hand-over, the live readers and the requests in flight. */
    private static final Duration FIRST_CHECK = Duration.ofSeconds(9);

    private static final Duration ANSWER = Duration.ofSeconds(3);
    private static final Duration PAUSE = Duration.ofMillis(500);
    private static final int EXIT_CODE_SIGTERM = 143;

    private final BookKeeperStore store;

    public BrokerStopLimit(BookKeeperStore store) {
        this.store = store;
    }

    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        if (Shutdown.hasBegun()) {
            new PeriodicTask("stop-limit", PAUSE, this::check).start(FIRST_CHECK);
        }
    }

    private void check() {
        if (store.isZooKeeperSilentUntil(Deadline.in(ANSWER))) {
            LOG.warn("ZooKeeper does not answer, so this broker exits without finishing its stop. The bookies have all"
                    + " acknowledged writes, but an archive may lack the newest ones.");
            ProcessLog.halt(EXIT_CODE_SIGTERM);
        }
    }
}
