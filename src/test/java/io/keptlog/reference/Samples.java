// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.util.ClassUtils;

/** Values in which nothing is absent, empty, zero or false, so that every meter that depends on one appears. */
final class Samples {
    private static final Map<Class<?>, Object> SIMPLE = Map.of(
            String.class,
            "1",
            Boolean.class,
            true,
            Integer.class,
            1,
            Long.class,
            1L,
            Double.class,
            1.0,
            Instant.class,
            Instant.EPOCH,
            Duration.class,
            Duration.ofSeconds(1));

    private Samples() {}

    static <T> T of(Class<T> type) {
        return type.cast(value(type));
    }

    private static Object value(Type type) {
        if (type instanceof ParameterizedType generic) {
            Type[] arguments = generic.getActualTypeArguments();
            Object first = value(arguments[0]);
            return switch (((Class<?>) generic.getRawType()).getSimpleName()) {
                case "List", "Collection" -> List.of(first);
                case "Set" -> Set.of(first);
                case "Optional" -> Optional.of(first);
                case "Map" -> Map.of(first, value(arguments[1]));
                default -> throw new IllegalArgumentException("add a sample of " + type);
            };
        }
        Class<?> plain = ClassUtils.resolvePrimitiveIfNecessary((Class<?>) type);
        if (plain.isEnum()) {
            return plain.getEnumConstants()[0];
        }
        if (plain.isRecord()) {
            Object[] components = Stream.of(plain.getRecordComponents())
                    .map(RecordComponent::getGenericType)
                    .map(Samples::value)
                    .toArray();
            return BeanUtils.instantiateClass(BeanUtils.getResolvableConstructor(plain), components);
        }
        return Optional.ofNullable(SIMPLE.get(plain))
                .orElseThrow(() -> new IllegalArgumentException("add a sample of " + type));
    }
}
