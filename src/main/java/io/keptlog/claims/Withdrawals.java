// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes back the claims and receives that have not reached their worker. Thread-safe. */
final class Withdrawals {
    private static final Logger LOG = LoggerFactory.getLogger(Withdrawals.class);

    /**
     * The time allowed for withdrawing a grant after its call has failed. The call's own deadline has usually passed.
     */
    private static final int AFTER_FAILURE_MILLIS = 500;

    private final StepExecutor executor;
    private final LongPolls polls;

    Withdrawals(StepExecutor executor, LongPolls polls) {
        this.executor = executor;
        this.polls = polls;
    }

    /**
     * Waits until the grant's lease is durable enough to be sent to the worker, and returns the grant. If the wait
     * fails, the worker gets only the error, so the grant is withdrawn.
     */
    Grant confirm(Grant grant, StepExecutor.Step<?> step, Deadline deadline) {
        if (!grant.isEmpty()) {
            ifItFails(grant, () -> executor.awaitLease(step, deadline));
        }
        return grant;
    }

    /** Runs a wait that comes before the grant's reply, and withdraws the grant if the wait throws. */
    void ifItFails(Grant grant, Runnable wait) {
        try {
            wait.run();
        } catch (KeptlogException failure) {
            try {
                withdraw(
                        new ClaimCall.Withdraw(grant.token(), grant.offsets()),
                        Deadline.inMillis(AFTER_FAILURE_MILLIS));
            } catch (KeptlogException | StepExecutor.Unloaded e) {
                LOG.debug(
                        "Jobs that did not reach their worker may wait for the end of their lease: {}", e.getMessage());
            }
            throw failure;
        }
    }

    /**
     * Takes a claim or a receive back, and returns how many jobs it still had. This does not wait until the change is
     * durable, because no client is given a receipt for it. A claim that was in the replies to several attempts of a
     * request stays, because the worker may have got it from another one.
     */
    int withdraw(ClaimCall.Withdraw call, Deadline deadline) {
        int jobs = executor.step(
                        StepExecutor.Caller.WORKER,
                        deadline,
                        machine -> machine.state().claims.wasGrantedAgain(call.token()) ? 0 : machine.withdraw(call))
                .result();
        polls.wakeAll();
        return jobs;
    }
}
