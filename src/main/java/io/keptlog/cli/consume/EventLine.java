// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/** A polled message on one line, in the form in which {@code GET …/events} has it. */
final class EventLine {
    /** As in the API, deeper JSON is text, because some readers would refuse it. */
    private static final int DEPTH_MAX = 100;

    private EventLine() {}

    /** @param described the member {@code event} of a poll: everything but the payload */
    static byte[] of(JsonNode described, byte[] payload) throws IOException {
        ObjectNode event = described.deepCopy().asObject();
        String text = new String(payload, UTF_8);
        String json = text.startsWith("\uFEFF") ? text.substring(1) : text;
        if (!Arrays.equals(text.getBytes(UTF_8), payload)) {
            event.put("base64", Base64.getEncoder().encodeToString(payload));
        } else if (isJsonType(described.path("content_type").asString("")) && isJson(json)) {
            // As it is, so that numbers keep their digits. Valid JSON has line ends only between its tokens.
            event.putRawValue("data", new RawValue(json.replace("\r", "").replace("\n", "")));
        } else {
            event.put("text", text);
        }
        return Output.json(event).getBytes(UTF_8);
    }

    private static boolean isJsonType(String contentType) {
        String type = contentType.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
        return type.equals("application/json") || type.equals("text/json") || type.endsWith("+json");
    }

    private static boolean isJson(String text) {
        try (JsonParser json = Output.JSON.createParser(text)) {
            int depth = 0;
            do {
                JsonToken token = json.nextToken();
                if (token == null || !UTF_8.newEncoder().canEncode(json.getString())) {
                    return false;
                }
                depth += token.isStructStart() ? 1 : token.isStructEnd() ? -1 : 0;
            } while (depth > 0 && depth <= DEPTH_MAX);
            return depth == 0 && json.nextToken() == null;
        } catch (JacksonException notJson) {
            return false;
        }
    }
}
