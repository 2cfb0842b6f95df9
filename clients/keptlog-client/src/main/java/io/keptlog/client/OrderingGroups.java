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

/**
 * Tracks which events of a claim may start. Events that must keep their order, usually those of one key, form an ordering group and run one after
 * the other, like a message group in SQS. Not thread-safe.
 */
final class OrderingGroups {
    static final int NONE = -1;

    private final List<Event> events;
    /** For each event, the index of the next one in its ordering group; 0 for the last. */
    private final int[] successors;

    private final BitSet ready = new BitSet();
    private final BitSet started = new BitSet();

    /** @param order the consumer group's option. With any value but {@code key} and {@code none}, all events form one ordering group */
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

    /** Starts no more events, and returns the events that have not started. A second call returns none. */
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
