// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SharedBytesTest {
    private final SharedBytes memory = new SharedBytes(1_000);

    /** Returns how many times 100 bytes were taken. */
    private static int fill(SharedBytes.Share share) {
        int taken = 0;
        while (taken < 100 && share.tryTake(100)) {
            taken++;
        }
        return taken;
    }

    @Test
    void slowPartitionsLeaveRoomForTheOthers() {
        SharedBytes.Share slow = memory.share();
        assertThat(fill(slow)).as("half of what is not reserved").isEqualTo(3);
        for (int i = 0; i < 3; i++) {
            fill(memory.share());
        }
        assertThat(memory.bytes()).isLessThanOrEqualTo(900);
        assertThat(memory.share().tryTake(100)).isTrue();

        slow.giveBack(300);
        assertThat(fill(slow)).as("what was given back is free again").isPositive();
    }

    @Test
    void theLimitHoldsForAllTogetherButTheFirstCanTakeAnySize() {
        SharedBytes.Share large = memory.share();
        assertThat(large.tryTake(5_000)).isTrue();
        assertThat(memory.share().tryTake(1)).isFalse();
        large.giveBack(5_000);
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void whoeverWaitsForRoomGetsItAsSoonAsItIsThere() {
        SharedBytes.Share first = memory.share();
        first.tryTake(1_000);
        assertThat(memory.share().take(1, Deadline.inMillis(1))).isFalse();
        var waiting = CompletableFuture.supplyAsync(() -> memory.share().take(1_000, Deadline.inMillis(60_000)));
        first.giveBack(1_000);
        assertThat(waiting.join()).isTrue();
    }
}
