// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * A job is {@link #SCHEDULED} until its time, and then {@link #READY} or {@link #HELD}. After {@link #RUNNING}, it is
 * {@link #DONE}, {@link #RETRYING} or {@link #DEAD}.
 */
public enum JobState {
    /** Its time has not come yet. */
    SCHEDULED,
    /** It only waits for a worker. */
    READY,
    /** It waits behind a failed job of its key or name, or for the other jobs of its batch. */
    HELD,
    /** A worker has it. */
    RUNNING,
    /** It has failed or was put off, and comes again when it is due. */
    RETRYING,
    /** It is a dead letter, which runs again only if somebody retries it. */
    DEAD,
    /** Its handler has returned. */
    DONE,
    /** It was cancelled, has expired, or has given way to another job of its name. */
    SKIPPED,
    /** It was purged, or was deleted in its dead letter queue. */
    DISCARDED,
    /** It was moved to another queue. */
    HANDED_OVER,
    /** Its message was deleted or damaged before it had ended. */
    LOST,
    /** It has ended so long ago that the queue has forgotten how. */
    FINISHED;

    private static final Map<String, JobState> BY_WIRE_NAME =
            Stream.of(values()).collect(Collectors.toMap(JobState::wireName, Function.identity()));

    /** Whether a job in this state will not run again by itself. */
    public boolean hasEnded() {
        return compareTo(DEAD) >= 0;
    }

    String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }

    static JobState of(JsonNode job) {
        return BY_WIRE_NAME.getOrDefault(job.path("state").asString(""), FINISHED);
    }
}
