// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.storage.sync.StallBreaker;
import java.util.concurrent.Semaphore;

/**
 * Limits how many logs are inside a write. Such a request cannot give up at its deadline, so a stalled disk would
 * otherwise keep one for each partition. Thread-safe.
 */
final class WritePermits {
    private final Semaphore permits =
            new Semaphore(Math.max(24, 2 * Runtime.getRuntime().availableProcessors()));
    private final StallBreaker breaker = new StallBreaker();

    boolean tryAcquire(Deadline deadline) {
        return permits.tryAcquire() || breaker.acquire(deadline, until -> until.tryAcquire(permits));
    }

    void release() {
        permits.release();
        breaker.reset();
    }
}
