// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.sync;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import org.junit.jupiter.api.Test;

class StallBreakerTest {
    private final StallBreaker breaker = new StallBreaker();

    private boolean letsWait() {
        return breaker.acquire(Deadline.inMillis(60_000), until -> !until.passed());
    }

    @Test
    void afterALongWaitInVainNobodyWaitsUntilAWriteEnds() {
        breaker.acquire(Deadline.inMillis(100), until -> false);
        assertThat(letsWait()).isTrue();
        breaker.acquire(Deadline.inMillis(60_000), until -> false);
        assertThat(letsWait()).isFalse();
        breaker.reset();
        assertThat(letsWait()).isTrue();
    }
}
