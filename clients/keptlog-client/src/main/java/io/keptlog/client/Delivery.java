// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.LogText;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes the events of one claim to the handler, and collects their outcomes. Only a call that returns finishes events. It stops at the first event that
 * fails, because later ones may have the same key. For one thread.
 */
final class Delivery {
    private final Lease lease;
    private final List<Event> events;
    /** The most events in one call. */
    private int step;
    /** The events before this index are done. */
    private int done;
    /** The events from this index on are not tried. The first of them are those that have failed. */
    private int end;

    private int failed;
    private @Nullable Throwable failure;

    Delivery(Claim claim, Lease lease, boolean inBatches) {
        this.lease = lease;
        this.events = claim.events;
        this.end = events.size();
        this.step = inBatches ? end : 1;
    }

    /** @param limit for one call */
    void handle(BatchHandler handler, Duration limit, BooleanSupplier mayStart) {
        while (done < end && mayStart.getAsBoolean()) {
            List<Event> part = List.copyOf(events.subList(done, Math.min(end, done + step)));
            Lease.Result result = lease.call(handler, part, limit);
            Throwable thrown = result.failure();
            if (result.isDone()) {
                done += part.size();
            } else if (thrown == null) {
                return;
            } else if (result.state() != Lease.State.HELD) {
                fail(done, part.size(), thrown);
            } else {
                recordFailure(part, thrown);
            }
        }
    }

    /** The events that are done. */
    int done() {
        return done;
    }

    private void recordFailure(List<Event> part, Throwable thrown) {
        int index = thrown instanceof BatchFailedException named ? named.indexIn(part) : -1;
        Throwable cause = thrown instanceof BatchFailedException named ? named.reason() : thrown;
        if (index >= 0) {
            // After a second failure, go one by one. Otherwise a handler that always blames its last event would see
            // each event many times.
            step = failure == null ? step : 1;
            fail(done + index, 1, cause);
        } else if (part.size() == 1 || thrown instanceof ReturnException || thrown instanceof RetryException) {
            fail(done, part.size(), cause);
        } else {
            ClientContext.LOG.log(
                    System.Logger.Level.WARNING,
                    "A batch has failed, so its events are handled one by one: first=" + part.get(0) + " events="
                            + part.size(),
                    LogText.escaped(thrown));
            step = 1;
        }
    }

    private void fail(int index, int count, Throwable why) {
        end = index;
        failed = count;
        failure = why;
    }

    List<Outcome> outcomes() {
        List<Outcome> outcomes = new ArrayList<>(Outcome.done(events.subList(0, done)));
        int next = done;
        if (failure != null && done == end) {
            // A batch that was interrupted names no event. When its lease has run out, its events come one to a claim.
            if (failed == 1 || !lease.hasFailed()) {
                outcomes.addAll(Outcome.failed(events.subList(done, done + failed), failure));
            }
            next += failed;
        }
        outcomes.addAll(Outcome.returned(events.subList(next, events.size())));
        return outcomes;
    }

    void tellOfFailure(WorkerListener listener) {
        if (failure != null && done == end && !(failure instanceof ReturnException)) {
            listener.onFailure(events.get(done), failure);
        }
    }
}
