// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/** Tracks how long each bookie has been offline, as far as this process has seen. Thread-safe. */
final class AwayBookies {
    private final long goneNanos;
    private final Map<String, Long> awaySince = new HashMap<>();
    private Set<String> live = Set.of();

    AwayBookies(Duration goneAfter) {
        this.goneNanos = goneAfter.toNanos();
    }

    synchronized void live(Set<String> nowLive) {
        live = nowLive;
        awaySince.keySet().removeAll(nowLive);
    }

    /** Whether a bookie is away for so long that it counts as lost. */
    synchronized boolean gone(String bookie) {
        if (live.contains(bookie)) {
            return false;
        }
        long since = awaySince.computeIfAbsent(bookie, b -> System.nanoTime());
        return System.nanoTime() - since >= goneNanos;
    }
}
