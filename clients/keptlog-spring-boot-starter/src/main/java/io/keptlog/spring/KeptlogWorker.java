// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.tasks.Drain;
import org.springframework.context.Lifecycle;

/**
 * Runs this instance's {@link KeptlogTask} and {@link KeptlogSchedule} methods. It starts and stops with the application, unless
 * {@code keptlog.client.worker.auto-startup} is false. Thread-safe.
 */
public interface KeptlogWorker extends Lifecycle {
    /**
     * Runs the due jobs one by one in the calling thread, until none is due. This is for tests. It sets no schedules, and throws no failure of a
     * handler, which the job's status has instead.
     *
     * @param also further jobs that are to run at once, instead of at their time
     * @throws IllegalStateException if the worker is running, because it would take some of the jobs
     */
    void drain(Drain... also);
}
