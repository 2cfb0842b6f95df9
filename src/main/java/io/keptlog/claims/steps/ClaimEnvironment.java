// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.CrashGuard;
import io.keptlog.claims.state.Now;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The dependencies and settings that all groups of a server share.
 *
 * @param actions what a group needs from the services, such as sending a dead letter. It is a supplier because the
 *     services are built after the stores
 * @param random supplies a random generator for the calling thread
 * @param bootId changes with each boot of the machine, so that {@link CrashGuard} can detect a power failure; empty if
 *     it is unknown. It is null in a cluster, which needs no guard because each claim is stored on the bookies before
 *     it is answered
 * @param memoryBytes the heap budget for the jobs and claims of all groups
 * @param writeTimeout the time limit for writes that no request is waiting for
 */
public record ClaimEnvironment(
        Catalog catalog,
        DurabilityStrategies strategies,
        Supplier<GroupActions> actions,
        Supplier<Now> clock,
        Supplier<RandomGenerator> random,
        @Nullable String bootId,
        long memoryBytes,
        Duration writeTimeout) {
    /** Returns the present time on the monotonic clock. */
    public long nowMillis() {
        return clock.get().millis();
    }
}
