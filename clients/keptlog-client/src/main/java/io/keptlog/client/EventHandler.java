// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

/** The work for one event. It may see an event again, for example after a crash, so it should be safe to repeat. */
@FunctionalInterface
public interface EventHandler {
    /**
     * Returning acknowledges the event. The thread is interrupted when the worker has lost its claim, when the handler's time is up, when the job is
     * cancelled, and when a shutdown cannot wait any longer. After that, returning acknowledges the event only if the handler still has its claim and
     * cannot have noticed, because it has neither taken the interrupt nor looked at it. To store a result or report progress, use {@link Event#job}.
     *
     * @throws RejectException makes the event a dead letter now
     * @throws RetryException retries it after a pause of your choice
     * @throws ReturnException gives it back without counting the delivery
     * @throws Exception retries it after the group's back-off, until the group's {@code max_deliveries} make it a dead letter
     */
    void handle(Event event) throws Exception;
}
