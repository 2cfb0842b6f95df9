// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.state.KeyLines;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.domain.KeptlogException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a fair group's backlog ahead of its workers, to find the keys whose jobs lie behind the backlog of other keys.
 * Use it only inside a step, which holds the group's lock.
 */
final class Lookahead {

    private static final Logger LOG = LoggerFactory.getLogger(Lookahead.class);
    private static final long PATIENCE_MAX_MILLIS = 1_000;
    private static final long AFTER_FAILURE_MILLIS = 5_000;

    private final GroupPartition partition;
    private final JobFetcher fetcher;
    private final ClaimMemory memory;
    private final ClaimMemory.Owner owner;
    private final long patienceMillis;

    /**
     * Until this monotonic time, claims wait for the read-ahead to finish. It is 0 while no read-ahead is in progress.
     */
    private long patientUntilMillis;

    private long notBeforeMillis;

    Lookahead(GroupPartition partition, JobFetcher fetcher, ClaimMemory memory, Duration writeTimeout) {
        this.partition = partition;
        this.fetcher = fetcher;
        this.memory = memory;
        this.owner = partition.memoryOwner();
        this.patienceMillis = Math.min(PATIENCE_MAX_MILLIS, writeTimeout.toMillis() / 5);
    }

    /** Reads ahead for a short time. Returns true if the caller should read on in another step before it picks jobs. */
    boolean advance(ClaimMachine machine) {
        if (!memory.hasRoomToLookAhead(owner) || !read(machine)) {
            patientUntilMillis = 0;
        } else if (patientUntilMillis == 0) {
            patientUntilMillis = machine.now().millis() + patienceMillis;
        }
        return machine.now().millis() < patientUntilMillis;
    }

    /** Returns whether there is more to read. */
    private boolean read(ClaimMachine machine) {
        JobIntake intake = machine.intake;
        if (machine.state().window.lines.lineUp(KeyLines.LOOKAHEAD_MAX)) {
            return true;
        }
        if (machine.now().millis() < notBeforeMillis) {
            return false;
        }
        try {
            return fetcher.readAhead(machine, () -> {
                // Add the new jobs to the fair queues now, while their pages are still unpacked.
                boolean _ = machine.state().window.lines.lineUp(KeyLines.LOOKAHEAD_MAX);
                return intake.backlog() - machine.state().window.lines.limitedJobs() < KeyLines.LOOKAHEAD_MAX
                        && intake.readingCanHelp()
                        && intake.nextOffset() < partition.log().status().visibleEnd();
            });
        } catch (KeptlogException e) {
            // A later claim that needs these messages gets the error, and the group's progress reports any damage.
            LOG.debug("Reading ahead for fair turns has stopped: {}: {}", partition, e.reason());
            notBeforeMillis = machine.now().millis() + AFTER_FAILURE_MILLIS;
            return false;
        }
    }
}
