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

    /** So far, a broker without a majority follows a ZooKeeper that is ahead. Brokers accept each other's calls as far. */
    private static final Duration FOLLOWED = Duration.ofMinutes(5);

    private final InstantSource own;
    private final LongSupplier nanos;
    private final Supplier<Optional<Reading>> askStore;
    private final Supplier<List<Reading>> askWitnessed;
    private volatile @Nullable Agreement agreed;

    /** The last answer of ZooKeeper's clock, while this one is in doubt. */
    private volatile @Nullable Reading store;

    /** The last time on which several brokers agreed. */
    private volatile @Nullable Reading witnessed;

    /** The earliest clock of a dispute that no majority has settled. */
    private @Nullable Reading earliest;

    /** The latest clock that was ahead while another broker shared the agreed time. It may be that of ZooKeeper's leader. */
    private @Nullable Reading outvoted;

    /** @param toleranceMillis how far the machine's clock may be from it */
    private record Agreement(Reading reading, long toleranceMillis) {
        boolean foundWrong() {
            return toleranceMillis == RIGHT_AGAIN.toMillis();
        }

        boolean accepts(Instant own, Instant majority) {
            return Math.abs(own.toEpochMilli() - majority.toEpochMilli()) <= toleranceMillis;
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

    /**
     * Without a majority, the last agreement stands. A single witness is this broker alone. It believes its machine if
     * ZooKeeper's clock agrees, unless brokers found it wrong, or ahead of another in a dispute, and it has not been set
     * since. That belief ends when another broker differs, unless it still matches the last time on which several agreed.
     * ZooKeeper never outvotes a broker, because it may share its machine with the wrong one.
     *
     * @param voters how many were asked
     */
    public synchronized void learn(List<Reading> answers, int voters) {
        Agreement before = agreed;
        boolean wasWrong = before != null && before.foundWrong();
        boolean onItsOwn = voters == 1 && !wasWrong && !isAheadInDispute(nanos.getAsLong());
        if (!onItsOwn) {
            count(answers, voters, wasWrong);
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
        Agreement last = agreed;
        boolean knownWrong = outvoted != null && agree(ofStore, outvoted.at(now));
        if (last == null || (isLater(ofStore, last.reading.at(now)) && !knownWrong)) {
            store = new Reading(ofStore, now);
            agreed = null;
            witnessed = null;
            if (last != null && last.foundWrong()) {
                // ZooKeeper may be ahead together with this machine, and must not clear it.
                earliest = last.reading;
            }
        }
    }

    private void consider(Reading ofStore, boolean onItsOwn) {
        store = ofStore;
        long now = nanos.getAsLong();
        var machine = new Reading(own.instant(), now);
        if (onItsOwn && agree(machine.time(), ofStore.at(now))) {
            agreed = new Agreement(machine, TOLERANCE.toMillis());
            earliest = null;
        }
    }

    private void count(List<Reading> answers, int voters, boolean wasWrong) {
        long now = nanos.getAsLong();
        Agreement before = agreed;
        List<Instant> times = answers.stream()
                .map(answer -> answer.at(now))
                .sorted(Comparator.naturalOrder())
                .toList();
        Reading majority = before == null ? null : before.reading;
        if (voters > 1 && !times.isEmpty()) {
            Instant median = times.get(times.size() / 2);
            long agreeing = times.stream().filter(time -> agree(median, time)).count();
            boolean shared = agreeing > voters / 2;
            if (shared) {
                majority = new Reading(median, now);
                witnessed = majority;
                earliest = null;
            } else if (agreeing < times.size()) {
                shared = majority != null && isMatchedByAnother(majority.at(now), times);
                if (majority == null || !(shared || isWitnessed(majority, now))) {
                    agreed = null;
                    earliest = new Reading(times.getFirst(), now);
                    return;
                }
                List<Instant> others =
                        askWitnessed.get().stream().map(other -> other.at(now)).toList();
                Instant latest = latestOf(majority.at(now), others);
                shared |= others.stream().anyMatch(other -> agree(other, latest));
                majority = new Reading(latest, now);
                witnessed = majority;
            }
            if (shared && majority != null && (times.size() == voters || isLater(times.getLast(), majority.at(now)))) {
                outvoted = new Reading(times.getLast(), now);
            }
        }

        if (majority != null) {
            var next = new Agreement(majority, (wasWrong ? RIGHT_AGAIN : TOLERANCE).toMillis());
            boolean right = next.accepts(own.instant(), majority.at(nanos.getAsLong()));
            agreed = new Agreement(majority, (right ? TOLERANCE : RIGHT_AGAIN).toMillis());
        }
    }

    /** If this machine's clock is wrong, a time that matches is another broker's. */
    private boolean isMatchedByAnother(Instant belief, List<Instant> times) {
        return error().isPresent() && times.stream().anyMatch(time -> agree(time, belief));
    }

    /** If two brokers have carried an agreement forward to different times, the earlier one was paused. */
    private static Instant latestOf(Instant mine, List<Instant> others) {
        return others.stream()
                .filter(time -> isLater(time, mine))
                .max(Comparator.naturalOrder())
                .orElse(mine);
    }

    /** The agreed time, if several brokers have agreed on it. */
    public Optional<Instant> witnessedTime() {
        long now = nanos.getAsLong();
        return Optional.ofNullable(agreed)
                .map(Agreement::reading)
                .filter(belief -> isWitnessed(belief, now))
                .map(belief -> belief.at(now));
    }

    /** The other broker may only be restarting, and this clock would expire its new messages meanwhile. */
    private boolean isAheadInDispute(long now) {
        return earliest != null && isLater(own.instant(), earliest.at(now));
    }

    private boolean isWitnessed(Reading belief, long now) {
        Reading last = witnessed;
        return last != null && agree(last.at(now), belief.at(now));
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
        Agreement last = agreed;
        if (last == null) {
            // Either may be wrong, but only a date that is too early loses messages.
            return machine.plus(storeLead()
                    .filter(lead -> lead.isPositive() && lead.compareTo(FOLLOWED) <= 0)
                    .orElse(Duration.ZERO));
        }
        Instant majority = last.reading.at(nanos.getAsLong());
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

    /** False until a majority has agreed once. A broker that is alone and ZooKeeper count as one; see {@link #learn}. */
    public boolean isConfirmed() {
        return agreed != null;
    }

    /** How far the machine's clock is ahead right now, or behind if negative; empty unless it is known to be wrong. */
    public Optional<Duration> error() {
        Agreement last = agreed;
        if (last == null) {
            return Optional.empty();
        }
        Instant machine = own.instant();
        Instant majority = last.reading.at(nanos.getAsLong());
        return last.accepts(machine, majority) ? Optional.empty() : Optional.of(Duration.between(majority, machine));
    }
}
