// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import jakarta.servlet.http.HttpServletRequest;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Refuses settings that are misspelled or in the wrong place. Other unknown members and query parameters are ignored, as Iggy's clients expect. But somebody
 * who sends one of these would get less durability than they asked for, or the messages of another partition or consumer, without noticing.
 *
 * @param advice what to send instead, by the wrong name
 */
record Misplaced(Map<String, String> advice) {
    private static final String PARTITIONING = "Use 'partitioning' in a JSON body, or the header ";

    static final Misplaced NEW_STREAM = new Misplaced(Map.of("option", "Use 'options'."))
            .and(
                    Set.of(
                            "durability",
                            "consumer_offset_durability",
                            "enforce_fsync",
                            "partitions",
                            "partitions_count"),
                    "This is a setting of a topic, not of a stream.");
    static final Misplaced NEW_TOPIC = new Misplaced(Map.of(
            "option", "Use 'options'.",
            "partitions", "Use 'partitions_count'.",
            "enforce_fsync", "Use \"options\": {\"durability\": \"persisted\"}."));
    static final Misplaced PRODUCE = new Misplaced(Map.of("durability", "Use the header Keptlog-Durability."))
            .and(Set.of("partition", "partition_id"), PARTITIONING + "Keptlog-Partition.")
            .and(Set.of("key"), PARTITIONING + "Keptlog-Key.");
    static final Misplaced OFFSET = new Misplaced(Map.of())
            .and(Set.of("partition", "partitionId"), "Use partition_id.")
            .and(Set.of("consumer", "consumerId", "consumer_name"), "Use consumer_id.")
            .and(
                    Set.of("group", "group_id", "consumer_group"),
                    "Name the group in consumer_id, and set consumer_kind to consumer_group.");
    static final Misplaced STORE_QUERY = new Misplaced(Map.of())
            .and(Set.of("consumer_id", "consumer_kind", "partition_id"), "Put it into the body.");
    static final Misplaced POLL = OFFSET.and(Set.of("offset"), "Use kind=offset&value=N.")
            .and(Set.of("timestamp"), "Use kind=timestamp&value=MICROSECONDS.");

    private Misplaced and(Set<String> names, String text) {
        var all = new HashMap<>(advice);
        names.forEach(name -> all.put(name, text));
        return new Misplaced(Map.copyOf(all));
    }

    Misplaced andOptions(Set<String> keys) {
        return and(keys, "Put it into 'options'.");
    }

    /** @param unknown the members of a body that its record does not have */
    void refuseMembers(@Nullable Map<String, ?> unknown) {
        if (unknown != null) {
            unknown.keySet().forEach(name -> refuse("member", name));
        }
    }

    void refuseParameters(HttpServletRequest request) {
        if (request.getQueryString() != null) {
            request.getParameterNames().asIterator().forEachRemaining(name -> refuse("query parameter", name));
        }
    }

    private void refuse(String kind, String name) {
        String text = advice.get(name);
        if (text != null) {
            throw new KeptlogException(ErrorCode.INVALID_COMMAND, "Unknown " + kind + " '" + name + "'. " + text, name);
        }
    }
}
