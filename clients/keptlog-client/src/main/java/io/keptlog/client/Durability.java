// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Locale;
import tools.jackson.databind.JsonNode;

/** What a successful write has survived, from the weaker level to the stronger. */
public enum Durability {
    /** A crash of the server's process. A power failure can take the newest messages. */
    REPLICATED,
    /** A power failure. */
    PERSISTED;

    static Durability of(JsonNode name) {
        return name.asString("").equals("persisted") ? PERSISTED : REPLICATED;
    }

    String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }
}
