// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.service.CatalogLookup;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.web.servlet.HandlerMapping;

/**
 * Refuses a path with a number that is the name of a stream, topic or group with another id. Iggy's clients rely on a number being an id, so
 * their routes make this check only for a request that asks for it, as the commands and the Java client do.
 */
final class AmbiguousNumbers {
    private AmbiguousNumbers() {}

    /** Whether the request has the preference {@code handling=strict} of RFC 7240. */
    static boolean asksForCheck(HttpServletRequest request) {
        String preferences = request.getHeader("Prefer");
        return preferences != null && preferences.contains("handling=strict");
    }

    /** Call it after the permission was checked, because its error tells that a name exists. */
    static void refuse(HttpServletRequest request, CatalogState state) {
        if (!(request.getAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE) instanceof Map<?, ?> path)) {
            return;
        }
        StreamEntry stream = find("stream", path, state::findStream, StreamEntry::id);
        TopicEntry topic = stream == null ? null : find("topic", path, stream::findTopic, TopicEntry::id);
        if (topic != null) {
            var _ = find("group", path, group -> CatalogLookup.findGroup(topic, group), GroupEntry::id);
        }
    }

    private static <T> @Nullable T find(
            String kind, Map<?, ?> path, Function<Identifier, @Nullable T> lookup, ToIntFunction<T> id) {
        String field = kind + "_id";
        if (!(path.get(field) instanceof String text)) {
            return null;
        }
        Identifier given = Identifier.parse(text, field);
        if (given instanceof Identifier.Numeric number) {
            T named = lookup.apply(new Identifier.Name(text));
            if (named != null && id.applyAsInt(named) != number.value()) {
                throw new KeptlogException(
                        ErrorCode.INVALID_IDENTIFIER,
                        text + " would be read as an ID, but it is also the name of a " + kind + ". For the " + kind
                                + " with this name, write 0" + id.applyAsInt(named)
                                + ". For the one with this ID, write"
                                + " its name or 0" + text + ".",
                        field);
            }
        }
        return lookup.apply(given);
    }
}
