// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Surrounds each send in the sender's thread, so that a library can trace and measure it. */
public interface SendObserver {
    /**
     * A call that sends jobs to one queue.
     *
     * @param task the name of their task, or null if they have different ones
     * @param headers is empty at first. Each job gets the headers that the observer adds, unless it has its own of that name
     */
    record Send(String stream, String queue, @Nullable String task, int jobs, Map<String, String> headers) {}

    /** Must call {@code proceed} once, and return its value. */
    <T> T around(Send send, Supplier<T> proceed);
}
