// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.BatchFailedException;
import io.keptlog.client.Event;
import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.Message;
import io.keptlog.client.RejectException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledForJreRange;
import org.junit.jupiter.api.condition.JRE;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Types, batches, broadcasts and pauses. Each test has its own topic and application. */
class ListenersTest extends WithTopic {
    record Placed(int order) {}

    @JsonTypeName("order.cancelled")
    record Cancelled(int order) {}

    record Refunded(int order) {}

    class ByType {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", concurrency = "4")
        void on(Placed order) {
            seen.add(order);
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(Cancelled order) {
            seen.add(order);
        }
    }

    @Test
    void eachEventGoesToTheMethodForItsTypeInTheOrderOfItsKey() {
        createGroup(Map.of());
        send(
                new Placed(1),
                new Cancelled(3),
                Message.json("{\"order\": 4}"),
                Message.json("{\"order\": 5}").withHeader("Ce-Type", "order.cancelled"),
                new Placed(7));

        with(new ByType()).run(context -> {
            assertThat(take(seen, 4)).containsExactly(new Placed(1), new Cancelled(3), new Cancelled(5), new Placed(7));
            assertThat(reasons(1))
                    .containsExactly("No listener takes an event without the header keptlog-task or ce-type."
                            + " There are listeners for Placed, order.cancelled.");
        });
    }

    class WithTheRest extends ByType {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void other(Event event) {
            seen.add(event.text());
        }
    }

    @Test
    void aMethodWithoutANamedTypeTakesTheRest() {
        send(new Placed(1), new Refunded(2), "text");

        with(new WithTheRest())
                .run(context -> assertThat(take(seen, 3)).containsExactly(new Placed(1), "{\"order\":2}", "text"));
    }

    class Lone {
        @KeptlogListener(
                id = "lone",
                stream = "shop",
                topic = "${topic}",
                group = "g",
                start = "${start:}",
                lease = "7s")
        void on(Placed order) {
            if (order.order() < 0) {
                throw new RejectException("negative");
            }
            seen.add(order);
        }
    }

    @Test
    void aLoneListenerTakesItsOwnTypeAndEventsThatNameNone() {
        createGroup(Map.of());
        for (Object payload : List.of(
                Message.json("{\"order\": 1}"),
                Message.json("{\"order\": 2}").withHeader("keptlog-type", Placed.class.getName()),
                Message.json("{\"order\": 3}").withHeader("ce-type", "order.returned"),
                new Refunded(4),
                new Placed(5))) {
            template.send("shop", topic, payload).join();
        }

        with(new Lone()).run(context -> assertThat(take(seen, 2)).containsExactly(new Placed(1), new Placed(5)));

        assertThat(client.admin().jobs("shop", topic, "g", JobFilter.in(Job.State.RETRYING)))
                .extracting(Job::reason)
                .satisfiesExactly(
                        reason -> assertThat(reason).contains("No listener takes the type io.keptlog"),
                        reason -> assertThat(reason).contains("No listener takes the type order.returned."),
                        reason -> assertThat(reason).contains("No listener takes the type Refunded."));
    }

    class Batches {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void placed(List<Placed> orders, List<Event> events) {
            assertThat(events).hasSameSizeAs(orders);
            seen.add(orders);
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void cancelled(List<? extends Cancelled> orders) {
            int bad = orders.indexOf(new Cancelled(-1));
            if (bad >= 0) {
                throw new BatchFailedException(bad, new RejectException("negative"));
            }
            seen.add(orders);
        }
    }

    @Test
    void aBatchIsCutByTypeAndOnlyTheNamedEventFails() {
        createGroup(Map.of());
        send(new Placed(1), new Placed(2), new Cancelled(3), new Cancelled(-1), new Cancelled(4), new Placed(5));

        with(new Batches()).run(context -> {
            assertThat(take(seen, 4))
                    .containsExactly(
                            List.of(new Placed(1), new Placed(2)),
                            List.of(new Cancelled(3)),
                            List.of(new Cancelled(4)),
                            List.of(new Placed(5)));
            assertThat(stored(topic + "-dead", 1)).extracting(Event::text).containsExactly("{\"order\":-1}");
        });
    }

    @Test
    void anEventThatCannotBeReadDoesNotTakeItsBatchAlong() {
        createGroup(Map.of());
        send(new Placed(1), Message.json("{").withHeader("ce-type", "Placed"), new Placed(2), new Placed(3));

        with(new Batches()).run(context -> {
            assertThat(take(seen, 2)).containsExactly(List.of(new Placed(1)), List.of(new Placed(2), new Placed(3)));
            assertThat(reasons(1)).singleElement().asString().startsWith("The payload cannot be read");
        });
    }

    class Arrays {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(List<Placed> orders) {
            seen.add(orders);
        }
    }

    @Test
    void aListWithoutTheBatchOptionIsAJsonArray() {
        createGroup(Map.of());
        send(new Placed(1), List.of(new Placed(2), new Placed(3)));

        with(new Arrays()).run(context -> {
            assertThat(take(seen, 1)).containsExactly(List.of(new Placed(2), new Placed(3)));
            assertThat(reasons(1)).singleElement().asString().contains("batch = \"true\"");
        });
    }

    interface Shape {}

    record Drawing(Shape shape) {}

