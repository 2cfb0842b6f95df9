// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.LogText;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Passes all events of one claim to the handler, together or in turn. Only a call that returns finishes events. It stops
 * at the first event that fails, because later ones may have the same key.
 */
final class Delivery extends Run {
    private final List<Event> events;
    /** The most events in one call. */
    private int step;
    /** The events before this index are done. */
    private int done;
    /** The events from this index on are not tried. The first of them are those that have failed. */
    private int end;

    private int failed;
    private @Nullable Throwable failure;
    private boolean wasInterrupted;

    Delivery(WorkerContext worker, Claim claim) {
        super(worker, claim.jobs);
        this.events = claim.jobs.stream().map(job -> job.event).toList();
        this.end = events.size();
        this.step = worker.inBatches() ? end : 1;
    }

    @Override
    int handle() {
        while (done < end && worker.mayStart()) {
            List<Event> part = events.subList(done, Math.min(end, done + step));
            Result result = start(part);
            Throwable thrown = result.failure();
            if (result.isDone()) {
                part.forEach(event -> end(event.claimedJob(), Outcome.DONE));
                done += part.size();
            } else if (thrown == null) {
                break;
            } else if (result.state() != State.HELD) {
                wasInterrupted = true;
                fail(done, part.size(), thrown);
            } else {
                recordFailure(part, thrown);
            }
        }
        if (failure != null && done == end) {
            Outcome outcome = failed(jobs.get(done), failure);
            // A batch that was interrupted names no event. When its lease has run out, its events come one to a claim.
            jobs.subList(done, done + failed)
                    .forEach(job -> end(job, wasInterrupted && failed > 1 ? Outcome.UNREPORTED : outcome));
        }
        return done;
    }

    @Override
    void takeBack() {
        // The program has asked for whole claims, so the events wait for their turn however long that takes.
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
}
