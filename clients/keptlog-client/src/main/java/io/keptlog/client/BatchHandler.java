// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.List;

/** The work for several events at once. It may see an event again, so it should be safe to repeat. */
@FunctionalInterface
public interface BatchHandler {
    /**
     * Returning acknowledges all these events, and nothing else does. The thread is interrupted as that of an {@link EventHandler} is,
     * but not for a job that {@linkplain RunningJob#isCancelled is cancelled}.
     *
     * @param events at least one, all of one partition, and those of each key in their order
     * @throws BatchFailedException names the event that has failed
     * @throws RetryException applies to all events
     * @throws ReturnException applies to all events
     * @throws Exception makes the worker call the handler again with one event at a time, to find the one that fails
     */
    void handle(List<Event> events) throws Exception;
}
