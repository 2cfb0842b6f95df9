// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import com.fasterxml.jackson.annotation.JsonTypeName;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.type.TypeFactory;

/** What the class of a {@link Task} says about its jobs. */
public final class TaskType {
    private static final TypeFactory TYPES = TypeFactory.createDefaultInstance();
    private static final ClassValue<TaskType> KNOWN = new ClassValue<>() {
        @Override
        protected TaskType computeValue(Class<?> type) {
            return new TaskType(type);
        }
    };

    private final String name;
    private final @Nullable String queue;
    private final JavaType resultType;

    private TaskType(Class<?> type) {
        if (!Task.class.isAssignableFrom(type)) {
            throw new IllegalArgumentException(type.getName() + " is no task, because it does not implement Task.");
        }
        if (type.isAnonymousClass() || Modifier.isAbstract(type.getModifiers())) {
            throw new IllegalArgumentException(
                    type.getName() + " cannot be a task, because it is anonymous or abstract. Use a record.");
        }
        JsonTypeName named = type.getDeclaredAnnotation(JsonTypeName.class);
        name = Names.task(named == null || named.value().isEmpty() ? type.getSimpleName() : named.value());
        queue = queuesOf(type).findFirst().map(Names::queue).orElse(null);
        JavaType[] results = TYPES.findTypeParameters(TYPES.constructType(type), Task.class);
        resultType = results.length == 0 ? TypeFactory.unknownType() : results[0];
    }

    /** @throws IllegalArgumentException if the class cannot be a task, or has an invalid name or queue */
    public static TaskType of(Class<?> type) {
        return KNOWN.get(type);
    }

    /** The class's own queue comes first, and then those of its supertypes. */
    private static Stream<String> queuesOf(Class<?> type) {
        Stream<Class<?>> above =
                Stream.concat(Stream.ofNullable(type.getSuperclass()), Arrays.stream(type.getInterfaces()));
        return Stream.concat(
                Stream.ofNullable(type.getDeclaredAnnotation(OnQueue.class)).map(OnQueue::value),
                above.flatMap(TaskType::queuesOf));
    }

    /** The name that the task's jobs have in the header {@code keptlog-task}. */
    public String name() {
        return name;
    }

    /** The queue from {@link OnQueue}, or else the given one. */
    public String queueOr(String defaultQueue) {
        return Objects.requireNonNullElse(queue, defaultQueue);
    }

    /** The argument of {@link Task}. */
    public JavaType resultType() {
        return resultType;
    }
}
