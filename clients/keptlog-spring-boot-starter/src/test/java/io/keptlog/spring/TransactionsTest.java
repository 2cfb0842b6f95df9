// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.Event;
import io.keptlog.client.Receipt;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.modulith.events.Externalized;
import org.springframework.modulith.events.FailedEventPublications;
import org.springframework.modulith.events.ResubmissionOptions;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** sendAfterCommit and Spring Modulith, on H2. checks/starter.py adds PostgreSQL and kills. */
class TransactionsTest extends WithServer {
    @Autowired
    TransactionTemplate transaction;

    @Autowired
    ApplicationEventPublisher events;

    @Autowired
    FailedEventPublications failed;

    @Autowired
    JdbcClient database;

    private String topic = "";

    @Externalized("#{'shop/' + topic}::#{customer}")
    record Placed(String topic, String customer, int number) {}

    @BeforeEach
    void createTopic(TestInfo test) {
        topic = test.getTestMethod().orElseThrow().getName();
        client.admin().createTopic("shop", topic, 1, Map.of());
        database.sql("delete from event_publication").update();
    }

    private CompletableFuture<Receipt> deferred(String text) {
        return template.sendAfterCommit("shop", topic, "key", text);
    }

    private void nested(boolean rollsBack, Runnable work) {
        var savepoint = new TransactionTemplate(Objects.requireNonNull(transaction.getTransactionManager()));
        savepoint.setPropagationBehaviorName("PROPAGATION_NESTED");
        savepoint.executeWithoutResult(status -> {
            work.run();
            if (rollsBack) {
                status.setRollbackOnly();
            }
        });
    }

    @Test
    void onlyWhatHasCommittedLeaves() {
        List<CompletableFuture<Receipt>> cancelled = new ArrayList<>();
        List<CompletableFuture<Receipt>> sent = new ArrayList<>();
        transaction.executeWithoutResult(status -> {
            cancelled.add(deferred("rolled back"));
            status.setRollbackOnly();
        });
        transaction.executeWithoutResult(status -> {
            sent.add(deferred("first"));
            nested(true, () -> cancelled.add(deferred("rolled back to a savepoint")));
            nested(false, () -> sent.add(deferred("second")));
            CompletableFuture.runAsync(() ->
                            template.send("shop", topic, "before the commit").join())
                    .join();
        });
        deferred("without a transaction").join();

        assertThat(stored(topic, 4))
                .extracting(Event::text)
                .containsExactly("before the commit", "first", "second", "without a transaction");
        assertThat(cancelled).allMatch(CompletableFuture::isCancelled);
        assertThat(sent).extracting(receipt -> receipt.join().offset()).containsExactly(1L, 2L);
    }

