// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.lang.reflect.RecordComponent;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads and replaces the components of a public record by name. A wrong name or type is an {@link IllegalArgumentException}. */
public final class RecordComponents<R extends Record> {
    private final Class<R> type;
    private final List<RecordComponent> components;
    private final List<String> names;

    public RecordComponents(Class<R> type) {
        this.type = type;
        this.components = List.of(type.getRecordComponents());
        this.names = components.stream().map(RecordComponent::getName).toList();
    }

    public @Nullable Object get(R record, String name) {
        try {
            return components.get(indexOf(name)).getAccessor().invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(name, e);
        }
    }

    public R with(R record, String name, @Nullable Object value) {
        @Nullable Object[] values = names.stream().map(one -> get(record, one)).toArray();
        values[indexOf(name)] = value;
        Class<?>[] types = components.stream().map(RecordComponent::getType).toArray(Class<?>[]::new);
        try {
            return type.getConstructor(types).newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(name, e);
        }
    }

    private int indexOf(String name) {
        int index = names.indexOf(name);
        if (index < 0) {
            throw new IllegalArgumentException(type.getSimpleName() + " has no component " + name);
        }
        return index;
    }
}
