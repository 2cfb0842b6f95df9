// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.Event;
import io.keptlog.client.Message;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;
import tools.jackson.databind.JsonNode;

/** The names by which events say what they are. A name is only compared with others, and never becomes a class. */
final class TypeNames {
    static final String TASK_HEADER = "keptlog-task";
    /** Instances of 0.9.0 read only this header, and the events that they have stored have no task. */
    static final String HEADER = "keptlog-type";

    private static final String CLOUD_EVENTS_HEADER = "ce-type";
    private static final Pattern TASK_NAME = Pattern.compile("\\P{Cc}{1,255}");

    private TypeNames() {}

    /** Without the package, so that each service can have its own copy of a class. Text, bytes, maps, lists and trees have no name. */
    static Optional<String> of(Class<?> type) {
        Class<?> own = ClassUtils.getUserClass(type);
        if (own.isArray()
                || own.isAnonymousClass()
                || own.getPackageName().startsWith("java.")
                || own == Event.class
                || JsonNode.class.isAssignableFrom(own)) {
            return Optional.empty();
        }
        JsonTypeName named = own.getDeclaredAnnotation(JsonTypeName.class);
        return Optional.of(named == null || named.value().isEmpty() ? own.getSimpleName() : named.value());
    }

    /** The names of the events that a parameter of this type takes. */
    static List<String> takenBy(Class<?> parameter) {
        return of(parameter).isEmpty()
                ? List.of()
                : withSubtypes(parameter).stream()
                        .flatMap(type -> of(type).stream())
                        .distinct()
                        .toList();
    }

    /** The type, and the subtypes that it permits or declares to Jackson. */
    static Set<Class<?>> withSubtypes(Class<?> type) {
        Set<Class<?>> found = new LinkedHashSet<>();
        collect(type, found);
        return found;
    }

    private static void collect(Class<?> type, Set<Class<?>> found) {
        if (!found.add(type)) {
            return;
        }
        if (type.isSealed()) {
            Arrays.stream(type.getPermittedSubclasses()).forEach(subtype -> collect(subtype, found));
        }
        JsonSubTypes declared = type.getDeclaredAnnotation(JsonSubTypes.class);
        if (declared != null) {
            Arrays.stream(declared.value()).forEach(subtype -> collect(subtype.value(), found));
        }
    }

    /** Gives a message that names only a type that name as its task too, because the server tells kinds of jobs apart by the task. */
    static Message withTask(Message message) {
        if (message.task() != null) {
            return message;
        }
        return Stream.of(CLOUD_EVENTS_HEADER, HEADER)
                .flatMap(name -> message.headers().reversed().stream()
                        .filter(header -> header.name().equalsIgnoreCase(name)))
                .map(header -> header.text().strip())
                .filter(TASK_NAME.asMatchPredicate())
                .findFirst()
                .map(message::withTask)
                .orElse(message);
    }

    /** An event's names. The one that a sender has set on purpose comes before the one that the template adds. */
    static List<String> in(Event event) {
        return Stream.of(EventHeaders.last(event, CLOUD_EVENTS_HEADER), event.task(), EventHeaders.last(event, HEADER))
                .filter(Objects::nonNull)
                .map(String::strip)
                .toList();
    }
}
