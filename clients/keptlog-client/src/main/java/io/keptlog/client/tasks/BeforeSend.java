// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Sees each job in its sender's thread before it is stored, and can change its headers. It does not see the jobs of
 * schedules. If it throws, the send throws that exception and stores none of its jobs.
 */
@FunctionalInterface
public interface BeforeSend {
    /**
     * A job that is about to be sent.
     *
     * @param id null if the send has an idempotency key, because a repeat gets the id of the first job
     * @param task the name of its task
     * @param arguments the task's record, which has already been written as JSON
     * @param headers those from {@link SendOptions} and from earlier hooks, which the hook can change
     */
    record Job(@Nullable UUID id, String queue, String task, Object arguments, Map<String, String> headers) {}

    void beforeSend(Job job);
}
