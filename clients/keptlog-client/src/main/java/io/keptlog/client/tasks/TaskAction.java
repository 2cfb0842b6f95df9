// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import org.jspecify.annotations.Nullable;

/** A {@link TaskHandler} without a result, or the hook {@link TaskOptions#onDead}. */
@FunctionalInterface
public interface TaskAction<T extends @Nullable Object> {
    void run(T task, RunningJob job) throws Exception;
}
