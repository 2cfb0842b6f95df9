// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;

/** How many events a worker with the default settings claims at once: as many as it has just handled in {@link #CLAIM_TIME}. Thread-safe. */
final class PrefetchSizer {
    static final Duration CLAIM_TIME = Duration.ofMillis(20);
    private static final int EVENTS_MAX = 1_000;

    private int events = 1;

    synchronized int events() {
        return events;
    }

    /**
     * The size at most doubles, and falls at once.
     *
     * @param done events of one claim
     * @param whole whether these were all of them
     */
    synchronized void handled(int done, boolean whole, long elapsedNanos) {
        long inTime = done * CLAIM_TIME.toNanos() / Math.max(1, elapsedNanos);
        int proven = whole ? Math.min(EVENTS_MAX, Math.max(events, 2 * done)) : done;
        events = (int) Math.max(1, Math.min(inTime, proven));
    }

    /** After a pause in the work, the next jobs may be of another kind. */
    synchronized void reset() {
        events = 1;
    }
}
