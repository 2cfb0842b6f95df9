// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The throughput and latencies of the last hour, a point for every five seconds. In memory only, so it is empty after a start. Thread-safe. */
public final class StatsHistory {
    public static final int INTERVAL_SECONDS = 5;
    static final int POINTS_MAX = 3600 / INTERVAL_SECONDS;

    private final ArrayDeque<Point> points = new ArrayDeque<>(POINTS_MAX);

    /**
     * One interval. Messages and bytes are per second.
     *
     * @param epochSecond the end of the interval
     * @param atRiskMessages acknowledged but not yet synced at the end of the interval, as {@code atRiskBytes}
     * @param persisted from the append of a batch to its acknowledgement, for this durability; null if there was none
     * @param replicated the same for this durability
     * @param sync of an fsync; null if there was none
     */
    public record Point(
            long epochSecond,
            double producedMessages,
            double producedBytes,
            double polledMessages,
            double claimedMessages,
            long atRiskMessages,
            long atRiskBytes,
            @Nullable Latency persisted,
            @Nullable Latency replicated,
            @Nullable Latency sync) {}

    public record Latency(long p50Micros, long p99Micros) {}

    public synchronized void add(Point point) {
        if (points.size() == POINTS_MAX) {
            points.removeFirst();
        }
        points.addLast(point);
    }

    /** The points that end after this second, oldest first. */
    public synchronized List<Point> after(long epochSecond) {
        return points.stream().filter(p -> p.epochSecond() > epochSecond).toList();
    }
}
