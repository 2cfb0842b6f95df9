// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/** Looks up the names of streams and topics, each once. A name is empty when it was deleted or this user may not see it. */
public final class Names {
    private final ServerClient client;
    private final Map<String, String> byPath = new HashMap<>();

    public Names(ServerClient client) {
        this.client = client;
    }

    public String stream(String id) {
        return byPath.computeIfAbsent(ServerClient.path("streams", id), this::lookUp);
    }

    public String topic(String streamId, String id) {
        return byPath.computeIfAbsent(ServerClient.path("streams", streamId, "topics", id), this::lookUp);
    }

    private String lookUp(String path) {
        try {
            return client.get(path).path("name").asString("");
        } catch (IOException e) {
            // The IDs are printed as well, so the output is still useful.
            return "";
        }
    }
}
