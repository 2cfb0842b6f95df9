// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ClassUtils;

/** Finds the listener methods, also those of lazy beans, and starts and stops them with the application. */
final class ListenerRegistry implements SmartInitializingSingleton, SmartLifecycle {
    /** Listeners start after the web server and stop before it, as those of Spring for Apache Kafka do. */
    private static final int PHASE = DEFAULT_PHASE - 100;

    private final ConfigurableListableBeanFactory beans;
    private final KeptlogClient client;
    private final PayloadConverter converter;
    private final Observations observations;
    private final KeptlogClientProperties properties;
    private final List<ListenerContainer> containers = new CopyOnWriteArrayList<>();
    private volatile CompletableFuture<Boolean> stop = CompletableFuture.completedFuture(true);
    private volatile CompletableFuture<Void> ended = CompletableFuture.allOf();

    ListenerRegistry(
            ConfigurableListableBeanFactory beans,
            KeptlogClient client,
            PayloadConverter converter,
            Observations observations,
            KeptlogClientProperties properties) {
        this.beans = beans;
        this.client = client;
        this.converter = converter;
        this.observations = observations;
        this.properties = properties;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (String bean : beans.getBeanNamesForType(Object.class)) {
            if (ScopedProxyUtils.isScopedTarget(bean)) {
                continue;
            }
            Class<?> type = AutoProxyUtils.determineTargetClass(beans, bean);
            if (type != null && AnnotationUtils.isCandidateClass(type, KeptlogListener.class)) {
                MethodIntrospector.MetadataLookup<KeptlogListener> lookup =
                        method -> AnnotatedElementUtils.findMergedAnnotation(method, KeptlogListener.class);
                MethodIntrospector.selectMethods(type, lookup)
                        .forEach((method, listener) -> containers.add(
                                container(beans.getBean(bean), ClassUtils.getUserClass(type), method, listener)));
            }
        }
    }

    private ListenerContainer container(Object bean, Class<?> type, Method method, KeptlogListener listener) {
        String name = type.getSimpleName() + "." + method.getName();
        try {
            String stream = resolve(listener.stream());
            String topic = resolve(listener.topic());
            String group = resolve(listener.group());
            String concurrency = resolve(listener.concurrency()).strip();
            KeptlogClientProperties.Listener defaults = properties.listener();
            Worker.Builder worker = client.newWorker(stream, topic, group)
                    .concurrency(concurrency.isEmpty() ? defaults.concurrency() : Integer.parseInt(concurrency))
                    .maxMessages(defaults.maxMessages())
                    .handlerTimeout(defaults.handlerTimeout())
                    .shutdownTimeout(properties.shutdownTimeout());
            return new ListenerContainer(
                    name,
                    worker,
                    observations.observed(stream, topic, group, new ListenerMethod(bean, type, method, converter)));
        } catch (IllegalArgumentException | IllegalStateException e) {
            String reason = e instanceof NumberFormatException
                    ? "concurrency must be a number. " + e.getMessage()
                    : e.getMessage();
            throw new IllegalStateException("The @KeptlogListener " + name + " is not valid. " + reason, e);
        }
    }

    /** Spring leaves a placeholder as it is if the application has no configurer for them. */
    private String resolve(String attribute) {
        String resolved =
                Objects.requireNonNullElse(new EmbeddedValueResolver(beans).resolveStringValue(attribute), "");
        if (resolved.contains("${")) {
            throw new IllegalArgumentException("No property resolves " + resolved + ".");
        }
        return resolved;
    }

    /** The listeners that the server has refused, each with the reason. */
    Map<String, String> refused() {
        Map<String, String> refused = new TreeMap<>();
        containers.forEach(container ->
                container.refusal().ifPresent(why -> refused.put(container.name(), String.valueOf(why.getMessage()))));
        return refused;
    }

    @Override
    public synchronized void start() {
        if (!isRunning()) {
            stop = new CompletableFuture<>();
            ended = CompletableFuture.allOf(
                    containers.stream().map(container -> container.start(stop)).toArray(CompletableFuture<?>[]::new));
        }
    }

    /** Blocks, so that Spring's timeout for a phase cannot destroy beans under a running listener. All listeners share one shutdown timeout. */
    @Override
    public synchronized void stop() {
        stop.complete(true);
        ended.join();
    }

    @Override
    public boolean isRunning() {
        return !stop.isDone();
    }

    @Override
    public boolean isAutoStartup() {
        return properties.listener().autoStartup();
    }

    @Override
    public int getPhase() {
        return PHASE;
    }
}
