// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.JobBatch;
import io.keptlog.client.RejectException;
import io.keptlog.client.tasks.JobAddress.Position;
import io.keptlog.client.tasks.Lookups.Kind;
import java.lang.reflect.Type;
import java.util.List;
import java.util.stream.IntStream;
import tools.jackson.databind.JavaType;

/**
 * The other jobs of a batch, as its last job sees them. All of them had ended when the last job began. Thread-safe.
 *
 * @param <R> the type of their results
 */
public final class Batch<R> {
    private final JobQueue queue;
    private final Position first;
    private final JobBatch counts;
    private final JavaType resultType;

    Batch(JobQueue queue, Event lastJob, JobBatch counts, Type resultType) {
        this.queue = queue;
        // A batch's jobs lie right before its last job.
        this.first = new Position(lastJob.partition(), lastJob.offset() - counts.total());
        this.counts = counts;
        this.resultType = queue.codec().typeOf(resultType);
    }

    /** The number of the other jobs. */
    public int total() {
        return counts.total();
    }

    /** How many of the other jobs are dead letters, or have ended without being done. */
    public int failed() {
        return counts.failed();
    }

    /**
     * Asks the server for the results, which are in the order of the send.
     *
     * @throws RejectException if a job has failed, so that the last job becomes a dead letter too. Its cause is a
     *     {@link JobFailedException}
     * @throws ResultGoneException if a result has expired, or could not be kept
     */
    public List<R> results() {
        List<JobStatus<R>> jobs = lookUp(Kind.OUTCOME);
        if (!jobs.stream().allMatch(JobStatus::hasEnded)) {
            // The server holds the last job's next try until that job has ended again.
            throw new IllegalStateException("Somebody has retried a job of this batch, which is open again.");
        }
        // A failure comes first, because a result that is gone would only make the last job try again.
        for (JobStatus<R> job : jobs) {
            JobFailedException failure = job.failure();
            if (failure != null) {
                throw new RejectException("A job of its batch has failed. " + failure.getMessage(), failure);
            }
        }
        return jobs.stream().map(JobStatus::outcome).toList();
    }

    /** Asks the server for the statuses, which are in the order of the send. It also works if jobs have failed. */
    public List<JobStatus<R>> statuses() {
        return lookUp(Kind.STATUS);
    }

    private List<JobStatus<R>> lookUp(Kind kind) {
        List<JobAddress> jobs = IntStream.range(0, total())
                .mapToObj(index -> new JobAddress(null, new Position(first.partition(), first.offset() + index)))
                .toList();
        return queue.finder().lookUp(kind, jobs, queue.remote().client.retryTimeout()).stream()
                .map(job -> new JobStatus<R>(job, null, queue.codec(), resultType))
                .toList();
    }
}
