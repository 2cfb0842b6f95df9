// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The settings and services that the parts of one worker share.
 *
 * @param inBatches whether the handler takes several events in one call
 * @param maxMessages the events that one slot claims at once
 * @param runsHooks whether the worker can take the jobs that come only for their task's hook
 * @param drains whether the worker ends as soon as no job is due
 * @param afterFailures tells whether a last job runs although its batch has failed
 * @param shutdownTimeout also how long a handler keeps its lease after its time limit
 * @param loggedQueue the queue's name for the line about each try, or null if the worker logs none
 * @param givenUp counts the handlers that still hold their threads although their jobs are given up
 */
record WorkerContext(
        BatchHandler handler,
        boolean inBatches,
        int concurrency,
        int maxMessages,
        boolean prefetches,
        boolean runsHooks,
        boolean drains,
        Function<Event, TaskRules> rules,
        Predicate<Event> afterFailures,
        Duration shutdownTimeout,
        @Nullable String loggedQueue,
        GroupRequests requests,
        Notifier notifier,
        Alarm alarm,
        AtomicInteger givenUp,
        AtomicBoolean isStopping,
        AtomicBoolean isPaused) {

    /** Whether a slot takes a whole claim, and not a single job. */
    boolean takesWholeClaims() {
        return maxMessages > 1;
    }

    boolean mayStart() {
        return !isStopping.get() && !isPaused.get();
    }
}
