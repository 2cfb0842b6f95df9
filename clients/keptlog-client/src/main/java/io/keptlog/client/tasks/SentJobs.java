// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The jobs that {@link Jobs#sendMany} has stored. Thread-safe.
 *
 * @param <R> the type of their results
 * @param <L> the type of the last job's result, or {@link Void} if there is no last job
 */
public final class SentJobs<R, L> {
    private final JobQueue queue;
    private final List<JobHandle<R>> jobs;
    private final @Nullable JobHandle<L> last;

    SentJobs(JobQueue queue, List<JobHandle<R>> jobs, @Nullable JobHandle<L> last) {
        this.queue = queue;
        this.jobs = jobs;
        this.last = last;
    }

    /** The jobs in the order of the send, without the last job. */
    public List<JobHandle<R>> jobs() {
        return jobs;
    }

    /** @throws IllegalStateException if the send had no last job */
    public JobHandle<L> last() {
        if (last == null) {
            throw new IllegalStateException("These jobs were sent without a last job.");
        }
        return last;
    }

    /** Waits until all of {@link #jobs} have ended, and returns their results. It throws as {@link JobHandle#result} does. */
    public List<R> results(Duration timeout) {
        return statusesOf(queue.finder().awaitEnds(addresses(), Deadline.after(timeout))).stream()
                .map(JobStatus::outcome)
                .toList();
    }

    /** Returns the present statuses of {@link #jobs}. */
    public List<JobStatus<R>> statuses() {
        return statusesOf(queue.finder().statuses(addresses()));
    }

    /** Waits until all of {@link #jobs} have ended or the time is up, and then returns their statuses. */
    public List<JobStatus<R>> statuses(Duration timeout) {
        try {
            var _ = queue.finder().awaitEnds(addresses(), Deadline.after(timeout));
        } catch (JobTimeoutException late) {
            // The statuses say which jobs are late.
        }
        return statuses();
    }

    private List<JobAddress> addresses() {
        return jobs.stream().map(JobHandle::address).toList();
    }

    private List<JobStatus<R>> statusesOf(List<JsonNode> answers) {
        return IntStream.range(0, jobs.size())
                .mapToObj(index -> jobs.get(index).statusOf(answers.get(index)))
                .toList();
    }
}
