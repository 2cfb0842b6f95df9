// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.OutboxStatus;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.jdbc.datasource.ConnectionHolder;

/** Lets jobs join the transactions of the application's only or primary {@code DataSource}. */
@AutoConfiguration(
        after = KeptlogAutoConfiguration.class,
        afterName = "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration")
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@ConditionalOnClass(ConnectionHolder.class)
@ConditionalOnBean(KeptlogAutoConfiguration.class)
@ConditionalOnSingleCandidate(DataSource.class)
@ConditionalOnBooleanProperty(name = "keptlog.client.outbox.enabled", matchIfMissing = true)
final class KeptlogOutboxAutoConfiguration {
    @Bean
    static SpringTransactions keptlogTransactions(ObjectProvider<DataSource> dataSource) {
        return new SpringTransactions(dataSource::getObject);
    }

    /** @param dataSource makes Spring close the outbox before the pool */
    @Bean
    @ConditionalOnMissingBean
    Outbox keptlogOutbox(DataSource dataSource, SpringTransactions transactions, KeptlogClientProperties properties) {
        return Outbox.builder(transactions.pool())
                .transactions(transactions)
                .createTable(properties.outbox().createTable())
                .autoStart(false)
                .build();
    }

    @Bean
    SmartLifecycle keptlogOutboxSweeps(Outbox outbox, ConfigurableListableBeanFactory beans) {
        return new Sweeps(outbox, beans);
    }

    /** Starts after the application's migrations, and before its web server and its workers. */
    private static final class Sweeps implements SmartLifecycle {
        private final Outbox outbox;
        private final ConfigurableListableBeanFactory beans;
        private volatile boolean isRunning;

        Sweeps(Outbox outbox, ConfigurableListableBeanFactory beans) {
            this.outbox = outbox;
            this.beans = beans;
        }

        @Override
        public void start() {
            if (hasSender()) {
                outbox.start();
            } else {
                outbox.standBy();
            }
            isRunning = true;
        }

        /** An application that has only events must not get a table. The starter's own worker always takes Jobs. */
        private boolean hasSender() {
            return Stream.of(beans.getBeanNamesForType(Jobs.class, true, false))
                    .flatMap(jobs -> Stream.of(beans.getDependentBeans(jobs)))
                    .anyMatch(bean -> !bean.equals("keptlogWorker"));
        }

        @Override
        public void stop() {
            outbox.stop();
            isRunning = false;
        }

        @Override
        public boolean isRunning() {
            return isRunning;
        }

        @Override
        public int getPhase() {
            return 0;
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {
        /** It is always up, because a restart would send no row that a sweep does not send. */
        @Bean
        @ConditionalOnEnabledHealthIndicator("keptlog")
        HealthIndicator keptlogOutboxHealthIndicator(Outbox outbox) {
            return () -> {
                OutboxStatus status = outbox.status();
                Health.Builder health = Health.up()
                        .withDetail("rows", status.rows())
                        .withDetail("refused", status.refused())
                        .withDetail("ageSeconds", status.age().toSeconds());
                String error = status.error();
                return (error == null ? health : health.withDetail("error", error)).build();
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class MetricsConfiguration {
        /** The registry must not create the outbox, because the pool below it may need that registry. */
        @Bean
        MeterBinder keptlogOutboxMetrics(ObjectProvider<Outbox> outbox) {
            return registry -> {
                Gauge.builder(
                                "keptlog.outbox.rows",
                                () -> outbox.getObject().status().rows())
                        .description("Rows in the outbox that Keptlog has not confirmed")
                        .register(registry);
                Gauge.builder(
                                "keptlog.outbox.refused",
                                () -> outbox.getObject().status().refused())
                        .description("Rows in the outbox that Keptlog has refused")
                        .register(registry);
                TimeGauge.builder(
                                "keptlog.outbox.age",
                                () -> outbox.getObject().status().age().toMillis(),
                                TimeUnit.MILLISECONDS)
                        .description("Age of the oldest row in the outbox")
                        .register(registry);
            };
        }
    }
}
