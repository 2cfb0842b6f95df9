// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Which events of a claim may start. Those that the group's order ties together form a lane, and run one after the other. Not thread-safe. */
final class OrderingGroups {
    static final int NONE = -1;

    private final List<Event> events;
    /** For each event, the index of the next one in its lane; 0 for the last. */
    private final int[] successors;

    private final BitSet ready = new BitSet();
    private final BitSet started = new BitSet();

    /** @param order the group's option. Any other than {@code key} and {@code none} makes one lane */
    OrderingGroups(List<Event> events, String order) {
        this.events = events;
        successors = new int[events.size()];
        Map<Object, Integer> lastOfGroup = new HashMap<>();
        for (int index = 0; index < events.size(); index++) {
            Object group = group(events.get(index), order);
            Integer before = group == null ? null : lastOfGroup.put(group, index);
            if (before == null) {
                ready.set(index);
            } else {
                successors[before] = index;
            }
        }
    }

    private static @Nullable Object group(Event event, String order) {
        byte[] key = event.keyBytes();
        return switch (order) {
            case "key" -> key == null ? null : ByteBuffer.wrap(key);
            case "none" -> null;
            default -> order;
        };
    }

    /** How many events could start now. */
    int parallelism() {
        return ready.cardinality();
    }

    /** Returns the index of the oldest event that may start, or {@link #NONE}. */
    int start() {
        int index = ready.nextSetBit(0);
        if (index != NONE) {
            ready.clear(index);
            started.set(index);
        }
        return index;
    }

    void done(int index) {
        if (successors[index] > 0) {
            ready.set(successors[index]);
        }
    }

    /** Ends all lanes, and returns the events that have not started. A second call returns none. */
    List<Event> takeRest() {
        List<Event> rest = IntStream.range(0, events.size())
                .filter(index -> !started.get(index))
                .mapToObj(events::get)
                .toList();
        started.set(0, events.size());
        ready.clear();
        Arrays.fill(successors, 0);
        return rest;
    }
}
