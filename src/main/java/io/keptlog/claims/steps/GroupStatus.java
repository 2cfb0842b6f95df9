// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.CrashGuard;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.state.Page;
import io.keptlog.claims.state.Window;
import org.jspecify.annotations.Nullable;

/**
 * An immutable summary of a group in one partition, which {@link StepExecutor} publishes after each step. Background
 * work reads the summary without the group's lock.
 *
 * @param nextExpiryMillis when the first lease of a claim runs out, on the monotonic clock
 * @param suspendedUntilMillis see {@link CrashGuard#suspendedUntilMillis}
 * @param hasDeadLetters whether there are dead letters that have not been moved or skipped
 * @param hasCopies whether any unfinished job has a copy in a dead letter topic
 * @param hasRemovals whether copies of dead letters must still be removed from their queue
 * @param mustPause whether the group has reached its {@code pause_after}
 * @param large whether the group has so many jobs that it stays loaded when it is idle. Its claim log keeps their
 *     records in memory anyway, and the memory budget must count them
 * @param canEvict whether evicting jobs would free memory
 * @param canShrinkHistory whether forgetting how jobs have ended would free memory
 * @param isMostlySurvivors whether most of its memory only says which jobs the ended ones have given way to
 * @param fullOfMoved whether the group is at its limit of jobs, and most of them are dead letters in the dead letter
 *     topic, which it remembers so that an operator can retry them
 * @param takesTurns whether several keys are waiting to be served round robin. Their order is not stored, so a group
 *     that was unloaded between its claims would always serve the same key
 * @param hasLimitedRunningJobs whether jobs count against {@code max_in_flight_per_key}. The times at which they began are
 *     not stored, so a group that was unloaded meanwhile would never report them as hung
 * @param hasUndecidedNames whether jobs wait for an fsync of the log before they replace their namesakes
 * @param deliveriesAgedAt the time of the last step if deliveries still count against a rate limit, and otherwise null
 * @param pendingResultBytes the heap of the results that have not moved to the result log yet
 */
public record GroupStatus(
        long nextExpiryMillis,
        long suspendedUntilMillis,
        boolean hasDeadLetters,
        boolean hasCopies,
        boolean hasRemovals,
        boolean mustPause,
        boolean large,
        boolean canEvict,
        boolean canShrinkHistory,
        boolean isMostlySurvivors,
        boolean fullOfMoved,
        boolean takesTurns,
        boolean hasLimitedRunningJobs,
        boolean hasUndecidedNames,
        @Nullable Now deliveriesAgedAt,
        long pendingResultBytes) {
    static final GroupStatus NOT_LOADED = new GroupStatus(
            Long.MAX_VALUE,
            0,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            false,
            null,
            0);

    private static final int LARGE_RECORDS_BYTES = 128 << 10;

    static GroupStatus of(PersistentMachine loaded) {
        ClaimMachine machine = loaded.machine;
        Window window = machine.state().window;
        boolean manyJobs = window.count(JobCategory.ALL) > Page.JOBS_MAX;
        boolean mostlyMoved = machine.intake.isMostlyMoved();
        return new GroupStatus(
                machine.state().claims.nextExpiryMillis(),
                machine.guard.suspendedUntilMillis(),
                window.count(JobCategory.BLOCKED) > 0,
                window.count(JobCategory.ALL) > window.count(JobCategory.IN_PARTITION),
                !machine.state().removals().isEmpty(),
                machine.mustPause(),
                manyJobs && loaded.recordBytes() > LARGE_RECORDS_BYTES,
                mostlyMoved || (manyJobs && machine.intake.rereadable() > 2 * Window.JOBS_MIN),
                machine.ends.history.canShrink(),
                2 * machine.state().history.skips.spareSurvivorBytes() > loaded.heapBytes(),
                mostlyMoved && machine.intake.limit() == JobIntake.Limit.JOBS,
                window.lines.takesTurns(),
                window.lines.limits.hasRunningJobs(),
                machine.names.hasUndecided(),
                machine.state().delivered.total() > 0 || window.lines.limits.hasDeliveries() ? machine.now() : null,
                machine.state().results.heapBytes());
    }
}
