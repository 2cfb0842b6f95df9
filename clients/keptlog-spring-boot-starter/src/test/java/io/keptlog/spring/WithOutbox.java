// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import io.keptlog.client.tasks.JobQuery;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Task;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Applications that share a stream and a database, both of which are new for each test. */
abstract class WithOutbox extends WithServer {
    final String stream = "outbox-" + UUID.randomUUID();
    final HikariDataSource pool = new HikariDataSource();

    record Mail(String text) implements Task<String> {}

    record Sender(Jobs jobs) {}

    WithOutbox() {
        pool.setJdbcUrl("jdbc:h2:mem:" + stream);
        pool.setMinimumIdle(1);
    }

    @AfterEach
    void closePool() {
        pool.close();
    }

    ApplicationContextRunner withoutManager() {
        return withoutSender().withBean(Sender.class);
    }

    ApplicationContextRunner withoutSender() {
        return application()
                .withConfiguration(AutoConfigurations.of(KeptlogOutboxAutoConfiguration.class))
                .withPropertyValues("keptlog.client.stream=" + stream, "keptlog.client.worker.auto-startup=false")
                // Spring does not close a singleton that it has not made.
                .withInitializer(context -> context.getBeanFactory().registerSingleton("dataSource", pool));
    }

    ApplicationContextRunner shop() {
        return withoutManager().withBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(pool));
    }

    static TransactionTemplate transactionOf(ApplicationContext context) {
        return new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
    }

    JdbcClient database() {
        return JdbcClient.create(pool);
    }

    long rows() {
        return database()
                .sql("select count(*) from keptlog_outbox")
                .query(Long.class)
                .single();
    }

    void awaitRows(long count) {
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(10))
                .untilAsserted(() -> assertThat(rows()).isEqualTo(count));
    }

    /** Returns the texts of the mails that the server has in this state. */
    List<String> mails(JobState state) {
        Jobs direct = client.newJobs().stream(stream).build();
        return direct.queue(Mail.class)
                .jobs(JobQuery.in(state))
                .map(job -> Objects.requireNonNull(job.arguments(Mail.class)).text())
                .toList();
    }
}
