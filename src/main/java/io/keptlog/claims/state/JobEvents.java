// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.TaskEvent.Kind;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects what one step does to jobs, for the {@code TaskCounter}. Report a job before it changes. Nothing of this is
 * stored, and nothing is collected outside a step. Not thread-safe.
 */
public final class JobEvents {
    /** @param run the delivery whose run time has ended, or null if there is none to measure */
    public record Event(
            Kind kind,
            long offset,
            long dueMillis,
            @Nullable Mark run,
            String reason) {}

    private @Nullable List<Event> events;

    /** Collects the following events in a new list, and returns that list. */
    public List<Event> begin() {
        events = new ArrayList<>();
        return events;
    }

    public void end() {
        events = null;
    }

    public void delivered(List<Job> jobs) {
        for (Job job : jobs) {
            if (job.mark.isUntouched()) {
                add(Kind.BEGAN, job, null, "");
            }
        }
    }

    public void done(Job job) {
        add(Kind.DONE, job, job.mark, "");
    }

    public void failed(Job job, @Nullable String reason) {
        add(Kind.FAILED, job, job.mark, reason == null ? "" : reason);
    }

    /** The run time is unknown, because the worker may have died at any time during the lease. */
    public void leaseExpired(Job job) {
        add(Kind.FAILED, job, null, Reason.LEASE_EXPIRED.text());
    }

    public void died(Job job) {
        add(Kind.DIED, job, null, "");
    }

    private void add(Kind kind, Job job, @Nullable Mark run, String reason) {
        if (events != null) {
            events.add(new Event(kind, job.offset, job.dueMillis, run, reason));
        }
    }
}
