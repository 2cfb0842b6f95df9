// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Throttle;
import io.keptlog.domain.Deadline;
import java.io.InterruptedIOException;
import java.util.concurrent.CountDownLatch;

/** Limits the average bytes per second of uploads or downloads, and aborts them when the server stops. For one thread. */
final class RateLimiter implements Throttle {
    private static final double NANOS_PER_SECOND = 1e9;

    private final long bytesPerSecond;
    private final CountDownLatch stopped;
    private Deadline free = Deadline.inNanos(0);

    /** @param bytesPerSecond 0 for no limit */
    RateLimiter(long bytesPerSecond, CountDownLatch stopped) {
        this.bytesPerSecond = bytesPerSecond;
        this.stopped = stopped;
    }

    @Override
    public void before(long bytes) throws InterruptedIOException {
        if (free.await(stopped)) {
            throw new InterruptedIOException("The server is stopping.");
        }
        free = Deadline.inNanos(
                bytesPerSecond == 0 ? 0 : (long) (NANOS_PER_SECOND * (double) bytes / (double) bytesPerSecond));
    }
}
