// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;

/**
 * One job, in any process. Each method but {@link #id} asks the server, and concurrent calls share requests. Each
 * throws a {@link JobNotFoundException} if the queue has no such job. Thread-safe.
 *
 * @param <R> the type of its result
 */
public final class JobHandle<R> {
    private final JobQueue queue;
    private final JobAddress address;
    private final JavaType resultType;

    JobHandle(JobQueue queue, JobAddress address, JavaType resultType) {
        this.queue = queue;
        this.address = address;
        this.resultType = resultType;
    }

    /**
     * The id by which {@link Jobs#job}, the handler, the commands and the console know the job. It is all zeros if the
     * send has repeated a job that retention has deleted.
     *
     * @throws IllegalStateException if the job has an idempotency key and is in the outbox, so that it has no id yet
     */
    public UUID id() {
        return address.requireId();
    }

    /**
     * Waits until the job is done, and returns what its handler has returned. The wait outlasts restarts of the server.
     * If the job gives way to another of its name, it waits for that job instead.
     *
     * @throws JobFailedException if the job is dead, was cancelled, or has ended in another way
     * @throws JobTimeoutException if the job has not ended in time
     * @throws ResultGoneException if the result has expired, or could not be kept
     * @throws IllegalStateException if a handler would wait for a job in one of its own worker's queues, or a transaction
     *     for one of its own jobs
     */
    public R result(Duration timeout) {
        return result(Deadline.after(timeout));
    }

    R result(Deadline deadline) {
        return statusOf(queue.finder().awaitEnds(List.of(address), deadline).getFirst())
                .outcome();
    }

    /** Returns the job's state and progress, without waiting for its end. */
    public JobStatus<R> status() {
        return statusOf(queue.finder().statuses(List.of(address)).getFirst());
    }

    /**
     * Makes sure that the job never starts again, and tells a handler that is running it to stop. A job that has ended
     * stays as it is. Cancelling the last job of a batch also cancels the batch's open jobs.
     *
     * @return the job after the call, or nothing if the call has gone into the outbox
     */
    public Optional<JobStatus<R>> cancel() {
        return queue.sender().cancel(address).map(this::statusOf);
    }

    JobAddress address() {
        return address;
    }

    JobStatus<R> statusOf(JsonNode job) {
        return new JobStatus<>(job, address.id, queue.codec(), resultType);
    }

    @Override
    public String toString() {
        return "JobHandle[queue=" + queue.name() + " job=" + address + "]";
    }
}
