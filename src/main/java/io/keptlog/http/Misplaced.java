// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Refuses settings that are in the wrong place. Other unknown members and query parameters are ignored, as Iggy's clients expect. But somebody who sends one
 * of these would get less durability than they asked for, or other messages, without noticing.
 */
final class Misplaced {
    private static final Map<String, String> CREATION = Map.of(
            "option", "Use 'options'.",
            "partitions", "Use 'partitions_count'.",
            "enforce_fsync", "Use \"options\": {\"durability\": \"persisted\"}.");
    private static final String PARTITIONING = "Use 'partitioning' in a JSON body, or the header ";
    private static final Map<String, String> PRODUCE = Map.of(
            "durability", "Use the header Keptlog-Durability.",
            "partition", PARTITIONING + "Keptlog-Partition.",
            "partition_id", PARTITIONING + "Keptlog-Partition.",
            "key", PARTITIONING + "Keptlog-Key.");
    private static final Map<String, String> POLL = Map.of(
            "partition", "Use partition_id.",
            "offset", "Use kind=offset&value=N.",
            "timestamp", "Use kind=timestamp&value=MICROSECONDS.");

    private Misplaced() {}

    /** @param unknown the members that the request for a new stream or topic does not have */
    static void refuseInCreation(@Nullable Map<String, ?> unknown, Set<String> optionKeys) {
        if (unknown == null) {
            return;
        }
        for (String name : unknown.keySet()) {
            String advice = optionKeys.contains(name) ? "Put it into 'options'." : CREATION.get(name);
            if (advice != null) {
                throw new KeptlogException(ErrorCode.INVALID_COMMAND, "Unknown member '" + name + "'. " + advice, name);
            }
        }
    }

    static void refuseInProduce(HttpServletRequest request) {
        refuseInQuery(request, PRODUCE);
    }

    static void refuseInPoll(HttpServletRequest request) {
        refuseInQuery(request, POLL);
    }

    private static void refuseInQuery(HttpServletRequest request, Map<String, String> advice) {
        if (request.getQueryString() == null) {
            return;
        }
        advice.forEach((name, text) -> {
            if (request.getParameter(name) != null) {
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "Unknown query parameter '" + name + "'. " + text, name);
            }
        });
    }
}
