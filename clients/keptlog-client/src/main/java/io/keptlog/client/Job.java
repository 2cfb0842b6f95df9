// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Instant;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** An event that a group has not finished, at the time of the request. */
public final class Job {
    /** Why a job is not finished. */
    public enum State {
        /** A worker has it. */
        RUNNING,
        /** It has failed, and comes again when it is due. */
        RETRYING,
        /** It has never been due. */
        SCHEDULED,
        /** It waits behind an earlier job of its key that is dead or retrying, or it is a last job that waits for its batch. */
        HELD,
        /** It is a dead letter that nobody has retried or skipped. */
        DEAD,
        /** It is due, has not been tried, and only waits for a worker. */
        READY;

        String wireName() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final Event event;
    private final State state;
    private final @Nullable Instant due;
    private final @Nullable String reason;

    Job(JsonNode json, State state) {
        this.event = new Event(json);
        this.state = state;
        this.due = Event.time(json, "due");
        this.reason = json.path("reason").stringValue(null);
    }

    /** Its partition and offset are those in the group's topic, also for a dead letter that was moved. */
    public Event event() {
        return event;
    }

    public State state() {
        return state;
    }

    /** When a retrying or scheduled job comes. */
    public @Nullable Instant due() {
        return due;
    }

    /** Why its last delivery failed. */
    public @Nullable String reason() {
        return reason;
    }

    @Override
    public String toString() {
        return "Job[partition=" + event.partition() + " offset=" + event.offset() + " state=" + state.wireName() + "]";
    }
}
