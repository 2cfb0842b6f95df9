// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.Message;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.messaging.MessageHeaders;
import org.springframework.util.MimeType;

/** Carries the headers of Spring's {@code Message} over to Keptlog's. */
final class SpringMessages {
    /** The server sets an event's time, and a channel means nothing outside the application. */
    private static final Set<String> NOT_COPIED = Set.of(
            MessageHeaders.ID,
            MessageHeaders.CONTENT_TYPE,
            MessageHeaders.TIMESTAMP,
            MessageHeaders.REPLY_CHANNEL,
            MessageHeaders.ERROR_CHANNEL);

    private SpringMessages() {}

    /**
     * The headers may have been copied from a message with another payload, so the payload's own type and encoding take precedence.
     *
     * @param converted the payload of the source
     */
    static Message withHeadersOf(org.springframework.messaging.Message<?> source, Message converted) {
        MessageHeaders headers = source.getHeaders();
        Message message =
                converted.id() == null ? converted.withId(Objects.toString(headers.getId(), null)) : converted;
        Object contentType = headers.get(MessageHeaders.CONTENT_TYPE);
        if (contentType != null) {
            message = message.withContentType(
                    contentType(contentType.toString(), source.getPayload(), converted.contentType()));
        }
        for (Map.Entry<String, Object> header : headers.entrySet()) {
            String name = header.getKey();
            if (header.getValue() != null
                    && !NOT_COPIED.contains(name)
                    && converted.headers().stream().noneMatch(own -> own.name().equalsIgnoreCase(name))) {
                message = withHeader(message, name, header.getValue());
            }
        }
        // A task that equals the type has been copied along with it. Any other is the sender's own choice.
        Object task = headers.get(TypeNames.TASK_HEADER);
        return task == null || task.equals(headers.get(TypeNames.HEADER))
                ? message
                : withHeader(message, TypeNames.TASK_HEADER, task);
    }

    private static String contentType(String named, Object payload, @Nullable String own) {
        if (own == null) {
            return named;
        }
        MimeType type = MimeType.valueOf(named);
        if (payload instanceof Message
                || !(payload instanceof String || type.getSubtype().endsWith("json"))) {
            return own;
        }
        return type.getCharset() == null || UTF_8.equals(type.getCharset())
                ? named
                : new MimeType(type, UTF_8).toString();
    }

    /** Bytes stay as they are, and any other value becomes its text. */
    static Message withHeader(Message message, String name, Object value) {
        return value instanceof byte[] bytes
                ? message.withHeader(name, bytes)
                : message.withHeader(name, String.valueOf(value));
    }
}
