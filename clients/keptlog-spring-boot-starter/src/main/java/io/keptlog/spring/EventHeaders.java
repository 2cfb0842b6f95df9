// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.Header;
import org.jspecify.annotations.Nullable;

final class EventHeaders {
    private EventHeaders() {}

    /** The header may have come through HTTP, where case does not matter. */
    static @Nullable String last(Event event, String name) {
        return event.headers().stream()
                .filter(header -> header.name().equalsIgnoreCase(name))
                .reduce((earlier, later) -> later)
                .map(Header::text)
                .orElse(null);
    }
}
