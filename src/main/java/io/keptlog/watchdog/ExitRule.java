// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import io.keptlog.domain.Stall;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Decides when only a restart can help. Not thread-safe. */
final class ExitRule {
    /** After the rounds that made it a stall. */
    private static final int BLOCKED_ROUNDS = 20;

    private static final int ROUNDS_PER_TURN = 10;

    private Map<String, Integer> blockedRounds = Map.of();

    /**
     * A round does not count while a disk or the carriers are slow. A thread can wait for them through a queue, which no stack shows.
     *
     * @param turn among the servers of a cluster, from 0
     * @return the stall for which the process must end
     */
    Optional<Stall> round(StallFinder.Found found, boolean onTime, int turn) {
        int step = onTime && !found.slow() ? 1 : 0;
        var now = new HashMap<String, Integer>();
        for (Stall stall : found.stalls()) {
            if (stall.essential() && stall.cause() == Stall.Cause.BLOCKED) {
                int rounds = blockedRounds.getOrDefault(stall.thread(), 0) + step;
                if (rounds > BLOCKED_ROUNDS + turn * ROUNDS_PER_TURN) {
                    return Optional.of(stall);
                }
                now.put(stall.thread(), rounds);
            }
        }
        blockedRounds = now;
        return Optional.empty();
    }
}
