// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** The Java producer with such small batches that each of two partitions has several requests under way. For one thread. */
final class StreamingProducer implements AutoCloseable {
    private static final int PARTITIONS = 2;

    private final KeptlogClient client;
    private final Producer producer;
    private final String stream;
    private final List<CompletableFuture<Receipt>> results = new ArrayList<>();

    StreamingProducer(List<String> brokers, String stream) {
        this.stream = stream;
        client = KeptlogClient.builder()
                .urls(brokers.toArray(String[]::new))
                .password(Client.USERNAME, Client.PASSWORD)
                .requestTimeout(Duration.ofSeconds(10))
                .build();
        client.admin().createTopic(stream, "numbers", PARTITIONS, Map.of("durability", "persisted"));
        producer = client.newProducer()
                .batchBytes(1_000)
                .deliveryTimeout(Duration.ofMinutes(5))
                .build();
    }

    /** Returns when the first half has its receipts. */
    void send(int messages) {
        for (int i = 0; i < messages; i++) {
            int number = results.size();
            results.add(producer.send(
                    stream, "numbers", Message.text(Integer.toString(number)).withPartition(number % PARTITIONS)));
        }
        results.get(results.size() - messages / 2).join();
    }

    void assertAllStoredOnceAndInOrder(Client broker) {
        producer.flush();
        for (int number = 0; number < results.size(); number++) {
            assertThat(results.get(number).join().offset()).isEqualTo(number / PARTITIONS);
        }
        for (int partition = 0; partition < PARTITIONS; partition++) {
            assertThat(broker.readAll(Client.topic(stream, "numbers"), partition))
                    .isEqualTo(IntStream.iterate(partition, n -> n < results.size(), n -> n + PARTITIONS)
                            .mapToObj(Integer::toString)
                            .toList());
        }
    }

    @Override
    public void close() {
        producer.close(Duration.ZERO);
        client.close();
    }
}
