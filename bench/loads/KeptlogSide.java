// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Reader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Keptlog's client with its defaults. The setting {@code threads} gives all workers to one client. */
final class KeptlogSide implements Side {
    private static final String STREAM = "bench";

    private final String topic;
    private final KeptlogClient.Builder clients;
    private final KeptlogClient client;
    private final Producer producer;
    private final boolean threads;

    KeptlogSide(String address, String token, Setup setup, Map<String, String> settings) {
        topic = setup.topic();
        clients = KeptlogClient.builder()
                .urls("http://" + address.replace(",", ",http://"))
                .token(token);
        client = clients.build();
        client.admin().createStream(STREAM);
        client.admin()
                .createTopic(
                        STREAM,
                        topic,
                        setup.partitions(),
                        Map.of("durability", setup.synced() ? "persisted" : "replicated", "consumer_offset_durability", "replicated"));
        producer = client.newProducer().build();
        threads = settings.containsKey("threads");
    }

    @Override
    public Future<?> send(byte[] key, String idempotencyKey, byte[] payload, BiConsumer<Object, Throwable> done) {
        Message message =
                key == null ? Message.of(payload) : Message.of(payload).withKeyBytes(key);
        return producer.send(
                        STREAM, topic, idempotencyKey == null ? message : message.withIdempotencyKey(idempotencyKey))
                .whenComplete(done);
    }

    @Override
    public void flush() {
        producer.flush();
    }

    @Override
    public Pages read() {
        Reader reader = client.newReader(STREAM, topic).build();
        return new Pages() {
            @Override
            public void next(Consumer<byte[]> application) {
                reader.poll(Duration.ofSeconds(1)).events().forEach(event -> application.accept(event.payload()));
            }

            @Override
            public void close() {
                // The server keeps nothing for a reader.
            }
        };
    }

    @Override
    public AutoCloseable work(String group, int workers, Consumer<byte[]> handler) {
        var started = new ArrayList<KeptlogClient>();
        for (int i = 0; i < (threads ? 1 : workers); i++) {
            started.add(clients.build());
            started.getLast()
                    .newWorker(STREAM, topic, group)
                    .concurrency(threads ? workers : 1)
                    .start(event -> handler.accept(event.payload()));
        }
        return () -> {
            started.parallelStream().forEach(KeptlogClient::close);
            client.admin().deleteGroup(STREAM, topic, group);
        };
    }

    @Override
    public void close() {
        client.close();
    }
}
