// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.Event;
import io.keptlog.client.Message;
import io.keptlog.client.RejectException;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Turns the application's objects into messages, and events into objects. */
final class PayloadConverter {
    private static final Pattern CHARSET = Pattern.compile(";\\s*charset=\"?([^\";\\s]+)", Pattern.CASE_INSENSITIVE);

    private final JsonMapper json;

    PayloadConverter(JsonMapper json) {
        this.json = json;
    }

    Message toMessage(Object payload) {
        Objects.requireNonNull(payload, "The payload must not be null. For an empty one, send an empty byte[].");
        if (payload instanceof Message message) {
            return message;
        }
        if (payload instanceof byte[] bytes) {
            return Message.of(bytes);
        }
        if (payload instanceof String text) {
            return Message.text(text);
        }
        return Message.of(json.writeValueAsBytes(payload)).withContentType("application/json");
    }

    /**
     * Reads JSON whatever the content type says, because curl and Iggy's clients send a wrong one or none.
     *
     * @return null for an empty payload and for JSON's null, unless the type is text or bytes
     * @throws RejectException if the payload is not of this type, which no retry would change
     */
    @Nullable
    Object fromEvent(Event event, Type type) {
        if (type.equals(byte[].class)) {
            return event.payload();
        }
        String text = text(event);
        if (type.equals(String.class)) {
            return text;
        }
        try {
            return text.isEmpty()
                    ? null
                    : json.readValue(text.startsWith("\uFEFF") ? text.substring(1) : text, json.constructType(type));
        } catch (JacksonException e) {
            throw new RejectException(
                    "The payload cannot be read as " + type.getTypeName() + ": " + e.getOriginalMessage(), e);
        }
    }

    private static String text(Event event) {
        Matcher named = CHARSET.matcher(Objects.requireNonNullElse(event.contentType(), ""));
        String charset = named.find() ? named.group(1) : UTF_8.name();
        try {
            return Charset.forName(charset)
                    .newDecoder()
                    .decode(ByteBuffer.wrap(event.payload()))
                    .toString();
        } catch (CharacterCodingException | IllegalArgumentException e) {
            throw new RejectException("The payload cannot be read as text in " + charset + ".", e);
        }
    }
}
