// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Claim;
import io.keptlog.claims.Change.Counts;
import io.keptlog.claims.Change.Guard;
import io.keptlog.claims.Change.Totals;
import io.keptlog.claims.Change.Transition;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobCounts;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rules of claims for one group in one partition. It does no I/O and reads no clock: its owner calls {@link #advance} before each step, tells its
 * {@link #intake} what the log holds, and stores its {@link #changes} before it answers. A call that throws has changed nothing. Not thread-safe.
 */
final class ClaimMachine {
    static final int OPEN_CLAIMS_MAX = 1_000;
    /** The leases of replayed claims begin with the first call of a worker, or else after this time. So no worker loses its claim to a closed port. */
    static final long LEASES_BEGIN_MILLIS = 60_000;

    private static final String LEASE_RAN_OUT = "the lease ran out";
    private static final String REASON_NOT_KEPT = "the reason was not kept, because memory was short";
    private static final int LISTED_MAX = 10;
    private static final int DECIDED_AT_ONCE_MAX = 5_000;
    private static final double JITTER = 0.2;
    /** If the two clocks part by more than this between two steps, somebody has set the wall clock. */
    private static final long CLOCK_SET_MILLIS = 1_000;

    final PendingChanges changes;
    final JobIntake intake;

    private final ClaimState state;
    private final Window window;
    private final RandomGenerator random;
    private final @Nullable String bootId;
    /** After a crash of the machine, claims that are not on record may run until then. */
    private final long suspendedUntilMillis;

    private GroupOptions options;
    private Now now;
    /** The longest lease that this machine has put into a guard. */
    private long guardedMillis;
    /** 0 once a worker has called. */
    private long leasesBeginMillis;

    private boolean timersShifted;

    /**
     * @param jobsFormat as for {@link PendingChanges}
     * @param bootId of this machine, empty if it is unknown; null if no claim is answered before it is on record for good
     */
    ClaimMachine(
            ClaimState state,
            GroupOptions options,
            boolean jobsFormat,
            @Nullable String bootId,
            RandomGenerator random,
            Now now) {
        this.state = state;
        this.window = state.window;
        this.changes = new PendingChanges(state, jobsFormat);
        this.intake = new JobIntake(state, changes, options, now);
        this.options = options;
        this.bootId = bootId;
        this.random = random;
        this.now = now;
        Guard guard = state.guard();
        boolean sameBoot = !guard.bootId().isEmpty() && guard.bootId().equals(bootId);
        this.suspendedUntilMillis = guard.leaseMillis() == 0 || sameBoot ? 0 : now.millis() + guard.leaseMillis() + 1;
        this.leasesBeginMillis = now.millis() + LEASES_BEGIN_MILLIS;
        state.claims.beginLeases(leasesBeginMillis);
    }

    ClaimState state() {
        return state;
    }

    /** Until then nothing is claimed. A new machine would begin this wait again. */
    long suspendedUntilMillis() {
        return suspendedUntilMillis;
    }

    /** Whether the window was built for these options and this format. If not, a new machine must take over. */
    boolean isCompatible(GroupOptions other, boolean jobsFormat) {
        return other.order() == options.order()
                && other.startMicros() == options.startMicros()
                && jobsFormat == changes.jobsFormat();
    }

    private void change(Change change) {
        changes.make(change, now);
    }

    /** Sets the time, wakes the jobs whose time has come, and ends the claims whose lease has run out. Their jobs come again at once, one to a claim. */
    void advance(Now time, GroupOptions current, boolean shortOfMemory) {
        long setByMillis = (time.wallMillis() - now.wallMillis()) - (time.millis() - now.millis());
        if (Math.abs(setByMillis) > CLOCK_SET_MILLIS && window.count(JobCategory.RETRYING) > 0) {
            window.shiftTimers(setByMillis);
            timersShifted = true;
        }
        now = time;
        options = current;
        intake.advance(time, current, shortOfMemory, setByMillis < -CLOCK_SET_MILLIS);
        if (window.nextDueMillis() <= now.wallMillis()) {
            change(new Change.Due(now.wallMillis()));
        }
        for (Claim claim = state.claims.expired(now.millis());
                claim != null;
                claim = state.claims.expired(now.millis())) {
            expire(claim);
        }
        state.claims.forgetOld(now.millis());
    }

    /** Prefetched jobs may never have begun, so this delivery counts for none of them. If one has killed the worker, it does so again alone. */
    private void expire(Claim claim) {
        List<Job> jobs = leasedBy(claim);
        if (claim.status() == Claim.Status.PREFETCHED) {
            transition(jobs, job -> waiting(job, job.deliveries - 1, true, 0, LEASE_RAN_OUT));
        } else {
            transition(
                    jobs,
                    job -> job.deliveries >= options.maxDeliveries()
                            ? dead(job, LEASE_RAN_OUT)
                            : waiting(job, job.deliveries, true, 0, LEASE_RAN_OUT));
            count(0, jobs.size());
        }
        change(new Change.Ended(claim.token()));
    }

    /** Whether pauses were moved along with the wall clock since the last call. Only a snapshot stores that. */
    boolean takeTimersShifted() {
        boolean shifted = timersShifted;
        timersShifted = false;
        return shifted;
    }

    /** Workers can reach the group. */
    void beginReplayedLeases() {
        if (now.millis() < leasesBeginMillis) {
            state.claims.beginLeases(now.millis());
        }
        leasesBeginMillis = 0;
    }

    /** When something can become claimable without a call or an append. */
    long nextEventMillis() {
        long dueMillis = window.nextDueMillis() == Long.MAX_VALUE ? 0 : window.nextDueMillis();
        long wallToMonotonic = now.millis() - now.wallMillis();
        return Stream.of(
                        state.claims.nextExpiryMillis(),
                        suspendedUntilMillis,
                        dueMillis + wallToMonotonic,
                        intake.delayedUntilMillis() + wallToMonotonic)
                .filter(at -> at > now.millis())
                .min(Comparator.naturalOrder())
                .orElse(Long.MAX_VALUE);
    }

    private void count(int done, int failed) {
        if (done + failed > 0) {
            change(new Totals(state.totals().done() + done, state.totals().failed() + failed));
        }
    }

    // --- claiming ---

    boolean mayClaim() {
        return !options.paused()
                && !mustPause()
                && now.millis() >= suspendedUntilMillis
                && state.claims.openCount() < OPEN_CLAIMS_MAX;
    }

    /** Whether so many dead letters came in a row that the group must pause itself. */
    boolean mustPause() {
        return options.pauseAfter() > 0 && state.counts().consecutiveDead() >= options.pauseAfter();
    }

    /** The group has paused itself; after a resume it counts from 0. */
    void paused() {
        resetConsecutiveDead();
    }

    private void resetConsecutiveDead() {
        if (state.counts().consecutiveDead() > 0) {
            change(new Counts(state.counts().deadLetters(), 0, state.counts().lost()));
        }
    }

    /**
     * Nothing is prefetched while a broker of an earlier release could take over, because that one would count the delivery. Nor is it for a group
     * that allows one delivery, because a crash would make it two.
     */
    Window.PickRequest pickRequest(ClaimCall.Claim call) {
        Integer prefetch = call.prefetch();
        return prefetch != null && changes.jobsFormat() && options.maxDeliveries() > 1
                ? new Window.PickRequest(call.maxMessages() + prefetch, call.maxBytes(), true)
                : new Window.PickRequest(call.maxMessages(), call.maxBytes(), false);
    }

    Window.Pick pick(Window.PickRequest wanted) {
        return window.pick(wanted, this::comesAlone);
    }

    /** Also the last delivery comes alone, so that a batch that fails again and again leaves only its bad job as a dead letter. */
    private boolean comesAlone(Job job) {
        return job.alone || (job.deliveries > 0 && job.deliveries + 1 >= options.maxDeliveries());
    }

    /** @param jobs from {@link #pick}, not empty */
    Grant claim(List<Job> jobs, ClaimCall.Claim call) {
        long leaseMillis = call.leaseMillis();
        long token;
        do {
            token = random.nextLong();
        } while ((int) token == 0 || (int) token == Job.BY_OPERATOR || state.claims.get(token) != null);
        var offsets = new long[jobs.size()];
        var deliveries = new int[jobs.size()];
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        for (int i = 0; i < offsets.length; i++) {
            Job job = jobs.get(i);
            offsets[i] = job.offset;
            deliveries[i] = job.deliveries + 1;
            if (job.copy != null) {
                copies.put(job.offset, job.copy);
            }
        }
        Job first = jobs.getFirst();
        // Only an expired lease and an operator's retry of a single dead letter make a job come alone.
        boolean leaseExpired = first.alone && (first.mark != Job.BY_OPERATOR || first.reason.equals(LEASE_RAN_OUT));
        Claim.Status status = jobs.size() > call.maxMessages() ? Claim.Status.PREFETCHED : Claim.Status.OPEN;
        var claim = new Claim(token, call.userId(), leaseMillis, OffsetRanges.of(offsets), OffsetRanges.NONE, status);
        guard(leaseMillis);
        transition(
                jobs,
                job -> new Transition(
                        OffsetRanges.NONE, Phase.RUNNING, job.deliveries + 1, job.alone, claim.mark(), 0, ""));
        change(claim);
        return new Grant(
                token,
                leaseMillis,
                offsets,
                deliveries,
                intake.takeGaps(),
                leaseExpired || !copies.isEmpty() ? new Grant.Past(leaseExpired, copies) : null);
    }

    private void guard(long leaseMillis) {
        if (bootId != null && leaseMillis > guardedMillis) {
            guardedMillis = Math.max(leaseMillis, state.claims.longestLeaseMillis());
            // While the group is held, the guard must go on telling of the claims that were forgotten.
            boolean held = now.millis() < suspendedUntilMillis;
            change(
                    held
                            ? new Guard(Math.max(guardedMillis, state.guard().leaseMillis()), "")
                            : new Guard(guardedMillis, bootId));
            guardedMillis = held ? 0 : guardedMillis;
        }
    }

    /** The machine is given up in good order: once this change is on record, all claims before it are. */
    void unguard() {
        if (state.guard().leaseMillis() > 0 && now.millis() >= suspendedUntilMillis) {
            change(Guard.NONE);
            guardedMillis = 0;
        }
    }

    // --- what a worker says ---

    /** The log must be read up to this offset before the claim is acknowledged or released. Only records of an earlier format lack keys. */
    long keysNeededUpTo(long token) {
        Claim claim = state.claims.get(token);
        if (claim == null || options.order() == GroupOptions.Order.NONE || window.count(JobCategory.UNREAD) == 0) {
            return 0;
        }
        boolean unread =
                Arrays.stream(claim.offsets().toArray()).mapToObj(window::get).anyMatch(job -> job != null && !job.read);
        return unread ? claim.offsets().end() : 0;
    }

    /** The same for all open claims, which an operator's decision can touch. */
    long keysNeededUpToForAll() {
        return state.claims
                .all()
                .filter(Claim::open)
                .mapToLong(claim -> keysNeededUpTo(claim.token()))
                .max()
                .orElse(0);
    }

    /** @return how many messages the call was about */
    int acknowledge(ClaimCall.Acknowledge call) {
        Claim claim = find(call.token(), call.userId());
        OffsetRanges named = call.offsets() != null ? named(claim, call.offsets()) : unreleased(claim);
        long[] offsets = named.toArray();
        var news = new ArrayList<Job>(offsets.length);
        for (long offset : offsets) {
            Job job = window.get(offset);
            if (job == null || job.phase == Phase.MOVED) {
                continue;
            }
            news.add(job);
            if (job.mark != claim.mark()) {
                throw expired("Message " + offset
                        + " was claimed again after this claim had lost it. Nothing was acknowledged.");
            }
            if (job.before != Job.NONE && !named.contains(job.before)) {
                throw new KeptlogException(
                        ErrorCode.ACK_OUT_OF_ORDER,
                        "Message " + offset + " cannot be acknowledged before message " + job.before
                                + ", because the group keeps their order. Nothing was acknowledged.",
                        "offsets");
            }
        }
        if (!news.isEmpty()) {
            change(new Change.Finished(news.size() == offsets.length ? named : OffsetRanges.of(news.stream())));
            count(news.size(), 0);
            resetConsecutiveDead();
            endIfEmpty(claim);
        }
        return offsets.length;
    }

    /** A worker that releases its failures and then acknowledges the rest must not finish those when no rest is left. */
    private OffsetRanges unreleased(Claim claim) {
        OffsetRanges rest = claim.released().isEmpty()
                ? claim.offsets()
                : claim.offsets().filter(o -> !claim.released().contains(o));
        if (!rest.isEmpty()) {
            return rest;
        }
        if (!Arrays.stream(claim.offsets().toArray()).allMatch(state::isFinished)) {
            throw expired("All messages of this claim were released. Nothing was acknowledged.");
        }
        return claim.offsets();
    }

    /** @return the claim with its new lease */
    Claim extend(ClaimCall.Extend call) {
        Claim claim = requireOpen(find(call.token(), call.userId()));
        long leaseMillis = Objects.requireNonNullElse(call.leaseMillis(), claim.leaseMillis());
        var extended = new Claim(
                claim.token(), claim.userId(), leaseMillis, claim.offsets(), claim.released(), claim.status());
        guard(leaseMillis);
        change(extended);
        return extended;
    }

    /** @return how many messages were released; 0 if the call is a repetition */
    int release(ClaimCall.Release call) {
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
        List<Job> jobs = leasedBy(claim).stream()
                .filter(job -> named.contains(job.offset))
                .toList();
        if (jobs.isEmpty()) {
            return 0;
        }
        double jitter = 1 + JITTER * random.nextDouble();
        // A dead letter that leaves the partition does not hold its successors back.
        List<Job> comingAgain = jobs.stream()
                .filter(job -> options.blocks() || released(job, call, jitter).phase() != Phase.DEAD)
                .toList();
        transition(jobs, job -> released(job, call, jitter));
        count(0, call.outcome() == Outcome.RETURN ? 0 : jobs.size());
        returnSuccessors(claim, jobs, comingAgain);
        return jobs.size();
    }

    private Transition released(Job job, ClaimCall.Release call, double jitter) {
        if (call.outcome() == Outcome.REJECT) {
            return dead(job, reason(call, "rejected", options.blocks()));
        }
        boolean counts = call.outcome() == Outcome.RETRY;
        if (counts && job.deliveries >= options.maxDeliveries()) {
            return dead(job, reason(call, "the last delivery failed", options.blocks()));
        }
        long backoffMillis = (long) (jitter
                * Math.min(
                        (double) options.backoffMaxMillis(),
                        Math.scalb((double) options.backoffMillis(), job.deliveries - 1)));
        Long minDelayMillis = call.minDelayMillis();
        long delayMillis = minDelayMillis != null
                ? Math.max(minDelayMillis, backoffMillis)
                : Objects.requireNonNullElse(call.delayMillis(), counts ? backoffMillis : 0L);
        return waiting(
                job, counts ? job.deliveries : job.deliveries - 1, job.alone, delayMillis, reason(call, "", true));
    }

    /** @param stays whether the job cannot be given up for memory. A million reasons that differ would take more than all else */
    private String reason(ClaimCall.Release call, String otherwise, boolean stays) {
        String reason = call.reason();
        return reason == null ? otherwise : stays && intake.isMemoryShort() ? REASON_NOT_KEPT : reason;
    }

    /** Takes the later jobs of the same keys from the claim, uncounted: they must wait for those that come again. */
    private void returnSuccessors(Claim claim, List<Job> released, List<Job> comingAgain) {
        var visited = new HashSet<Long>();
        var successors = new TreeMap<Long, Job>();
        for (Job job : comingAgain) {
            // The jobs of a key that a claim got were neighbours in their chain.
            long offset = job.after;
            while (claim.offsets().contains(offset) && visited.add(offset)) {
                Job next = Objects.requireNonNull(window.get(offset));
                if (holds(claim, next)) {
                    successors.put(offset, next);
                }
                offset = next.after;
            }
        }
        transition(List.copyOf(successors.values()), job -> waiting(job, job.deliveries - 1, job.alone, 0, ""));
        var gone = OffsetRanges.of(Stream.concat(released.stream(), successors.values().stream()));
        if (!gone.isEmpty()) {
            change(new Change.Released(claim.token(), gone));
            endIfEmpty(claim);
        }
    }

    private Claim find(long token, int userId) {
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

    private List<Job> leasedBy(Claim claim) {
        var held = new ArrayList<Job>();
        OffsetRanges offsets = claim.offsets();
        for (int range = 0; range < offsets.ranges(); range++) {
            long to = offsets.to(range);
            for (Job job = window.next(JobCategory.ALL, offsets.from(range));
                    job != null && job.offset < to;
                    job = job.offset + 1 < to ? window.next(JobCategory.ALL, job.offset + 1) : null) {
                if (holds(claim, job)) {
                    held.add(job);
                }
            }
        }
        return held;
    }

    private static boolean holds(Claim claim, Job job) {
        return job.phase == Phase.RUNNING && job.mark == claim.mark();
    }

    private void endIfEmpty(Claim claim) {
        if (claim.open() && leasedBy(claim).isEmpty()) {
            change(new Change.Ended(claim.token()));
        }
    }

    private static Transition waiting(Job job, int deliveries, boolean alone, long delayMillis, String reason) {
        return new Transition(OffsetRanges.NONE, Phase.WAITING, deliveries, alone, job.mark, delayMillis, reason);
    }

    private static Transition dead(Job job, String reason) {
        return new Transition(OffsetRanges.NONE, Phase.DEAD, job.deliveries, true, job.mark, 0, reason);
    }

    private void transition(List<Job> jobs, Function<Job, Transition> condition) {
        int died = 0;
        for (Transition transition : ClaimState.transitions(jobs, job -> legal(job, condition.apply(job)))) {
            change(transition);
            died += transition.phase() == Phase.DEAD ? transition.offsets().toArray().length : 0;
        }
        if (died > 0) {
            Counts counts = state.counts();
            change(new Counts(counts.deadLetters() + died, counts.consecutiveDead() + died, counts.lost()));
        }
    }

    private static Transition legal(Job job, Transition next) {
        if (!job.phase.mayBecome(next.resultingPhase())) {
            throw new IllegalStateException(
                    "job " + job.offset + " cannot go from " + job.phase + " to " + next.resultingPhase());
        }
        return next;
    }

    // --- dead letters ---

    /** The oldest dead letters that are still in the partition. */
    List<DeadLetter> deadLetters(int max) {
        return window.all(JobCategory.BLOCKED, 0)
                .limit(max)
                .map(job -> new DeadLetter(job.offset, job.deliveries, job.reason, job.copy))
                .toList();
    }

    /**
     * The first of these dead letters are copied or skipped. One that an operator has meanwhile retried stays.
     *
     * @param copies for each of them; empty if it was skipped or gone
     */
    void passed(List<DeadLetter> letters, List<Optional<DeadLetterCopy>> copies) {
        var finished = new ArrayList<Job>();
        var moved = new TreeMap<Long, DeadLetterCopy>();
        for (int i = 0; i < copies.size(); i++) {
            Job job = window.get(letters.get(i).offset());
            if (job != null && job.phase.mayBecome(Phase.MOVED)) {
                copies.get(i)
                        .filter(copy -> changes.jobsFormat())
                        .ifPresentOrElse(copy -> moved.put(job.offset, copy), () -> finished.add(job));
            }
        }
        skip(finished);
        if (!moved.isEmpty()) {
            change(new Change.Moved(
                    OffsetRanges.of(
                            moved.keySet().stream().mapToLong(Long::longValue).toArray()),
                    List.copyOf(moved.values())));
        }
    }

    // --- for operators ---

    /** See {@link #keysNeededUpToForAll}. */
    void unblock(ClaimCall.Unblock call) {
        Job job = window.get(call.offset());
        if (job == null || job.phase != Phase.DEAD) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Message " + call.offset() + " is not a dead letter that blocks in this partition.",
                    "offset");
        }
        if (call.skip()) {
            skip(List.of(job));
        } else {
            retry(List.of(job), true);
        }
    }

    /**
     * See {@link #keysNeededUpToForAll}.
     *
     * @param stop as for {@link JobSearch#find}
     */
    Decided decide(ClaimCall.Decide call, long stop) {
        boolean skips = call.action() == ClaimCall.Decide.Action.SKIP;
        JobSearch.Found found = new JobSearch(state, call.choice())
                .find(
                        call.fromOffset(),
                        stop,
                        DECIDED_AT_ONCE_MAX,
                        job -> job.phase != Phase.RUNNING && (skips || job.phase != Phase.WAITING));
        if (!call.dryRun()) {
            if (skips) {
                skip(found.jobs());
            } else {
                retry(found.jobs(), false);
            }
        }
        return new Decided(found.jobs().size(), found.nextOffset(), null);
    }

    private void skip(List<Job> jobs) {
        if (!jobs.isEmpty()) {
            change(new Change.Finished(OffsetRanges.of(jobs.stream())));
        }
    }

    private void retry(List<Job> jobs, boolean alone) {
        for (Job job : jobs) {
            // The claim in which it died may still have later jobs of its key.
            Claim claim = job.phase == Phase.DEAD && job.after != Job.NONE ? state.claims.openWithMark(job.mark) : null;
            if (claim != null) {
                returnSuccessors(claim, List.of(), List.of(job));
            }
        }
        // One change for each run of like jobs, because a replay must queue the jobs of a key in this order too.
        int from = 0;
        for (int to = 1; to <= jobs.size(); to++) {
            Transition first = retried(jobs.get(from), alone);
            if (to == jobs.size() || !first.equals(retried(jobs.get(to), alone))) {
                transition(jobs.subList(from, to), job -> first);
                from = to;
            }
        }
    }

    private static Transition retried(Job job, boolean alone) {
        if (job.phase == Phase.BACKOFF) {
            return waiting(job, job.deliveries, job.alone, 0, job.reason);
        }
        boolean expired = job.reason.equals(LEASE_RAN_OUT);
        return new Transition(
                OffsetRanges.NONE,
                Phase.WAITING,
                0,
                alone || expired,
                Job.BY_OPERATOR,
                0,
                expired ? LEASE_RAN_OUT : "");
    }

    /**
     * @param failure of the work that follows a dead letter
     * @param limit why new messages wait for lack of room, if they do
     */
    Progress progress(long firstOffset, long visibleEnd, @Nullable String failure, @Nullable String limit) {
        long unseenFrom = Math.max(firstOffset, window.endOffset());
        long unseen = Math.max(0, visibleEnd - unseenFrom);
        long delayed = intake.restIsDelayed() ? unseen + window.count(JobCategory.UNREAD) : 0;
        long deleted = window.startOffset() >= firstOffset
                ? 0
                : window.all(JobCategory.DUE, 0)
                        .takeWhile(job -> job.offset < firstOffset)
                        .count();
        String hindrance = failure != null ? failure : hindrance(limit);
        Job oldest = window.next(JobCategory.DUE, firstOffset);
        return new Progress(
                window.startOffset(),
                Math.max(
                        0,
                        window.count(JobCategory.DUE) - deleted + window.count(JobCategory.REDRIVEN) + unseen - delayed),
                state.claims.openCount(),
                window.count(JobCategory.RUNNING),
                window.count(JobCategory.RETRYING),
                state.counts().deadLetters(),
                state.counts().lost(),
                window.count(JobCategory.BLOCKED),
                deadLetters(LISTED_MAX),
                window.blocking(LISTED_MAX),
                hindrance,
                new JobCounts(
                        window.count(JobCategory.SCHEDULED) + delayed,
                        window.held(),
                        window.count(JobCategory.DEAD),
                        state.totals().done(),
                        state.totals().failed(),
                        hindrance == null ? 0 : 1),
                oldest != null ? oldest.offset : intake.restIsDelayed() ? Long.MAX_VALUE : unseenFrom);
    }

    private @Nullable String hindrance(@Nullable String limit) {
        if (now.millis() < suspendedUntilMillis) {
            return "The machine has crashed, so claims may have been forgotten. The group waits "
                    + Math.ceilDiv(suspendedUntilMillis - now.millis(), 1_000)
                    + " s more until their leases have run out.";
        }
        if (state.claims.openCount() >= OPEN_CLAIMS_MAX) {
            return OPEN_CLAIMS_MAX + " claims are open, which is the limit.";
        }
        return limit;
    }
}
