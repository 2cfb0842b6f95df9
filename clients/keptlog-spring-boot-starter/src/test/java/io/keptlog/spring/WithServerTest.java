// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.Durability;
import io.keptlog.client.Event;
import io.keptlog.client.Message;
import io.keptlog.client.Receipt;
import io.keptlog.client.RejectException;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.Tracer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;

/** Sending, listening and declaring. */
class WithServerTest extends WithServer {
    @Autowired
    Shop shop;

    record Order(int orderNumber, String item) {}

    record Handled(Order order, Event event, String traceId) {}

    @Configuration
    static class Shopping {
        @Bean
        KeptlogTopic orders() {
            return KeptlogTopic.of("shop", "orders")
                    .withPartitions(2)
                    .withGroup("shipping", Map.of("backoff", "10ms", "dead_letter_topic", "failed"));
        }

        @Bean
        KeptlogTopic failed() {
            return KeptlogTopic.of("shop", "failed").withDurability(Durability.REPLICATED);
        }

        @Bean
        @Lazy
        Shop shop(Tracer tracer) {
            return new Shop(tracer);
        }
    }

    static class Shop {
        final BlockingQueue<Handled> handled = new LinkedBlockingQueue<>();
        final BlockingQueue<Event> dead = new LinkedBlockingQueue<>();
        private final Tracer tracer;

        Shop(Tracer tracer) {
            this.tracer = tracer;
        }

        @KeptlogListener(stream = "${shop}", topic = "orders", group = "shipping", concurrency = "#{2 + 2}")
        CompletableFuture<String> ship(Order order, Event event) {
            if (order.item().equals("throws") && event.deliveryCount() == 1) {
                throw new IllegalStateException("not yet");
            }
            if (order.item().equals("rejected later")) {
                return CompletableFuture.supplyAsync(() -> {
                    throw new RejectException("never");
                });
            }
            handled.add(new Handled(
                    order,
                    event,
                    Objects.requireNonNull(tracer.currentSpan()).context().traceId()));
            return CompletableFuture.completedFuture("shipped");
        }

        @KeptlogListener(stream = "shop", topic = "failed", group = "support")
        void bury(Event event) {
            dead.add(event);
        }
    }

    @Test
    void objectsArriveInTheOrderOfTheirKeyAndAFailureIsRetried() throws Exception {
        List<Order> orders = IntStream.range(0, 20)
                .mapToObj(i -> new Order(i, i == 7 ? "throws" : "plums"))
                .toList();
        List<CompletableFuture<Receipt>> receipts = orders.stream()
                .map(order -> template.send("shop", "orders", "ada", order))
                .toList();

        assertThat(receipts)
                .allSatisfy(receipt -> assertThat(receipt.join().durability()).isEqualTo(Durability.PERSISTED));
        List<Handled> handled = take(shop.handled, 20);
        assertThat(handled).extracting(Handled::order).isEqualTo(orders);
        assertThat(handled.get(7).event().deliveryCount()).isEqualTo(2);
        assertThat(handled.get(0).event().text()).isEqualTo("{\"order_number\":0,\"item\":\"plums\"}");
        assertThat(handled.get(0).event().key()).isEqualTo("ada");
    }

    @Test
    void whatCannotBeConvertedIsADeadLetterAtItsFirstDelivery() throws Exception {
        List<Object> payloads = List.of(
                "not JSON", "null", "[1]", new byte[0], new byte[] {(byte) 0xff}, new Order(1, "rejected later"));
        payloads.forEach(payload -> template.send("shop", "orders", payload).join());

        assertThat(take(shop.dead, payloads.size())).allSatisfy(letter -> {
            assertThat(letter.header("keptlog-delivery-count")).isEqualTo("1");
            assertThat(letter.header("keptlog-reason")).matches("(?s)The payload .*|never");
        });
    }

    @Test
    void jsonIsReadInItsCharsetAndBehindAByteOrderMark() throws Exception {
        String json = "{\"order_number\": 1, \"item\": \"crème\"}";
        template.send(
                        "shop",
                        "orders",
                        Message.of(json.getBytes(ISO_8859_1))
                                .withContentType("application/json; charset=\"ISO-8859-1\""))
                .join();
        template.send("shop", "orders", "\uFEFF" + json + "\r\n").join();

        assertThat(take(shop.handled, 2)).extracting(Handled::order).containsOnly(new Order(1, "crème"));
    }

    @Test
    void theListenerContinuesTheTraceOfTheSender(@Autowired ObservationRegistry registry, @Autowired Tracer tracer)
            throws Exception {
        Message message = template.toMessage(new Order(1, "traced"))
                .withKey("bob")
                .withHeader("traceparent", "earlier")
                .withHeader("own", "kept");
        String traceId = Observation.createNotStarted("checkout", registry).observe(() -> {
            template.send("shop", "orders", message).join();
            return Objects.requireNonNull(tracer.currentSpan()).context().traceId();
        });

        Handled handled = take(shop.handled, 1).get(0);
        assertThat(handled.traceId()).isEqualTo(traceId);
        assertThat(handled.event().headers())
                .filteredOn(header -> header.name().equals("traceparent"))
                .singleElement()
                .asString()
                .contains(traceId);
        assertThat(handled.event().header("own")).isEqualTo("kept");
        assertThat(handled.event().key()).isEqualTo("bob");
    }

