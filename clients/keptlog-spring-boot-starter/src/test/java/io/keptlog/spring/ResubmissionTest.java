// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.spring.TransactionsTest.Placed;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.modulith.events.core.EventPublicationRepository;
import org.springframework.modulith.events.core.PublicationTargetIdentifier;
import org.springframework.modulith.events.core.TargetEventPublication;

/** An application that schedules nothing, with a database of its own. */
class ResubmissionTest extends WithTopic {
    @EnableAutoConfiguration
    static class Plain {}

    private ApplicationContextRunner shop() {
        return application()
                .withUserConfiguration(Plain.class)
                .withPropertyValues(
                        "keptlog.client.modulith.resubmit-interval=50ms",
                        "keptlog.client.modulith.unhealthy-after=1ms");
    }

    /** As an instance leaves it that dies after its commit. */
    private UUID leave(ApplicationContext context, String listener, int number) {
        return context.getBean(EventPublicationRepository.class)
                .create(TargetEventPublication.of(
                        new Placed(topic, "ada", number),
                        PublicationTargetIdentifier.of(listener),
                        Instant.EPOCH.plusSeconds(number)))
                .getIdentifier();
    }

    private static Health healthAt(ApplicationContext context, int unsent) {
        var meters = new SimpleMeterRegistry();
        context.getBean("keptlogPublicationMetrics", MeterBinder.class).bindTo(meters);
        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(meters.get("keptlog.publications.unsent")
                                .gauge()
                                .value())
                        .isEqualTo(unsent));
        return Objects.requireNonNull(
                context.getBean(KeptlogHealthIndicator.class).health());
    }

    private List<Integer> numbers(int count) {
        return stored(topic, count).stream()
                .map(event -> Integer.parseInt(event.text().replaceAll("\\D", "")))
                .toList();
    }

    @Test
    void goodEventsPassThoseThatCannotBeSentAndHealthSaysSo() {
        shop().run(context -> {
            IntStream.range(0, 100).forEach(number -> context.publishEvent(new Placed("made-later", "ada", number)));
            UUID own = leave(context, "a slow listener of the application", 99);
            IntStream.range(0, 20).forEach(number -> leave(context, ModulithListener.ID, number));

            assertThat(numbers(20)).isEqualTo(IntStream.range(0, 20).boxed().toList());
            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(healthAt(context, 100).toString())
                            .contains("DOWN", "failed=100", "lastFailure=id=", "made-later"));
            List<UnsentPublications.Row> throughModulith = new ArrayList<>();
            UnsentPublications.of(context.getBean(EventPublicationRepository.class))
                    .forEach(throughModulith::add);
            assertThat(throughModulith)
                    .hasSize(100)
                    .allMatch(row -> row.hasFailed() && row.event().get() instanceof Placed);

            client.admin().createTopic("shop", "made-later", 1, Map.of());

            assertThat(healthAt(context, 0).getStatus()).isEqualTo(Status.UP);
            assertThat(stored("made-later", 100)).hasSize(100);
            assertThat(context.getBean(JdbcClient.class)
                            .sql("select status from event_publication where id = ?")
                            .param(own)
                            .query(String.class)
                            .single())
                    .isEqualTo("PUBLISHED");
        });
    }

    private WeakReference<Object> publish(ApplicationContext context) {
        var event = new Placed(topic, "ada", 1);
        context.publishEvent(event);
        return new WeakReference<>(event);
    }

    private static void awaitCollected(WeakReference<Object> event) {
        await().atMost(PATIENCE).pollInterval(Duration.ofMillis(500)).until(() -> {
            System.gc();
            return event.refersTo(null);
        });
    }

    @Test
    void anEventWhoseResultWasNotStoredLeavesTheHeapAndIsCompletedLater() {
        shop().run(context -> {
            JdbcClient database = context.getBean(JdbcClient.class);
            database.sql("alter table event_publication add constraint unwritable check (completion_date is null)")
                    .update();

            awaitCollected(publish(context));

            healthAt(context, 1);
            database.sql("alter table event_publication drop constraint unwritable")
                    .update();
            healthAt(context, 0);
            assertThat(numbers(1)).containsExactly(1);
        });
    }

    /** An externalizer that has stopped refuses an event as a full one does. */
    @Test
    void anEventForWhichThereIsNoRoomLeavesTheHeapAndStaysInTheDatabase() {
        shop().withPropertyValues("keptlog.client.modulith.resubmit=false").run(context -> {
            context.getBean(ModulithExternalizer.class).shutDown();

            awaitCollected(publish(context));

            assertThat(context.getBean(JdbcClient.class)
                            .sql("select status from event_publication")
                            .query(String.class)
                            .single())
                    .isEqualTo("PUBLISHED");
        });
    }

    @Test
    void anOldTableWithMoreThanAPageOfUnreadableEventsHoldsNothingUp() {
        shop().withPropertyValues(
                        "spring.modulith.events.jdbc.use-legacy-structure=true",
                        "spring.modulith.events.jdbc.schema=outbox",
                        "spring.modulith.events.completion-mode=DELETE")
                .run(context -> {
                    JdbcClient database = context.getBean(JdbcClient.class);
                    database.sql(
                                    "insert into outbox.event_publication (id, listener_id, event_type, serialized_event, publication_date)"
                                            + " select random_uuid(), 'keptlog', casewhen(x = 1, 'shop.Renamed', ?), '{', '1960-01-01' from system_range(1, 10001)")
                            .param(Placed.class.getName())
                            .update();
                    leave(context, ModulithListener.ID, 7);

                    assertThat(numbers(1)).containsExactly(7);
                    assertThat(healthAt(context, 10_001).getStatus()).isEqualTo(Status.DOWN);

                    database.sql("delete from outbox.event_publication").update();
                    assertThat(healthAt(context, 0).getStatus()).isEqualTo(Status.UP);
                });
    }
}
