// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/** A complete response. */
public record Answer(int status, @Nullable String retryAfter, byte[] body) {

    public static final JsonNode NOTHING = Output.JSON.createObjectNode();

    /** An empty object when the body is empty. */
    public JsonNode json() throws IOException {
        try {
            return body.length == 0 ? NOTHING : Output.JSON.readTree(body);
        } catch (JacksonException e) {
            throw new IOException("The reply is not valid JSON. Is this the address of a Keptlog server?", e);
        }
    }
}
