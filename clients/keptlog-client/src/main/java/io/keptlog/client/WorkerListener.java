// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.util.List;

/** Learns what happens to a worker, on the worker's threads. By default, each method logs to {@code io.keptlog.client}. */
public interface WorkerListener {
    /** Events were gone before the group could handle them. */
    default void onGap(Gap gap) {
        ClientContext.LOG.log(Level.WARNING, "Events are missing: " + gap);
    }

    /**
     * The handler has thrown, it has stopped for a time limit or a lost claim, a shutdown has ended the event's last try, or the event is a last
     * job whose batch has failed. The event comes again or becomes a dead letter. If a whole batch has failed, this is its first event.
     */
    default void onFailure(Event event, Throwable failure) {
        ClientContext.LOG.log(
                Level.WARNING,
                "The handler failed: " + event + " delivery=" + event.deliveryCount(),
                LogText.escaped(failure));
    }

    /** The handler was interrupted because its job is cancelled. The job ends as skipped, which is no failure. */
    default void onCancelled(Event event) {
        ClientContext.LOG.log(Level.INFO, "A job was cancelled: " + event);
    }

    /**
     * A job is done, but its result was not kept, for example because it is too large or the server's disk is full. This is
     * called at most once a minute.
     */
    default void onResultNotKept(String why) {
        ClientContext.LOG.log(Level.WARNING, "Jobs are done, but their results were not kept: " + why);
    }

    /** The server has not confirmed the outcomes of these events, for example because another worker has them now. They may come again. */
    default void onUnconfirmed(List<Event> events, KeptlogException why) {
        ClientContext.LOG.log(
                Level.WARNING,
                "Events may be delivered again: first=" + events.get(0) + " events=" + events.size() + ": "
                        + why.getMessage());
    }

    /** The worker has found nothing to claim, and says so about once a second. Events may still wait for a retry, or be running. Logs nothing. */
    default void onIdle() {}

    /** Claims or extensions of leases have begun to fail. The worker keeps trying. Its handlers go on, but others may get their events. */
    default void onOutage(KeptlogException why) {
        ClientContext.LOG.log(
                Level.WARNING, "Cannot claim events or extend their leases, and retrying: " + why.getMessage());
    }

    /** An outage has another cause now, or has lasted for another minute. */
    default void onOutageContinues(KeptlogException why) {
        ClientContext.LOG.log(Level.WARNING, "The worker is still retrying: " + why.getMessage());
    }

    /** Claims or extensions work again after an outage. */
    default void onRecovery() {
        ClientContext.LOG.log(Level.INFO, "Claiming events again.");
    }

    /**
     * The server refuses this worker for good, so it stops. Once a worker has run, refused credentials and missing permissions are an outage
     * for a minute first.
     */
    default void onFatal(KeptlogException why) {
        ClientContext.LOG.log(Level.ERROR, "The worker stops: " + why.getMessage());
    }
}
