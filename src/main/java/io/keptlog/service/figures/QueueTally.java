// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The tasks that one server counts for one group. Its monitor guards their counts, and only {@link TaskRegistry} changes its fields. */
final class QueueTally {
    /** The tasks beyond the limit are counted together under this name, which no task can have. */
    static final String OTHERS = "";

    /** Identifies a group. Brokers send this record to each other as JSON. */
    record Id(int streamId, int topicId, int groupId, long createdAtMicros) {
        static Id of(TopicEntry topic, GroupEntry group) {
            return new Id(topic.streamId(), topic.id(), group.id(), group.createdAtMicros());
        }

        /** Returns null if the group has been deleted. */
        @Nullable
        Names namesIn(CatalogState state) {
            StreamEntry stream = state.streams().get(streamId);
            TopicEntry topic = state.findTopic(streamId, topicId);
            GroupEntry group = topic == null ? null : topic.groups().get(groupId);
            return stream == null || topic == null || group == null || group.createdAtMicros() != createdAtMicros
                    ? null
                    : new Names(stream.name(), topic.name(), group.name());
        }
    }

    record Names(String stream, String topic, String group) {}

    final Id id;
    final Map<String, TaskTally> tasks = new ConcurrentHashMap<>();
    /** When the queue was last refused a place for a task. It is 0 if that has never happened. */
    volatile long fullAtMillis;

    QueueTally(Id id) {
        this.id = id;
    }

    /** Returns how many of the server's places the queue takes. The sum of its other tasks takes none. */
    int places() {
        return tasks.size() - (tasks.containsKey(OTHERS) ? 1 : 0);
    }
}
