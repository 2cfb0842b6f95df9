// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.Header;
import io.keptlog.client.Message;
import io.keptlog.client.Receipt;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Observes sends and listeners, with OpenTelemetry's names for messaging. The application's tracer writes and reads the headers. */
final class Observations {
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
            var unused = receipt.whenComplete(
                    (stored, failure) -> (failure == null ? observation : observation.error(failure)).stop());
            return receipt;
        } catch (RuntimeException e) {
            observation.error(e).stop();
            throw e;
        }
    }

    /** A message that is sent on has the headers of its earlier span, which these replace. */
    private static Message withTrace(Message message, Map<String, String> trace) {
        Message traced = Message.of(message.payload())
                .withKeyBytes(message.keyBytes())
                .withContentType(message.contentType())
                .withId(message.id());
        if (message.partition().isPresent()) {
            traced = traced.withPartition(message.partition().getAsInt());
        }
        for (Header header : message.headers()) {
            if (!trace.containsKey(header.name())) {
                traced = traced.withHeader(header.name(), header.value());
            }
        }
        for (Map.Entry<String, String> header : trace.entrySet()) {
            traced = traced.withHeader(header.getKey(), header.getValue());
        }
        return traced;
    }

    EventHandler observed(String stream, String topic, String group, EventHandler handler) {
        return event -> {
            var context = new ReceiverContext<Event>((carrier, name) -> header(event, name));
            context.setCarrier(event);
            context.setRemoteServiceName("keptlog");
            observation("keptlog.listener", "process", stream + "/" + topic, context)
                    .lowCardinalityKeyValue("messaging.consumer.group.name", group)
                    .highCardinalityKeyValue("messaging.destination.partition.id", Integer.toString(event.partition()))
                    .highCardinalityKeyValue("messaging.keptlog.offset", Long.toString(event.offset()))
                    .<Exception>observeChecked(() -> handler.handle(event));
        };
    }

    /** The header may have come through HTTP, where case does not matter. */
    private static @Nullable String header(Event event, String name) {
        return event.headers().stream()
                .filter(header -> header.name().equalsIgnoreCase(name))
                .reduce((earlier, later) -> later)
                .map(Header::text)
                .orElse(null);
    }

    private Observation observation(String name, String operation, String destination, Observation.Context context) {
        return Observation.createNotStarted(name, () -> context, registry)
                .contextualName(operation + " " + destination)
                .lowCardinalityKeyValue("messaging.system", "keptlog")
                .lowCardinalityKeyValue("messaging.operation.type", operation)
                .lowCardinalityKeyValue("messaging.destination.name", destination);
    }
}
