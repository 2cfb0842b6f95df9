// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.LogText;
import io.keptlog.client.internal.TaskRules;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One job, or several prefetched ones that are too short to be handed to a thread one by one. All jobs of a claim that
 * must keep their order are in one chunk. It applies the rules of each job's task.
 */
final class Chunk extends Run {
    private static final String CRASHED =
            "The job's lease has run out, so its worker has crashed, was killed or has lost the server.";

    /** The index of the first job whose turn has not come. */
    private int next;
    /** Whether the current job's handler was stopped. Only the run's thread uses this field. */
    private boolean wasStopped;

    private Chunk(WorkerContext worker, List<ClaimedJob> jobs) {
        super(worker, jobs);
    }

    /** @param size the most jobs in a chunk, unless their order needs more */
    static List<Run> allOf(WorkerContext worker, Claim claim, int size) {
        List<List<ClaimedJob>> chunks = new ArrayList<>();
        Map<Object, List<ClaimedJob>> byLane = new HashMap<>();
        for (ClaimedJob job : claim.jobs) {
            Object lane = laneOf(job);
            List<ClaimedJob> chunk = lane == null ? null : byLane.get(lane);
            if (chunk == null) {
                if (chunks.isEmpty() || chunks.getLast().size() >= size) {
                    chunks.add(new ArrayList<>());
                }
                chunk = chunks.getLast();
                if (lane != null) {
                    byLane.put(lane, chunk);
                }
            }
            chunk.add(job);
        }
        return chunks.stream().<Run>map(jobs -> new Chunk(worker, jobs)).toList();
    }

    /** Jobs with equal lanes run one after the other. Returns null for a job that waits for none. */
    private static @Nullable Object laneOf(ClaimedJob job) {
        byte[] key = job.event.keyBytes();
        return switch (job.claim.order) {
            case "none" -> null;
            case "key" -> key == null ? null : ByteBuffer.wrap(key);
            default -> job.claim;
        };
    }

    @Override
    int handle() {
        int handled = 0;
        for (ClaimedJob job = next(); job != null; job = next()) {
            Outcome outcome = worker.loggedQueue() == null ? deliver(job) : deliverAndLog(job);
            handled++;
            end(job, outcome);
            if (!outcome.isDone()) {
                takeBackLane(laneOf(job));
                if (worker.runsHooks() && endsForGood(job, outcome)) {
                    ClientContext.LOG.log(
                            Level.ERROR,
                            "A job has failed for good: queue=" + worker.requests().group + " " + fields(job) + " try="
                                    + job.tries.count());
                }
            }
        }
        return handled;
    }

    private synchronized @Nullable ClaimedJob next() {
        while (next < jobs.size() && jobs.get(next).hasEnded()) {
            next++;
        }
        // The dispatcher can be late, for example when the whole process was frozen.
        boolean isLate = claim.isPrefetched && System.nanoTime() - claim.arrivedNanos > Prefetch.HOLD_NANOS;
        return next == jobs.size() || isLate || !worker.mayStart() ? null : jobs.get(next++);
    }

    @Override
    synchronized void takeBack() {
        for (; next < jobs.size(); next++) {
            end(jobs.get(next), jobs.get(next).givenBack());
        }
    }

    private synchronized void takeBackLane(@Nullable Object lane) {
        for (int later = next; lane != null && later < jobs.size(); later++) {
            if (lane.equals(laneOf(jobs.get(later)))) {
                end(jobs.get(later), jobs.get(later).givenBack());
            }
        }
    }

