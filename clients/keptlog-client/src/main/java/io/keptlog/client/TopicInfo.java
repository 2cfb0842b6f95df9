// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Map;
import tools.jackson.databind.JsonNode;

/** A topic at the time of the request. */
public final class TopicInfo {
    private final JsonNode json;

    TopicInfo(JsonNode json) {
        this.json = json;
    }

    public String name() {
        return json.path("name").asString();
    }

    public int partitions() {
        return json.path("partitions_count").asInt();
    }

    /** How many messages the topic holds. */
    public long messages() {
        return json.path("messages_count").asLong();
    }

    public Durability durability() {
        return Durability.of(json.at("/options/durability/value"));
    }

    /** All options in effect, also the defaults. */
    public Map<String, String> options() {
        return Admin.options(json);
    }

    /** The server's whole reply. */
    public String json() {
        return json.toString();
    }

    @Override
    public String toString() {
        return "TopicInfo[" + name() + "]";
    }
}
