// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Keptlog with its default settings. A failed job waits for five minutes, as in db-scheduler. */
final class KeptlogLibrary implements Library.Transactional {
    record Measure(int n, String text) implements Task<Integer> {}

    private final KeptlogClient client = KeptlogClient.builder()
            .urls(System.getenv("KEPTLOG_CLIENT_URL"))
            .password(System.getenv("KEPTLOG_CLIENT_USERNAME"), System.getenv("KEPTLOG_CLIENT_PASSWORD"))
            .build();
    private final @Nullable Outbox outbox;
    private Jobs jobs;
    private int queues;

    KeptlogLibrary() {
        this(null);
    }

    KeptlogLibrary(@Nullable Outbox outbox) {
        this.outbox = outbox;
        jobs = nextQueue();
    }

    private Jobs nextQueue() {
        Jobs.Builder builder = client.newJobs().defaultQueue("java-" + queues++);
        return (outbox == null ? builder : builder.outbox(outbox)).build();
    }

    @Override
    public void newQueue() {
        jobs = nextQueue();
    }

    @Override
    public void send(int number) {
        jobs.send(new Measure(number, TEXT));
    }

    @Override
    public void sendMany(List<Integer> numbers) {
        jobs.sendMany(numbers.stream().map(number -> new Measure(number, TEXT)).toList());
    }

    @Override
    public void transaction(Statements statements) throws SQLException {
        Objects.requireNonNull(outbox).transaction(connection -> {
            statements.run(connection);
            return null;
        });
    }

    @Override
    public double feature(String load, int count) throws InterruptedException {
        var features = new KeptlogFeatures(nextQueue());
        return switch (load) {
            case "retries" -> features.retries(count);
            case "schedules" -> features.schedules(count);
            default -> features.figures(count);
        };
    }

    @Override
    public Worker work(int concurrency, Handler handler) {
        TaskWorker worker = jobs.newWorker()
                .concurrency(concurrency)
                .task(
                        Measure.class,
                        (task, job) -> handler.handle(task.n()),
                        options -> options.backoff(Duration.ofMinutes(5)))
                .start();
        return new Worker() {
            @Override
            public boolean isBusy() {
                return jobs.queue(Measure.class).counts().running() > 0;
            }

            @Override
            public void sendAndAwait(int number) {
                jobs.send(new Measure(number, TEXT)).result(Loads.PATIENCE);
            }

            @Override
            public void close() {
                worker.close();
            }
        };
    }
}
