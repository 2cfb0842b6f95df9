// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.BatchHandler;
import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.Message;
import io.keptlog.client.Receipt;
import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.SendObserver;
import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Observes sends, listeners and tasks, with OpenTelemetry's names for messaging. The application's tracer writes and reads the headers. */
final class Observations implements SendObserver {
    private static final String TASK_TAG = "messaging.keptlog.task";

    private final ObservationRegistry registry;

    Observations(ObservationRegistry registry) {
        this.registry = registry;
    }

    /** The observation ends with the receipt. */
    CompletableFuture<Receipt> send(
            String stream, String topic, Message message, Function<Message, CompletableFuture<Receipt>> send) {
        if (registry.isNoop()) {
            return send.apply(message);
        }
        Map<String, String> trace = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        var context = new SenderContext<Map<String, String>>((carrier, name, value) -> trace.put(name, value));
        context.setCarrier(trace);
        context.setRemoteServiceName("keptlog");
        Observation observation = observation("keptlog.template", "send", stream + "/" + topic, context)
                .start();
        try {
            CompletableFuture<Receipt> receipt = send.apply(trace.isEmpty() ? message : withTrace(message, trace));
            var _ = receipt.whenComplete(
                    (stored, failure) -> (failure == null ? observation : observation.error(failure)).stop());
            return receipt;
        } catch (RuntimeException e) {
            observation.error(e).stop();
            throw e;
        }
    }

    /** A message that is sent on has the headers of its earlier span, which these replace. */
    private static Message withTrace(Message message, Map<String, String> trace) {
        Message traced = message;
        for (Map.Entry<String, String> header : trace.entrySet()) {
            traced = traced.withoutHeader(header.getKey()).withHeader(header.getKey(), header.getValue());
        }
        return traced;
    }

    @Override
    public <T> T around(Send send, Supplier<T> proceed) {
        if (registry.isNoop()) {
            return proceed.get();
        }
        var context =
                new SenderContext<Send>((carrier, name, value) -> send.headers().put(name, value));
        context.setCarrier(send);
        context.setRemoteServiceName("keptlog");
        return observation("keptlog.jobs", "send", send.queue(), context)
                .lowCardinalityKeyValue(TASK_TAG, Objects.requireNonNullElse(send.task(), KeyValue.NONE_VALUE))
                .highCardinalityKeyValue("messaging.batch.message_count", Integer.toString(send.jobs()))
                .observe(proceed);
    }

    /** Observes one try of a job. */
    @Nullable
    Object task(String queue, RunningJob job, Callable<@Nullable Object> handler) throws Exception {
        return handling("keptlog.task", queue, job, handler);
    }

    /** Works like {@link #task}, under another name, so that the hook does not count as a try that has succeeded. */
    @Nullable
    Object onDead(String queue, RunningJob job, Callable<@Nullable Object> hook) throws Exception {
        return handling("keptlog.task.dead", queue, job, hook);
    }

    private @Nullable Object handling(String name, String queue, RunningJob job, Callable<@Nullable Object> handler)
            throws Exception {
        if (registry.isNoop()) {
            return handler.call();
        }
        return observation(name, "process", queue, receiving(job.event()))
                .lowCardinalityKeyValue(TASK_TAG, Objects.requireNonNullElse(job.task(), KeyValue.NONE_VALUE))
                .highCardinalityKeyValue("messaging.message.id", job.id().toString())
                .<@Nullable Object, Exception>observeChecked(handler::call);
    }

    private static ReceiverContext<Event> receiving(Event event) {
        var context = new ReceiverContext<Event>((carrier, name) -> EventHeaders.last(event, name));
        context.setCarrier(event);
        context.setRemoteServiceName("keptlog");
        return context;
    }

    /** Lets another thread continue the current observation. */
    Runnable continuing(Runnable task) {
        Observation current = registry.getCurrentObservation();
        return current == null ? task : () -> current.scoped(task);
    }

    EventHandler observed(ListenerEndpoint listener, EventHandler handler) {
        return event ->
                processing(listener, event, receiving(event)).<Exception>observeChecked(() -> handler.handle(event));
    }

    /** A batch has many senders, so it begins a trace of its own. */
    BatchHandler observedBatch(ListenerEndpoint listener, BatchHandler handler) {
        return events -> processing(listener, events.get(0), new Observation.Context())
                .highCardinalityKeyValue("messaging.batch.message_count", Integer.toString(events.size()))
                .<Exception>observeChecked(() -> handler.handle(events));
    }

    /** A broadcast has the group's tag too, because Prometheus needs the same tags on all meters of a name. */
    private Observation processing(ListenerEndpoint listener, Event first, Observation.Context context) {
        return observation("keptlog.listener", "process", listener.stream() + "/" + listener.topic(), context)
                .lowCardinalityKeyValue(
                        "messaging.consumer.group.name",
                        listener.isBroadcast() ? KeyValue.NONE_VALUE : listener.group())
                .highCardinalityKeyValue("messaging.destination.partition.id", Integer.toString(first.partition()))
                .highCardinalityKeyValue("messaging.keptlog.offset", Long.toString(first.offset()));
    }

    private Observation observation(String name, String operation, String destination, Observation.Context context) {
        return Observation.createNotStarted(name, () -> context, registry)
                .contextualName(operation + " " + destination)
                .lowCardinalityKeyValue("messaging.system", "keptlog")
                .lowCardinalityKeyValue("messaging.operation.type", operation)
                .lowCardinalityKeyValue("messaging.destination.name", destination);
    }
}
