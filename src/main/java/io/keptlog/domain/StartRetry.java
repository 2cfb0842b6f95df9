// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a step of a broker's start while the cluster is unavailable, so that an election in ZooKeeper does not end the process. */
public final class StartRetry {
    private static final Logger LOG = LoggerFactory.getLogger(StartRetry.class);
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private StartRetry() {}

    /** @param alsoAfter errors besides QUORUM_UNAVAILABLE after which the step can be repeated */
    public static <T> T get(Supplier<T> step, ErrorCode... alsoAfter) {
        var deadline = Deadline.in(PATIENCE);
        while (true) {
            try {
                return step.get();
            } catch (KeptlogException e) {
                boolean passing = e.code() == ErrorCode.QUORUM_UNAVAILABLE
                        || List.of(alsoAfter).contains(e.code());
                if (!passing
                        || deadline.passed()
                        || Shutdown.hasBegun()
                        || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                LOG.warn("The start waits for the cluster. {}", e.reason());
                LockSupport.parkNanos(PAUSE.toNanos());
            }
        }
    }

    /** As {@link #get}. */
    public static void run(Runnable step, ErrorCode... alsoAfter) {
        boolean _ = get(
                () -> {
                    step.run();
                    return true;
                },
                alsoAfter);
    }
}
