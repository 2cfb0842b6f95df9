// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;

/** Thrown by a handler that knows when to try again. The delivery counts, and the delay is at most 30 days. */
public class RetryException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** See {@link #delay()}. */
    private final Duration delay;
    /** See {@link #notBefore}. */
    private final boolean keepsBackoff;

    /** The delay replaces the group's back-off. */
    public RetryException(String reason, Duration delay) {
        this(reason, delay, false);
    }

    private RetryException(String reason, Duration delay, boolean keepsBackoff) {
        super(reason);
        this.delay = Require.notNegative(delay, "delay");
        this.keepsBackoff = keepsBackoff;
    }

    /** The event waits for the delay or for the group's back-off, whichever is longer. This suits a {@code Retry-After} header. */
    public static RetryException notBefore(String reason, Duration delay) {
        return new RetryException(reason, delay, true);
    }

    public Duration delay() {
        return delay;
    }

    boolean keepsBackoff() {
        return keepsBackoff;
    }
}
