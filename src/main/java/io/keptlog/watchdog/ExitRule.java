// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import io.keptlog.domain.Stall;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Decides when a stall has lasted so long that the process must exit, because only a restart can help. Not thread-safe.
 */
final class ExitRule {
    /**
     * How many more rounds a stalled essential thread must stay blocked before the process exits. In a cluster, each
     * later position in the order of exits adds {@link #ROUNDS_PER_POSITION} rounds.
     */
    private static final int BLOCKED_ROUNDS = 20;

    private static final int ROUNDS_PER_POSITION = 10;

    private Map<String, Integer> blockedRounds = Map.of();

    /**
     * Counts one more round for each essential thread that is blocked. A round does not count if it was late, or while
     * a disk or the carrier threads are slow, because a thread can be waiting for those through a queue, which no stack
     * shows.
     *
     * @param exitPosition this server's position, from 0, in the order in which the servers of a cluster exit. Each
     * position
     *     adds {@link #ROUNDS_PER_POSITION} rounds of waiting
     * @return the stall for which the process must exit, if there is one
     */
    Optional<Stall> round(StallFinder.Found found, boolean onTime, int exitPosition) {
        int step = onTime && !found.slow() ? 1 : 0;
        var now = new HashMap<String, Integer>();
        for (Stall stall : found.stalls()) {
            if (stall.essential() && stall.cause() == Stall.Cause.BLOCKED) {
                int rounds = blockedRounds.getOrDefault(stall.thread(), 0) + step;
                if (rounds > BLOCKED_ROUNDS + exitPosition * ROUNDS_PER_POSITION) {
                    return Optional.of(stall);
                }
                now.put(stall.thread(), rounds);
            }
        }
        blockedRounds = now;
        return Optional.empty();
    }
}
