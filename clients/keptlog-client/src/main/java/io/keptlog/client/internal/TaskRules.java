// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.time.Duration;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The rules that a worker applies to the tries of one task, because the server knows only those of the queue.
 *
 * @param isKnown false if the worker has no code for the task, and so must leave all decisions about the job to others
 * @param maxDeliveries how many tries the handler gets, or 0 if only the queue limits them
 * @param hasOnDead whether the worker calls the handler once more when the job has failed for good. The job then has a reason
 * @param backoff the pause after the first failure, which then doubles. If it is null, the queue's back-off applies
 * @param backoffMax the limit of that doubling
 * @param minDelay the least pause before a retry with the queue's back-off
 * @param retries tells whether a failure is worth another try
 */
public record TaskRules(
        boolean isKnown,
        Duration timeLimit,
        int maxDeliveries,
        boolean hasOnDead,
        @Nullable Duration backoff,
        Duration backoffMax,
        @Nullable Duration minDelay,
        Predicate<Throwable> retries) {
    /** The header with the limits that a sender has given one job. */
    public static final String LIMITS_HEADER = "keptlog-limits";

    /** Returns rules that leave everything but the time limit to the queue. */
    public static TaskRules ofQueue(Duration timeLimit) {
        return new TaskRules(false, timeLimit, 0, false, null, Duration.ZERO, null, failure -> true);
    }
}