    @Test
    void aSendFromACallbackOfTheCommitIsNotLost() {
        transaction.executeWithoutResult(
                status -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void beforeCommit(boolean readOnly) {
                        var _ = deferred("beforeCommit");
                    }

                    @Override
                    public void afterCommit() {
                        var _ = deferred("afterCommit");
                    }

                    @Override
                    public void afterCompletion(int status) {
                        deferred("afterCompletion").join();
                    }
                }));

        assertThat(stored(topic, 3))
                .extracting(Event::text)
                .containsExactlyInAnyOrder("beforeCommit", "afterCommit", "afterCompletion");
    }

    @Test
    void waitingInsideTheTransactionFailsAndDoesNotHang() {
        assertThatIllegalStateException()
                .isThrownBy(() -> transaction.executeWithoutResult(
                        status -> deferred("never").thenApply(Receipt::offset).join()))
                .withMessageContaining("inside the transaction");
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void thePlainSendLeavesAtOnceAndWarnsOnce(CapturedOutput output) {
        transaction.executeWithoutResult(status -> {
            template.send("shop", topic, "one").join();
            template.send("shop", topic, "two").join();
            status.setRollbackOnly();
        });

        assertThat(stored(topic, 2)).hasSize(2);
        assertThat(output.getAll()).containsOnlyOnce("was sent inside a transaction");
    }

    private void awaitPublications(String status, int count) {
        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(database.sql("select status from event_publication")
                                .query(String.class)
                                .list())
                        .hasSize(count)
                        .containsOnly(status));
    }

    @Test
    void committedEventsAreExternalizedInTheirOrder() {
        transaction.executeWithoutResult(status -> {
            events.publishEvent(new Placed(topic, "ada", -1));
            status.setRollbackOnly();
        });
        transaction.executeWithoutResult(status -> {
            nested(true, () -> events.publishEvent(new Placed(topic, "ada", -2)));
            IntStream.range(0, 50).forEach(number -> events.publishEvent(new Placed(topic, "ada", number)));
        });
        events.publishEvent(new Placed(topic, "ada", 50));

        awaitPublications("COMPLETED", 51);
        List<Event> stored = stored(topic, 51);
        assertThat(stored)
                .extracting(event -> Integer.parseInt(event.text().replaceAll("[^-\\d]", "")))
                .isEqualTo(IntStream.range(0, 51).boxed().toList());
        assertThat(stored.get(0).key()).isEqualTo("ada");
        assertThat(stored.get(0).header("keptlog-type")).isEqualTo("Placed");
    }

    /** The first transaction has committed, and its thread is held up, while a second one runs from start to end. */
    private void commitBeforeTheFirstThreadGoesOn(IntConsumer send) {
        transaction.executeWithoutResult(status -> {
            send.accept(1);
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    CompletableFuture.runAsync(() -> transaction.executeWithoutResult(second -> send.accept(2)))
                            .join();
                }
            });
        });

        assertThat(stored(topic, 2))
                .extracting(event -> event.text().replaceAll("\\D", ""))
                .containsExactly("1", "2");
    }

    @Test
    void aPublicationIsNotPassedByThatOfALaterCommit() {
        commitBeforeTheFirstThreadGoesOn(number -> events.publishEvent(new Placed(topic, "ada", number)));
        awaitPublications("COMPLETED", 2);
    }

    @Test
    void aDeferredMessageIsNotPassedByThatOfALaterCommit() {
        commitBeforeTheFirstThreadGoesOn(number -> {
            var _ = deferred("" + number);
        });
    }

    @Test
    void transactionsThatLockOneRowPublishInTheOrderOfTheirCommits() {
        database.sql("create table versions as select 0 as version").update();
        Runnable changes = () -> IntStream.range(0, 25)
                .forEach(i -> transaction.executeWithoutResult(status -> {
                    database.sql("update versions set version = version + 1").update();
                    int version = database.sql("select version from versions")
                            .query(Integer.class)
                            .single();
                    events.publishEvent(new Placed(topic, "ada", version));
                }));

        IntStream.range(0, 4)
                .mapToObj(i -> CompletableFuture.runAsync(changes, task -> new Thread(task).start()))
                .toList()
                .forEach(CompletableFuture::join);

        assertThat(stored(topic, 100))
                .extracting(event -> Integer.parseInt(event.text().replaceAll("\\D", "")))
                .isSorted();
        awaitPublications("COMPLETED", 100);
    }

    @Test
    void aRepeatedPublicationIsStoredOnceButAnEqualEventIsNoRepeat(@Autowired ObservationRegistry registry) {
        Observation.createNotStarted("checkout", registry)
                .observe(() -> transaction.executeWithoutResult(status -> {
                    events.publishEvent(new Placed(topic, "ada", 1));
                    events.publishEvent(new Placed(topic, "ada", 1));
                }));
        awaitPublications("COMPLETED", 2);

        database.sql("update event_publication set status = 'FAILED', completion_date = null")
                .update();
        failed.resubmit(ResubmissionOptions.defaults());

        awaitPublications("COMPLETED", 2);
        assertThat(stored(topic, 2)).hasSize(2);
    }

    @Test
    void oneObjectThatIsPublishedTwiceIsStoredTwice() {
        var event = new Placed(topic, "ada", 1);
        transaction.executeWithoutResult(status -> {
            events.publishEvent(event);
            events.publishEvent(event);
        });

        assertThat(stored(topic, 2)).hasSize(2);
    }

    @Test
    void aFailedSendStaysIncompleteUntilItIsResubmitted() {
        transaction.executeWithoutResult(status -> events.publishEvent(new Placed("missing", "ada", 1)));
        awaitPublications("FAILED", 1);

        client.admin().createTopic("shop", "missing", 1, Map.of());
        failed.resubmit(ResubmissionOptions.defaults());

        awaitPublications("COMPLETED", 1);
        assertThat(stored("missing", 1)).hasSize(1);
    }
}
