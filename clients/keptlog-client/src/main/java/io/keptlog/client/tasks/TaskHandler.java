// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import org.jspecify.annotations.Nullable;

/** The work of a task. It may see a job again, for example after a crash, so it should be safe to repeat. */
@FunctionalInterface
public interface TaskHandler<T, R extends @Nullable Object> {
    /**
     * Returning finishes the job, and stores the value as its result unless it is null. The thread is interrupted as that of
     * an {@link io.keptlog.client.EventHandler} is.
     *
     * @throws io.keptlog.client.RejectException makes the job a dead letter now
     * @throws io.keptlog.client.RetryException retries it after a pause of your choice
     * @throws io.keptlog.client.ReturnException puts it off without counting the try
     * @throws Exception retries it after the back-off, until its last try makes it a dead letter
     */
    R handle(T task, RunningJob job) throws Exception;
}
