// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import java.util.Optional;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;

/**
 * The job of a name from {@code unique} or {@code replace}. Each call finds that job anew: the name's running job, else
 * its waiting one, else its last one. It throws a {@link JobNotFoundException} if none is known. Thread-safe.
 *
 * @param <R> the type of its result
 */
public final class NamedJob<R> {
    private final JobQueue queue;
    private final JobName name;
    private final JavaType resultType;

    NamedJob(JobQueue queue, JobName name, JavaType resultType) {
        this.queue = queue;
        this.name = name;
        this.resultType = resultType;
    }

    /** Returns the job of this name among those that were sent with a key. */
    public NamedJob<R> withKey(String key) {
        return new NamedJob<>(
                queue, new JobName(name.task(), name.name(), Names.notEmpty(key, "A job's key")), resultType);
    }

    /** Works like {@link JobHandle#status}. */
    public JobStatus<R> status() {
        JsonNode job = queue.finder().named(name, queue.remote().readTimeout());
        return handleOf(job).statusOf(job);
    }

    /** Works like {@link JobHandle#result}, for the job that has the name now. */
    public R result(Duration timeout) {
        Deadline deadline = Deadline.after(timeout);
        JsonNode job = queue.finder().awaitNamed(name, deadline);
        JobHandle<R> handle = handleOf(job);
        JobStatus<R> status = handle.statusOf(job);
        return status.hasEnded() && !status.hasGivenWay() ? status.outcome() : handle.result(deadline);
    }

    /** Works like {@link JobHandle#cancel}. A job that waits behind this one stays, and {@link Jobs#cancelWaiting} ends it. */
    public Optional<JobStatus<R>> cancel() {
        JsonNode job = queue.finder().named(name, queue.remote().client.retryTimeout());
        JobHandle<R> handle = handleOf(job);
        return JobState.of(job).hasEnded() ? Optional.of(handle.statusOf(job)) : handle.cancel();
    }

    private JobHandle<R> handleOf(JsonNode job) {
        return new JobHandle<>(queue, JobAddress.of(job), resultType);
    }

    @Override
    public String toString() {
        return "NamedJob[queue=" + queue.name() + " task=" + name.task() + " name=" + name.name() + "]";
    }
}
