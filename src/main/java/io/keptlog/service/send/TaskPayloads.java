// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.QueueEntry;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/**
 * The workers of the task libraries make a dead letter of every job whose payload is no JSON object. So the libraries tag the queues that
 * they create or work on, and such a job is refused when it is sent. Without the tag, a task takes any payload.
 */
public final class TaskPayloads {
    private static final String TAG = "keptlog-task-payload";
    private static final String OBJECT = "json-object";

    public static final Map<String, String> TAGS = Map.of(TAG, OBJECT);

    private TaskPayloads() {}

    public static boolean isTagged(@Nullable QueueEntry queue) {
        return queue != null && OBJECT.equals(queue.tags().get(TAG));
    }

    /** A user who gives the tag another value keeps workers from setting it. */
    public static boolean lacksTag(QueueEntry queue) {
        return !queue.tags().containsKey(TAG);
    }

    static boolean mustBeObjects(TopicEntry topic) {
        for (TopicEntry.GroupEntry group : topic.groups().values()) {
            if (isTagged(group.options().queue())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Checks the payload of a schedule.
     *
     * @throws KeptlogException BAD_REQUEST
     */
    public static void check(TopicEntry topic, @Nullable String task, String payload) {
        try {
            if (task != null
                    && mustBeObjects(topic)
                    && !JsonMapper.shared().readTree(payload).isObject()) {
                throw refusal("", "payload");
            }
        } catch (JacksonException e) {
            throw refusal(" It is not valid JSON.", "payload");
        }
    }

    /** @param detail empty, or a space and a sentence */
    public static KeptlogException refusal(String detail, @Nullable String field) {
        return new KeptlogException(
                ErrorCode.BAD_REQUEST,
                "The payload must be a JSON object with the task's arguments, because the queue has the tag " + TAG
                        + " of a task library." + detail,
                field);
    }
}
