// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobNotFoundException;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.JobStatus;
import io.keptlog.client.tasks.JobTimeoutException;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.OutboxException;
import io.keptlog.client.tasks.SendHook;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.SentJobs;
import io.keptlog.client.tasks.Task;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ContextConsumer;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * The outbox's table and relay, on H2 and SQLite. {@code -Doutbox.databases} adds JDBC URLs, separated by commas, whose
 * table the test drops. checks/workers/transactions.py adds PostgreSQL and kills.
 */
@ParameterizedClass
@MethodSource("databases")
class OutboxTest extends WithOutbox {
    private static final SendOptions LATER = SendOptions.delay(Duration.ofHours(1));

    @Parameter
    String url = "";

    static Stream<String> databases() {
        return Stream.of(("h2,sqlite," + System.getProperty("outbox.databases", "")).split(","));
    }

    @BeforeEach
    void chooseDatabase(@TempDir Path directory) {
        if (url.equals("sqlite")) {
            pool.setJdbcUrl("jdbc:sqlite:" + directory.resolve("shop.db") + "?busy_timeout=60000&synchronous=off");
        } else if (!url.equals("h2")) {
            pool.setJdbcUrl(url);
        }
        database().sql("drop table if exists keptlog_outbox").update();
    }

    /** Runs an application whose server hangs up. It leaves its rows behind, as one that has crashed does. */
    private void whileKeptlogIsAway(ContextConsumer<AssertableApplicationContext> work) throws IOException {
        try (var away = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            new Thread(new FutureTask<Void>(() -> {
                        while (true) {
                            away.accept().close();
                        }
                    }))
                    .start();
            shop().withPropertyValues("keptlog.client.url=http://127.0.0.1:" + away.getLocalPort())
                    .run(work);
        }
    }

