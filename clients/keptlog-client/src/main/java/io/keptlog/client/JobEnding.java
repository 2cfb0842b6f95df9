// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Locale;

/** How a job has ended. {@link Job.State} has the states of unfinished jobs. */
public enum JobEnding {
    /** A worker has acknowledged the job. */
    DONE,
    /** The job was cancelled, or an operator or the group's option {@code on_dead_letter} has finished it without a successful run. */
    SKIPPED,
    /** The job was purged, or was deleted in its dead letter queue. */
    DISCARDED,
    /** The job was moved to another queue, or was left to that queue. */
    HANDED_OVER,
    /** The job's message was deleted or damaged before the group had finished the job. */
    LOST,
    /** The group is finished with the job, but has no record of the cause. */
    FINISHED;

    String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }
}
