// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.domain.Deadline;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;

/** The stage that an {@link Archiver}'s shutdown has reached. It never goes back, and each stage includes those before it. Thread-safe. */
final class ShutdownState {
    enum Stage {
        /**
         * Writers no longer wait, and the housekeeping ends. This stage is also reached without a shutdown, when the
         * archive turns out to belong to another server.
         */
        WAITS_ENDED,
        /** One more commit is made. */
        LAST_COMMIT,
        /** Uploads end too. */
        CLOSED
    }

    private final Map<Stage, CountDownLatch> latches = new EnumMap<>(Stage.class);

    ShutdownState() {
        for (Stage stage : Stage.values()) {
            latches.put(stage, new CountDownLatch(1));
        }
    }

    void advanceTo(Stage stage) {
        EnumSet.range(Stage.WAITS_ENDED, stage).forEach(each -> latch(each).countDown());
    }

    boolean reached(Stage stage) {
        return latch(stage).getCount() == 0;
    }

    /** @return whether the stage was reached in time */
    boolean await(Stage stage, Deadline deadline) {
        return deadline.await(latch(stage));
    }

    /** Returns a rate limiter that aborts its transfers once the shutdown reaches the stage {@code until}. */
    RateLimiter rateLimiter(long bytesPerSecond, Stage until) {
        return new RateLimiter(bytesPerSecond, latch(until));
    }

    private CountDownLatch latch(Stage stage) {
        return Objects.requireNonNull(latches.get(stage));
    }
}
