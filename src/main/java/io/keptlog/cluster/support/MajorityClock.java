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
import org.jspecify.annotations.Nullable;

/**
 * The time of a broker: its machine's while that agrees with the majority, and otherwise the majority's. That one is
 * carried forward by the monotonic clock, which nobody can set. So not even the first reading after a jump expires a
 * message or dates a new one. Thread-safe, but only one thread may call {@link #learn}.
 */
public final class MajorityClock implements InstantSource {
    /** Half of the shortest retention period of a queue. */
    public static final Duration TOLERANCE = Duration.ofSeconds(30);

    /** A wrong clock must come this close, so that one at the limit does not move partitions back and forth. */
    private static final Duration RIGHT_AGAIN = Duration.ofSeconds(25);

    private final InstantSource own;
    private final LongSupplier nanos;
    private volatile @Nullable Agreement agreed;

    /** The last time on which several clocks agreed. For the thread that calls {@link #learn}. */
    private @Nullable Reading witnessed;

    /** The earliest clock of a dispute that no majority has settled. For the same thread. */
    private @Nullable Reading earliest;

    /** @param toleranceMillis how far the machine's clock may be from it */
    private record Agreement(Reading reading, long toleranceMillis) {
        boolean accepts(Instant own, Instant majority) {
            return Math.abs(own.toEpochMilli() - majority.toEpochMilli()) <= toleranceMillis;
        }
    }

    public MajorityClock(InstantSource own, LongSupplier nanos) {
        this.own = own;
        this.nanos = nanos;
    }

    /**
     * Without a majority, the last agreement stands. A single witness is this broker alone, which has to believe its
     * machine, unless that was found wrong, or ahead of another in a dispute, and has not been set since. That belief
     * ends when another clock differs, unless it still matches the last time on which several agreed.
     *
     * @param voters how many were asked
     */
    public void learn(List<Reading> answers, int voters) {
        long now = nanos.getAsLong();
        Agreement before = agreed;
        boolean wasWrong = before != null && before.toleranceMillis == RIGHT_AGAIN.toMillis();
        if (voters == 1 && !wasWrong && !isAheadInDispute(now)) {
            agreed = new Agreement(new Reading(own.instant(), now), Long.MAX_VALUE);
            earliest = null;
            return;
        }
        List<Instant> times = answers.stream()
                .map(answer -> answer.at(now))
                .sorted(Comparator.naturalOrder())
                .toList();
        Reading majority = before == null ? null : before.reading;
        if (voters > 1 && !times.isEmpty()) {
            Instant median = times.get(times.size() / 2);
            long agreeing = times.stream().filter(time -> agree(median, time)).count();
            if (agreeing > voters / 2) {
                majority = new Reading(median, now);
                witnessed = majority;
                earliest = null;
            } else if (agreeing < times.size() && !isWitnessed(majority, now)) {
                agreed = null;
                earliest = new Reading(times.getFirst(), now);
                return;
            }
        }
        if (majority != null) {
            var next = new Agreement(majority, (wasWrong ? RIGHT_AGAIN : TOLERANCE).toMillis());
            boolean right = next.accepts(own.instant(), majority.at(nanos.getAsLong()));
            agreed = new Agreement(majority, (right ? TOLERANCE : RIGHT_AGAIN).toMillis());
        }
    }

    /** The other broker may only be restarting, and this clock would expire its new messages meanwhile. */
    private boolean isAheadInDispute(long now) {
        return earliest != null && own.instant().isAfter(earliest.at(now).plus(TOLERANCE));
    }

    private boolean isWitnessed(@Nullable Reading belief, long now) {
        return belief != null && witnessed != null && agree(witnessed.at(now), belief.at(now));
    }

    private static boolean agree(Instant one, Instant other) {
        return Duration.between(one, other).abs().compareTo(TOLERANCE) <= 0;
    }

    @Override
    public Instant instant() {
        Instant machine = own.instant();
        Agreement last = agreed;
        if (last == null) {
            return machine;
        }
        Instant majority = last.reading.at(nanos.getAsLong());
        return last.accepts(machine, majority) ? machine : majority;
    }

    /** False until a majority has agreed once. A broker that is alone counts as one; see {@link #learn}. */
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
