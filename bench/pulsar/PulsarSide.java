// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;

/**
 * Pulsar's client. The setting {@code service} is the address of a broker's binary protocol, and {@code batches} lets
 * the producer combine messages. Its workers do not wait for their acknowledgements.
 */
final class PulsarSide implements Side {
    private static final int IN_FLIGHT_MAX = 50_000;

    private final String topic;
    private final String service;
    private final PulsarClient client;
    private final Producer<byte[]> producer;
    private final Semaphore inFlight = new Semaphore(IN_FLIGHT_MAX);

    PulsarSide(String addresses, Setup setup, Map<String, String> settings) throws Exception {
        topic = "persistent://public/default/" + setup.topic();
        service = "pulsar://" + settings.get("service");
        try (PulsarAdmin admin =
                PulsarAdmin.builder().serviceHttpUrl("http://" + addresses).build()) {
            if (!admin.topics().getPartitionedTopicList("public/default").contains(topic)) {
                admin.topics().createPartitionedTopic(topic, setup.partitions());
                // Pulsar keeps a message only for a subscription.
                admin.topics().createSubscription(topic, "keep", MessageId.earliest);
            }
            long owners = admin.lookups().lookupPartitionedTopic(topic).values().stream()
                    .distinct()
                    .count();
            if (owners < Math.min(setup.copies(), setup.partitions())) {
                throw new IllegalStateException("A broker has no partition of " + topic);
            }
        }
        client = PulsarClient.builder().serviceUrl(service).build();
        producer = client.newProducer()
                .topic(topic)
                .enableBatching(Boolean.parseBoolean(settings.get("batches")))
                .blockIfQueueFull(true)
                .create();
    }

    @Override
    public Future<?> send(byte[] key, String idempotencyKey, byte[] payload, BiConsumer<Object, Throwable> done) {
        var message = producer.newMessage().value(payload);
        if (key != null) {
            message.key(new String(key, StandardCharsets.UTF_8));
        }
        inFlight.acquireUninterruptibly();
        return message.sendAsync().whenComplete((receipt, error) -> {
            done.accept(receipt, error);
            inFlight.release();
        });
    }

    /** Pulsar's own flush can return before the callbacks have counted their receipts. */
    @Override
    public void flush() {
        inFlight.acquireUninterruptibly(IN_FLIGHT_MAX);
        inFlight.release(IN_FLIGHT_MAX);
    }

    @Override
    public Pages read() {
        throw new UnsupportedOperationException("No row reads from Pulsar");
    }

    /** The workers are the threads of one client, on one shared subscription. */
    @Override
    public AutoCloseable work(String group, int workers, Consumer<byte[]> handler) throws PulsarClientException {
        PulsarClient own =
                PulsarClient.builder().serviceUrl(service).listenerThreads(workers).build();
        var consumer = own.newConsumer()
                .topic(topic)
                .subscriptionName(group)
                .subscriptionType(SubscriptionType.Shared)
                .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
                .messageListener((from, message) -> {
                    handler.accept(message.getValue());
                    from.acknowledgeAsync(message);
                })
                .subscribe();
        return () -> {
            try (own) {
                consumer.unsubscribe();
            }
        };
    }

    @Override
    public void close() {
        client.closeAsync().join();
    }
}
