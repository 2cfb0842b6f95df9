// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import io.keptlog.cluster.support.ClockWitnesses.Reading;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The time of a broker: its machine's while that agrees with the majority, and otherwise the majority's. That one is
 * carried forward by the monotonic clock, which nobody can set. So not even the first reading after a jump expires a
 * message or dates a new one. Both clocks stand still while a virtual machine is paused, so an agreed time can fall behind,
 * but it never runs ahead. Thread-safe.
 */
public final class MajorityClock implements InstantSource {
    /** Half of the shortest retention period of a queue. */
    public static final Duration TOLERANCE = Duration.ofSeconds(30);

    /** A wrong clock must come this close, so that one at the limit does not move partitions back and forth. */
    private static final Duration RIGHT_AGAIN = Duration.ofSeconds(25);

    /** Without an agreed time, a broker follows a ZooKeeper that is at most this far ahead. */
    private static final Duration FOLLOWED = Duration.ofMinutes(5);

    private final InstantSource own;
    private final LongSupplier nanos;
    private final Supplier<Optional<Reading>> askStore;
    private final Supplier<List<Reading>> askWitnessed;
    private volatile Belief belief = Belief.NONE;

    /** The last answer of ZooKeeper's clock, while this one is in doubt. */
    private volatile @Nullable Reading store;

    /** The last time on which several brokers agreed. */
    private volatile @Nullable Reading witnessed;

    /** The latest clock that was ahead while another broker shared the agreed time. It may be that of ZooKeeper's leader. */
    private @Nullable Reading outvoted;

    /**
     * A majority leads from any state to {@link #RIGHT} or {@link #WRONG}. Clocks that differ without one lead to {@link #DISPUTED}, unless another broker
     * backs the agreed time. A pause leads from RIGHT to {@link #UNCONFIRMED}, and from WRONG to DISPUTED.
     */
    private enum State {
        /** No time is agreed. If the broker is alone, ZooKeeper's clock can make it RIGHT. */
        UNCONFIRMED,
        /** The same, but not while the machine is ahead of the earliest clock, whose broker may only be restarting. */
        DISPUTED,
        /** The machine has matched the agreed time. If the broker is alone, it may be set together with ZooKeeper. */
        RIGHT,
        /** The machine has missed the agreed time. ZooKeeper cannot clear it, because it may run on this machine. */
        WRONG
    }

    /** @param time the agreed one, or the earliest clock of a dispute */
    private record Belief(State state, Reading time) {
        static final Belief NONE = new Belief(State.UNCONFIRMED, new Reading(Instant.EPOCH, 0));

        boolean isAgreed() {
            return state == State.RIGHT || state == State.WRONG;
        }

        boolean accepts(Instant machine, Instant majority) {
            Duration tolerance = state == State.WRONG ? RIGHT_AGAIN : TOLERANCE;
            return Math.abs(machine.toEpochMilli() - majority.toEpochMilli()) <= tolerance.toMillis();
        }
    }

    /**
     * Both suppliers are asked only in doubt.
     *
     * @param askStore reads ZooKeeper's clock, which costs a write
     * @param askWitnessed reads the other brokers' {@link #witnessedTime}
     */
    public MajorityClock(
            InstantSource own,
            LongSupplier nanos,
            Supplier<Optional<Reading>> askStore,
            Supplier<List<Reading>> askWitnessed) {
        this.own = own;
        this.nanos = nanos;
        this.askStore = askStore;
        this.askWitnessed = askWitnessed;
    }

    /** @param voters how many were asked, including this broker */
    public synchronized void learn(List<Reading> answers, int voters) {
        long now = nanos.getAsLong();
        boolean onItsOwn = voters == 1
                && switch (belief.state) {
                    case UNCONFIRMED, RIGHT -> true;
                    case DISPUTED -> !isLater(own.instant(), belief.time.at(now));
                    case WRONG -> false;
                };
        if (voters > 1 && !answers.isEmpty()) {
            count(answers.stream().map(answer -> answer.at(now)).sorted().toList(), voters, now);
        } else if (!onItsOwn && belief.isAgreed()) {
            goBy(belief.time);
        }
        if (voters > 0 && (!isConfirmed() || (onItsOwn && error().isPresent()))) {
            askStore.get().ifPresent(reading -> consider(reading, onItsOwn));
        } else {
            store = null;
        }
    }

    /**
     * Call this when the session has ended, before the next is used. That is the only trace of a paused machine.
     *
     * @param ofStore ZooKeeper's clock; if that is ahead, and not known to be wrong, the agreed time no longer counts
     */
    public synchronized void checkForPause(Instant ofStore) {
        long now = nanos.getAsLong();
        boolean knownWrong = outvoted != null && agree(ofStore, outvoted.at(now));
        if (!belief.isAgreed() || (isLater(ofStore, belief.time.at(now)) && !knownWrong)) {
            store = new Reading(ofStore, now);
            belief = switch (belief.state) {
                case UNCONFIRMED, RIGHT -> Belief.NONE;
                case DISPUTED, WRONG -> new Belief(State.DISPUTED, belief.time);
            };
            witnessed = null;
        }
    }

