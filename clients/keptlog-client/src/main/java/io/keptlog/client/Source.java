// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Backoff;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Collects a worker's outcomes, and decides which call is worth making next. A call has the outcomes of only one
 * partition, so that a stalled partition delays no other. It does no I/O, and the dispatcher's lock guards it.
 */
final class Source {
    /** While one claim waits for its reply, a second one can already reach the server. */
    private static final int CALLS_AT_ONCE = 2;
    /** While one call waits for its sync, others can report the jobs that have ended since, and fill their slots. */
    private static final int REPORTS_AT_ONCE = 4;
    /** A call that takes this much longer than its wait no longer holds up other calls or slots. */
    private static final long STALL_NANOS = Duration.ofSeconds(2).toNanos();
    /** After a reply without a backlog, a claim waits this long, so that it can go with the outcome of a quick job. */
    private static final long LINGER_NANOS = Duration.ofMillis(2).toNanos();

    final Prefetch prefetch = new Prefetch(System.nanoTime());

    private final WorkerContext worker;
    private final Backoff backoff = new Backoff();
    /** The jobs whose outcomes have not been sent, by partition and in the order in which they have ended. */
    private final Map<Integer, List<ClaimedJob>> ended = new LinkedHashMap<>();

    private final List<Call> calls = new ArrayList<>();
    private Supply supply = Supply.SOME;
    /** Whether the last reply with jobs had prefetched ones. The server ignores the wish if the group has limits. */
    private boolean isPrefetching;
    /** Whether that reply may have left jobs behind. If not, prefetching would only keep a crash from counting. */
    private boolean mayPrefetch;

    private long lingersUntilNanos = System.nanoTime();
    private long pausedUntilNanos = System.nanoTime();

    /** What the last reply says about the jobs that are ready. */
    private enum Supply {
        /** A claim has waited in vain, and the server has not said since that another is worth trying. */
        NONE,
        SOME,
        /** Each slot has got a job. */
        BACKLOG,
        /** The reply also had all the jobs that were to be prefetched. */
        LARGE_BACKLOG
    }

    /** One request, with its repeats. */
    static final class Call {
        /** The jobs whose outcomes it reports. */
        final List<ClaimedJob> jobs;

        final int slots;
        final int prefetch;
        /** Whether the server may wait for a job. */
        final boolean waits;

        private final long beganNanos;
        private boolean isStalled;

        private Call(List<ClaimedJob> jobs, int slots, int prefetch, boolean waits, long beganNanos) {
            this.jobs = jobs;
            this.slots = slots;
            this.prefetch = prefetch;
            this.waits = waits;
            this.beganNanos = beganNanos;
        }
    }

    Source(WorkerContext worker) {
        this.worker = worker;
    }

    void add(List<ClaimedJob> jobs) {
        ended.computeIfAbsent(jobs.getFirst().claim.partition, first -> new ArrayList<>())
                .addAll(jobs);
    }

    /**
     * Begins the next call, or returns null if none is worth making now.
     *
     * @param busy the slots in use, counting each prefetched job
     */
    @Nullable
    Call next(int busy, boolean mayClaim, long nowNanos) {
        int count = worker.prefetches() && mayPrefetch ? prefetch.count(nowNanos) : 0;
        int free = worker.concurrency() - busy;
        for (Call call : calls) {
            long stalledNanos = call.beganNanos + STALL_NANOS + (call.waits ? ClaimFetcher.WAIT.toNanos() : 0);
            call.isStalled = call.isStalled || worker.alarm().hasCome(stalledNanos, nowNanos);
            free -= call.isStalled ? 0 : call.slots + (isPrefetching && !call.waits ? call.prefetch : 0);
        }
        // Two claims take turns, so that no thread idles until a reply. A single thread keeps the order of the log.
        int lead = supply == Supply.LARGE_BACKLOG && worker.concurrency() > 1 ? count + count / 2 : 0;
        boolean wantsJobs = mayClaim
                && free + lead > 0
                // A server that is slow to take outcomes is asked for no more jobs.
                && calls.size() < 2 * (worker.concurrency() + CALLS_AT_ONCE)
                && worker.alarm().hasCome(pausedUntilNanos, nowNanos);
        // The server prefetches only for a call that has a slot.
        int slots = !wantsJobs ? 0 : worker.takesWholeClaims() ? 1 : Math.max(1, free);
        if (!ended.isEmpty()) {
            boolean isClaimNear = busy > worker.concurrency() || count(call -> call.prefetch > 0 && !call.waits) > 0;
            if (mayClaim && !wantsJobs && isPrefetching && isClaimNear) {
                return null;
            }
            List<ClaimedJob> jobs = takeEnded();
            if (!jobs.isEmpty()) {
                return begin(new Call(jobs, slots, slots == 0 ? 0 : count, false, nowNanos));
            }
            if (count(call -> !call.jobs.isEmpty()) > 0) {
                // The free slots go with their outcomes, as soon as that call has ended.
                return null;
            }
        }
        boolean isWorthClaiming = wantsJobs
                && supply != Supply.NONE
                && count(call -> call.waits) == 0
                && count(call -> call.slots > 0 && call.jobs.isEmpty()) < CALLS_AT_ONCE
                && (busy == 0 || worker.alarm().hasCome(lingersUntilNanos, nowNanos));
        boolean waits = supply == Supply.SOME && !worker.drains();
        return isWorthClaiming ? begin(new Call(List.of(), slots, count, waits, nowNanos)) : null;
    }

