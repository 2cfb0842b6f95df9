// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.client.Event;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * Decides who is to blame for a failure that an outage and a bad message can both cause, such as exit code 127 or status 502. It is the message
 * if it fails again after another one has got through. Thread-safe.
 */
final class Suspects {
    /** Forgetting a message only spares it one counted delivery. */
    private static final int REMEMBERED_MAX = 10_000;

    /** How many messages had got through when each failed last. */
    private final SequencedMap<Place, Long> failures = new LinkedHashMap<>();

    private long gotThrough;
    private int inARow;

    private record Place(int partition, long offset) {}

    synchronized void gotThrough(Event event) {
        failures.remove(new Place(event.partition(), event.offset()));
        gotThrough++;
        inARow = 0;
    }

    /** Returns whether the message is to blame. */
    synchronized boolean failed(Event event) {
        Long before = failures.putLast(new Place(event.partition(), event.offset()), gotThrough);
        if (failures.size() > REMEMBERED_MAX) {
            failures.pollFirstEntry();
        }
        boolean toBlame = before != null && before < gotThrough;
        inARow += before == null ? 1 : 0;
        return toBlame;
    }

    synchronized boolean hasAnyGotThrough() {
        return gotThrough > 0;
    }

    /** How many messages have failed for the first time since one got through. */
    synchronized int inARow() {
        return inARow;
    }
}
