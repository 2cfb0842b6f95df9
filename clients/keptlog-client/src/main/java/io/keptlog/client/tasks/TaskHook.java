// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** Surrounds each handler on its thread, for example to set a tenant or to begin a span. It does not surround {@code onDead}. */
@FunctionalInterface
public interface TaskHook {
    /**
     * What this method returns or throws counts as the handler's.
     *
     * @param task null for a {@link ScheduledAction}
     * @param proceed calls the next hook or the handler, and returns the result
     */
    @Nullable
    Object around(RunningJob job, @Nullable Object task, Callable<@Nullable Object> proceed) throws Exception;
}
