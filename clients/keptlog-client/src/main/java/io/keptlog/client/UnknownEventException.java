// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Thrown by a handler for an event that newer code may understand, such as one of a type that it does not know. The
 * worker logs that and gives the event back for 10 s, as if the handler had not started. Once the event is
 * {@linkplain #isOverdue overdue}, its deliveries count, so it becomes a dead letter in the end.
 */
public class UnknownEventException extends RuntimeException {
    private static final long serialVersionUID = 1;

    static final Duration DELAY = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofHours(1);

    public UnknownEventException(String reason) {
        super(reason);
    }

    public UnknownEventException(String reason, @Nullable Throwable cause) {
        super(reason, cause);
    }

    /** Whether the event has been due for an hour, which no rolling deployment explains. */
    public static boolean isOverdue(Event event) {
        Instant deliverAt = event.deliverAt();
        Instant due = deliverAt != null && deliverAt.isAfter(event.time()) ? deliverAt : event.time();
        return Instant.now().isAfter(due.plus(PATIENCE));
    }
}
