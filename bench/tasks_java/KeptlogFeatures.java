// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobQueue;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** The loads that only Keptlog's tasks have. Each needs a new queue, and returns milliseconds. */
final class KeptlogFeatures {
    private static final Schedule YEARLY = Schedule.cron("0 3 1 1 *");

    record Attempt(boolean fails) implements Task<Integer> {}

    private final Jobs jobs;
    private final JobQueue queue;
    private final TaskWorker.Builder workers;

    KeptlogFeatures(Jobs jobs) {
        this.jobs = jobs;
        queue = jobs.queue(jobs.defaultQueue());
        workers = jobs.newWorker()
                .concurrency(Loads.THREADS)
                .task(Attempt.class, (task, _) -> run(task), options -> options.backoff(Duration.ofMinutes(5)));
    }

    private static int run(Attempt task) {
        if (task.fails()) {
            throw new IllegalStateException("The job has failed.");
        }
        return 1;
    }

    double retries(int count) throws InterruptedException {
        jobs.sendMany(replacing(count, true));
        try (TaskWorker _ = workers.start()) {
            long began = System.nanoTime();
            while (queue.counts().retrying() < count) {
                if (Loads.millisSince(began) > Loads.PATIENCE.toMillis()) {
                    throw new IllegalStateException("The first jobs have not failed.");
                }
                Thread.sleep(10);
            }
            began = System.nanoTime();
            jobs.sendMany(replacing(count, false)).results(Loads.PATIENCE);
            return Loads.millisSince(began);
        }
    }

    private List<Task<Integer>> replacing(int count, boolean fails) {
        return IntStream.range(0, count)
                .mapToObj(number -> jobs.prepare(new Attempt(fails), SendOptions.replace("name-" + number)))
                .toList();
    }

    double schedules(int count) {
        JobHandle<Integer> job = jobs.send(new Attempt(false));
        long began = System.nanoTime();
        IntStream.range(0, count).forEach(number -> workers.schedule("schedule-" + number, YEARLY, new Attempt(false)));
        try (TaskWorker _ = workers.start()) {
            job.result(Loads.PATIENCE);
            double elapsed = Loads.millisSince(began);
            if (queue.schedules().size() != count) {
                throw new IllegalStateException("The worker has begun before its schedules were set.");
            }
            return elapsed;
        }
    }

    double figures(int count) {
        List<String> names =
                IntStream.range(0, count).mapToObj(number -> "task-" + number).toList();
        // Only a scheduled action has a name without a record of its own.
        names.forEach(name -> workers.scheduled(name, YEARLY, _ -> {}));
        try (TaskWorker _ = workers.start()) {
            queue.sendMany(names.stream().map(name -> queue.task(name, Map.of())).toList())
                    .results(Loads.PATIENCE);
        }
        double[] reads = new double[21];
        Arrays.setAll(reads, _ -> {
            long began = System.nanoTime();
            queue.counts();
            return Loads.millisSince(began);
        });
        Arrays.sort(reads);
        return reads[reads.length / 2];
    }
}
