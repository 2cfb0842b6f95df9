// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.Batch;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.SendHook;
import io.keptlog.client.tasks.Task;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.MDC;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.core.annotation.Order;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** An application with events, tasks and a database, but without a server. */
class InlineTest {
    record Greet(String name) implements Task<String> {}

    record Join() implements Task<String> {}

    static class Shop {
        @Bean
        KeptlogTopic orders() {
            return KeptlogTopic.of("shop", "orders");
        }

        @KeptlogListener(stream = "shop", topic = "orders", group = "g")
        void on(String text) {}

        @KeptlogTask
        String greet(Greet task, RunningJob job) {
            return task.name() + " of " + job.header("tenant") + " in " + MDC.get("keptlog.task");
        }

        @KeptlogTask
        String join(Join task, Batch<String> batch) {
            return String.join(", ", batch.results());
        }

        @Bean
        @Order(2)
        SendHook second(Jobs jobs) {
            return job -> job.headers().merge("tenant", "/" + jobs.stream(), String::concat);
        }

        @Bean
        @Order(1)
        SendHook first() {
            return job -> job.headers().put("tenant", "acme");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aSendRunsItsMethodAlsoInATransactionThatNeverCommits(boolean startsWorker) {
        var registry = ObservationRegistry.create();
        registry.observationConfig().observationHandler(observed -> true);
        var database = new DriverManagerDataSource("jdbc:h2:mem:inline;DB_CLOSE_DELAY=-1");
        new ApplicationContextRunner()
                .withConfiguration(
                        AutoConfigurations.of(KeptlogAutoConfiguration.class, KeptlogOutboxAutoConfiguration.class))
                .withPropertyValues("keptlog.client.url=inline", "keptlog.client.worker.auto-startup=" + startsWorker)
                .withBean(DataSource.class, () -> database)
                .withBean(ObservationRegistry.class, () -> registry)
                .withBean(Shop.class)
                .run(context -> {
                    Jobs jobs = context.getBean(Jobs.class);
                    new TransactionTemplate(new JdbcTransactionManager(database)).executeWithoutResult(status -> {
                        JobHandle<String> last = jobs.sendMany(List.of(new Greet("Ann"), new Greet("Bob")), new Join())
                                .last();
                        assertThat(last.result(Duration.ZERO))
                                .isEqualTo("Ann of acme/tasks in Greet, Bob of acme/tasks in Greet");
                        status.setRollbackOnly();
                    });
                    context.getBean(KeptlogWorker.class).drain();

                    assertThat(JdbcClient.create(database)
                                    .sql("show tables")
                                    .query()
                                    .listOfRows())
                            .isEmpty();
                    assertThat(context.getBean(KeptlogHealthIndicator.class)
                                    .health()
                                    .getStatus())
                            .isEqualTo(Status.UP);
                    assertThatIllegalStateException()
                            .isThrownBy(
                                    () -> context.getBean(KeptlogTemplate.class).send("shop", "orders", "x"))
                            .withMessageContaining("inline");
                });
    }
}