    /** Begins a call that only gives back the jobs of lost replies. */
    Call farewell(long nowNanos) {
        return begin(new Call(List.of(), 0, 0, false, nowNanos));
    }

    private Call begin(Call call) {
        calls.add(call);
        return call;
    }

    /** Counts only the calls that are not stalled. */
    private int count(Predicate<Call> chosen) {
        int count = 0;
        for (Call call : calls) {
            count += !call.isStalled && chosen.test(call) ? 1 : 0;
        }
        return count;
    }

    /** Removes as many outcomes of one partition as fit into a call. */
    private List<ClaimedJob> takeEnded() {
        for (Iterator<List<ClaimedJob>> all = ended.values().iterator(); all.hasNext(); ) {
            List<ClaimedJob> waiting = all.next();
            int partition = waiting.getFirst().claim.partition;
            int underWay = count(call -> !call.jobs.isEmpty() && call.jobs.getFirst().claim.partition == partition);
            List<ClaimedJob> taken =
                    underWay < REPORTS_AT_ONCE || worker.takesWholeClaims() ? take(waiting) : List.of();
            if (waiting.isEmpty()) {
                all.remove();
            }
            if (!taken.isEmpty()) {
                return taken;
            }
        }
        return List.of();
    }

    private List<ClaimedJob> take(List<ClaimedJob> waiting) {
        List<ClaimedJob> taken = new ArrayList<>(waiting.size());
        List<ClaimedJob> left = new ArrayList<>();
        long bytes = 0;
        for (ClaimedJob job : waiting) {
            boolean waits = job.claim.isReporting
                    || (worker.takesWholeClaims() && !taken.isEmpty() && !job.claim.equals(taken.getFirst().claim));
            bytes += waits ? 0 : Outcome.bytes(job);
            (waits || (bytes > Outcome.REQUEST_MAX_BYTES && !taken.isEmpty()) ? left : taken).add(job);
        }
        // A second call for an ordered claim could overtake the first.
        taken.forEach(job -> job.claim.isReporting = job.claim.isOrdered());
        waiting.clear();
        waiting.addAll(left);
        return taken;
    }

    /**
     * Learns from the reply to a call for jobs. Returns whether the worker has now found nothing to claim.
     *
     * @param isBusy whether the worker still has jobs
     */
    boolean answered(Call call, WorkRequests.Work work, boolean isBusy, long nowNanos) {
        int count = work.jobCount();
        if (count > 0) {
            backoff.reset();
            isPrefetching = work.claims().stream().anyMatch(claim -> claim.isPrefetched);
            boolean isFull = count >= call.slots * worker.maxMessages();
            // In an ordered group, the slots get only one job of each key.
            mayPrefetch = isFull || work.isOrdered();
            boolean isLarge = isPrefetching && count >= call.prefetch;
            supply = !isFull ? Supply.SOME : isLarge ? Supply.LARGE_BACKLOG : Supply.BACKLOG;
            // A second claim that waits would take each send by itself, and every claim costs the server two writes.
            long lingerNanos = worker.requests().isSharing() ? Prefetch.HOLD_NANOS : isFull ? 0 : LINGER_NANOS;
            lingersUntilNanos = nowNanos + lingerNanos;
            return false;
        }
        if (!isBusy && count(other -> other.prefetch > 0 && !other.waits) <= 1) {
            prefetch.reset();
        }
        // After the short wait of a shared request, the worker is not idle yet.
        boolean hasFoundNothing = worker.drains() ? work.claims().isEmpty() : call.waits && !work.wasShared();
        boolean isEarly = nowNanos - call.beganNanos < ClaimFetcher.WAIT.toNanos() / 2;
        if (hasFoundNothing && isEarly && !worker.drains()) {
            // A server that is stopping answers at once, and must not be flooded.
            pause(null, nowNanos);
        } else if (hasFoundNothing) {
            backoff.reset();
            supply = Supply.NONE;
        } else if (supply != Supply.NONE) {
            supply = Supply.SOME;
        }
        return hasFoundNothing;
    }

    /** Claims nothing for a while, after a claim has failed. */
    void pause(@Nullable IOException failure, long nowNanos) {
        prefetch.reset();
        supply = Supply.SOME;
        pausedUntilNanos = nowNanos + TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis(failure));
    }

    /** Frees the slots of a call whose outcomes are being repeated. */
    void stall(Call call) {
        call.isStalled = true;
    }

    void remove(Call call) {
        calls.remove(call);
        call.jobs.forEach(job -> job.claim.isReporting = false);
    }

    /** The server has said that a claim is worth trying. */
    void mayHaveJobs() {
        supply = supply == Supply.NONE ? Supply.SOME : supply;
    }

    boolean isEmpty() {
        return supply == Supply.NONE;
    }

    /** Whether a call is under way that is not stalled, or is about to begin. */
    boolean isCalling() {
        return count(call -> true) > 0 || (calls.isEmpty() && !ended.isEmpty());
    }

    /** Whether there is no call under way, and no outcome to report. */
    boolean isQuiet() {
        return calls.isEmpty() && ended.isEmpty();
    }
}
