// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.http.WireValues;
import io.keptlog.service.read.PollService.PollStart;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The id of a server-sent event, from which a reader resumes. It is the offset of the message before the reader's position. Where there is no
 * such message, it repeats the start: {@code offset:0}, or {@code timestamp:MICROSECONDS}. Each form may end with {@code @epoch}.
 */
final class EventId {
    static final String HEADER = "Last-Event-ID";
    /** Where polyfills of EventSource put the header's value: event-source-polyfill and reconnecting-eventsource, and eventsource-polyfill. */
    static final List<String> PARAMETERS = List.of("lastEventId", "evs_last_event_id");

    private static final String OFFSET = "offset:";
    private static final String TIMESTAMP = "timestamp:";

    private EventId() {}

    /**
     * The id after which a reader resumes, or null. The header wins, because a browser that reconnects by itself sends the old URL again.
     */
    static @Nullable String last(HttpServletRequest request) {
        String id = request.getHeader(HEADER);
        for (int i = 0; isAbsent(id) && request.getQueryString() != null && i < PARAMETERS.size(); i++) {
            id = request.getParameter(PARAMETERS.get(i));
        }
        return isAbsent(id) ? null : id;
    }

    private static boolean isAbsent(@Nullable String id) {
        return id == null || id.isBlank();
    }

    /** @param endOffset the partition's visible end */
    static String of(PollStart position, long endOffset) {
        long value = position.value();
        if (position.kind() == PollStart.Kind.TIMESTAMP) {
            return TIMESTAMP + Long.toUnsignedString(value);
        }
        return value == 0 || value > endOffset ? OFFSET + value : Long.toString(value - 1);
    }

    /** @param id without its epoch */
    static PollStart parse(String id) {
        if (id.startsWith(OFFSET)) {
            return new PollStart(PollStart.Kind.OFFSET, WireValues.u64(id.substring(OFFSET.length()), HEADER));
        }
        if (id.startsWith(TIMESTAMP)) {
            return new PollStart(PollStart.Kind.TIMESTAMP, WireValues.u64(id.substring(TIMESTAMP.length()), HEADER));
        }
        long seen = WireValues.u64(id, HEADER);
        // No partition holds 2^63 messages: such an event was never sent.
        return new PollStart(PollStart.Kind.RESUME, seen < 0 || seen == Long.MAX_VALUE ? Long.MAX_VALUE : seen + 1);
    }
}
