// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonPointer;
import tools.jackson.core.JsonToken;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.exc.StreamReadException;

/** Finds the key in a JSON payload, as {@code key_from} of the API does: a number counts as its text, and of two members the last. */
final class JsonKeys {
    private JsonKeys() {}

    /** The pointer leads to an object or an array. */
    static final class NotAKey extends Exception {
        private static final long serialVersionUID = 1;
    }

    static JsonPointer pointer(String text) throws Misuse {
        if (!text.startsWith("/") || text.matches("(?s).*~(?![01]).*")) {
            throw new Misuse(
                    "Nothing was sent: --key-from must be a JSON pointer such as /customer/id. In a name, write ~0 for ~ and ~1 for /.");
        }
        return JsonPointer.compile(text);
    }

    /**
     * @return null if there is nothing at the pointer
     * @throws JacksonException the payload is not one JSON value
     */
    static @Nullable String find(byte[] payload, JsonPointer pointer) throws NotAKey {
        try (JsonParser json = Output.JSON.createParser(payload)) {
            begin(json);
            String key = find(json, pointer);
            end(json);
            return key;
        }
    }

    /** @throws JacksonException the payload is not one JSON value */
    static void requireValue(byte[] payload) {
        try (JsonParser json = Output.JSON.createParser(payload)) {
            begin(json);
            end(json.skipChildren());
        }
    }

    private static void begin(JsonParser json) {
        if (json.nextToken() == null) {
            throw new StreamReadException(json, "It is empty");
        }
    }

    private static void end(JsonParser json) {
        if (json.nextToken() != null) {
            throw new StreamReadException(json, "There is more after the first value");
        }
    }

    private static @Nullable String find(JsonParser json, JsonPointer rest) throws NotAKey {
        JsonToken first = json.currentToken();
        if (!first.isStructStart()) {
            return rest.matches() && first != JsonToken.VALUE_NULL ? json.getString() : null;
        }
        if (rest.matches()) {
            throw new NotAKey();
        }
        String key = null;
        for (int index = 0; !json.nextValue().isStructEnd(); index++) {
            if (first == JsonToken.START_ARRAY
                    ? rest.matchesElement(index)
                    : rest.matchesProperty(json.currentName())) {
                key = find(json, rest.tail());
            } else {
                json.skipChildren();
            }
        }
        return key;
    }

    /** Whether the payload is one JSON object or array. A line such as {@code 42} is text. */
    static boolean isDocument(byte[] payload) {
        try (JsonParser json = Output.JSON.createParser(payload)) {
            JsonToken first = json.nextToken();
            return first != null && first.isStructStart() && json.skipChildren().nextToken() == null;
        } catch (JacksonException notJson) {
            return false;
        }
    }

    /** Whether the payload is one JSON object. One that is too deep for this parser counts, as it does for the server. */
    static boolean isObject(byte[] payload) {
        try (JsonParser json = Output.JSON.createParser(payload)) {
            return json.nextToken() == JsonToken.START_OBJECT
                    && json.skipChildren().nextToken() == null;
        } catch (JacksonException e) {
            return e instanceof StreamConstraintsException;
        }
    }

    /** Without the library's advice to programmers. */
    static String problem(JacksonException failure) {
        return failure.getOriginalMessage()
                        .replaceFirst("(?s) \\((start marker|for |not recognized|consider ).*|: enable `.*", "")
                + ".";
    }
}
