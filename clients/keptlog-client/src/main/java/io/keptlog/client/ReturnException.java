// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Thrown by a handler that cannot handle any event right now, for example because its database is away. The event is given back, and the delivery
 * does not count. The job has still begun, so it no longer expires.
 */
public class ReturnException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Null for no pause at all. */
    private final @Nullable Duration delay;

    /** The event can come again at once, so wait before you throw this, or pause the worker. */
    public ReturnException(String reason) {
        super(reason);
        this.delay = null;
    }

    /** The event comes again after the group's back-off, and not before the delay, which is at most 30 days. Other keys go on meanwhile. */
    public ReturnException(String reason, Duration delay) {
        super(reason);
        this.delay = Require.notNegative(delay, "delay");
    }

    @Nullable
    Duration leastDelay() {
        return delay;
    }
}
