// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import io.keptlog.client.UnknownEventException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.util.StringUtils;

/** Chooses the method for an event by the name of its type. A method whose payload has no name, such as a String, takes what is left. */
final class TypeRouter {
    private static final int SHOWN_NAME_MAX = 80;

    private final Map<String, ListenerEndpoint> byName = new TreeMap<>();
    private @Nullable ListenerEndpoint forTheRest;
    /** A lone method also takes the events that name no type, such as those sent with curl. */
    private @Nullable ListenerEndpoint forUnnamed;

    TypeRouter(List<ListenerEndpoint> listeners) {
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
            } else if (listeners.size() == 1 && listener.types().isEmpty()) {
                forUnnamed = listener;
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

    boolean runsAfterFailures(Event lastJob) {
        return find(lastJob).filter(ListenerEndpoint::afterFailures).isPresent();
    }

    Optional<ListenerEndpoint> find(Event event) {
        List<String> names = TypeNames.in(event);
        for (String name : names) {
            ListenerEndpoint listener = byName.get(name);
            if (listener != null) {
                return Optional.of(listener);
            }
        }
        ListenerEndpoint other = names.isEmpty() && forUnnamed != null ? forUnnamed : forTheRest;
        return Optional.ofNullable(other);
    }

    /**
     * @throws UnknownEventException if no method takes the event's type, which newer code may do
     * @throws RejectException if the event names no type, and no method takes such events
     */
    ListenerEndpoint require(Event event) {
        return find(event)
                .orElseThrow(() -> TypeNames.in(event).isEmpty()
                        ? new RejectException(whyNone(event))
                        : new UnknownEventException(whyNone(event)));
    }

    String whyNone(Event event) {
        List<String> names = TypeNames.in(event);
        return (names.isEmpty()
                        ? "No listener takes an event without the header keptlog-task or ce-type."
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
