// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import java.util.Iterator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * When the messages of one log were first seen. That tells their least age if their timestamps are ahead of the clock,
 * as all new ones are after a clock that was ahead has been corrected. Thread-safe.
 */
final class Sightings {
    private static final int KEPT_MAX = 16;

    /** When the log had each end offset, on the monotonic clock, because the wall clock may be set again. */
    private final NavigableMap<Long, Long> millisByEnd = new TreeMap<>();

    /** Notes the log's end, and returns for how long the message at an earlier offset is known to have been there. */
    synchronized long seenForMillis(long offset, long endOffset, long nowMillis) {
        millisByEnd.putIfAbsent(endOffset, nowMillis);
        if (millisByEnd.size() > KEPT_MAX) {
            forgetTheClosest();
        }
        Map.Entry<Long, Long> first = millisByEnd.higherEntry(offset);
        return first == null ? 0 : Math.max(0, nowMillis - first.getValue());
    }

    /** Its messages take the time of the next sighting, so they seem younger by as little as possible. */
    private void forgetTheClosest() {
        Iterator<Map.Entry<Long, Long>> all = millisByEnd.entrySet().iterator();
        Map.Entry<Long, Long> before = all.next();
        long closest = before.getKey();
        for (long leastMillis = Long.MAX_VALUE; all.hasNext(); ) {
            Map.Entry<Long, Long> next = all.next();
            if (next.getValue() - before.getValue() < leastMillis) {
                leastMillis = next.getValue() - before.getValue();
                closest = before.getKey();
            }
            before = next;
        }
        millisByEnd.remove(closest);
    }
}
