// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import static io.keptlog.claims.state.DeliveryState.dead;
import static io.keptlog.claims.state.DeliveryState.waiting;

import io.keptlog.claims.state.BatchHolds;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.DeliveryLog;
import io.keptlog.claims.state.DeliveryState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.RateLimiter;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.state.Window.PickRequest.Kind;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.LimitUsage;
import io.keptlog.domain.claims.RateLimit;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Worker;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of one group in one partition. It has the rules for granting, acknowledging, releasing and
 * extending claims, and for ending their leases. It does no I/O and reads no clock. The caller must call
 * {@link #advance} before each operation, tell the {@link #intake} which messages the log holds, and store the
 * {@link #changes} before it answers a client. A call that throws has changed nothing. Not thread-safe.
 */
public final class ClaimMachine {
    static final int OPEN_CLAIMS_MAX = 10_000;
    /**
     * After a restart, the leases of replayed claims begin with the first call of any worker, or after this delay at
     * the latest. This keeps them from running out while the server is still starting.
     */
    public static final long LEASES_BEGIN_MILLIS = 60_000;

    private static final String REASON_NOT_KEPT = "the reason was not kept, because memory was short";
    private static final double JITTER = 0.2;

    public final PendingChanges changes;
    public final JobEnds ends;
    public final JobIntake intake;
    public final JobTransitions transitions;
    public final JobDecisions decisions;
    public final QueueRules queue;
    public final NameRules names;
    public final JobExpiry expiry;
    public final CrashGuard guard;
    public final ProgressTable progress = new ProgressTable();

    private final ClaimState state;
    private final Window window;
    private final RandomGenerator random;

    private GroupOptions options;
    private Now now;
    /**
     * The monotonic time at which the leases of replayed claims begin unless a worker calls earlier. It is 0 once a
     * worker has called.
     */
    private long leasesBeginMillis;

    /**
     * @param bootId identifies the present boot of the machine, and is null in a cluster; see {@code ClaimEnvironment}
     */
    public ClaimMachine(
            ClaimState state, GroupOptions options, @Nullable String bootId, RandomGenerator random, Now now) {
        this.state = state;
        this.window = state.window;
        this.changes = new PendingChanges(state, now);
        this.ends = new JobEnds(state, changes);
        this.intake = new JobIntake(state, changes, ends, options, now);
        this.transitions = new JobTransitions(state, changes, ends);
        this.decisions = new JobDecisions(state, changes, transitions, ends, this::options);
        this.queue = new QueueRules(state, changes, transitions, ends, random);
        this.names = new NameRules(state, changes, ends);
        this.expiry = new JobExpiry(window, changes, ends);
        this.guard = new CrashGuard(state, changes, bootId, now);
        this.options = options;
        this.random = random;
        this.now = now;
        this.leasesBeginMillis = now.millis() + LEASES_BEGIN_MILLIS;
        state.claims.beginLeases(leasesBeginMillis);
        if (state.hasShiftedTimers()) {
            // Store the shifted timers. Otherwise they would restart at every load of the group, until the wall clock
            // has caught up with the stored times.
            changes.requestSnapshot();
        }
    }

    public ClaimState state() {
        return state;
    }

    /** Returns the group's options that apply to the current step. */
    public GroupOptions options() {
        return options;
    }

    public Now now() {
        return now;
    }

    /**
     * Returns whether this machine can go on with the given options. If it cannot, the caller must
     * load a new machine, because the window of jobs was built for other settings.
     */
    public boolean isCompatible(GroupOptions other) {
        return other.order() == options.order()
                && other.startMicros() == options.startMicros()
                && other.keepScheduled() == options.keepScheduled();
    }

    /** Postpones a ready job that cannot be handed out now. Its count of deliveries does not change. */
    public void putOff(Job ready, long delayMillis, Reason reason) {
        transitions.apply(List.of(ready), job -> waiting(job).after(delayMillis).because(reason));
    }

    /**
     * Sets the machine's time, wakes the jobs that have become due, skips expired jobs, and ends the claims whose lease has run out. The
     * jobs of those claims are ready again at once unless they have used up their deliveries, and each is then handed
     * out in a claim of its own.
     */
    public void advance(Now time, GroupOptions current, boolean shortOfMemory) {
        long setByMillis = time.wallSetSince(now);
        if (Math.abs(setByMillis) > Now.CLOCK_SET_MILLIS && window.shiftTimers(setByMillis)) {
            // No change describes the shifted timers, so only a snapshot can store them.
            changes.requestSnapshot();
        }
        now = time;
        options = current;
        changes.advance(time);
        ageDeliveries(setByMillis);
        if (window.lines.advance(current, time, setByMillis, shortOfMemory)) {
            changes.requestSnapshot();
        }
        ends.history.setMemoryShort(shortOfMemory);
        intake.advance(time, current, shortOfMemory, setByMillis < -Now.CLOCK_SET_MILLIS);
        if (window.nextDueMillis() <= now.wallMillis()) {
            window.forEachExpiredReceive(now.wallMillis(), changes.events::leaseExpired);
            changes.make(new Change.Due(now.wallMillis()));
            transitions.skipStoppedCancelled();
        }
        for (Claim claim = state.claims.expired(now.millis());
                claim != null;
                claim = state.claims.expired(now.millis())) {
            expire(claim);
        }
        expiry.sweep();
        state.claims.forgetOld(now.millis());
        progress.forgetStopped(window);
        queue.reviveIfUnlimited(options);
        checkBatches();
    }

    /** Brings the last jobs up to date with their batches. See {@link BatchHolds} for when this must be called. */
    public void checkBatches() {
        window.holds.check(changes);
    }

    private void ageDeliveries(long clockSetByMillis) {
        DeliveryLog delivered = state.delivered;
        if (delivered.total() == 0) {
            return;
        }
        // Recorded deliveries can be dated in the future if the clock was set back while the group was not loaded.
        long shiftMillis = Math.min(clockSetByMillis, now.wallMillis() - delivered.newestMillis());
        if (Math.abs(shiftMillis) > Now.CLOCK_SET_MILLIS) {
            delivered.shift(shiftMillis);
            changes.requestSnapshot();
        }
        RateLimit limit = options.rateLimit();
        delivered.forgetUpTo(
                limit == null ? Long.MAX_VALUE : now.wallMillis() - limit.spanMillis() - RateLimiter.STORING_MILLIS);
    }

    /**
     * Records that these jobs are delivered now, if the group or its keys have a rate limit. The counts are stored together with the lease of the jobs.
     */
    public void countDeliveries(List<Job> jobs) {
        RateLimit limit = options.rateLimit();
        if (limit != null && !jobs.isEmpty()) {
            changes.make(state.delivered.sliceWith(now.wallMillis(), jobs.size(), limit));
        }
        Change.KeysDelivered ofKeys = window.lines.limits.delivering(jobs);
        if (ofKeys != null) {
            changes.make(ofKeys);
        }
    }

    /**
     * Returns how much of the group's limits this partition uses. While the group is suspended after a power cut, it
     * reports all of {@code max_in_flight} as used, because forgotten claims may hold any number of jobs.
     */
    public LimitUsage usage() {
        return new LimitUsage(
                isSuspended() ? options.maxInFlight() : window.count(JobCategory.RUNNING),
                state.delivered.slices().stream()
                        .map(slice -> new LimitUsage.Deliveries(now.wallMillis() - slice.lastMillis(), slice.count()))
                        .toList());
    }

    /**
     * Ends a claim whose lease has run out. If the claim had prefetched jobs, the worker may never have begun them, so
     * the delivery counts for none of its jobs. But it may have begun any of them, so none can expire. Each job
     * is then redelivered in a claim of its own, which reveals the job that killed the worker.
     */
    private void expire(Claim claim) {
        List<Job> jobs = transitions.leasedBy(claim);
        if (claim.status() == Claim.Status.PREFETCHED) {
            transitions.markBegun(jobs);
            transitions.apply(
                    jobs, job -> waiting(job).uncounted().comingAlone().because(Reason.LEASE_EXPIRED));
        } else {
            List<Job> failed = transitions.notCancelled(jobs);
            failed.forEach(changes.events::leaseExpired);
            transitions.countFailed(failed.size());
            transitions.apply(
                    jobs,
                    job -> job.deliveries >= options.maxDeliveries()
                            ? dead(job).because(Reason.LEASE_EXPIRED)
                            : waiting(job).comingAlone().because(Reason.LEASE_EXPIRED));
        }
        changes.make(new Change.Ended(claim.token()));
    }

    /**
     * Starts the leases of the claims that were replayed after a restart. Call this whenever a worker has reached the
     * group. See {@link #LEASES_BEGIN_MILLIS}.
     */
    public void beginReplayedLeases() {
        if (now.millis() < leasesBeginMillis) {
            state.claims.beginLeases(now.millis());
        }
        leasesBeginMillis = 0;
    }

    /** The next time, on the monotonic clock, at which a job can become ready without a call or an append. */
    public long nextEventMillis() {
        long dueMillis = window.nextDueMillis() == Long.MAX_VALUE ? 0 : window.nextDueMillis();
        long keyRoomMillis = window.lines.limitedJobs() == 0 ? 0 : window.lines.limits.nextRoomMillis();
        long wallToMonotonic = now.millis() - now.wallMillis();
        return Stream.of(
                        state.claims.nextExpiryMillis(),
                        guard.suspendedUntilMillis(),
                        dueMillis + wallToMonotonic,
                        keyRoomMillis + wallToMonotonic,
                        options.pausedUntilMillis(now.wallMillis()) + wallToMonotonic,
                        intake.delayedUntilMillis() + wallToMonotonic)
                .filter(at -> at > now.millis())
                .min(Comparator.naturalOrder())
                .orElse(Long.MAX_VALUE);
    }

    // --- claiming ---

    public boolean mayHandOut(Kind kind) {
        return !options.isPausedAt(now.wallMillis())
                && !mustPause()
                && !isSuspended()
                && (kind == Kind.RECEIVE || state.claims.openCount() < OPEN_CLAIMS_MAX);
    }

    /**
     * Returns whether the {@link CrashGuard} keeps the group from handing out jobs after a power cut. An SQS queue is
     * never suspended, because a standard queue may deliver a message twice, and a FIFO queue syncs its leases.
     */
    private boolean isSuspended() {
        return options.queue() == null && guard.isSuspended(now);
    }

    private void guardLease(long leaseMillis) {
        if (options.queue() == null) {
            guard.cover(leaseMillis, now);
        }
    }

    /** Whether so many dead letters came in a row that the group must pause itself. */
    public boolean mustPause() {
        return options.pauseAfter() > 0 && state.counts().consecutiveDead() >= options.pauseAfter();
    }

    /**
     * Call this after the group has paused itself. It resets the count of consecutive dead letters, so that the count
     * begins at 0 when the group is resumed.
     */
    public void paused() {
        transitions.resetConsecutiveDead();
    }

    /**
     * Returns false if a worker's wish to prefetch must be ignored. If the group allows only one delivery, a worker's
     * crash would lead to a second one. And prefetched jobs would use up their keys' limits while they wait in the
     * worker.
     */
    public boolean mayPrefetch() {
        return options.maxDeliveries() > 1 && !options.limitsKeys();
    }

    public Window.PickRequest pickRequest(ClaimCall.Claim call) {
        Integer prefetch = call.prefetch();
        return prefetch != null && mayPrefetch()
                ? new Window.PickRequest(call.maxMessages() + prefetch, call.maxBytes(), Kind.PREFETCH)
                : new Window.PickRequest(call.maxMessages(), call.maxBytes(), Kind.CLAIM);
    }

    public Window.Pick pick(Window.PickRequest wanted) {
        checkBatches();
        return window.pick(
                wanted,
                switch (wanted.kind()) {
                    case CLAIM, PREFETCH -> this::comesAlone;
                    // Each of these jobs gets an outcome of its own, so only a crash can harm its neighbours.
                    case SLOTS, SLOTS_AND_PREFETCH -> job -> job.alone;
                    case RECEIVE -> job -> false;
                });
    }

    /**
     * Returns whether the job must be the only one in its claim. A job is claimed alone if it is marked so, for example
     * after its lease expired, or if its next delivery is a redelivery and its last. The second rule ensures that when
     * a batch keeps failing, only the bad job becomes a dead letter.
     */
    private boolean comesAlone(Job job) {
        return job.alone || (job.deliveries > 0 && job.deliveries + 1 >= options.maxDeliveries());
    }

    /**
     * Grants a new claim on the jobs.
     *
     * @param jobs the result of {@link #pick}, which must not be empty
     */
    public Grant claim(List<Job> jobs, ClaimCall.Claim call) {
        long leaseMillis = call.leaseMillis();
        long token = newToken(null);
        boolean leaseExpired = jobs.getFirst().isAloneAfterExpiry();
        Grant grant = JobTransitions.grant(
                token, leaseMillis, jobs, intake.takeGaps(), leaseExpired, state.batches.countEnded(jobs));
        Claim.Status status = jobs.size() > call.maxMessages() ? Claim.Status.PREFETCHED : Claim.Status.OPEN;
        var claim = new Claim(
                token, call.userId(), leaseMillis, OffsetRanges.of(grant.offsets()), OffsetRanges.NONE, status);
        lease(jobs, token);
        open(claim);
        return grant;
    }

    /** @param wished is returned if it can be a new claim's token */
    public long newToken(@Nullable Long wished) {
        long token = wished == null ? random.nextLong() : wished;
        while (!Mark.of((int) token).isDelivery() || knownToWorker(token) != null) {
            token = random.nextLong();
        }
        return token;
    }

    /**
     * Returns the claim with this token, or null if there is none or it is known to have been withdrawn. No worker has
     * seen a withdrawn claim, so a repeat of its request may claim anew under the same token.
     */
    public @Nullable Claim knownToWorker(long token) {
        Claim claim = state.claims.get(token);
        boolean isWithdrawn = claim != null
                && !claim.open()
                && Arrays.stream(claim.offsets().toArray())
                        .mapToObj(window::get)
                        .anyMatch(job -> job != null && claim.hasMarked(job) && job.reason.is(Reason.Cause.UNSENT));
        return isWithdrawn ? null : claim;
    }

    /** Makes picked jobs run under the claim with this token. The same step must then {@link #open} that claim. */
    public void lease(List<Job> jobs, long token) {
        Mark mark = Mark.of((int) token);
        changes.events.delivered(jobs);
        transitions.apply(jobs, job -> DeliveryState.claimed(job, mark));
    }

    public void open(Claim claim) {
        guardLease(claim.leaseMillis());
        changes.make(claim);
    }

    // --- acknowledging, extending and releasing ---

    /**
     * Returns the offset up to which the caller must read the log before this claim is acknowledged or released, or 0
     * if no reading is needed. Reading supplies the keys of the jobs, which only records of an earlier format lack.
     */
    public long keysNeededUpTo(long token) {
        Claim claim = state.claims.get(token);
        if (claim == null || options.order() == GroupOptions.Order.NONE || window.count(JobCategory.UNREAD) == 0) {
            return 0;
        }
        boolean unread = Arrays.stream(claim.offsets().toArray())
                .mapToObj(window::get)
                .anyMatch(job -> job != null && !job.read);
        return unread ? claim.offsets().end() : 0;
    }

    /**
     * Returns the highest {@link #keysNeededUpTo} of all open claims, because an operator's decision can affect any
     * claim.
     */
    public long keysNeededUpToForAll() {
        return state.claims
                .all()
                .filter(Claim::open)
                .mapToLong(claim -> keysNeededUpTo(claim.token()))
                .max()
                .orElse(0);
    }

    int acknowledge(ClaimCall.Acknowledge call) {
        return acknowledge(call, null);
    }

    /**
     * @param notKept why the results in the call must be dropped, or null if they are kept
     * @return how many messages the acknowledgement covered, including those that were finished already
     */
    public int acknowledge(ClaimCall.Acknowledge call, ResultLoss.@Nullable Cause notKept) {
        Claim claim = find(call.token(), call.userId());
        OffsetRanges named = call.offsets() != null ? named(claim, call.offsets()) : unreleased(claim);
        List<JobValue> results = Objects.requireNonNullElse(call.results(), List.of());
        for (JobValue result : results) {
            if (!named.contains(result.offset())) {
                throw new KeptlogException(
                        ErrorCode.INVALID_OFFSET,
                        "Message " + result.offset()
                                + " has a result, but this call does not acknowledge it. Nothing was changed.",
                        "results");
            }
        }
        long[] offsets = named.toArray();
        var unfinished = new ArrayList<Job>(offsets.length);
        for (long offset : offsets) {
            Job job = toAcknowledge(claim, offset, named::contains);
            if (job != null) {
                unfinished.add(job);
            }
        }
        if (!unfinished.isEmpty()) {
            finish(claim, unfinished, call.worker(), results, notKept);
        }
        return offsets.length;
    }

    /**
     * Returns the job that acknowledging this offset of the claim would finish, or null if it is done already. It
     * throws if the claim may not acknowledge the job.
     *
     * @param isAcknowledgedToo tells whether the same step finishes the job at an offset
     */
    @Nullable
    Job toAcknowledge(Claim claim, long offset, LongPredicate isAcknowledgedToo) {
        Job job = window.get(offset);
        if (job == null) {
            if (state.hasEndedUndone(offset)) {
                throw expired("Message " + offset + " has ended in another way, for example by being skipped."
                        + " Nothing was acknowledged.");
            }
            return null;
        }
        if (job.phase == Phase.MOVED && claim.released().contains(offset)) {
            throw expired("Message " + offset + " was released, and is a dead letter. Nothing was acknowledged.");
        }
        if (!claim.hasMarked(job)) {
            throw expired(
                    "Message " + offset + " was claimed again after this claim had lost it. Nothing was acknowledged.");
        }
        if (job.before != Job.NONE && !isAcknowledgedToo.test(job.before) && !window.isChainedByName(job)) {
            throw new KeptlogException(
                    ErrorCode.ACK_OUT_OF_ORDER,
                    "Message " + offset + " cannot be acknowledged before message " + job.before
                            + ", because the group keeps their order. Nothing was acknowledged.",
                    "offsets");
        }
        return job;
    }

    /** Ends jobs as done that {@link #toAcknowledge} has returned. */
    void finish(
            Claim claim,
            List<Job> jobs,
            @Nullable Worker worker,
            List<JobValue> results,
            ResultLoss.@Nullable Cause notKept) {
        jobs.forEach(changes.events::done);
        decisions.removeCopiesOf(jobs);
        ends.done(OffsetRanges.of(jobs), worker, results, notKept);
        transitions.resetConsecutiveDead();
        transitions.endIfEmpty(claim);
    }

    /**
     * Returns the offsets to acknowledge when the call names none. Workers release their failed jobs and then
     * acknowledge the rest of the claim. The rest also leaves out the jobs that somebody else has ended. If there is no
     * rest, this throws unless all jobs are done, so that the acknowledgement does not finish failed jobs.
     */
    private OffsetRanges unreleased(Claim claim) {
        OffsetRanges rest = claim.offsets().filter(o -> !claim.released().contains(o) && !state.hasEndedUndone(o));
        if (!rest.isEmpty()) {
            return rest;
        }
        if (!Arrays.stream(claim.offsets().toArray()).allMatch(o -> window.isFinished(o) && !state.hasEndedUndone(o))) {
            throw expired(
                    "All messages of this claim were released, or have ended in another way. Nothing was acknowledged.");
        }
        return claim.offsets();
    }

    /** @return the claim with its new lease */
    public Claim extend(ClaimCall.Extend call) {
        Claim claim = requireOpen(find(call.token(), call.userId()));
        long leaseMillis = Objects.requireNonNullElse(call.leaseMillis(), claim.leaseMillis());
        var extended = new Claim(
                claim.token(), claim.userId(), leaseMillis, claim.offsets(), claim.released(), claim.status());
        guardLease(leaseMillis);
        changes.make(extended);
        return extended;
    }

    /** Keeps the progress of the jobs that the claim still holds. Returns null, or the reason why some of it was not kept. */
    public @Nullable String report(Claim claim, List<JobValue> reported) {
        String notKept = null;
        for (JobValue value : reported) {
            Job job = window.get(value.offset());
            if (!claim.offsets().contains(value.offset())) {
                notKept = "Message " + value.offset() + " is not part of this claim.";
            } else if (job != null
                    && JobTransitions.holds(claim, job)
                    && !progress.put(job, value.json(), intake.isMemoryShort())) {
                notKept = "The group's memory for progress is full.";
            }
        }
        return notKept;
    }

    /** Returns the offsets of the cancelled jobs that the claim holds. */
    public List<Long> cancelledIn(Claim claim) {
        return state.cancelled.isEmpty()
                ? List.of()
                : transitions.leasedBy(claim).stream()
                        .map(job -> job.offset)
                        .filter(state.cancelled::contains)
                        .toList();
    }

    /** @return how many messages were released, which is 0 if the call repeats an earlier release */
    public int release(ClaimCall.Release call) {
        Claim claim = find(call.token(), call.userId());
        OffsetRanges named = call.offsets() == null ? claim.offsets() : named(claim, call.offsets());
        if (!claim.open()) {
            boolean repeated = !claim.released().isEmpty()
                    && Arrays.stream(named.toArray())
                            .allMatch(o -> claim.released().contains(o) || state.isFinished(o));
            if (!repeated) {
                requireOpen(claim);
            }
            return 0;
        }
        List<Job> jobs = transitions.leasedBy(claim).stream()
                .filter(job -> named.contains(job.offset))
                .toList();
        if (!jobs.isEmpty()) {
            release(claim, jobs, job -> call);
        }
        return jobs.size();
    }

    /** Releases jobs that the claim holds, each in the way that {@code how} gives for it. */
    void release(Claim claim, List<Job> jobs, Function<Job, ClaimCall.Release> how) {
        double jitter = 1 + JITTER * random.nextDouble();
        Function<Job, DeliveryState> target = job -> released(job, how.apply(job), jitter);
        List<Job> goingOn = transitions.notCancelled(jobs);
        // A dead letter that is going to be moved or skipped does not hold back the later jobs of its key.
        List<Job> comingAgain = goingOn.stream()
                .filter(job -> options.blocks() || target.apply(job).phase() != Phase.DEAD)
                .toList();
        List<Job> failed = goingOn.stream()
                .filter(job -> how.apply(job).outcome().isFailure() && !job.failedForGood)
                .toList();
        failed.forEach(job -> changes.events.failed(job, how.apply(job).reason()));
        OffsetRanges awaitingHooks = OffsetRanges.of(goingOn.stream()
                .filter(job -> !job.failedForGood && isLastTry(job, how.apply(job)) && hasHook(how.apply(job))));
        transitions.markBegun(goingOn.stream()
                .filter(job -> how.apply(job).outcome() == Outcome.RETURN)
                .toList());
        transitions.apply(jobs, target);
        transitions.markFailedForGood(awaitingHooks);
        transitions.countFailed(failed.size());
        transitions.returnSuccessors(claim, jobs, comingAgain);
    }

    /**
     * Takes back a claim or a receive whose reply could not be sent, so that the delivery does not count. Returns how
     * many jobs were taken back. See {@link ClaimCall.Withdraw}.
     */
    public int withdraw(ClaimCall.Withdraw call) {
        Claim claim = state.claims.get(call.token());
        List<Job> jobs = claim != null
                ? transitions.leasedBy(claim)
                : queue.receivedWith(Mark.of((int) call.token()), call.offsets());
        transitions.apply(jobs, job -> waiting(job).uncounted().because(Reason.UNSENT));
        if (claim != null) {
            transitions.returnSuccessors(claim, jobs, List.of());
        }
        return jobs.size();
    }

    private boolean isLastTry(Job job, ClaimCall.Release call) {
        return call.outcome() == Outcome.REJECT
                || (call.outcome() == Outcome.RETRY && job.deliveries >= options.maxDeliveries());
    }

    private static boolean hasHook(ClaimCall.Release call) {
        return Boolean.TRUE.equals(call.onDead());
    }

    private DeliveryState released(Job job, ClaimCall.Release call, double jitter) {
        boolean counts = call.outcome().isFailure();
        if (counts && (job.failedForGood || isLastTry(job, call))) {
            String otherwise = call.outcome() == Outcome.REJECT ? "rejected" : "the last delivery failed";
            DeliveryState next = hasHook(call)
                    ? waiting(job).because(reason(call, otherwise, true))
                    : dead(job).because(reason(call, otherwise, options.blocks()));
            // A delivery for a hook is no try.
            return job.failedForGood ? next.uncounted() : next;
        }
        long backoffMillis = (long) (jitter
                * Math.min(
                        (double) options.backoffMaxMillis(),
                        Math.scalb((double) options.backoffMillis(), job.deliveries - 1)));
        Long minDelayMillis = call.minDelayMillis();
        long delayMillis = minDelayMillis != null
                ? Math.max(minDelayMillis, backoffMillis)
                : Objects.requireNonNullElse(call.delayMillis(), counts ? backoffMillis : 0L);
        DeliveryState again = waiting(job).after(delayMillis).because(reason(call, "", true));
        return counts ? again : again.uncounted();
    }

    /**
     * Returns the reason to keep for a released job.
     *
     * @param otherwise the text to use if the worker gave no reason
     * @param stays whether the job can never be evicted from memory. The worker's text for such a job is dropped when
     *     memory is short, because reasons can take more heap than the jobs themselves
     */
    private Reason reason(ClaimCall.Release call, String otherwise, boolean stays) {
        String reason = call.reason();
        return Reason.ofRelease(
                reason == null ? otherwise : stays && intake.isMemoryShort() ? REASON_NOT_KEPT : reason);
    }

    /** Returns the claim with this token, and throws if it is unknown or belongs to another user. */
    Claim find(long token, int userId) {
        Claim claim = state.claims.get(token);
        if (claim == null) {
            throw expired(
                    "This claim is not known: it ended minutes ago, the group was reset, or a crash has removed it. Nothing was changed.");
        }
        if (claim.userId() != userId) {
            throw new KeptlogException(ErrorCode.UNAUTHORIZED, "This claim belongs to another user.", "claim_id");
        }
        return claim;
    }

    private static Claim requireOpen(Claim claim) {
        if (!claim.open()) {
            throw expired(
                    "This claim has ended: its lease ran out, or all its messages are acknowledged or released. Nothing was changed.");
        }
        return claim;
    }

    private static KeptlogException expired(String reason) {
        return new KeptlogException(ErrorCode.CLAIM_EXPIRED, reason, "claim_id");
    }

    private static OffsetRanges named(Claim claim, List<Long> offsets) {
        for (long offset : offsets) {
            if (!claim.offsets().contains(offset)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_OFFSET,
                        "Message " + offset + " is not part of this claim. Nothing was changed.",
                        "offsets");
            }
        }
        return OffsetRanges.of(offsets.stream().mapToLong(Long::longValue).toArray());
    }

    /**
     * Returns a sentence for operators if this machine grants no claims because it is waiting after a power cut or has too many open claims, or if new keys wait for memory. Otherwise it returns null. It does not report a pause of the group, or the group's own limits.
     */
    public @Nullable String hindrance() {
        if (isSuspended()) {
            return "The machine has crashed, so claims may have been forgotten. The group waits "
                    + Math.ceilDiv(guard.suspendedUntilMillis() - now.millis(), 1_000)
                    + " s more until their leases have run out.";
        }
        if (window.lines.hasLeftOutKeys()) {
            return "The jobs of new keys wait, because the server's memory for claims is short and "
                    + window.lines.limits.keysAtWork()
                    + " keys count against their limits. Shorten the span of rate_limit_per_key, or give the server a larger heap.";
        }
        return state.claims.openCount() >= OPEN_CLAIMS_MAX
                ? OPEN_CLAIMS_MAX + " claims are open, which is the limit."
                : null;
    }
}
