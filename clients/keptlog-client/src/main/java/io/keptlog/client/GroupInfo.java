// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A group at the time of the request. */
public final class GroupInfo {
    private final JsonNode json;

    GroupInfo(JsonNode json) {
        this.json = json;
    }

    public String name() {
        return json.path("name").asString();
    }

    /** How many messages the group has not finished. */
    public long lag() {
        return json.path("lag_messages").asLong(0);
    }

    /** How many messages have become dead letters since the group was last reset. */
    public long deadLetters() {
        return json.path("dead_letters").asLong(0);
    }

    /** Whether the group hands out nothing, because a user has paused it, also for a time, or it has paused itself. */
    public boolean isPaused() {
        return json.path("paused").asBoolean(false) || json.hasNonNull("paused_until");
    }

    /** Why the group has paused itself; null if it has not. Setting the option {@code paused} to {@code false} resumes it. */
    public @Nullable String pauseReason() {
        return json.path("pause_reason").stringValue(null);
    }

    /** All options in effect, also the defaults. */
    public Map<String, String> options() {
        return Admin.options(json);
    }

    /** The server's whole reply, with the group's progress in each partition. */
    public String json() {
        return json.toString();
    }

    @Override
    public String toString() {
        return "GroupInfo[" + name() + "]";
    }
}
