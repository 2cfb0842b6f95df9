// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import java.util.List;

/**
 * Something that has happened to a job of a task, and that the task's figures count.
 *
 * @param millis how long the job has waited before it began, or how long it has run; otherwise {@link #NOT_MEASURED}
 * @param reason why the job has failed. It is empty for the other kinds, and if the worker gave no reason
 */
public record TaskEvent(String task, Kind kind, long offset, long millis, String reason) {
    public static final long NOT_MEASURED = -1;

    public enum Kind {
        /** A worker has got the job for the first time. */
        BEGAN,
        DONE,
        /** A delivery has ended in a retry, a dead letter or an expired lease. */
        FAILED,
        /** The job has become a dead letter. */
        DIED
    }

    /** Is told the events of one step of a group, after that step's record has been appended. */
    public interface Listener {
        Listener NONE = (topic, group, partitionId, events) -> {};

        void count(TopicEntry topic, GroupEntry group, int partitionId, List<TaskEvent> events);
    }
}
