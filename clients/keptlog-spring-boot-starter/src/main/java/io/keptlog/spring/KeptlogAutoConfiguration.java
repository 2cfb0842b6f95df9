// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Producer;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.SendHook;
import io.micrometer.observation.ObservationRegistry;
import java.util.List;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.thread.Threading;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.util.function.SingletonSupplier;
import tools.jackson.databind.json.JsonMapper;

/** Configures Keptlog from the properties {@code keptlog.client.*}. A {@link KeptlogClient} bean of the application replaces the one made here. */
@AutoConfiguration
@ConditionalOnBooleanProperty(name = "keptlog.client.enabled", matchIfMissing = true)
@EnableConfigurationProperties(KeptlogClientProperties.class)
public final class KeptlogAutoConfiguration {
    private final KeptlogClientProperties properties;

    KeptlogAutoConfiguration(KeptlogClientProperties properties) {
        this.properties = properties;
    }

    @Bean
    @ConditionalOnMissingBean
    KeptlogConnectionDetails keptlogConnectionDetails(Environment environment, ObjectProvider<SslBundles> bundles) {
        return new PropertiesConnectionDetails(properties, environment, bundles);
    }

    @Bean
    @ConditionalOnMissingBean
    KeptlogClient keptlogClient(KeptlogConnectionDetails connection) {
        return ClientFactory.create(connection, properties);
    }

    @Bean
    PayloadConverter keptlogPayloadConverter(ObjectProvider<JsonMapper> mapper) {
        return new PayloadConverter(mapper.getIfUnique(JsonMapper::shared));
    }

    @Bean
    Observations keptlogObservations(ObjectProvider<ObservationRegistry> registry) {
        return new Observations(registry.getIfUnique(() -> ObservationRegistry.NOOP));
    }

    @Bean(destroyMethod = "shutDown")
    KeptlogTemplate keptlogTemplate(KeptlogClient client, PayloadConverter converter, Observations observations) {
        Producer producer =
                ClientFactory.newProducer(client, properties.producer()).build();
        return new KeptlogTemplate(
                new DeferredSends(producer, properties.producer()),
                converter,
                observations,
                properties.shutdownTimeout());
    }

    @Bean
    @ConditionalOnMissingBean
    Jobs keptlogJobs(
            KeptlogClient client,
            ObjectProvider<JsonMapper> mapper,
            ObjectProvider<Outbox> outbox,
            ListableBeanFactory beans,
            Observations observations,
            Environment environment) {
        Jobs.Builder jobs = ClientFactory.newJobs(client, properties, environment)
                .jsonMapper(mapper.getIfUnique(JsonMapper::shared))
                .sendObserver(observations);
        if (BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, SendHook.class, true, false).length > 0) {
            // A hook may need a bean that needs Jobs, so the hooks are looked up at the first send.
            SingletonSupplier<List<SendHook>> hooks = SingletonSupplier.of(
                    () -> beans.getBeanProvider(SendHook.class).orderedStream().toList());
            jobs.beforeSend(job -> hooks.obtain().forEach(hook -> hook.beforeSend(job)));
        }
        outbox.ifAvailable(jobs::outbox);
        return jobs.build();
    }

    @Bean
    TaskContainer keptlogWorker(
            ConfigurableListableBeanFactory beans,
            Jobs jobs,
            Observations observations,
            ListenerRegistry listeners,
            ApplicationContext context) {
        return new TaskContainer(
                new AnnotatedBeans(beans),
                jobs,
                observations,
                properties,
                listeners,
                new WorkerLiveness(context),
                Threading.VIRTUAL.isActive(context.getEnvironment()));
    }

    /** Runs after all beans exist, so that a class which uses the template can also declare topics. Listeners start later. */
    @Bean
    @ConditionalOnBooleanProperty(name = "keptlog.client.declare-topics", matchIfMissing = true)
    SmartInitializingSingleton keptlogTopicDeclarer(
            KeptlogClient client, ObjectProvider<KeptlogTopic> topics, ListenerRegistry listeners) {
        return () -> new TopicDeclarer(client.admin(), listeners.starts())
                .declare(client.isInline() ? List.of() : topics.orderedStream().toList());
    }

    @Bean
    ListenerRegistry keptlogListenerRegistry(
            ConfigurableListableBeanFactory beans,
            KeptlogClient client,
            PayloadConverter converter,
            Observations observations,
            Environment environment) {
        var containers =
                new ContainerFactory(client, observations, properties, Threading.VIRTUAL.isActive(environment));
        boolean isAutoStartup = properties.listener().autoStartup() && !client.isInline();
        return new ListenerRegistry(beans, converter, containers, isAutoStartup);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {
        @Bean
        @ConditionalOnEnabledHealthIndicator("keptlog")
        @ConditionalOnMissingBean(name = "keptlogHealthIndicator")
        KeptlogHealthIndicator keptlogHealthIndicator(
                KeptlogClient client,
                ListenerRegistry listeners,
                TaskContainer tasks,
                ObjectProvider<PublicationBacklog> backlog) {
            return new KeptlogHealthIndicator(client, listeners, tasks, backlog.getIfAvailable());
        }
    }
}
