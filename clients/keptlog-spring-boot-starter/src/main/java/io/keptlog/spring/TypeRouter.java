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
import org.springframework.core.ResolvableType;
import org.springframework.util.StringUtils;

/** Chooses the method for an event by the name of its type. A method whose payload has no name, such as a String, takes what is left. */
final class TypeRouter {
    private static final Log LOG = LogFactory.getLog(TypeRouter.class);
    private static final int SHOWN_NAME_MAX = 80;

    private final Map<String, ListenerEndpoint> byName = new TreeMap<>();
    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private @Nullable ListenerEndpoint forTheRest;

    TypeRouter(List<ListenerEndpoint> listeners) {
        for (ListenerEndpoint listener : listeners) {
            List<String> names = listener.types().isEmpty()
                    ? TypeNames.takenBy(ResolvableType.forType(listener.method().payloadType())
                            .toClass())
                    : listener.types();
            for (String name : names) {
                requireNone(byName.put(name, listener), listener, "both take the type " + name);
            }
            // A lone method's class may be named differently than the sender's.
            if (names.isEmpty() || (listeners.size() == 1 && listener.types().isEmpty())) {
                requireNone(forTheRest, listener, "neither payload has the name of a type");
                forTheRest = listener;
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
        for (String name : TypeNames.in(event)) {
            ListenerEndpoint listener = byName.get(name);
            if (listener != null) {
                return Optional.of(listener.method());
            }
        }
        if (forTheRest != null && byName.containsValue(forTheRest)) {
            warnOfOtherType(forTheRest, event);
        }
        return Optional.ofNullable(forTheRest).map(ListenerEndpoint::method);
    }

    private void warnOfOtherType(ListenerEndpoint listener, Event event) {
        String sent = EventHeaders.last(event, TypeNames.HEADER);
        if (sent != null && hasWarned.compareAndSet(false, true)) {
            LOG.warn(
                    "A listener gets an event of another type, because it takes all events. Set its type to choose. This is logged once: listener="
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
                + " There are listeners for " + String.join(", ", byName.keySet()) + ".";
    }

    private static String shown(String name) {
        return StringUtils.truncate(name, SHOWN_NAME_MAX).replaceAll("\\p{Cc}", "?");
    }
}
