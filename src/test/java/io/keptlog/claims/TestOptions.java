// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Durability;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;

/** Options that differ from others in one component. */
final class TestOptions {
    static final DeadLetterTopic DEAD_LETTERS = new DeadLetterTopic(1, 1, 0, 1);

    private TestOptions() {}

    static TopicOptions withOffsets(TopicOptions options, Durability level) {
        return with(options, "consumerOffsetDurability", level);
    }

    /** @param changes names of components, each followed by its value */
    static GroupOptions group(Object... changes) {
        GroupOptions options = GroupOptions.DEFAULT;
        for (int i = 0; i < changes.length; i += 2) {
            options = with(options, (String) changes[i], changes[i + 1]);
        }
        return options;
    }

    @SuppressWarnings("unchecked")
    static <R extends Record> R with(R original, String name, Object value) {
        RecordComponent[] components = original.getClass().getRecordComponents();
        if (Arrays.stream(components).noneMatch(c -> c.getName().equals(name))) {
            throw new IllegalArgumentException(name);
        }
        try {
            var values = new Object[components.length];
            for (int i = 0; i < values.length; i++) {
                values[i] = components[i].getName().equals(name)
                        ? value
                        : components[i].getAccessor().invoke(original);
            }
            return (R) original.getClass()
                    .getConstructor(Arrays.stream(components)
                            .map(RecordComponent::getType)
                            .toArray(Class<?>[]::new))
                    .newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(name, e);
        }
    }
}