    static class Broken {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(Drawing drawing) {}
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void anEventOutlastsADeploymentThatCannotConstructIt(CapturedOutput output) {
        createGroup(Map.of("max_deliveries", "1"));
        send("{\"order\": 1, \"shape\": {}}");

        with(new Broken())
                .run(context -> await().atMost(PATIENCE)
                        .until(() -> output.getAll().contains("An event waits until the application can read it")));

        with(new Lone()).run(context -> assertThat(take(seen, 1)).containsExactly(new Placed(1)));
    }

    @Test
    void healthShowsAGroupThatHasPausedItself() {
        createGroup(Map.of("pause_after", "2"));
        send(new Placed(-1), new Placed(-2));

        with(new Lone()).run(context -> {
            HealthIndicator health = context.getBean(HealthIndicator.class);
            await().atMost(PATIENCE)
                    .untilAsserted(() ->
                            assertThat(String.valueOf(health.health())).contains("DOWN", "pausedGroups", topic + "/g"));

            client.admin().updateGroup("shop", topic, "g", Map.of("paused", "false"));
            assertThat(Objects.requireNonNull(health.health()).getStatus()).isEqualTo(Status.UP);
        });
    }

    @Test
    void aPausedListenerLeavesItsEventsToOthers() {
        with(new Lone()).run(context -> {
            KeptlogListenerRegistry listeners = context.getBean(KeptlogListenerRegistry.class);
            send(new Placed(1));
            assertThat(take(seen, 1)).containsExactly(new Placed(1));

            listeners.pause("lone");
            assertThat(listeners.isPauseRequested("lone")).isTrue();
            send(List.of(new Placed(2)));
            with(new Arrays()).run(other -> assertThat(take(seen, 1)).containsExactly(List.of(new Placed(2))));

            send(new Placed(3));
            listeners.resume("lone");
            assertThat(take(seen, 1)).containsExactly(new Placed(3));
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> listeners.pause("other"))
                    .withMessageContaining("The ids are [lone]");
        });
    }

    @Test
    void aNewGroupBeginsAtTheListenersStartWhoeverCreatesIt() {
        send(new Placed(1));
        ApplicationContextRunner fromNow = with(new Lone()).withPropertyValues("start=now");
        KeptlogTopic declared = KeptlogTopic.of("shop", topic)
                .withOption("durability", "replicated")
                .withGroup("g", Map.of("backoff", "2s"));

        for (ApplicationContextRunner application :
                List.of(fromNow, fromNow.withBean(KeptlogTopic.class, () -> declared))) {
            application.run(context -> {
                await().atMost(PATIENCE)
                        .until(() -> client.admin().group("shop", topic, "g").isPresent());
                send(new Placed(2));
                assertThat(take(seen, 1)).containsExactly(new Placed(2));
            });
            client.admin().deleteGroup("shop", topic, "g");
        }
    }

    class Cache {
        @KeptlogListener(id = "cache", stream = "shop", topic = "${topic}", broadcast = "true")
        void on(Placed order) {
            if (order.order() < 0) {
                throw new IllegalStateException("negative");
            }
            seen.add(order);
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", broadcast = "true")
        void on(Cancelled order) {
            seen.add(order);
        }
    }

    @Test
    void everyInstanceGetsABroadcastFromItsStartOn() {
        send(new Placed(1));

        with(new Cache())
                .run(one -> with(new Cache()).run(other -> {
                    send(new Placed(-1), new Refunded(2), new Cancelled(3));
                    assertThat(take(seen, 2)).containsExactly(new Cancelled(3), new Cancelled(3));

                    one.getBean(KeptlogListenerRegistry.class).pause("cache");
                    send(new Placed(4), new Placed(5));
                    assertThat(take(seen, 2)).containsExactly(new Placed(4), new Placed(5));
                    one.getBean(KeptlogListenerRegistry.class).resume("cache");
                    assertThat(take(seen, 2)).containsExactly(new Placed(4), new Placed(5));
                }));
        assertThat(seen).isEmpty();
        assertThat(client.admin().groups("shop", topic)).isEmpty();
    }

    @Test
    void aBroadcastMissesNothingOfATopicThatIsCreatedLaterOrAgain() {
        client.admin().deleteTopic("shop", topic);

        with(new Cache()).run(context -> {
            assertThat(String.valueOf(context.getBean(HealthIndicator.class).health()))
                    .contains("DOWN", "cache");
            client.admin().createTopic("shop", topic, 1, Map.of());
            send(new Placed(1));
            assertThat(take(seen, 1)).containsExactly(new Placed(1));

            client.admin().deleteTopic("shop", topic);
            client.admin().createTopic("shop", topic, 1, Map.of());
            send(new Placed(2));
            assertThat(take(seen, 1)).containsExactly(new Placed(2));
        });
    }

    class Threads {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void shared(String text) {
            seen.add(Thread.currentThread().toString());
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", broadcast = "true", start = "1h")
        void own(String text) {
            seen.add(Thread.currentThread().toString());
        }
    }

    @Test
    @EnabledForJreRange(min = JRE.JAVA_21)
    void listenersUseTheApplicationsVirtualThreads() {
        send("text");

        with(new Threads())
                .withPropertyValues("spring.threads.virtual.enabled=true")
                .run(context -> assertThat(take(seen, 2))
                        .allSatisfy(thread -> assertThat(thread).asString().startsWith("VirtualThread")));
    }
}
