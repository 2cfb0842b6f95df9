// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Claim;
import io.keptlog.claims.Change.Counts;
import io.keptlog.claims.Change.Guard;
import io.keptlog.claims.Change.Marked;
import io.keptlog.claims.Message.Phase;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rules of claims for one group in one partition. It does no I/O and reads no clock: its owner calls {@link #advance} before each step, tells it what
 * the log holds, and stores {@link #takeChanges} before it answers. A call that throws has changed nothing. Not thread-safe.
 */
final class ClaimMachine {
    /** Unfinished messages that the group keeps in memory. At this limit and the next two, new messages wait and retries go on. */
    static final int WINDOW_MAX = 100_000;
    /** Acknowledged ranges above the stored offset. */
    static final int RANGES_MAX = 10_000;

    static final int OPEN_CLAIMS_MAX = 1_000;

    private static final int LISTED_MAX = 10;
    private static final int GAPS_MAX = 100;
    private static final double JITTER = 0.2;
    /** An append time that lies further ahead comes from a wrong clock, and does not delay its message. */
    private static final long AHEAD_MAX_MILLIS = 5 * 60_000;

    private static final long KEY_OF_PARTITION = 1;

    private final ClaimState state;
    private final Window window;
    private final RandomGenerator random;
    private final @Nullable String bootId;
    /** After a crash of the machine, claims that are not on record may run until then. */
    private final long heldUntilMillis;

    private final List<Change> changes = new ArrayList<>();
    private final List<Gap> gaps = new ArrayList<>();
    private GroupOptions options;
    private Now now;
    /** The longest lease that this machine has put into a guard. */
    private long guardedMillis;
    /** When the delay of the newest indexed message ends. Later messages are not due before it. */
    private long delayedUntilMillis;

    /** @param bootId of this machine, empty if it is unknown; null if no claim is answered before it is on record for good */
    ClaimMachine(ClaimState state, GroupOptions options, @Nullable String bootId, RandomGenerator random, Now now) {
        this.state = state;
        this.window = state.window;
        this.options = options;
        this.bootId = bootId;
        this.random = random;
        this.now = now;
        Guard guard = state.guard();
        boolean sameBoot = !guard.bootId().isEmpty() && guard.bootId().equals(bootId);
        this.heldUntilMillis = guard.leaseMillis() == 0 || sameBoot ? 0 : now.millis() + guard.leaseMillis() + 1;
    }

    ClaimState state() {
        return state;
    }

    /** Until then nothing is claimed. A new machine would begin this wait again. */
    long heldUntilMillis() {
        return heldUntilMillis;
    }

    /** Whether the window was built for these options. If not, a new machine must take over. */
    boolean suits(GroupOptions other) {
        return other.order() == options.order()
                && other.delayMillis() == options.delayMillis()
                && other.startMicros() == options.startMicros();
    }

    private void change(Change change) {
        state.apply(change, now.millis(), 0);
        changes.add(change);
    }

    /** The changes since the last call. */
    List<Change> takeChanges() {
        List<Change> taken = List.copyOf(changes);
        changes.clear();
        return taken;
    }

    /** Sets the time, and ends the claims whose lease has run out. Their messages come again at once, one to a claim. */
    void advance(Now time, GroupOptions current) {
        now = time;
        options = current;
        for (Claim claim = state.claims.expired(now.millis());
                claim != null;
                claim = state.claims.expired(now.millis())) {
            mark(
                    held(claim),
                    m -> m.deliveries >= options.maxDeliveries()
                            ? dead(m, "the lease ran out")
                            : waiting(m, m.deliveries, true, 0));
            change(new Change.Ended(claim.token()));
        }
        state.claims.forgetOld(now.millis());
    }

    /** When something can become claimable without a call or an append. */
    long nextEventMillis() {
        return Stream.of(state.claims.nextExpiryMillis(), window.nextDueMillis(), heldUntilMillis, delayedUntilMillis)
                .filter(at -> at > now.millis())
                .min(Comparator.naturalOrder())
                .orElse(Long.MAX_VALUE);
    }

    // --- what the log holds ---

    /** The offset at which the log must be read next. */
    long nextToIndex() {
        window.skipTo(state.unfinishedFrom(window.indexedEnd()));
        return window.indexedEnd();
    }

    /**
     * How many more messages the machine wants to hear of.
     *
     * @param windowMax the limit of the window now, which is lower when memory is short
     */
    int room(int windowMax) {
        if (nextToIndex() < state.end()) {
            // The window held all of these before.
            return (int) Math.min(state.end() - nextToIndex(), WINDOW_MAX);
        }
        return state.finishedRanges() >= RANGES_MAX || delayedUntilMillis > now.millis()
                ? 0
                : Math.max(0, windowMax - window.size());
    }

    /** @param keyHash {@link Message#NO_KEY} if the message has no key */
    void index(long offset, long keyHash, int payloadBytes, long appendMillis) {
        if (state.isFinished(offset)) {
            return;
        }
        long dueMillis = 0;
        long ageMillis = now.wallMillis() - appendMillis;
        if (options.delayMillis() > Math.max(0, ageMillis) && ageMillis > -AHEAD_MAX_MILLIS) {
            dueMillis = now.millis() + options.delayMillis() - ageMillis + 1;
            delayedUntilMillis = dueMillis;
        }
        long key =
                switch (options.order()) {
                    case KEY -> keyHash;
                    case PARTITION -> KEY_OF_PARTITION;
                    case NONE -> Message.NO_KEY;
                };
        window.index(offset, key, payloadBytes, dueMillis);
    }

    /**
     * The log no longer has these messages. The next claim tells its worker.
     *
     * @return how many of them the group had not finished
     */
    long missing(Gap gap) {
        long lost = state.unfinishedBetween(gap.fromOffset(), gap.toOffset());
        if (lost > 0) {
            change(new Change.Finished(OffsetRuns.range(gap.fromOffset(), gap.toOffset())));
            change(new Counts(
                    state.counts().deadLetters(),
                    state.counts().deadInARow(),
                    state.counts().lost() + lost));
            report(gap);
        }
        return lost;
    }

    /** The messages before the end of the gap that wait for a claim, as gaps of their own. Those that a worker has are left to it. */
    List<Gap> waitingBefore(Gap gap) {
        OffsetRuns gone = OffsetRuns.of(window.all()
                .takeWhile(m -> m.offset < gap.toOffset())
                .filter(m -> m.phase == Phase.WAITING)
                .mapToLong(m -> m.offset)
                .toArray());
        return IntStream.range(0, gone.runs())
                .mapToObj(run -> new Gap(gone.from(run), gone.to(run), gap.reason()))
                .toList();
    }

    void report(Gap gap) {
        if (gaps.size() < GAPS_MAX) {
            gaps.add(gap);
        }
    }

    // --- claiming ---

    boolean mayClaim() {
        return !options.paused()
                && !mustPause()
                && now.millis() >= heldUntilMillis
                && state.claims.openCount() < OPEN_CLAIMS_MAX;
    }

    /** Whether so many dead letters came in a row that the group must pause itself. */
    boolean mustPause() {
        return options.pauseAfter() > 0 && state.counts().deadInARow() >= options.pauseAfter();
    }

    /** The group has paused itself; after a resume it counts from 0. */
    void paused() {
        endDeadRow();
    }

    private void endDeadRow() {
        if (state.counts().deadInARow() > 0) {
            change(new Counts(state.counts().deadLetters(), 0, state.counts().lost()));
        }
    }

    Window.Pick pick(int maxMessages, long maxBytes) {
        long below = state.finishedRanges() >= RANGES_MAX ? state.end() : Long.MAX_VALUE;
        return window.pick(maxMessages, maxBytes, below, this::comesAlone, now.millis());
    }

    /** Also the last delivery comes alone, so that a batch that fails again and again leaves only its bad message as a dead letter. */
    private boolean comesAlone(Message message) {
        return message.alone || (message.deliveries > 0 && message.deliveries + 1 >= options.maxDeliveries());
    }

    /** @param messages from {@link #pick}, not empty */
    Grant claim(List<Message> messages, int userId, long leaseMillis) {
        long token;
        do {
            token = random.nextLong();
        } while ((int) token == 0 || state.claims.get(token) != null);
        long[] offsets = messages.stream().mapToLong(m -> m.offset).toArray();
        var claim = new Claim(token, userId, leaseMillis, OffsetRuns.of(offsets), OffsetRuns.NONE, true);
        guard(leaseMillis);
        mark(messages, m -> new Marked(OffsetRuns.NONE, Phase.CLAIMED, m.deliveries + 1, m.alone, claim.mark(), 0, ""));
        change(claim);
        var grant = new Grant(
                token,
                leaseMillis,
                offsets,
                messages.stream().mapToInt(m -> m.deliveries).toArray(),
                List.copyOf(gaps));
        gaps.clear();
        return grant;
    }

    private void guard(long leaseMillis) {
        if (bootId != null && leaseMillis > guardedMillis) {
            guardedMillis = Math.max(leaseMillis, state.claims.longestLeaseMillis());
            // While the group is held, the guard must go on telling of the claims that were forgotten.
            boolean held = now.millis() < heldUntilMillis;
            change(
                    held
                            ? new Guard(Math.max(guardedMillis, state.guard().leaseMillis()), "")
                            : new Guard(guardedMillis, bootId));
            guardedMillis = held ? 0 : guardedMillis;
        }
    }

    /** The machine is given up in good order: once this change is on record, all claims before it are. */
    void unguard() {
        if (state.guard().leaseMillis() > 0 && now.millis() >= heldUntilMillis) {
            change(Guard.NONE);
            guardedMillis = 0;
        }
    }

    // --- what a worker says ---

    /** The keys of the messages before this offset must be indexed before the claim is acknowledged or released. */
    long indexNeededFor(long token) {
        Claim claim = state.claims.get(token);
        return claim == null || options.order() == GroupOptions.Order.NONE
                ? 0
                : claim.offsets().end();
    }

    /** @return how many messages the call was about */
    int acknowledge(ClaimCall.Acknowledge call) {
        Claim claim = find(call.token(), call.userId());
        OffsetRuns named = call.offsets() != null ? named(claim, call.offsets()) : unreleased(claim);
        long[] offsets = named.toArray();
        boolean news = false;
        for (long offset : offsets) {
            Message message = window.get(offset);
            if (message == null) {
                continue;
            }
            news = true;
            if (message.claim != claim.mark()) {
                throw expired("Message " + offset
                        + " was claimed again after this claim had lost it. Nothing was acknowledged.");
            }
            if (message.before != null && !named.contains(message.before.offset)) {
                throw new KeptlogException(
                        ErrorCode.ACK_OUT_OF_ORDER,
                        "Message " + offset + " cannot be acknowledged before message " + message.before.offset
                                + ", because the group keeps their order. Nothing was acknowledged.",
                        "offsets");
            }
        }
        if (news) {
            change(new Change.Finished(named));
            endDeadRow();
            endIfEmpty(claim);
        }
        return offsets.length;
    }

    /** A worker that releases its failures and then acknowledges the rest must not finish those when no rest is left. */
    private OffsetRuns unreleased(Claim claim) {
        OffsetRuns rest = claim.released().isEmpty()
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
        var extended = new Claim(claim.token(), claim.userId(), leaseMillis, claim.offsets(), claim.released(), true);
        guard(leaseMillis);
        change(extended);
        return extended;
    }

    /** @return how many messages were released; 0 if the call is a repetition */
    int release(ClaimCall.Release call) {
        Claim claim = find(call.token(), call.userId());
        OffsetRuns named = call.offsets() == null ? claim.offsets() : named(claim, call.offsets());
        if (!claim.open()) {
            boolean repeated = !claim.released().isEmpty()
                    && Arrays.stream(named.toArray())
                            .allMatch(o -> claim.released().contains(o) || state.isFinished(o));
            if (!repeated) {
                requireOpen(claim);
            }
            return 0;
        }
        List<Message> messages =
                held(claim).stream().filter(m -> named.contains(m.offset)).toList();
        if (messages.isEmpty()) {
            return 0;
        }
        double jitter = 1 + JITTER * random.nextDouble();
        mark(messages, m -> released(m, call, jitter));
        // A dead letter that leaves the partition does not hold its successors back.
        returnSuccessors(
                claim,
                messages,
                messages.stream()
                        .filter(m -> m.phase != Phase.DEAD || options.blocks())
                        .toList());
        return messages.size();
    }

    private Marked released(Message message, ClaimCall.Release call, double jitter) {
        Long delayMillis = call.delayMillis();
        if (call.outcome() == Outcome.RETURN) {
            return waiting(message, message.deliveries - 1, message.alone, Objects.requireNonNullElse(delayMillis, 0L));
        }
        if (call.outcome() == Outcome.REJECT) {
            return dead(message, Objects.requireNonNullElse(call.reason(), "rejected"));
        }
        if (message.deliveries >= options.maxDeliveries()) {
            return dead(message, Objects.requireNonNullElse(call.reason(), "the last delivery failed"));
        }
        double backoff = Math.min(
                (double) options.backoffMaxMillis(),
                Math.scalb((double) options.backoffMillis(), message.deliveries - 1));
        return waiting(
                message,
                message.deliveries,
                message.alone,
                delayMillis != null ? delayMillis : (long) (backoff * jitter));
    }

    /** Takes the later messages of the same keys from the claim, uncounted: they must wait for those that come again. */
    private void returnSuccessors(Claim claim, List<Message> released, List<Message> comingAgain) {
        var successors = new LinkedHashSet<Message>();
        for (Message message : comingAgain) {
            Message next = message.after;
            while (next != null && next.offset < claim.offsets().end() && successors.add(next)) {
                next = next.after;
            }
        }
        successors.removeIf(m -> !holds(claim, m));
        mark(List.copyOf(successors), m -> waiting(m, m.deliveries - 1, m.alone, 0));
        var gone = OffsetRuns.of(Stream.concat(released.stream(), successors.stream())
                .mapToLong(m -> m.offset)
                .toArray());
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

    private static OffsetRuns named(Claim claim, List<Long> offsets) {
        for (long offset : offsets) {
            if (!claim.offsets().contains(offset)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_OFFSET,
                        "Message " + offset + " is not part of this claim. Nothing was changed.",
                        "offsets");
            }
        }
        return OffsetRuns.of(offsets.stream().mapToLong(Long::longValue).toArray());
    }

    private List<Message> held(Claim claim) {
        var held = new ArrayList<Message>();
        for (long offset : claim.offsets().toArray()) {
            Message message = window.get(offset);
            if (message != null && holds(claim, message)) {
                held.add(message);
            }
        }
        return held;
    }

    private static boolean holds(Claim claim, Message message) {
        return message.phase == Phase.CLAIMED && message.claim == claim.mark();
    }

    private void endIfEmpty(Claim claim) {
        if (claim.open() && held(claim).isEmpty()) {
            change(new Change.Ended(claim.token()));
        }
    }

    private static Marked waiting(Message message, int deliveries, boolean alone, long pauseMillis) {
        return new Marked(OffsetRuns.NONE, Phase.WAITING, deliveries, alone, message.claim, pauseMillis, "");
    }

    private static Marked dead(Message message, String reason) {
        return new Marked(OffsetRuns.NONE, Phase.DEAD, message.deliveries, true, message.claim, 0, reason);
    }

    private void mark(List<Message> messages, Function<Message, Marked> condition) {
        int deadBefore = state.dead.size();
        ClaimState.marks(messages.stream(), condition).forEach(this::change);
        int died = state.dead.size() - deadBefore;
        if (died > 0) {
            Counts counts = state.counts();
            change(new Counts(counts.deadLetters() + died, counts.deadInARow() + died, counts.lost()));
        }
    }

    // --- dead letters ---

    /** The oldest dead letters that are still in the partition. */
    List<DeadLetter> deadLetters(int max) {
        return state.dead.entrySet().stream()
                .limit(max)
                .map(dead -> new DeadLetter(
                        dead.getKey(), Objects.requireNonNull(window.get(dead.getKey())).deliveries, dead.getValue()))
                .toList();
    }

    /** These dead letters are copied or skipped. One that an operator has meanwhile sent on again stays. */
    void passed(List<DeadLetter> letters) {
        var offsets = OffsetRuns.of(letters.stream()
                .mapToLong(DeadLetter::offset)
                .filter(state.dead::containsKey)
                .toArray());
        if (!offsets.isEmpty()) {
            change(new Change.Finished(offsets));
        }
    }

    /** All delivered messages must be indexed. */
    void unblock(ClaimCall.Unblock call) {
        Message message = window.get(call.offset());
        if (message == null || message.phase != Phase.DEAD) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Message " + call.offset() + " is not a dead letter that blocks in this partition.",
                    "offset");
        }
        if (call.skip()) {
            change(new Change.Finished(OffsetRuns.of(call.offset())));
            return;
        }
        mark(List.of(message), m -> waiting(m, 0, true, 0));
        state.claims
                .all()
                .filter(c -> c.open() && c.mark() == message.claim)
                .findAny()
                .ifPresent(claim -> returnSuccessors(claim, List.of(), List.of(message)));
    }

    // --- for operators ---

    /** @param windowMax as for {@link #room} */
    Progress progress(long firstOffset, long visibleEnd, int windowMax, @Nullable String moveFailure) {
        return new Progress(
                state.floor(),
                state.unfinishedBetween(firstOffset, visibleEnd),
                state.claims.openCount(),
                (int) window.all().filter(m -> m.phase == Phase.CLAIMED).count(),
                (int) window.all()
                        .filter(m -> m.phase == Phase.WAITING && m.deliveries > 0)
                        .count(),
                state.counts().deadLetters(),
                state.counts().lost(),
                state.dead.size(),
                deadLetters(LISTED_MAX),
                window.chains()
                        .filter(chain -> chain.getValue() > 0)
                        .sorted(Map.Entry.<Message, Integer>comparingByValue().reversed())
                        .limit(LISTED_MAX)
                        .map(chain -> new Progress.Blocking(chain.getKey().offset, chain.getValue()))
                        .toList(),
                moveFailure != null ? moveFailure : hindrance(windowMax));
    }

    private @Nullable String hindrance(int windowMax) {
        if (now.millis() < heldUntilMillis) {
            return "The machine has crashed, so claims may have been forgotten. The group waits "
                    + Math.ceilDiv(heldUntilMillis - now.millis(), 1_000) + " s more until their leases have run out.";
        }
        if (state.claims.openCount() >= OPEN_CLAIMS_MAX) {
            return OPEN_CLAIMS_MAX + " claims are open, which is the limit.";
        }
        if (state.finishedRanges() >= RANGES_MAX) {
            return "New messages wait, because " + RANGES_MAX
                    + " acknowledged ranges lie between older messages that are not finished.";
        }
        if (window.size() >= windowMax) {
            return windowMax < WINDOW_MAX
                    ? "New messages wait, because the server's memory for claims is used up."
                    : "New messages wait, because " + WINDOW_MAX + " older ones are not finished.";
        }
        return null;
    }
}
