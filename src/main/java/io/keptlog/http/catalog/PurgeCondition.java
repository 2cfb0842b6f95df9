// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.Preconditions;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The tag of a stream or a topic that changes with each purge. A purge that has this tag in {@code If-Match} happens at
 * most once, however often or late its request arrives. New messages do not change the tag.
 *
 * <p>The tag is not sent as an {@code ETag}, because a client would send that back with a PUT, which cannot check it.
 */
final class PurgeCondition {
    /** Describes {@code If-Match} in openapi.yaml. */
    static final String IF_MATCH =
            "The Keptlog-Purge-Tag that you have read. If somebody has purged since, the request gets 412.";

    /** A purge gives all partitions new incarnations, so the first partition of each topic stands for the others. */
    private record Contents(List<Long> incarnations) {
        static Contents of(Collection<TopicEntry> topics) {
            return new Contents(topics.stream()
                    .flatMap(topic -> topic.partitions().stream().limit(1))
                    .map(TopicEntry.PartitionEntry::incarnation)
                    .sorted()
                    .toList());
        }
    }

    private PurgeCondition() {}

    static String tag(Collection<TopicEntry> topics) {
        return Preconditions.entityTag(Contents.of(topics));
    }

    /**
     * Returns the check for the topics that a purge is about to empty.
     *
     * @param noun "stream" or "topic"
     */
    static Consumer<Collection<TopicEntry>> of(String noun, @Nullable String ifMatch) {
        return topics -> new Preconditions(ifMatch, null).require(noun, Contents.of(topics));
    }
}
