// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A job that is about to be sent, as a {@link SendHook} sees it.
 *
 * @param id null if the send has an idempotency key, because a repeat gets the id of the first job
 * @param task the name of its task
 * @param arguments the task's record, which has already been written as JSON
 * @param headers those from {@link SendOptions} and from earlier hooks, which the hook can change
 */
public record OutgoingJob(
        @Nullable UUID id, String queue, String task, Object arguments, Map<String, String> headers) {}
