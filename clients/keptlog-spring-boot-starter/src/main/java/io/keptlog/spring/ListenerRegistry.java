// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.convert.ConversionService;
import org.springframework.util.Assert;

/** Finds the listener methods, also those of lazy beans, and starts and stops them with the application. */
final class ListenerRegistry implements KeptlogListenerRegistry, SmartInitializingSingleton, SmartLifecycle {
    /** Listeners start after the web server and stop before it, as those of Spring for Apache Kafka do. */
    static final int PHASE = DEFAULT_PHASE - 100;
    /** A server that is away must not hold up the application's start for long. */
    static final long READY_WAIT_SECONDS = 10;

    private final ConfigurableListableBeanFactory beans;
    private final PayloadConverter converter;
    private final ContainerFactory factory;
    private final boolean isAutoStartup;
    private boolean hasSearched;
    private volatile List<ListenerContainer> containers = List.of();
    private volatile CompletableFuture<Boolean> stop = CompletableFuture.completedFuture(true);
    private volatile CompletableFuture<Void> ended = CompletableFuture.allOf();

    ListenerRegistry(
            ConfigurableListableBeanFactory beans,
            PayloadConverter converter,
            ContainerFactory factory,
            boolean isAutoStartup) {
        this.beans = beans;
        this.converter = converter;
        this.factory = factory;
        this.isAutoStartup = isAutoStartup;
    }

    @Override
    public void afterSingletonsInstantiated() {
        if (!hasSearched) {
            hasSearched = true;
            containers = List.copyOf(factory.containersFor(search()));
        }
    }

    private List<ListenerEndpoint> search() {
        var annotated = new AnnotatedBeans(beans);
        ConversionService conversions = Objects.requireNonNullElseGet(
                beans.getConversionService(), ApplicationConversionService::getSharedInstance);
        var support = new ListenerSupport(converter, conversions, annotated::resolve, beans);
        return annotated.methodsWith(KeptlogListener.class).stream()
                .map(found -> ListenerEndpoint.of(found, support))
                .toList();
    }

    private Stream<ListenerEndpoint> listeners() {
        return containers.stream().flatMap(container -> container.listeners().stream());
    }

    private static GroupName groupOf(ListenerEndpoint listener) {
        return new GroupName(listener.stream(), listener.topic(), listener.group());
    }

    Set<GroupName> groups() {
        return listeners()
                .filter(listener -> !listener.isBroadcast())
                .map(ListenerRegistry::groupOf)
                .collect(Collectors.toSet());
    }

    /** Where listeners want their new groups to begin. Call it when all singletons exist. */
    Map<GroupName, String> starts() {
        afterSingletonsInstantiated();
        Map<GroupName, String> starts = new HashMap<>();
        listeners().forEach(listener -> listener.start().ifPresent(start -> starts.put(groupOf(listener), start)));
        return starts;
    }

    /** The listeners that the server has refused, each with the reason. */
    Map<String, String> refused() {
        Map<String, String> refused = new TreeMap<>();
        containers.forEach(container ->
                container.refusal().ifPresent(why -> refused.put(container.name(), String.valueOf(why.getMessage()))));
        return refused;
    }

    @Override
    public Set<String> getListenerIds() {
        return listeners().map(ListenerEndpoint::id).collect(Collectors.toCollection(TreeSet::new));
    }

    @Override
    public void pause(String id) {
        withId(id).forEach(container -> container.setPaused(true));
    }

    @Override
    public void resume(String id) {
        withId(id).forEach(container -> container.setPaused(false));
    }

    @Override
    public boolean isPauseRequested(String id) {
        return withId(id).stream().allMatch(ListenerContainer::isPaused);
    }

    private List<ListenerContainer> withId(String id) {
        List<ListenerContainer> found = containers.stream()
                .filter(container -> container.listeners().stream()
                        .anyMatch(listener -> listener.id().equals(id)))
                .toList();
        Assert.notEmpty(found, () -> "No listener has the id " + id + ". The ids are " + getListenerIds() + ".");
        return found;
    }

    @Override
    public synchronized void start() {
        if (!isRunning()) {
            stop = new CompletableFuture<>();
            ended = CompletableFuture.allOf(
                    containers.stream().map(container -> container.start(stop)).toArray(CompletableFuture<?>[]::new));
            CompletableFuture.allOf(
                            containers.stream().map(ListenerContainer::ready).toArray(CompletableFuture<?>[]::new))
                    .completeOnTimeout(null, READY_WAIT_SECONDS, TimeUnit.SECONDS)
                    .join();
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
        return isAutoStartup;
    }

    @Override
    public int getPhase() {
        return PHASE;
    }
}
