// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.kafka;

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
    private static final String NAME = "bench";

    private final KeptlogClient.Builder clients;
    private final KeptlogClient client;
    private final Producer producer;
    private final boolean threads;

    KeptlogSide(String address, String token, Map<String, String> settings) {
        clients = KeptlogClient.builder().urls("http://" + address).token(token);
        client = clients.build();
        client.admin().createStream(NAME);
        client.admin().createTopic(NAME, NAME, 1, Map.of("durability", "persisted"));
        producer = client.newProducer().build();
        threads = settings.containsKey("threads");
    }

    @Override
    public Future<?> send(byte[] payload, BiConsumer<Object, Throwable> done) {
        return producer.send(NAME, NAME, Message.of(payload)).whenComplete(done);
    }

    @Override
    public void flush() {
        producer.flush();
    }

    @Override
    public Pages read() {
        Reader reader = client.newReader(NAME, NAME).build();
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
                    .newWorker(NAME, NAME, group)
                    .concurrency(threads ? workers : 1)
                    .start(event -> handler.accept(event.payload()));
        }
        return () -> {
            started.parallelStream().forEach(KeptlogClient::close);
            client.admin().deleteGroup(NAME, NAME, group);
        };
    }

    @Override
    public void close() {
        client.close();
    }
}
