// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import java.time.Instant;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;

/**
 * The times of a cron expression in a zone. Times that the clocks skip become one time, at the end of the gap. When the
 * clocks go back, a fixed time counts only the first time, and an expression with a wildcard goes on as usual.
 */
record CronTimetable(CronFields fields, ZoneRules zone) implements Timetable {
    /** Works in seconds, through one span of constant offset after the other. */
    @Override
    public long count(long after, long upTo) {
        long from = Math.floorDiv(after, 1_000) + 1;
        long end = Math.floorDiv(upTo, 1_000) + 1;
        long count = 0;
        while (from < end) {
            Instant start = Instant.ofEpochSecond(from);
            ZoneOffsetTransition next = zone.nextTransition(start);
            long to = next == null ? end : Math.min(end, next.toEpochSecond());
            count += countInSpan(from, to, zone.getOffset(start).getTotalSeconds());
            from = to;
        }
        return count;
    }

    /** @param to exclusive */
    private long countInSpan(long from, long to, int offset) {
        ZoneOffsetTransition began = zone.previousTransition(Instant.ofEpochSecond(from + 1));
        if (began == null) {
            return fields.count(from + offset, to + offset);
        }
        long formerEnd = began.toEpochSecond() + began.getOffsetBefore().getTotalSeconds();
        if (began.isGap() && began.toEpochSecond() == from) {
            return Math.min(1, fields.count(formerEnd, from + offset + 1))
                    + fields.count(from + offset + 1, to + offset);
        }
        return fields.count(fields.fixed() ? Math.max(formerEnd, from + offset) : from + offset, to + offset);
    }
}
