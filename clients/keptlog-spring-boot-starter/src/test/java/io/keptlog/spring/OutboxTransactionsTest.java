// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.OutboxException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.BadSqlGrammarException;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Which of Spring's transactions a call joins. The pool has no auto-commit, so that nothing commits by accident. */
class OutboxTransactionsTest extends WithOutbox {
    OutboxTransactionsTest() {
        pool.setAutoCommit(false);
    }

    @Test
    void callbacksSendWithoutASecondConnection() {
        pool.setMaximumPoolSize(1);
        shop().run(this::sendsFromEachCallback);
    }

    @Test
    void jpaSharesItsTransaction() {
        pool.setMaximumPoolSize(1);
        var factory = new LocalContainerEntityManagerFactoryBean();
        factory.setDataSource(pool);
        factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        factory.setManagedTypes(PersistenceManagedTypes.of());
        factory.afterPropertiesSet();
        withoutManager()
                .withBean(
                        JpaTransactionManager.class,
                        () -> new JpaTransactionManager(Objects.requireNonNull(factory.getObject())))
                .run(this::sendsFromEachCallback);
        factory.destroy();
    }

    private void sendsFromEachCallback(ApplicationContext context) {
        Jobs jobs = context.getBean(Jobs.class);
        context.getBean(Outbox.class).stop();
        for (String end : List.of("commit", "rollback")) {
            transactionOf(context).executeWithoutResult(status -> {
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void beforeCompletion() {
                        if (end.equals("rollback")) {
                            jobs.send(new Mail("rolled back"));
                        }
                    }

                    @Override
                    public void afterCommit() {
                        jobs.send(new Mail("afterCommit"));
                    }

                    @Override
                    public void afterCompletion(int status) {
                        jobs.send(new Mail("after the " + end));
                    }
                });
                if (end.equals("rollback")) {
                    status.setRollbackOnly();
                }
            });
        }
        transactionOf(context).executeWithoutResult(status -> jobs.send(new Mail("joined")));
        awaitRows(0);
        assertThat(mails(JobState.READY))
                .containsExactlyInAnyOrder("afterCommit", "after the commit", "after the rollback", "joined");
    }

    @Test
    void aCallJoinsOnlyAWritableTransactionOfItsOwnDatabase() {
        shop().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            TransactionTemplate readOnly = transactionOf(context);
            readOnly.setReadOnly(true);
            TransactionTemplate none = transactionOf(context);
            none.setPropagationBehavior(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
            DataSource another = new DriverManagerDataSource("jdbc:h2:mem:");
            var foreign = new TransactionTemplate(new JdbcTransactionManager(another));
            for (TransactionTemplate transaction : List.of(readOnly, none, foreign)) {
                transaction.executeWithoutResult(status -> {
                    int before = mails(JobState.READY).size();
                    // This query binds a connection to the thread, which nobody will commit.
                    assertThat(rows()).isZero();
                    jobs.send(new Mail("at once"));
                    assertThat(mails(JobState.READY)).hasSize(before + 1);
                });
            }
        });
    }

    @Test
    void anInnerTransactionNeitherCommitsNorLosesTheJobsOfAnOuterOne() {
        shop().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            TransactionTemplate inner = transactionOf(context);
            inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
            var foreign =
                    new TransactionTemplate(new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")));
            transactionOf(context).executeWithoutResult(outer -> {
                jobs.send(new Mail("outer"));
                inner.executeWithoutResult(status -> jobs.send(new Mail("inner")));
                foreign.executeWithoutResult(status ->
                        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                            @Override
                            public void afterCompletion(int status) {
                                jobs.send(new Mail("still outer"));
                            }
                        }));
                outer.setRollbackOnly();
            });
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactly("inner");
        });
    }

    @Test
    void aManagerThatIsNoBeanIsJoinedToo() {
        withoutManager().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            var manager = new JdbcTransactionManager(pool);
            var transaction = new TransactionTemplate(manager);
            transaction.executeWithoutResult(status -> jobs.send(new Mail("committed")));
            transaction.executeWithoutResult(status -> {
                jobs.send(new Mail("rolled back"));
                status.setRollbackOnly();
            });
            manager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_NEVER);
            assertThatIllegalStateException()
                    .isThrownBy(() -> transaction.executeWithoutResult(status -> jobs.send(new Mail("unseen"))))
                    .withMessageContaining("synchronization off");
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactly("committed");
        });
    }

    @Test
    void aSweepSendsNoUncommittedRowOfAPoolWithDirtyReads() {
        pool.setTransactionIsolation("TRANSACTION_READ_UNCOMMITTED");
        shop().run(context -> transactionOf(context).executeWithoutResult(status -> {
            status.setRollbackOnly();
            context.getBean(Jobs.class).send(new Mail("uncommitted"));
            // A drain sweeps first, and in another thread it has no transaction of its own.
            CompletableFuture.runAsync(
                            context.getBean(Jobs.class).newWorker().task(Mail.class, (task, job) -> "ran")::drain)
                    .join();
            assertThat(mails(JobState.DONE)).isEmpty();
        }));
    }

    @Test
    void aSingleConnectionIsNeverShared() {
        try (var single = new SingleConnectionDataSource("jdbc:h2:mem:", true)) {
            application()
                    .withConfiguration(AutoConfigurations.of(KeptlogOutboxAutoConfiguration.class))
                    .withBean(DataSource.class, () -> single)
                    .withBean(Sender.class)
                    .withBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(single))
                    .run(context -> {
                        assertThatIllegalStateException()
                                .isThrownBy(() -> transactionOf(context)
                                        .execute(status ->
                                                context.getBean(Jobs.class).send(new Mail("unsent"))))
                                .withMessageContaining("SingleConnectionDataSource");
                        await().atMost(PATIENCE)
                                .untilAsserted(() -> assertThat(context.getBean(Outbox.class)
                                                .status()
                                                .error())
                                        .contains("needs a pool"));
                    });
        }
    }

    @Test
    void anApplicationWithoutJobsGetsNoTableUntilItSendsOne() {
        var transaction = new TransactionTemplate(new JdbcTransactionManager(pool));
        withoutSender().run(context -> {
            context.getBean(KeptlogWorker.class).drain();
            assertThatThrownBy(this::rows).isInstanceOf(BadSqlGrammarException.class);
            assertThat(context.getBean(Outbox.class).status().error()).isNull();

            transaction.execute(status -> context.getBean(Jobs.class).send(new Mail("first")));
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactly("first");
            transaction.execute(status -> leaveRow());
            awaitRows(0);
        });
        transaction.execute(status -> leaveRow());
        withoutSender().run(context -> awaitRows(0));
    }

    /** Only a sweep finds this row. */
    private int leaveRow() {
        return database()
                .sql(
                        "insert into keptlog_outbox (id, tx, stream, queue, kind, body) values (?, 'a', ?, 'default', ?, ?)")
                .params(
                        "01900000-0000-7000-8000-000000000000",
                        stream,
                        "cancel_name",
                        "{\"task\": \"Mail\", \"name\": \"a\"}")
                .update();
    }

    @Test
    void aTableThatNoRelayReadsIsRefused() {
        shop().run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            transactionOf(context).executeWithoutResult(status -> {
                database()
                        .sql("create schema acme; create table acme.keptlog_outbox as table keptlog_outbox;"
                                + " set schema acme")
                        .update();
                assertThatThrownBy(() -> jobs.send(new Mail("of a tenant")))
                        .isInstanceOf(OutboxException.class)
                        .hasMessageContaining("another database or schema (ACME)");
                assertThat(rows()).isZero();
                database().sql("set schema public").update();
                jobs.send(new Mail("shared"));
                database().sql("set schema acme").update();
                assertThatThrownBy(() -> jobs.send(new Mail("of a tenant, after an accepted call")))
                        .hasMessageContaining("another database or schema (ACME)");
                database().sql("set schema public").update();
            });
            awaitRows(0);
            assertThat(mails(JobState.READY)).containsExactly("shared");
        });
    }

    @Test
    void thePropertyTurnsTheOutboxOff() {
        shop().withPropertyValues("keptlog.client.outbox.enabled=false")
                .run(context -> assertThat(context).hasSingleBean(Jobs.class).doesNotHaveBean(Outbox.class));
    }
}
