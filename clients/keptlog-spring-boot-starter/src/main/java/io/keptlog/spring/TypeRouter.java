// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.util.StringUtils;

/** Chooses the method for an event by the name of its type. A method whose payload has no name, such as a String, takes what is left. */
final class TypeRouter {
    private static final Log LOG = LogFactory.getLog(TypeRouter.class);
    private static final int SHOWN_NAME_MAX = 80;

    private final Map<String, ListenerEndpoint> byName = new TreeMap<>();
    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private final KnownTypes known;
    private @Nullable ListenerEndpoint forTheRest;
    /** A lone method also takes unknown names, because the sender's class may be named differently. */
    private @Nullable ListenerEndpoint forUnknownNames;

    TypeRouter(List<ListenerEndpoint> listeners, KnownTypes known, boolean isStrict) {
        this.known = known;
        for (ListenerEndpoint listener : listeners) {
            List<String> names = listener.types().isEmpty()
                    ? TypeNames.takenBy(listener.method().payloadClass())
                    : listener.types();
            for (String name : names) {
                requireNone(byName.put(name, listener), listener, "both take the type " + name);
            }
            if (names.isEmpty()) {
                requireNone(forTheRest, listener, "neither payload has the name of a type");
                forTheRest = listener;
            } else if (!isStrict && listeners.size() == 1 && listener.types().isEmpty()) {
                forUnknownNames = listener;
                known.addThoseAround(listener.method().payloadClass());
            }
        }
    }

    private static void requireNone(@Nullable ListenerEndpoint earlier, ListenerEndpoint listener, String why) {
        if (earlier != null) {
            throw new IllegalStateException(earlier.name() + " and " + listener.name()
                    + " share their events and cannot be told apart, because " + why
                    + ". Give each a type or a group of its own.");
        }
    }

    Optional<ListenerMethod> find(Event event) {
        List<String> names = TypeNames.in(event);
        for (String name : names) {
            ListenerEndpoint listener = byName.get(name);
            if (listener != null) {
                return Optional.of(listener.method());
            }
        }
        ListenerEndpoint lone = forUnknownNames;
        if (lone != null
                && names.stream()
                        .noneMatch(name -> known.isOtherThan(lone.method().payloadClass(), name))) {
            warnOfOtherType(lone, event);
            return Optional.of(lone.method());
        }
        return Optional.ofNullable(forTheRest).map(ListenerEndpoint::method);
    }

    private void warnOfOtherType(ListenerEndpoint listener, Event event) {
        String sent = EventHeaders.last(event, TypeNames.HEADER);
        if (sent != null && hasWarned.compareAndSet(false, true)) {
            LOG.warn(
                    "A listener gets an event of another type, because it takes all names that the application does not know."
                            + " Set its type, or keptlog.client.listener.strict-types=true. This is logged once: listener="
                            + listener.id() + " takes=" + byName.keySet() + " type=" + shown(sent));
        }
    }

    /** @throws RejectException if no method takes the event */
    ListenerMethod require(Event event) {
        return find(event).orElseThrow(() -> new RejectException(whyNone(event)));
    }

    String whyNone(Event event) {
        List<String> names = TypeNames.in(event);
        return (names.isEmpty()
                        ? "No listener takes an event without the header keptlog-type or ce-type."
                        : "No listener takes the type " + shown(names.get(0)) + ".")
                + " There are listeners for " + String.join(", ", byName.keySet()) + "."
                + (byName.size() == 1
                        ? " Add the name to its type, or ignore other types with an empty listener for Event."
                        : "");
    }

    private static String shown(String name) {
        return StringUtils.truncate(name, SHOWN_NAME_MAX).replaceAll("\\p{Cc}", "?");
    }
}
