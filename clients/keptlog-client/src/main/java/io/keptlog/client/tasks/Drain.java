// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

/** The jobs that {@link TaskWorker.Builder#drain} runs although they are not due. */
public enum Drain {
    /**
     * The jobs that wait for a delay when the due ones are done. The delayed jobs that these send in turn wait for the next
     * drain, so a task that always sends its successor does not run for ever.
     */
    DELAYED,
    /** The jobs that wait for a retry, until each is done or a dead letter. A job that keeps putting itself off stays. */
    RETRIES
}
