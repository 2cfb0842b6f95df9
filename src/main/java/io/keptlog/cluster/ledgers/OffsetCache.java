// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.ArrayDeque;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A cache that is searched by offset. It evicts in the order of insertion, not of offsets, so it serves the readers of a backlog as well as those of the
 * tail. Thread-safe; lookups take no lock.
 */
final class OffsetCache<V> {
    private final ConcurrentSkipListMap<Long, V> byOffset = new ConcurrentSkipListMap<>();
    private final Queue<Long> insertionOrder = new ArrayDeque<>();
    private final ToLongFunction<V> weigher;
    private final LongSupplier maxWeight;
    private long weight;

    /** @param maxWeight may change; {@link #trim} applies it */
    OffsetCache(ToLongFunction<V> weigher, LongSupplier maxWeight) {
        this.weigher = weigher;
        this.maxWeight = maxWeight;
    }

    /** Replaces the offset's value. A value that is heavier than the whole cache is not added, and evicts nothing. */
    synchronized void put(Long offset, V value) {
        long added = weigher.applyAsLong(value);
        if (added > maxWeight.getAsLong()) {
            return;
        }
        V replaced = byOffset.put(offset, value);
        if (replaced == null) {
            insertionOrder.add(offset);
        }
        weight += added - (replaced == null ? 0 : weigher.applyAsLong(replaced));
        trim();
    }

    synchronized void trim() {
        for (long max = maxWeight.getAsLong(); weight > max; ) {
            evict(insertionOrder.remove());
        }
    }

    synchronized void removeBefore(long offset) {
        insertionOrder.removeIf(key -> key < offset);
        byOffset.headMap(offset).keySet().forEach(this::evict);
    }

    private void evict(Long offset) {
        weight -= weigher.applyAsLong(Objects.requireNonNull(byOffset.remove(offset)));
    }

    Map.@Nullable Entry<Long, V> floor(long offset) {
        return byOffset.floorEntry(offset);
    }

    Map.@Nullable Entry<Long, V> higher(long offset) {
        return byOffset.higherEntry(offset);
    }
}
