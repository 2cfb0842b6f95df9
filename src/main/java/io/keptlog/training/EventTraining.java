// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Reader;
import io.keptlog.client.Worker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The part of the {@link TrainingRun} that sends, reads and claims events, as an application with the Java client does. */
final class EventTraining {
    private static final String NAME = "events";
    private static final Duration WAIT_MAX = Duration.ofMinutes(1);
    private static final int BURST_EVENTS = 3_000;
    private static final int ROUNDS_PER_BURST = 50;
    private static final int KEYS = 100;
    private static final int MANY_PARTITIONS = 16;
    /** Sent without waiting, these share a request across partitions. */
    private static final int FEW_EVENTS = 30;
    /** So many of them have an idempotency key. */
    private static final int ONCE_EVENTS = 4;

    private static final int QUEUES = 20;
    private static final int ROUNDS_PER_SHARED = 5;

    private EventTraining() {}

    static void run(List<String> urls, String token, Duration length, Duration ofQueues)
            throws InterruptedException, TimeoutException {
        try (var client = KeptlogClient.builder()
                .urls(urls.toArray(String[]::new))
                .token(token)
                .build()) {
            client.admin().createStream(NAME);
            client.admin().createTopic(NAME, "one", 1, Map.of("durability", "persisted"));
            client.admin().createTopic(NAME, "many", MANY_PARTITIONS, Map.of("durability", "replicated"));
            use(client, "one", 1, length.dividedBy(2));
            use(client, "many", FEW_EVENTS, length.dividedBy(2));
            useQueues(client, ofQueues);
        }
    }

    /** @param usualEvents how many are sent at once between the bursts */
    @SuppressWarnings("try") // The worker only has to run.
    private static void use(KeptlogClient client, String topic, int usualEvents, Duration length)
            throws InterruptedException, TimeoutException {
        var handled = new Semaphore(0);
        Reader reader = client.newReader(NAME, topic).build();
        try (Producer producer = client.newProducer().build();
                Worker worker = client.newWorker(NAME, topic, NAME).start(event -> handled.release())) {
            long end = System.nanoTime() + length.toNanos();
            for (int round = 0; System.nanoTime() - end < 0; round++) {
                int events = round % ROUNDS_PER_BURST == 0 ? BURST_EVENTS : usualEvents;
                send(producer, topic, events, round % 3 != 1);
                read(reader, events);
                await(handled, events);
            }
        }
    }

    /** Many queues with a few jobs each, whose sends and claims share requests. The client closes the workers. */
    private static void useQueues(KeptlogClient client, Duration length) throws InterruptedException, TimeoutException {
        var handled = new Semaphore(0);
        for (int i = 0; i < QUEUES; i++) {
            client.admin()
                    .createTopic(
                            NAME,
                            "queue-" + i,
                            1,
                            Map.of("durability", "persisted", "consumer_offset_durability", "persisted"));
            var _ = client.newWorker(NAME, "queue-" + i, NAME).concurrency(2).start(event -> handled.release());
        }
        try (Producer producer = client.newProducer().build()) {
            long end = System.nanoTime() + length.toNanos();
            for (int round = 0; System.nanoTime() - end < 0; round++) {
                // A job that comes alone has its requests to itself.
                int jobs = round % ROUNDS_PER_SHARED == 0 ? 2 * FEW_EVENTS : 1 + round % 2;
                for (int i = 0; i < jobs; i++) {
                    var _ = producer.send(NAME, "queue-" + (round + i) % QUEUES, Message.of(new byte[1_000]));
                }
                await(handled, jobs);
            }
        }
    }

    private static void await(Semaphore handled, int events) throws InterruptedException, TimeoutException {
        if (!handled.tryAcquire(events, WAIT_MAX.toNanos(), TimeUnit.NANOSECONDS)) {
            throw new TimeoutException("The worker did not get its events.");
        }
    }

    private static void send(Producer producer, String topic, int events, boolean withKeys) {
        Message message = Message.of(new byte[200]);
        for (int i = 1; i < events; i++) {
            Message one = withKeys ? message.withKey("key-" + i % KEYS) : message;
            var _ = producer.send(
                    NAME,
                    topic,
                    i <= ONCE_EVENTS ? one.withIdempotencyKey(UUID.randomUUID().toString()) : one);
        }
        producer.send(NAME, topic, message).join();
    }

    private static void read(Reader reader, int events) throws TimeoutException {
        for (int left = events; left > 0; ) {
            int got = reader.poll(WAIT_MAX).events().size();
            if (got == 0) {
                throw new TimeoutException("The reader did not get its events.");
            }
            left -= got;
        }
    }
}
