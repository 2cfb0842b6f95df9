// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Thrown by a {@link BatchHandler} to name the event that has failed. The cause decides what becomes of it, as if an {@link EventHandler} had
 * thrown it. The worker calls the handler again with the events before it, because a rollback may have undone their work. Those behind it go
 * back, and their delivery does not count.
 */
public class BatchFailedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final transient @Nullable Event event;
    /** In the handler's list, if there is no event. */
    private final int index;

    public BatchFailedException(Event failed, Throwable cause) {
        super(failed + " has failed.", Objects.requireNonNull(cause, "cause"));
        this.event = Objects.requireNonNull(failed, "failed");
        this.index = -1;
    }

    /** @param index in the list that the handler has got */
    public BatchFailedException(int index, Throwable cause) {
        super("The event at index " + index + " has failed.", Objects.requireNonNull(cause, "cause"));
        this.event = null;
        this.index = index;
    }

    /** The position of the failed event in the list that the handler has got, or a negative number if it is not there. */
    public int indexIn(List<Event> events) {
        return event != null ? events.indexOf(event) : index < events.size() ? index : -1;
    }

    Throwable reason() {
        return Objects.requireNonNullElse(getCause(), this);
    }
}
