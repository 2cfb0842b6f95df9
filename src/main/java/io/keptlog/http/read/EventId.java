// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.http.WireValues;
import io.keptlog.service.read.PollService.PollStart;

/**
 * The id of a server-sent event, from which a reader resumes. It is the offset of the message before the reader's position. Where there is no
 * such message, it repeats the start: {@code offset:0}, or {@code timestamp:MICROSECONDS}. Each form may end with {@code @epoch}.
 */
final class EventId {
    static final String HEADER = "Last-Event-ID";

    private static final String OFFSET = "offset:";
    private static final String TIMESTAMP = "timestamp:";

    private EventId() {}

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
