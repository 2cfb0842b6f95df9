// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.util.ByteBufferBackedInputStream;

/**
 * The task that a message calls. Its name is in the {@link TaskName header}, or else in a payload that a framework has
 * written. Celery sends JSON with {@code headers}, usually in base64, and Laravel sends JSON with {@code displayName}
 * and {@code job}. The payload is streamed, because Celery puts the serialized arguments first.
 * Those may be a pickle, and are never decoded.
 *
 * @param args the text that Celery's sender has written for logs, in which it may have hidden secrets
 * @param kwargs the same for the keyword arguments
 */
public record FrameworkTask(
        String name,
        @Nullable String id,
        @Nullable String args,
        @Nullable String kwargs) {
    private static final int NAME_MAX_CHARS = 255;
    /** Celery itself cuts the arguments at about 1,024 characters, unless it is told otherwise. */
    private static final int ARGUMENTS_MAX_CHARS = 2_048;

    private static final int READ_MAX_CHARS = 64 << 10;
    private static final Set<String> OF_CELERY = Set.of("task", "id", "argsrepr", "kwargsrepr");

    /** The limit applies only to the strings that are read, and not to those that are skipped. */
    private static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxStringLength(READ_MAX_CHARS)
                    .build())
            .build();

    /** Returns null if neither the header nor the payload names a task. */
    public static @Nullable FrameworkTask of(RecordReader message) {
        FrameworkTask inPayload = of(message.records()
                .asSlice(message.payloadPosition(), message.payloadLength())
                .asByteBuffer());
        String name = TaskName.of(message);
        if (name == null) {
            return inPayload;
        }
        return inPayload == null
                ? new FrameworkTask(name, null, null, null)
                : new FrameworkTask(name, inPayload.id, inPayload.args, inPayload.kwargs);
    }

    static @Nullable FrameworkTask of(ByteBuffer payload) {
        int first = payload.hasRemaining() ? payload.get(payload.position()) : 0;
        // In base64, an opening brace becomes an e.
        if (first != '{' && first != 'e') {
            return null;
        }
        InputStream bytes = new ByteBufferBackedInputStream(payload);
        try (JsonParser json = JSON.createParser(
                ObjectReadContext.empty(),
                first == '{' ? bytes : Base64.getDecoder().wrap(bytes))) {
            return json.nextToken() == JsonToken.START_OBJECT ? inEnvelope(json) : null;
        } catch (JacksonException notAnEnvelope) {
            return null;
        }
    }

    private static @Nullable FrameworkTask inEnvelope(JsonParser json) {
        String displayName = null;
        String uuid = null;
        boolean hasJob = false;
        for (String member = json.nextName(); member != null; member = json.nextName()) {
            JsonToken value = json.nextToken();
            if (member.equals("headers") && value == JsonToken.START_OBJECT) {
                return inHeaders(json);
            }
            if (value == JsonToken.VALUE_STRING) {
                displayName = member.equals("displayName") ? json.getString() : displayName;
                uuid = member.equals("uuid") ? json.getString() : uuid;
                hasJob |= member.equals("job");
            }
            if (hasJob && displayName != null) {
                return checked(displayName, uuid, null, null);
            }
            json.skipChildren();
        }
        return null;
    }

    private static @Nullable FrameworkTask inHeaders(JsonParser json) {
        Map<String, String> found = new HashMap<>();
        try {
            for (String header = json.nextName(); header != null; header = json.nextName()) {
                if (json.nextToken() == JsonToken.VALUE_STRING && OF_CELERY.contains(header)) {
                    found.put(header, json.getString());
                }
                json.skipChildren();
            }
        } catch (JacksonException tooLongOrDamaged) {
            // The name and the id come before the arguments, and are still worth showing.
            return checked(found.get("task"), found.get("id"), null, null);
        }
        return checked(found.get("task"), found.get("id"), found.get("argsrepr"), found.get("kwargsrepr"));
    }

    private static @Nullable FrameworkTask checked(
            @Nullable String name, @Nullable String id, @Nullable String args, @Nullable String kwargs) {
        return name == null || name.length() > NAME_MAX_CHARS
                ? null
                : new FrameworkTask(
                        name,
                        id == null || id.length() > NAME_MAX_CHARS ? null : id,
                        shortened(args),
                        shortened(kwargs));
    }

    private static @Nullable String shortened(@Nullable String text) {
        return text == null || text.codePointCount(0, text.length()) <= ARGUMENTS_MAX_CHARS
                ? text
                : text.substring(0, text.offsetByCodePoints(0, ARGUMENTS_MAX_CHARS)) + "...";
    }
}
