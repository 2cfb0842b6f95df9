// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Doorbell;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TailWatch;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Lets callers wait until a group has a job to hand out in one partition. An append, a timer or {@link #wakeAll} makes
 * them check again. Thread-safe.
 */
final class LongPolls {
    /**
     * The longest time for which a caller waits before it checks for work again. It must poll, because nothing signals
     * that the group was resumed or reset.
     */
    private static final long RECHECK_MILLIS = 500;

    private final PartitionLog log;
    private final StepExecutor executor;
    private final JobPicker picker;
    private final ClaimEnvironment environment;
    private final Set<Runnable> waiters = ConcurrentHashMap.newKeySet(1);

    LongPolls(PartitionLog log, StepExecutor executor, JobPicker picker, ClaimEnvironment environment) {
        this.log = log;
        this.executor = executor;
        this.picker = picker;
        this.environment = environment;
    }

    /**
     * Waits for work. Returns true as soon as a job seems to be ready or the log is closed, and false at the deadline.
     * See {@link ClaimCall.AwaitWork}.
     */
    boolean awaitWork(Deadline deadline) {
        var bell = new Doorbell();
        Runnable wake = bell::ring;
        TailWatch watch = log.watch(Visibility.TOPIC);
        watch.add(wake);
        waiters.add(wake);
        try {
            while (log.status().state() != LogStatus.State.CLOSED) {
                watch.arm();
                var forStep = Deadline.in(environment.writeTimeout());
                long untilMillis = executor.step(Caller.WORKER, forStep, this::nextWorkMillis)
                        .result();
                if (untilMillis == 0) {
                    return true;
                }
                picker.beforeNextTry(forStep);
                long sleepMillis = Math.clamp(untilMillis - environment.nowMillis(), 1, RECHECK_MILLIS);
                bell.await(Deadline.inNanos(
                        Math.min(TimeUnit.MILLISECONDS.toNanos(sleepMillis), deadline.remainingNanos())));
                if (deadline.passed()) {
                    return false;
                }
            }
            return true;
        } finally {
            waiters.remove(wake);
            watch.remove(wake);
        }
    }

    /** Returns 0 if a job is ready now, and otherwise the monotonic time at which to check again. */
    private long nextWorkMillis(ClaimMachine machine) {
        List<Job> jobs = picker.pick(machine, new Window.PickRequest(1, 1, Window.PickRequest.Kind.CLAIM));
        if (jobs == null) {
            return environment.nowMillis();
        }
        return jobs.isEmpty() ? machine.nextEventMillis() : 0;
    }

    /** Wakes all waiting callers. Call this after a step that may have made a job ready. */
    void wakeAll() {
        waiters.forEach(Runnable::run);
    }
}