    @Test
    void theHookAtTheSendSeesTheIdsOfJobsInATransaction() {
        List<UUID> ids = new ArrayList<>();
        SendHook hook = job -> {
            ids.add(job.id());
            job.headers().put("tenant", "acme");
        };
        shop().withBean(SendHook.class, () -> hook).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            Task<String> named = jobs.prepare(new Mail("named"), SendOptions.unique("a"));
            List<JobHandle<String>> sent = transactionOf(context)
                    .execute(status -> jobs.<String>sendMany(
                                    List.of(new Mail("one"), new Mail("two"), named), SendOptions.maxDeliveries(1))
                            .jobs());
            awaitRows(0);

            assertThat(ids).isEqualTo(sent.stream().map(JobHandle::id).toList());
            jobs.newWorker()
                    .task(Mail.class, (task, job) -> job.header("tenant") + " " + job.isLastDelivery())
                    .drain();
            assertThat(ids)
                    .map(id -> jobs.job(Mail.class, id).result(PATIENCE))
                    .containsExactly("acme true", "acme true", "acme true");
        });
    }

    @Test
    void exactlyTheCommittedJobsAreSentInTheirOrder() {
        shop().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            TransactionTemplate transaction = transactionOf(context);
            List<JobHandle<String>> sent = new ArrayList<>();
            transaction.executeWithoutResult(status -> {
                sent.add(jobs.send(new Mail("rolled back")));
                jobs.send(new Mail("outside"), SendOptions.outsideTransaction());
                status.setRollbackOnly();
            });
            transaction.executeWithoutResult(status -> {
                sent.add(jobs.send(new Mail("first 😀\0")));
                Object savepoint = status.createSavepoint();
                jobs.send(new Mail("undone"));
                status.rollbackToSavepoint(savepoint);
                jobs.sendMany(List.of(new Mail("second"), new Mail("x".repeat(100_000))));
                jobs.send(new Mail("last"), SendOptions.unique("name").withExpires(Duration.ofHours(1)));

                JobHandle<String> found = jobs.job(Mail.class, sent.getLast().id());
                assertThat(found.status().state()).isEqualTo(JobState.READY);
                for (JobHandle<String> job : List.of(found, sent.getLast())) {
                    assertThatIllegalStateException()
                            .isThrownBy(() -> job.result(PATIENCE))
                            .withMessageContaining("inside that transaction");
                }
                assertThat(mails(JobState.READY)).containsExactly("outside");
            });

            awaitRows(0);
            assertThat(mails(JobState.READY))
                    .containsExactly("outside", "first 😀\0", "second", "x".repeat(100_000), "last");
            assertThatThrownBy(() -> sent.getFirst().status()).isInstanceOf(JobNotFoundException.class);
            assertThat(jobs.job(Mail.class, sent.getLast().id()).status().arguments(Mail.class))
                    .isEqualTo(new Mail("first 😀\0"));
        });
    }

    @Test
    void rowsWaitThroughAnOutageAndAnotherProcessSweepsThemUp() throws IOException {
        List<UUID> ids = new ArrayList<>();
        whileKeptlogIsAway(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            SentJobs<String, String> batch = transactionOf(context)
                    .execute(status -> jobs.sendMany(
                            List.of(new Mail("part"), jobs.prepare(new Mail("later"), LATER)), new Mail("sum")));
            assertThat(batch.statuses()).map(JobStatus::state).containsExactly(JobState.READY, JobState.SCHEDULED);
            assertThat(batch.last().status().state()).isEqualTo(JobState.HELD);
            assertThatThrownBy(() -> batch.last().result(Duration.ofMillis(20)))
                    .isInstanceOf(JobTimeoutException.class)
                    .hasMessageContaining("still in the outbox");
            ids.add(batch.last().id());
            // These are more rows than a round or a page takes.
            transactionOf(context)
                    .executeWithoutResult(status -> IntStream.range(0, url.equals("h2") ? 1_010 : 3)
                            .forEach(n -> jobs.cancelWaiting(Mail.class, "unknown")));
            transactionOf(context).executeWithoutResult(status -> jobs.send(new Mail("behind")));
        });

        shop().run(context -> {
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactlyInAnyOrder("part", "behind");
            assertThat(mails(JobState.SCHEDULED)).containsExactly("later");
            assertThat(context.getBean(Jobs.class)
                            .job(Mail.class, ids.getFirst())
                            .status()
                            .state())
                    .isEqualTo(JobState.HELD);
        });
    }

    @Test
    void aReplacementOrACancellationAlsoEndsTheJobsThatAreStillRows() throws IOException {
        client.newJobs().stream(stream).build().send(new Mail("stored"), SendOptions.unique("reminder"));
        whileKeptlogIsAway(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            TransactionTemplate transaction = transactionOf(context);
            JobHandle<String> byId = transaction.execute(status -> {
                jobs.send(new Mail("cancelled by name"), SendOptions.unique("reminder"));
                jobs.send(new Mail("replaced"), SendOptions.replace("draft"));
                jobs.send(
                        new Mail("of another key"), SendOptions.replace("draft").withKey("acme"));
                return jobs.send(new Mail("cancelled by id"));
            });
            transaction.executeWithoutResult(status -> {
                jobs.cancelWaiting(Mail.class, "draft");
                status.setRollbackOnly();
            });
            // None of these calls has a transaction, but each would overtake a row.
            assertThat(byId.cancel()).isEmpty();
            assertThat(jobs.cancelWaiting(Mail.class, "reminder")).isEmpty();
            jobs.send(new Mail("after the cancellation"), SendOptions.unique("reminder"));
            JobHandle<String> newest = jobs.send(new Mail("replacing"), SendOptions.replace("draft"));
            assertThat(jobs.named(Mail.class, "draft").status().id()).isEqualTo(newest.id());
            await().atMost(PATIENCE).until(() -> byId.status().state() == JobState.SKIPPED);
        });

        shop().withBean(Mailer.class).run(context -> {
            context.getBean(KeptlogWorker.class).drain();
            assertThat(context.getBean(Mailer.class).mailed)
                    .containsExactlyInAnyOrder("of another key", "after the cancellation", "replacing");
            awaitRows(0);
        });
    }

    @Test
    void aCancelledReminderStillReplacesTheStoredOne() {
        shop().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            JobHandle<String> old = jobs.send(new Mail("old"), LATER.withReplace("reminder"));
            transactionOf(context)
                    .executeWithoutResult(status -> jobs.send(new Mail("new"), LATER.withReplace("reminder"))
                            .cancel());
            awaitRows(0);
            await().atMost(PATIENCE).until(() -> old.status().state() == JobState.SKIPPED);
            assertThat(mails(JobState.SCHEDULED)).isEmpty();
        });
    }

    static class Mailer {
        final List<String> mailed = new ArrayList<>();

        @KeptlogTask
        String mail(Mail task) {
            mailed.add(task.text());
            return "mailed " + task.text();
        }
    }

    @Test
    void aJobWithTheUsersKeyGetsItsIdFromTheServer() {
        shop().withBean(Mailer.class).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            context.getBean(Outbox.class).stop();
            SendOptions once = SendOptions.idempotencyKey("order-7").withReplace("order-7");
            List<JobHandle<String>> sent = transactionOf(context).execute(status -> {
                JobHandle<String> first = jobs.send(new Mail("once"), once);
                assertThatIllegalStateException().isThrownBy(first::id).withMessageContaining("no id yet");
                return List.of(first, jobs.send(new Mail("once"), once), jobs.send(new Mail("differs"), once));
            });
            awaitRows(0);
            assertThat(sent.get(0).id()).isEqualTo(sent.get(1).id());
            assertThat(jobs.send(new Mail("once"), once).id())
                    .isEqualTo(sent.getFirst().id());
            context.getBean(KeptlogWorker.class).drain();
            assertThat(context.getBean(Mailer.class).mailed).containsExactly("once");
        });
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aRefusedRowHoldsOnlyItsTransactionAndIsReported(CapturedOutput output) throws IOException {
        whileKeptlogIsAway(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            transactionOf(context)
                    .executeWithoutResult(
                            status -> Stream.of("before", "broken", "held").forEach(text -> jobs.send(new Mail(text))));
            transactionOf(context).executeWithoutResult(status -> jobs.send(new Mail("other")));
        });
        database()
                .sql("update keptlog_outbox set body = ? where body like '%broken%'")
                .param("{\"events\": [{\"task\": \"Mail\", \"data\": 1}]}")
                .update();

        shop().run(context -> {
            await().atMost(PATIENCE)
                    .until(() -> context.getBean(Outbox.class).status().refused() == 1);
            assertThat(mails(JobState.READY)).containsExactlyInAnyOrder("before", "other");
            Health health =
                    Objects.requireNonNull(context.getBean("keptlogOutboxHealthIndicator", HealthIndicator.class)
                            .health());
            assertThat(health.getStatus()).isEqualTo(Status.UP);
            assertThat(health.getDetails()).containsEntry("rows", 2L).containsKey("error");
            var meters = new SimpleMeterRegistry();
            context.getBean("keptlogOutboxMetrics", MeterBinder.class).bindTo(meters);
            assertThat(meters.get("keptlog.outbox.refused").gauge().value()).isOne();
            assertThat(output.getAll()).containsOnlyOnce("Keptlog refuses a row");
        });

        database().sql("delete from keptlog_outbox where error is not null").update();
        shop().run(context -> awaitRows(0));
        assertThat(mails(JobState.READY)).contains("held");
    }

    @Test
    void aMissingTableIsAnErrorWithTheSqlOfTheManual() {
        shop().withPropertyValues("keptlog.client.outbox.create-table=false").run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            Runnable send = () -> transactionOf(context).executeWithoutResult(status -> jobs.send(new Mail("sent")));
            OutboxException missing = catchThrowableOfType(OutboxException.class, send::run);
            String sql = Objects.requireNonNull(missing.getMessage()).split("SQL:\n", 2)[1];
            if (url.startsWith("jdbc:")) {
                assertThat(Files.readString(Path.of("../../docs/reference/outbox.md")))
                        .contains(sql);
            }
            assertThat(mails(JobState.READY)).isEmpty();

            Stream.of(sql.split(";\n?"))
                    .forEach(statement -> database().sql(statement).update());
            send.run();
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactly("sent");
        });
    }

    @Test
    void drainRunsTheJobsOfATestThatNeverCommits() {
        shop().withBean(Mailer.class)
                .run(context -> transactionOf(context).executeWithoutResult(status -> {
                    status.setRollbackOnly();
                    Jobs jobs = context.getBean(Jobs.class);
                    jobs.send(new Mail("cancelled"), SendOptions.unique("reminder"));
                    jobs.cancelWaiting(Mail.class, "reminder");
                    JobHandle<String> job = jobs.send(new Mail("hello"));
                    context.getBean(KeptlogWorker.class).drain();
                    assertThat(job.result(Duration.ZERO)).isEqualTo("mailed hello");
                    assertThat(context.getBean(Mailer.class).mailed).containsExactly("hello");
                }));
    }

    @Test
    void plainJavaBeginsOrJoinsATransaction() throws Exception {
        try (Outbox outbox = Outbox.builder(pool).build()) {
            Jobs jobs = client.newJobs().stream(stream).outbox(outbox).build();
            // Only the relay of this process's own transactions is left.
            outbox.stop();
            outbox.transaction(connection -> jobs.send(new Mail("committed")));
            assertThatIllegalStateException()
                    .isThrownBy(() -> outbox.transaction(
                            connection -> jobs.send(new Mail("rolled back")).result(PATIENCE)));
            try (Connection connection = pool.getConnection()) {
                assertThatThrownBy(() -> outbox.join(connection, same -> 0)).hasMessageContaining("auto-commit");
                connection.setAutoCommit(false);
                outbox.join(connection, same -> jobs.send(new Mail("joined")));
                connection.commit();
                outbox.join(connection, same -> jobs.send(new Mail("joined and rolled back")));
                connection.rollback();
            }
            awaitRows(0);
            outbox.transaction(connection -> jobs.send(new Mail("at the exit")));
        }
        assertThat(mails(JobState.READY)).containsExactlyInAnyOrder("committed", "joined", "at the exit");
    }
}
