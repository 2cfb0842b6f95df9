// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Durability;
import io.keptlog.domain.RecordComponents;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;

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
        return new RecordComponents<>((Class<R>) original.getClass()).with(original, name, value);
    }
}