    private Outcome deliverAndLog(ClaimedJob job) {
        long startNanos = System.nanoTime();
        wasStopped = false;
        Outcome outcome = deliver(job);
        String how = switch (outcome.kind()) {
            case DONE -> "done";
            case RETURN, UNSTARTED -> "put_off";
            case REJECT, RETRY, UNREPORTED -> endsForGood(job, outcome) ? "dead" : "failed";
        };
        ClientContext.LOG.log(
                Level.INFO,
                "A try has ended: queue=" + worker.loggedQueue() + " " + fields(job) + " delivery=" + job.tries.count()
                        + " outcome=" + (wasStopped ? "stopped" : how) + " duration_ms="
                        + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos));
        return outcome;
    }

    private static boolean endsForGood(ClaimedJob job, Outcome outcome) {
        return switch (outcome.kind()) {
            case DONE, RETURN, UNSTARTED -> false;
            case REJECT -> true;
            case RETRY, UNREPORTED -> job.tries.isLast();
        };
    }

    private void warnOfCutTries(ClaimedJob job) {
        Tries tries = job.tries;
        if (tries.count() == 1
                && tries.rules().maxDeliveries() > tries.limit()
                && job.header(TaskRules.LIMITS_HEADER) != null
                && worker.requests().mayWarnOf("cut tries")) {
            ClientContext.LOG.log(
                    Level.WARNING,
                    "A job asks for " + tries.rules().maxDeliveries() + " tries, but the queue "
                            + worker.requests().group + " allows it only " + tries.limit()
                            + ". Raise the queue's max_deliveries: " + fields(job));
        }
    }

    private Outcome deliver(ClaimedJob job) {
        Tries tries = job.tries;
        if (tries.rules().isKnown()) {
            warnOfCutTries(job);
            // The claim's flag outlasts a job that is put off, which replaces the reason.
            if (claim.leaseExpired
                    && (tries.hasFailedForGood() || tries.lastReason().contains("lease"))) {
                tellOfFailure(job, new KeptlogException("lease_expired", 0, CRASHED, null));
            }
            if (tries.isSpent()) {
                String reason = tries.lastReason().isEmpty()
                        ? "The job has used up its task's " + tries.limit() + " deliveries."
                        : tries.lastReason();
                return bury(job, Outcome.of(Outcome.Kind.REJECT, reason));
            }
        }
        Result result = start(List.of(job.event));
        wasStopped = result.state() != State.HELD;
        Throwable thrown = result.failure();
        if (thrown == null) {
            return result.isDone() ? Outcome.DONE : job.givenBack();
        }
        if (result.state() != State.HELD) {
            tellOfFailure(job, thrown);
            return tries.afterFailure(Outcome.failed(job.event, thrown));
        }
        Throwable cause = thrown instanceof BatchFailedException named ? named.reason() : thrown;
        Outcome outcome = failed(job, cause);
        if (outcome.goesBack()) {
            // The hook still needs the reason of the last try.
            return tries.isSpent() ? outcome.withReason("") : outcome;
        }
        boolean isFinal = outcome.kind() == Outcome.Kind.REJECT
                || (tries.isLast() && tries.rules().hasOnDead())
                || !isWorthRetrying(job, cause);
        return isFinal ? bury(job, outcome.as(Outcome.Kind.REJECT)) : tries.afterFailure(outcome);
    }

    private static boolean isWorthRetrying(ClaimedJob job, Throwable failure) {
        try {
            return failure instanceof RetryException
                    || failure instanceof UnknownEventException
                    || job.tries.rules().retries().test(failure);
        } catch (RuntimeException broken) {
            warn("retryIf has thrown, so the job may be tried again", job, broken);
            return true;
        }
    }

    /** Runs the task's hook, if it has one. The job stays under its lease, so after a crash the next delivery runs the hook again. */
    private Outcome bury(ClaimedJob job, Outcome rejection) {
        if (!job.tries.rules().hasOnDead()) {
            return rejection;
        }
        job.markRejected(rejection);
        Result result = call(List.of(job.event));
        Throwable thrown = result.failure();
        if (result.state() == State.STOPPING || result.state() == State.LOST) {
            return rejection.withOnDead();
        }
        if (thrown instanceof UnknownEventException && !UnknownEventException.isOverdue(job.event)) {
            return failed(job, thrown).withReason("");
        }
        if (thrown != null) {
            warn("onDead has failed", job, thrown);
        }
        return rejection;
    }

    private static void warn(String what, ClaimedJob job, Throwable failure) {
        ClientContext.LOG.log(Level.WARNING, what + ": " + fields(job), LogText.escaped(failure));
    }

    private static String fields(ClaimedJob job) {
        return "task=" + LogText.escaped(String.valueOf(job.task())) + " id=" + job.id();
    }
}