    private void consider(Reading ofStore, boolean onItsOwn) {
        store = ofStore;
        long now = nanos.getAsLong();
        var machine = new Reading(own.instant(), now);
        if (onItsOwn && agree(machine.time(), ofStore.at(now))) {
            belief = new Belief(State.RIGHT, machine);
        }
    }

    /** @param times sorted */
    private void count(List<Instant> times, int voters, long now) {
        Instant median = times.get(times.size() / 2);
        long agreeing = times.stream().filter(time -> agree(median, time)).count();
        boolean shared = agreeing > voters / 2;
        if (shared) {
            witnessed = goBy(new Reading(median, now));
        } else if (agreeing < times.size()) {
            shared = settleDispute(times, now);
        } else if (belief.isAgreed()) {
            goBy(belief.time);
        }
        if (shared && (times.size() == voters || isLater(times.getLast(), belief.time.at(now)))) {
            outvoted = new Reading(times.getLast(), now);
        }
    }

    /** Returns whether another broker shares the time that this one goes by afterwards. */
    private boolean settleDispute(List<Instant> times, long now) {
        Instant mine = belief.time.at(now);
        // If this machine's clock is wrong, a time that matches is another broker's.
        boolean matched = error().isPresent() && times.stream().anyMatch(time -> agree(time, mine));
        if (!matched && witnessedTime().isEmpty()) {
            belief = new Belief(State.DISPUTED, new Reading(times.getFirst(), now));
            return false;
        }
        List<Instant> others =
                askWitnessed.get().stream().map(other -> other.at(now)).toList();
        // If two brokers have carried an agreement forward to different times, the earlier one was paused.
        Instant latest = others.stream()
                .filter(time -> isLater(time, mine))
                .max(Comparator.naturalOrder())
                .orElse(mine);
        witnessed = goBy(new Reading(latest, now));
        return matched || others.stream().anyMatch(other -> agree(other, latest));
    }

    private Reading goBy(Reading agreed) {
        boolean right = belief.accepts(own.instant(), agreed.at(nanos.getAsLong()));
        belief = new Belief(right ? State.RIGHT : State.WRONG, agreed);
        return agreed;
    }

    /** The agreed time, if several brokers have agreed on it. */
    public Optional<Instant> witnessedTime() {
        long now = nanos.getAsLong();
        Belief last = belief;
        Reading shared = witnessed;
        return Optional.of(last.time.at(now))
                .filter(time -> last.isAgreed() && shared != null && agree(shared.at(now), time));
    }

    private static boolean isLater(Instant one, Instant other) {
        return one.isAfter(other.plus(TOLERANCE));
    }

    private static boolean agree(Instant one, Instant other) {
        return Duration.between(one, other).abs().compareTo(TOLERANCE) <= 0;
    }

    @Override
    public Instant instant() {
        Instant machine = own.instant();
        Belief last = belief;
        if (!last.isAgreed()) {
            // Either may be wrong, but only a date that is too early loses messages.
            return machine.plus(storeLead()
                    .filter(lead -> lead.isPositive() && lead.compareTo(FOLLOWED) <= 0)
                    .orElse(Duration.ZERO));
        }
        Instant majority = last.time.at(nanos.getAsLong());
        return last.accepts(machine, majority) ? machine : majority;
    }

    /** How far ZooKeeper's clock is ahead of the machine's, or behind if negative; empty unless they are known to differ. */
    public Optional<Duration> storeLead() {
        return Optional.ofNullable(store)
                .map(reading -> Duration.between(own.instant(), reading.at(nanos.getAsLong())))
                .filter(lead -> lead.abs().compareTo(TOLERANCE) > 0);
    }

    /** Whether ZooKeeper's clock is further ahead than {@link #instant} follows it. */
    public boolean isFarBehindStore() {
        return storeLead().filter(lead -> lead.compareTo(FOLLOWED) > 0).isPresent();
    }

    /** False until a majority has agreed once. A broker that is alone and ZooKeeper count as one; see {@link State}. */
    public boolean isConfirmed() {
        return belief.isAgreed();
    }

    /** How far the machine's clock is ahead right now, or behind if negative; empty unless it is known to be wrong. */
    public Optional<Duration> error() {
        Belief last = belief;
        if (!last.isAgreed()) {
            return Optional.empty();
        }
        Instant machine = own.instant();
        Instant majority = last.time.at(nanos.getAsLong());
        return last.accepts(machine, majority) ? Optional.empty() : Optional.of(Duration.between(majority, machine));
    }
}
