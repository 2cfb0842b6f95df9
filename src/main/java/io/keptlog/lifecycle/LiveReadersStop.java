// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Limits;
import io.keptlog.service.WaitingClients;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells event streams and long polls to end, and waits a short time for them. */
public record LiveReadersStop(WaitingClients readers) implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(LiveReadersStop.class);
    private static final long CHECK_EVERY_NANOS = 5_000_000;

    @Override
    public void run() {
        var deadline = Deadline.inMillis(Limits.LIVE_STOP_MAX_MILLIS);
        readers.stop();
        while (readers.count() > 0 && !deadline.passed()) {
            LockSupport.parkNanos(this, CHECK_EVERY_NANOS);
        }
        if (readers.count() > 0) {
            LOG.info("Some live readers did not end in time: readers={}", readers.count());
        }
    }
}
