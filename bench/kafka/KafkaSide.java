// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Kafka's clients. The settings go to the producer and the consumer; share consumers keep their defaults. */
final class KafkaSide implements Side {
    private static final Duration POLL = Duration.ofMillis(200);

    private final Setup setup;
    private final Map<String, Object> broker;
    private final Map<String, Object> tuned;
    private final KafkaProducer<byte[], byte[]> producer;

    KafkaSide(String address, Setup setup, Map<String, String> settings) throws Exception {
        this.setup = setup;
        broker = Map.of("bootstrap.servers", address);
        tuned = new HashMap<>(broker);
        tuned.putAll(settings);
        try (Admin admin = Admin.create(broker)) {
            if (!admin.listTopics().names().get(1, TimeUnit.MINUTES).contains(setup.topic())) {
                var configs = new HashMap<>(Map.of("min.insync.replicas", setup.copies() == 1 ? "1" : "2"));
                if (setup.synced()) {
                    configs.put("flush.messages", "1");
                }
                admin.createTopics(List.of(new NewTopic(setup.topic(), setup.partitions(), (short) setup.copies())
                                .configs(configs)))
                        .all()
                        .get(1, TimeUnit.MINUTES);
            }
        }
        producer = new KafkaProducer<>(tuned, new ByteArraySerializer(), new ByteArraySerializer());
    }

    @Override
    public Future<?> send(byte[] key, String idempotencyKey, byte[] payload, BiConsumer<Object, Throwable> done) {
        return producer.send(new ProducerRecord<>(setup.topic(), key == null ? 0 : null, key, payload), done::accept);
    }

    @Override
    public void flush() {
        producer.flush();
    }

    @Override
    public Pages read() {
        var consumer = new KafkaConsumer<>(tuned, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        List<TopicPartition> partitions = IntStream.range(0, setup.partitions())
                .mapToObj(number -> new TopicPartition(setup.topic(), number))
                .toList();
        consumer.assign(partitions);
        partitions.forEach(partition -> consumer.seek(partition, 0));
        return new Pages() {
            @Override
            public void next(Consumer<byte[]> application) {
                consumer.poll(POLL).forEach(record -> application.accept(record.value()));
            }

            @Override
            public void close() {
                consumer.close();
            }
        };
    }

    @Override
    public AutoCloseable work(String group, int workers, Consumer<byte[]> handler) throws Exception {
        try (Admin admin = Admin.create(broker)) {
            var earliest =
                    new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(
                            Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest)))
                    .all()
                    .get(1, TimeUnit.MINUTES);
        }
        var member = new HashMap<>(broker);
        member.put("group.id", group);
        ExecutorService threads = Executors.newCachedThreadPool();
        var running = new ArrayList<Future<?>>();
        for (int i = 0; i < workers; i++) {
            var consumer = new KafkaShareConsumer<>(member, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            running.add(threads.submit(() -> {
                try (consumer) {
                    consumer.subscribe(List.of(setup.topic()));
                    while (!threads.isShutdown()) {
                        consumer.poll(POLL).forEach(record -> handler.accept(record.value()));
                    }
                }
            }));
        }
        return () -> {
            threads.shutdown();
            for (Future<?> each : running) {
                each.get(1, TimeUnit.MINUTES);
            }
        };
    }

    @Override
    public void close() {
        producer.close();
    }
}
