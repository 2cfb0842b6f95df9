// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.BatchHandler;
import io.keptlog.client.EventHandler;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.task.VirtualThreadTaskExecutor;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import org.springframework.util.Assert;

/** Decides which listeners share their events by type, and makes their containers. */
final class ContainerFactory {
    private static final Log LOG = LogFactory.getLog(ContainerFactory.class);
    private static final int BATCH_MESSAGES = 100;

    private final KeptlogClient client;
    private final Observations observations;
    private final KeptlogClientProperties properties;
    private final boolean hasVirtualThreads;

    /** The listeners of a group read together, and so do the broadcast listeners of a bean. */
    private record Source(String stream, String topic, String group, String bean) {}

    ContainerFactory(
            KeptlogClient client,
            Observations observations,
            KeptlogClientProperties properties,
            boolean hasVirtualThreads) {
        this.client = client;
        this.observations = observations;
        this.properties = properties;
        this.hasVirtualThreads = hasVirtualThreads;
    }

    List<ListenerContainer> containersFor(List<ListenerEndpoint> all) {
        Map<Source, List<ListenerEndpoint>> bySource = new LinkedHashMap<>();
        for (ListenerEndpoint one : all) {
            var source = new Source(one.stream(), one.topic(), one.group(), one.isBroadcast() ? one.beanName() : "");
            bySource.computeIfAbsent(source, first -> new ArrayList<>()).add(one);
        }
        List<ListenerContainer> containers = new ArrayList<>();
        for (List<ListenerEndpoint> listeners : bySource.values()) {
            if (takeTheSame(listeners)) {
                listeners.forEach(listener -> containers.add(container(List.of(listener))));
            } else {
                containers.add(container(listeners));
            }
        }
        return containers;
    }

    /** Then it does not matter which of them gets an event. */
    private static boolean takeTheSame(List<ListenerEndpoint> listeners) {
        ListenerEndpoint first = listeners.get(0);
        return listeners.stream()
                .allMatch(other -> other.types().equals(first.types())
                        && other.method().payloadType().equals(first.method().payloadType()));
    }

    private ListenerContainer container(List<ListenerEndpoint> listeners) {
        try {
            var router = new TypeRouter(listeners);
            return listeners.get(0).isBroadcast() ? broadcast(listeners, router) : group(listeners, router);
        } catch (IllegalArgumentException | IllegalStateException e) {
            throw ListenerEndpoint.invalid(listeners.get(0).name(), e);
        }
    }

    private ListenerContainer group(List<ListenerEndpoint> listeners, TypeRouter router) {
        ListenerEndpoint first = listeners.get(0);
        KeptlogClientProperties.Listener defaults = properties.listener();
        boolean isBatch = shared(listeners, "batch", listener -> Optional.of(listener.isBatch()))
                .orElseThrow();
        Worker.Builder worker = client.newWorker(first.stream(), first.topic(), first.group())
                .concurrency(shared(listeners, "concurrency", ListenerEndpoint::concurrency)
                        .orElse(defaults.concurrency()))
                .afterFailures(router::runsAfterFailures)
                .handlerTimeout(defaults.handlerTimeout())
                .shutdownTimeout(properties.shutdownTimeout());
        shared(listeners, "maxMessages", ListenerEndpoint::maxMessages)
                .or(() -> Optional.ofNullable(defaults.maxMessages())
                        .map(events -> isBatch ? Math.max(BATCH_MESSAGES, events) : events))
                .ifPresent(worker::maxMessages);
        shared(listeners, "lease", ListenerEndpoint::lease).ifPresent(worker::lease);
        Optional<String> start = shared(listeners, "start", ListenerEndpoint::start);
        start.ifPresent(where -> worker.groupOptions(Map.of("start", where)));
        boolean isRelative = start.filter(where -> where.equals("now") || where.endsWith("ms"))
                .isPresent();
        if (hasVirtualThreads) {
            worker.threadFactory(threads("keptlog-worker-" + first.group()));
        }
        if (isBatch) {
            var dispatcher = new BatchDispatcher(router);
            return new GroupContainer(listeners, dispatcher::failedWith, worker, isRelative, onDelivery -> {
                BatchHandler observed = observations.observedBatch(first, dispatcher);
                return worker.startBatch(events -> {
                    onDelivery.run();
                    observed.handle(events);
                });
            });
        }
        EventHandler handler = event -> {
            ListenerMethod method = router.require(event).method();
            method.call(List.of(method.read(event)));
        };
        return new GroupContainer(listeners, router::find, worker, isRelative, onDelivery -> {
            EventHandler observed = observations.observed(first, handler);
            return worker.start(event -> {
                onDelivery.run();
                observed.handle(event);
            });
        });
    }

    private ListenerContainer broadcast(List<ListenerEndpoint> listeners, TypeRouter router) {
        ListenerEndpoint first = listeners.get(0);
        var hasSkipped = new AtomicBoolean();
        EventHandler handler = event -> {
            ListenerMethod method =
                    router.find(event).map(ListenerEndpoint::method).orElse(null);
            if (method != null) {
                method.call(List.of(method.read(event)));
            } else if (hasSkipped.compareAndSet(false, true)) {
                LOG.info("A broadcast listener skips other types. This is logged once: listener=" + first.id() + ": "
                        + router.whyNone(event));
            }
        };
        // Fails the start for a name that no topic can have.
        var _ = client.newReader(first.stream(), first.topic());
        return new BroadcastContainer(
                listeners,
                router::find,
                () -> client.newReader(first.stream(), first.topic()),
                shared(listeners, "start", ListenerEndpoint::start).orElse("now"),
                observations.observed(first, handler),
                threads("keptlog-reader-" + first.topic()),
                properties.shutdownTimeout());
    }

    private ThreadFactory threads(String name) {
        return hasVirtualThreads
                ? new VirtualThreadTaskExecutor(name + "-").getVirtualThreadFactory()
                : new CustomizableThreadFactory(name + "-");
    }

    private static <T> Optional<T> shared(
            List<ListenerEndpoint> listeners, String attribute, Function<ListenerEndpoint, Optional<T>> value) {
        List<T> values = listeners.stream()
                .map(value)
                .flatMap(Optional::stream)
                .distinct()
                .toList();
        Assert.state(
                values.size() <= 1,
                () -> listeners.stream().map(ListenerEndpoint::name).toList() + " share their events, so " + attribute
                        + " must not differ between them, but it is " + values + ".");
        return values.stream().findFirst();
    }
}