    @Test
    void theStartFailsIfAnExistingTopicIsLessDurableThanDeclared() {
        client.admin().createTopic("shop", "visits", 1, Map.of("consumer_offset_durability", "replicated"));
        Map.of(
                        "durability is replicated, not persisted", KeptlogTopic.of("shop", "failed"),
                        "consumer_offset_durability is replicated",
                                KeptlogTopic.of("shop", "visits").withOption("consumer_offset_durability", "Persisted"),
                        "replication_factor is 1, not 3",
                                KeptlogTopic.of("shop", "orders").withOption("replication_factor", "3"))
                .forEach((reason, topic) -> application()
                        .withBean(KeptlogTopic.class, () -> topic)
                        .run(context -> assertThat(context)
                                .getFailure()
                                .hasMessageContaining(topic + " is less durable")
                                .hasMessageContaining(reason)));
    }

    @Test
    void anExistingGroupGetsTheDeclaredOptionsButKeepsItsStartAndItsPause() {
        client.admin().createGroup("shop", "orders", "billing", Map.of("paused", "true"));
        KeptlogTopic topic = KeptlogTopic.of("shop", "orders")
                .withDurability(Durability.REPLICATED)
                .withGroup("billing", Map.of("lease", "7s", "start", "now", "paused", "false"));

        application()
                .withBean(KeptlogTopic.class, () -> topic)
                .run(context -> assertThat(context).hasNotFailed());

        assertThat(client.admin()
                        .group("shop", "orders", "billing")
                        .orElseThrow()
                        .options())
                .containsAllEntriesOf(Map.of("lease", "7s", "start", "first", "paused", "true"));
    }

    @Test
    void theTemplateAsksForTheConfiguredDurability() {
        client.admin().createTopic("shop", "fast", 1, Map.of("durability", "replicated"));

        application()
                .withPropertyValues("keptlog.client.producer.durability=persisted")
                .run(context -> assertThat(context.getBean(KeptlogTemplate.class)
                                .send("shop", "fast", "text")
                                .join()
                                .durability())
                        .isEqualTo(Durability.PERSISTED));
        // This server has no archive.
        application()
                .withPropertyValues("keptlog.client.producer.durability=archived")
                .run(context -> assertThat(
                                context.getBean(KeptlogTemplate.class).send("shop", "fast", "text"))
                        .failsWithin(PATIENCE)
                        .withThrowableThat()
                        .withMessageContaining("archive"));
    }

    static class Slow {
        final BlockingQueue<String> started = new LinkedBlockingQueue<>();
        final CountDownLatch mayEnd = new CountDownLatch(1);

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "slow")
        void handle(String text) throws InterruptedException {
            started.add(text);
            assertThat(mayEnd.await(PATIENCE.toSeconds(), SECONDS)).isTrue();
        }
    }

    @Test
    void aShutdownFinishesTheRunningEventAndWhatWasSent() {
        ApplicationContextRunner application = application()
                .withPropertyValues("topic=slow")
                .withBean(KeptlogTopic.class, () -> KeptlogTopic.of("shop", "slow"))
                .withBean(Slow.class);
        application.run(context -> {
            Slow slow = context.getBean(Slow.class);
            ListenerRegistry listeners = context.getBean(ListenerRegistry.class);
            KeptlogTemplate own = context.getBean(KeptlogTemplate.class);
            own.send("shop", "slow", "key", "first").join();
            assertThat(take(slow.started, 1)).containsExactly("first");
            CompletableFuture<Receipt> second = own.send("shop", "slow", "key", "second");

            CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
            await().atMost(PATIENCE).until(() -> !listeners.isRunning());
            assertThat(closed).isNotDone();
            slow.mayEnd.countDown();
            closed.join();

            assertThat(second).isCompleted();
        });
        template.send("shop", "slow", "key", "third").join();
        application.run(context -> {
            Slow slow = context.getBean(Slow.class);
            slow.mayEnd.countDown();
            assertThat(take(slow.started, 1)).doesNotContain("first");
        });
    }

    @Test
    void aListenerWaitsForItsTopicAndHealthSaysSo() {
        application().withPropertyValues("topic=late").withBean(Slow.class).run(context -> {
            HealthIndicator health = context.getBean(HealthIndicator.class);
            Slow slow = context.getBean(Slow.class);
            slow.mayEnd.countDown();
            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(
                                    Objects.requireNonNull(health.health()).toString())
                            .contains("DOWN", "Slow.handle"));

            client.admin().createTopic("shop", "late", 1, Map.of());
            template.send("shop", "late", "at last").join();

            assertThat(take(slow.started, 1)).containsExactly("at last");
            assertThat(Objects.requireNonNull(health.health()).getStatus()).isEqualTo(Status.UP);
        });
    }

    @Test
    void aListenerIsCalledThroughItsProxy() {
        BlockingQueue<Object> advised = new LinkedBlockingQueue<>();
        var proxy = new ProxyFactory(new Slow());
        proxy.addAdvice((MethodInterceptor) call -> advised.addAll(List.of(call.getArguments())));
        application()
                .withPropertyValues("topic=advised")
                .withBean(KeptlogTopic.class, () -> KeptlogTopic.of("shop", "advised"))
                .withBean(Slow.class, () -> (Slow) proxy.getProxy())
                .run(context -> {
                    template.send("shop", "advised", "text").join();
                    assertThat(take(advised, 1)).containsExactly("text");
                });
    }
}
