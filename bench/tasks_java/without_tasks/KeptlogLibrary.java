// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Keptlog through its producer and its plain worker. `bench/tasks.py --baseline` uses this class on both sides while
 * the last release has no tasks in Java.
 */
final class KeptlogLibrary implements Library {
    private static final String STREAM = "java";
    private static final String GROUP = "workers";

    private final KeptlogClient client = KeptlogClient.builder()
            .urls(System.getenv("KEPTLOG_CLIENT_URL"))
            .password(System.getenv("KEPTLOG_CLIENT_USERNAME"), System.getenv("KEPTLOG_CLIENT_PASSWORD"))
            .build();
    private final Producer producer = client.newProducer().build();
    private String topic = "";
    private int queues;

    KeptlogLibrary() {
        client.admin().createStream(STREAM);
        newQueue();
    }

    @Override
    public void newQueue() {
        topic = "load-" + queues++;
        client.admin().createTopic(STREAM, topic, 1, Map.of());
        client.admin().createGroup(STREAM, topic, GROUP, Map.of("backoff", "5m"));
    }

    @Override
    public void send(int number) {
        startSend(number).join();
    }

    @Override
    public void sendMany(List<Integer> numbers) {
        numbers.stream().map(this::startSend).toList().forEach(CompletableFuture::join);
    }

    private CompletableFuture<Receipt> startSend(int number) {
        return producer.send(STREAM, topic, Message.text(number + " " + TEXT));
    }

    @Override
    public Worker work(int concurrency, Handler handler) {
        var worker = client.newWorker(STREAM, topic, GROUP)
                .concurrency(concurrency)
                .start(event -> {
                    int number = Integer.parseInt(event.text().split(" ", 2)[0]);
                    event.job().setResult(handler.handle(number));
                });
        return new Worker() {
            @Override
            public boolean isBusy() {
                return client.admin()
                        .jobs(STREAM, topic, GROUP, JobFilter.in(Job.State.RUNNING))
                        .findAny()
                        .isPresent();
            }

            @Override
            public void sendAndAwait(int number) {
                Receipt sent = startSend(number).join();
                client.admin().awaitJob(STREAM, topic, GROUP, sent.partition(), sent.offset(), Loads.PATIENCE);
            }

            @Override
            public void close() {
                worker.close();
            }
        };
    }
}
