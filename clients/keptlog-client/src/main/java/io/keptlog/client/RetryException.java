// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;

/** Thrown by a handler that knows when to try again. The delivery counts, and the delay, of at most 30 days, replaces the group's back-off. */
public class RetryException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** See {@link #delay()}. */
    private final Duration delay;

    public RetryException(String reason, Duration delay) {
        super(reason);
        this.delay = Require.notNegative(delay, "delay");
    }

    public Duration delay() {
        return delay;
    }
}
