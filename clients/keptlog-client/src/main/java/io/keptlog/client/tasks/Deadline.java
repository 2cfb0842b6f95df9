// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The end of a wait for a job, which may take several steps. */
record Deadline(Duration timeout, long beganNanos) {
    /** Longer times are as good as for ever, and would overflow as nanoseconds. */
    private static final Duration LONGEST = Duration.ofDays(36_500);

    static Deadline after(Duration timeout) {
        if (timeout.isNegative()) {
            throw new IllegalArgumentException("The timeout must not be negative.");
        }
        return new Deadline(timeout.compareTo(LONGEST) > 0 ? LONGEST : timeout, System.nanoTime());
    }

    /** It is zero once the time is over. */
    Duration left() {
        Duration left = timeout.minusNanos(System.nanoTime() - beganNanos);
        return left.isNegative() ? Duration.ZERO : left;
    }

    boolean isOver() {
        return left().isZero();
    }

    JobTimeoutException missed(Object job, String how, @Nullable Throwable cause) {
        return new JobTimeoutException("After " + timeout.toMillis() + " ms, the job " + job + " " + how + ".", cause);
    }
}
