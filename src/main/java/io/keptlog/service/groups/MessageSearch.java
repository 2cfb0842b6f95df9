// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.message.PastedId;
import io.keptlog.domain.message.PublishedId;
import io.keptlog.domain.message.RecordReader;
import java.util.Arrays;
import java.util.Locale;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The filters of a list of jobs that can only be tested by reading the jobs' messages. A job must pass each one that is
 * not null.
 *
 * @param id the id of the message, of its task or of its SNS Publish. All three are tried, because users rarely know
 *     which one they have. It is null if {@code idText} has no UUID
 * @param idText the same id as it was written, because a sender can choose a task id of any form
 * @param task a part of the task's name, or its whole id. Case is ignored
 * @param exactTask the whole name of the task, with its case
 * @param key the whole key of the message, or the name of a job that has no key
 */
public record MessageSearch(
        @Nullable UUID id,
        @Nullable PastedId idText,
        @Nullable String task,
        @Nullable String exactTask,
        byte @Nullable [] key) {
    public static final MessageSearch ANY = new MessageSearch(null, null, null);

    public MessageSearch(@Nullable UUID id, @Nullable PastedId idText, @Nullable String task) {
        this(id, idText, task, null, null);
    }

    public static MessageSearch forKey(String key) {
        return new MessageSearch(null, null, null, null, key.getBytes(UTF_8));
    }

    static MessageSearch forTask(String name) {
        return new MessageSearch(null, null, null, name, null);
    }

    boolean matches(RecordReader message) {
        if (key != null && !Arrays.equals(key, message.routingKey())) {
            return false;
        }
        boolean hasId = idText == null || isIdOf(message) || (id != null && PublishedId.isIn(message, id));
        if (hasId && task == null && exactTask == null) {
            return true;
        }
        FrameworkTask found = FrameworkTask.of(message);
        return found != null
                && (hasId || isIdOf(found))
                && (exactTask == null || exactTask.equals(found.name()))
                && (task == null || hasId(found, task) || hasInName(found, task));
    }

    /** Returns whether the id is that of the message itself. */
    boolean isIdOf(RecordReader message) {
        return id != null
                && id.getMostSignificantBits() == message.idHigh()
                && id.getLeastSignificantBits() == message.idLow();
    }

    private boolean isIdOf(FrameworkTask found) {
        return (idText != null && (hasId(found, idText.asWritten()) || hasId(found, idText.bare())))
                || (id != null && hasId(found, id.toString()));
    }

    private static boolean hasId(@Nullable FrameworkTask found, @Nullable String id) {
        return found != null && id != null && id.equalsIgnoreCase(found.id());
    }

    private static boolean hasInName(@Nullable FrameworkTask found, String part) {
        return found != null && found.name().toLowerCase(Locale.ROOT).contains(part.toLowerCase(Locale.ROOT));
    }
}
