// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * A complete response.
 *
 * @param headers whose names are compared without case
 */
public record Answer(int status, Map<String, List<String>> headers, byte[] body) {
    public static final JsonNode NOTHING = JsonMapper.shared().createObjectNode();

    public List<String> header(String name) {
        return headers.getOrDefault(name, List.of());
    }

    public boolean isSuccess() {
        return status / 100 == 2;
    }

    /** An empty object when the body is empty. */
    public JsonNode json() throws IOException {
        try {
            return body.length == 0 ? NOTHING : JsonMapper.shared().readTree(body);
        } catch (JacksonException e) {
            throw new IOException("The reply is not valid JSON. Is this the address of a Keptlog server?", e);
        }
    }
}
