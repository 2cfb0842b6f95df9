// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Locale;
import tools.jackson.databind.JsonNode;

/** What a successful write has survived, from the weakest level to the strongest. */
public enum Durability {
    /** A crash of the server's process. A power failure can take the newest messages. */
    REPLICATED,
    /** A power failure. */
    PERSISTED,
    /** The loss of the server's disk: the message is in its archive too. A receipt can take seconds, and a server without an archive refuses. */
    ARCHIVED;

    static Durability of(JsonNode name) {
        return switch (name.asString("")) {
            case "archived" -> ARCHIVED;
            case "persisted" -> PERSISTED;
            default -> REPLICATED;
        };
    }

    String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }
}
