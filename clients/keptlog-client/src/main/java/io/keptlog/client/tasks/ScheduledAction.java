// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;

/** Recurring work without arguments. It fails and stops as a {@link TaskHandler} does. */
@FunctionalInterface
public interface ScheduledAction {
    void run(RunningJob job) throws Exception;
}
