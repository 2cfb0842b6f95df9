// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.List;
import tools.jackson.databind.JsonNode;

/** What each kind of failure would do to a topic's messages at the time of the request. */
public final class Explanation {
    private final JsonNode json;

    /**
     * One kind of failure.
     *
     * @param name such as {@code power_loss}
     * @param verdict what would happen to acknowledged messages
     * @param messagesAtRisk how many it would take
     */
    public record Failure(String name, String verdict, long messagesAtRisk) {}

    Explanation(JsonNode json) {
        this.json = json;
    }

    public Durability durability() {
        return Durability.of(json.path("durability"));
    }

    /** The durability of acknowledgements and stored offsets. */
    public Durability consumerOffsetDurability() {
        return Durability.of(json.path("consumer_offset_durability"));
    }

    public List<Failure> failures() {
        return json.path("failures")
                .valueStream()
                .map(one -> new Failure(
                        one.path("failure").asString(),
                        one.path("verdict").asString(),
                        one.at("/at_risk/messages").asLong(0)))
                .toList();
    }

    /** Sentences about what keeps the topic from its promise now; usually none. */
    public List<String> problems() {
        return json.path("problems").valueStream().map(JsonNode::asString).toList();
    }

    /** The server's whole reply. */
    public String json() {
        return json.toString();
    }

    @Override
    public String toString() {
        return json();
    }
}
