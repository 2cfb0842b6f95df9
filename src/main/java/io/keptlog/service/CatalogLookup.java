// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.storage.Catalog;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Finds the stream, topic, partition or group that a request names, and checks the names of new ones. What is missing or invalid is
 * reported with the error that the API defines for it.
 */
public final class CatalogLookup {
    private CatalogLookup() {}

    /** How a missing stream, topic or group is reported. */
    public enum Missing {
        /** With the code for its kind and the member that named it. */
        SPECIFIC,
        /** As a plain {@code not_found}: most reads do this. */
        PLAIN
    }

    public static StreamEntry stream(CatalogState state, Identifier stream, Missing missing) {
        StreamEntry found = state.findStream(stream);
        if (found == null) {
            throw new KeptlogException(
                    missing == Missing.PLAIN ? ErrorCode.NOT_FOUND : ErrorCode.STREAM_ID_NOT_FOUND,
                    "Stream " + text(stream) + " not found.",
                    "stream_id");
        }
        return found;
    }

    public static TopicEntry topic(CatalogState state, Identifier stream, Identifier topic, Missing missing) {
        StreamEntry parent = stream(state, stream, missing);
        TopicEntry found = parent.findTopic(topic);
        if (found == null) {
            throw new KeptlogException(
                    missing == Missing.PLAIN ? ErrorCode.NOT_FOUND : ErrorCode.TOPIC_ID_NOT_FOUND,
                    "Topic " + text(topic) + " not found in this stream.",
                    "topic_id");
        }
        return found;
    }

    /** @param partitionId unsigned 32-bit number */
    public static PartitionSpec partition(
            CatalogState state, Identifier stream, Identifier topic, long partitionId, Missing missing) {
        return partition(topic(state, stream, topic, missing), partitionId);
    }

    public static PartitionSpec partition(TopicEntry topic, long partitionId) {
        if (partitionId < 0 || partitionId >= topic.partitions().size()) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND,
                    "Partition " + partitionId + " not found in this topic, which has "
                            + topic.partitions().size() + ".",
                    "partition_id");
        }
        return topic.spec(topic.partitions().get((int) partitionId));
    }

    /**
     * Refuses a request that was meant for an earlier incarnation of the partition.
     *
     * @param context the incarnation that the client has seen; null = the present one
     * @return the partition; a later incarnation if another server has created it since
     * @throws KeptlogException HISTORY_UNAVAILABLE
     */
    public static PartitionSpec meant(Catalog catalog, PartitionSpec partition, @Nullable PartitionContext context) {
        if (context == null || context.names(partition)) {
            return partition;
        }
        PartitionSpec latest = catalog.latest().findPartition(partition.ref());
        if (latest == null || !context.names(latest)) {
            throw new KeptlogException(
                    ErrorCode.HISTORY_UNAVAILABLE,
                    "Partition " + partition.ref().partitionId()
                            + " was purged, or deleted and created again, since the client read this context. Nothing"
                            + " was done; get the topic to learn the present context.",
                    "context");
        }
        return latest;
    }

    public static @Nullable GroupEntry findGroup(TopicEntry topic, Identifier group) {
        return switch (group) {
            case Identifier.Numeric n ->
                n.value() > Integer.MAX_VALUE ? null : topic.groups().get((int) n.value());
            case Identifier.Name name -> {
                for (GroupEntry entry : topic.groups().values()) {
                    if (entry.name().equals(name.value())) {
                        yield entry;
                    }
                }
                yield null;
            }
        };
    }

    public static GroupEntry group(TopicEntry topic, Identifier group, Missing missing) {
        GroupEntry found = findGroup(topic, group);
        if (found == null) {
            throw new KeptlogException(
                    missing == Missing.PLAIN
                            ? ErrorCode.NOT_FOUND
                            : group instanceof Identifier.Numeric
                                    ? ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND
                                    : ErrorCode.CONSUMER_GROUP_NAME_NOT_FOUND,
                    "Consumer group " + text(group) + " not found in this topic.",
                    "group_id");
        }
        return found;
    }

    private static String text(Identifier identifier) {
        return switch (identifier) {
            case Identifier.Numeric n -> Long.toString(n.value());
            case Identifier.Name name -> "\"" + name.value() + "\"";
        };
    }

    /**
     * Checks the name of a new stream, topic or group. Names are not trimmed or normalised: an entry is found by exactly what was sent.
     *
     * @param invalid the error code for an invalid name of this kind
     */
    public static void requireName(String name, ErrorCode invalid) {
        int bytes = name.getBytes(StandardCharsets.UTF_8).length;
        if (bytes < 1 || bytes > Limits.NAME_MAX_BYTES) {
            throw new KeptlogException(
                    invalid,
                    "The name must have 1 to " + Limits.NAME_MAX_BYTES + " bytes in UTF-8; this one has " + bytes + ".",
                    "name");
        }
        if (name.codePoints().anyMatch(CatalogLookup::isForbidden)) {
            throw new KeptlogException(
                    invalid, "The name must not contain control characters or unpaired surrogates.", "name");
        }
    }

    private static boolean isForbidden(int codePoint) {
        int type = Character.getType(codePoint);
        return type == Character.CONTROL || type == Character.SURROGATE;
    }
}
