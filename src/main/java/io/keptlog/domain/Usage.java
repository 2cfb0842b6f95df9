// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.List;

/** Topics and their consumers by name, counted over the partitions that one server writes. */
public record Usage(List<Topic> topics, List<Consumer> consumers) {
    /** @param appended messages since the previous count */
    public record Topic(String stream, String topic, long sizeBytes, long messages, long appended) {}

    /**
     * @param name of the group or the consumer, or else the consumer's number
     * @param done jobs since the previous count, like {@code failed}
     * @param runnable the waiting jobs of a group that a further worker could get now
     * @param workers of the group in the whole cluster
     */
    public record Consumer(
            String stream,
            String topic,
            String name,
            boolean group,
            boolean paused,
            Lag lag,
            long done,
            long failed,
            long runnable,
            int workers,
            List<Finding> findings) {}
}
