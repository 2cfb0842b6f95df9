// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import java.util.function.Predicate;

/** Lets a group read further in its log than its workers need, so that it can answer a question about a job. */
public interface ReadAhead {
    /**
     * Brings the group up to date: reads new messages while {@code wanted} holds, and checks which copies of dead
     * letters are gone.
     *
     * @return whether the time ran out before all wanted messages were read
     */
    boolean refresh(Caller caller, Deadline deadline, Predicate<ClaimMachine> wanted);

    /** Reads for a short time towards this offset, as far as a count would. Call it inside a step. */
    void readTowards(ClaimMachine machine, long offset);

    /** Returns whether the group may read further merely to answer a question. */
    boolean mayReadAhead(ClaimMachine machine);

    /**
     * Returns whether the group is still reading offsets that only the carry log has. The number of carried messages
     * cannot be computed from their offsets, so all of them must be read.
     */
    boolean readsCarried(ClaimMachine machine);
}
