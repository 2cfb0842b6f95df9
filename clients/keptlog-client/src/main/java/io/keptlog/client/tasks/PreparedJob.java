// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JavaType;

/**
 * A job that is encoded but not sent. It is a task itself, so that one list can have jobs with and without options.
 *
 * @param queue where it goes unless the send names another queue
 */
record PreparedJob<R>(
        String queue,
        String task,
        Object arguments,
        TaskCodec.Payload payload,
        JavaType resultType,
        SendOptions options)
        implements Task<R> {
    /** An event's id, times and punctuation take at most so much. */
    private static final int FRAME_BYTES = 200;

    PreparedJob<R> with(SendOptions other) {
        return new PreparedJob<>(queue, task, arguments, payload, resultType, other);
    }

    /** Returns the job with the headers that the hooks have given it. */
    PreparedJob<R> after(List<SendHook> hooks, String sentTo, @Nullable UUID id) {
        var job = new OutgoingJob(id, sentTo, task, arguments, new HashMap<>(options.headers));
        hooks.forEach(hook -> hook.beforeSend(job));
        return with(options.withOnlyHeaders(job.headers()));
    }

    @Nullable
    JobName name() {
        return options.name == null ? null : new JobName(task, options.name, options.key);
    }

    /** About its bytes in a request. The number leaves out all that may differ in a repeat, such as its time. */
    int bytes() {
        return FRAME_BYTES
                + payload.json().length
                + bytesOf(task)
                + bytesOf(options.key)
                + bytesOf(options.name)
                + bytesOf(options.headers)
                + 2 * bytesOf(options.limits.header())
                + 2 * bytesOf(payload.members());
    }

    static int bytesOf(Map<String, String> headers) {
        return headers.isEmpty() ? 0 : bytesOf(headers.toString()) + 4 * headers.size();
    }

    private static int bytesOf(@Nullable String text) {
        return text == null ? 0 : text.getBytes(UTF_8).length;
    }
}
