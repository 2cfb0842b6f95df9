// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;

/**
 * The part of the {@link TrainingRun} that sends single jobs and waits for their results, as a web application with
 * Java's tasks does. Its worker and its lookups really wait, which those of the {@link TaskTraining} never do.
 */
final class ResultTraining {
    private static final Duration WAIT_MAX = Duration.ofMinutes(1);
    private static final int ROUNDS_PER_STATUS = 4;
    private static final int CONCURRENCY = 8;

    record Count(String text) implements Task<Integer> {}

    private ResultTraining() {}

    @SuppressWarnings("try") // The worker only has to run.
    static void run(List<String> urls, String token, Duration length) throws InterruptedException, ExecutionException {
        try (var client = KeptlogClient.builder()
                .urls(urls.toArray(String[]::new))
                .token(token)
                .build()) {
            Jobs jobs = client.newJobs().stream("results").build();
            try (TaskWorker worker = jobs.newWorker()
                    .concurrency(CONCURRENCY)
                    .task(Count.class, (task, job) -> task.text().length())
                    .start()) {
                // One sender has its requests to itself, and several share them.
                long end = System.nanoTime() + length.dividedBy(2).toNanos();
                for (int round = 0; round == 0 || System.nanoTime() - end < 0; round++) {
                    sendAndAwait(jobs, round);
                }
                TrainingClient.repeat(length.dividedBy(2), urls, (url, round) -> sendAndAwait(jobs, round));
            }
        }
    }

    private static void sendAndAwait(Jobs jobs, int round) {
        JobHandle<Integer> job = jobs.send(new Count("a page"));
        if (round % ROUNDS_PER_STATUS == 0) {
            var _ = job.status();
        }
        var _ = job.result(WAIT_MAX);
    }
}
