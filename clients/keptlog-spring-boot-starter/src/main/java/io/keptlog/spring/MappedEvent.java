// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.Message;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.expression.EvaluationException;
import org.springframework.messaging.support.MessageBuilder;

/**
 * An event of Spring Modulith and what its mapping has made of it. Expressions and headers read the mapped value, as
 * with Modulith's other brokers. But a message is only an envelope, whose own {@code key} or {@code id} must not hide
 * those of the event.
 */
record MappedEvent(Object event, Object payload) {
    private boolean isEnvelope() {
        return payload instanceof Message
                || payload instanceof Event
                || payload instanceof org.springframework.messaging.Message
                || payload instanceof MessageBuilder;
    }

    /** Evaluates an expression on the event if the mapping has made a message, and otherwise on the mapped value. */
    <T extends @Nullable Object> T evaluate(Function<Object, T> expression) {
        if (!isEnvelope()) {
            return expression.apply(payload);
        }
        try {
            return expression.apply(event);
        } catch (EvaluationException notOnEvent) {
            // An expression can also name a part of the message, such as headers.tenant.
            try {
                return expression.apply(payload);
            } catch (EvaluationException notOnMessage) {
                notOnEvent.addSuppressed(notOnMessage);
                throw notOnEvent;
            }
        }
    }

    Map<String, Object> headers(Function<Object, Map<String, Object>> configured) {
        Map<String, Object> all = new LinkedHashMap<>();
        (isEnvelope() ? List.of(event, payload) : List.of(payload)).forEach(one -> all.putAll(configured.apply(one)));
        return all;
    }
}
