// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one value for each step of the last hour in which something has happened. A step's number is its Unix time
 * divided by its length, so the steps of all brokers match. Not thread-safe.
 */
final class LastHour<T> {
    static final long MILLIS = TimeUnit.HOURS.toMillis(1);

    private final long stepMillis;
    private final Supplier<T> empty;
    private final NavigableMap<Long, T> steps = new TreeMap<>();

    private long currentFromMillis;
    private @Nullable T current;

    LastHour(long stepMillis, Supplier<T> empty) {
        this.stepMillis = stepMillis;
        this.empty = empty;
    }

    /** Returns the value of the present step. */
    T at(long nowMillis) {
        if (current == null || nowMillis < currentFromMillis || nowMillis >= currentFromMillis + stepMillis) {
            long number = nowMillis / stepMillis;
            // This also drops the steps that lie in the future because the clock was set back.
            steps.keySet().retainAll(upTo(nowMillis).keySet());
            currentFromMillis = number * stepMillis;
            current = steps.computeIfAbsent(number, absent -> empty.get());
        }
        return current;
    }

    /** Returns the values of the hour that ends with the step of this time, by the numbers of their steps. */
    SortedMap<Long, T> upTo(long millis) {
        return steps.subMap((millis - MILLIS) / stepMillis, false, millis / stepMillis, true);
    }
}
