// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.Worker;
import io.keptlog.client.internal.Retry;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;

/** Runs the jobs of several queues on the caller's thread, until none is due. Use an object once. */
final class Drainer {
    /** Only a queue without a limit of deliveries lets a job fail more often. */
    private static final int RETRY_ROUNDS_MAX = 1_000;

    private final Jobs jobs;
    private final List<WorkedQueue> queues;
    private final UnaryOperator<Worker.Builder> settings;
    private long deliveries;

    Drainer(Jobs jobs, List<WorkedQueue> queues, UnaryOperator<Worker.Builder> settings) {
        this.jobs = jobs;
        this.queues = queues;
        this.settings = settings;
    }

    void drain(Set<Drain> also) {
        queues.forEach(Drainer::declare);
        runDueJobs();
        if (also.contains(Drain.DELAYED) && makeDue(JobState.SCHEDULED) > 0) {
            runDueJobs();
        }
        // A round without a failure has left only jobs that were put off, which would come again for ever.
        long failedBefore = -1;
        for (int round = 0; also.contains(Drain.RETRIES) && failures() > failedBefore; round++) {
            if (round == RETRY_ROUNDS_MAX) {
                throw new IllegalStateException("A job has failed " + round + " times. Give its task maxDeliveries.");
            }
            failedBefore = failures();
            if (makeDue(JobState.RETRYING) > 0) {
                runDueJobs();
            }
        }
    }

    /** A test should fail soon if its server is away. */
    private static void declare(WorkedQueue queue) {
        try {
            var _ = Retry.run(Retry.within(RemoteQueue.FIRST_TRY_TIME), isRetry -> queue.declare("once"));
        } catch (IOException e) {
            throw KeptlogException.of(e);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    /** A handler can send jobs to any queue, so only a whole round without a job is the end. */
    private void runDueJobs() {
        for (long before = -1; deliveries > before; ) {
            before = deliveries;
            jobs.flushOutbox();
            for (WorkedQueue queue : queues) {
                settings.apply(queue.newWorker()).drain(event -> {
                    deliveries++;
                    queue.handle(event);
                });
            }
        }
    }

    private long makeDue(JobState state) {
        return queues.stream()
                .mapToLong(worked -> worked.queue.retry(JobQuery.in(state)))
                .sum();
    }

    private long failures() {
        return queues.stream().mapToLong(queue -> queue.listener.failures()).sum();
    }
}
