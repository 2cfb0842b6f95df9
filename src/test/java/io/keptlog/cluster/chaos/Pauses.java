// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** When partitions accepted no writes, and what was disturbed meanwhile. Thread-safe. */
final class Pauses {
    /** A partition must accept writes this soon after everything is back. */
    static final Duration RECOVERY_MAX = Duration.ofSeconds(15);

    /** Shorter pauses do not count. */
    private static final long COUNTED_NANOS = 1_000_000_000;

    private static final long NOT_YET = Long.MAX_VALUE;

    private final int spareBookies;
    private final LongSupplier nanoClock;
    private final long origin;
    private final List<Fault> faults = new ArrayList<>();
    private final List<Pause> ended = new ArrayList<>();
    private final List<Pause> latest = new ArrayList<>();

    private record Fault(String part, String what, long from, long to) {}

    private record Pause(int slot, long from, long to, Set<String> answers) {
        long nanos() {
            return to - from;
        }
    }

    /** @param spareBookies how many bookies may be away while a new ledger can still be created */
    Pauses(int spareBookies, LongSupplier nanoClock) {
        this.spareBookies = spareBookies;
        this.nanoClock = nanoClock;
        this.origin = nanoClock.getAsLong();
        for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
            latest.add(new Pause(slot, 0, NOT_YET, new LinkedHashSet<>()));
        }
    }

    private long now() {
        return nanoClock.getAsLong() - origin;
    }

    synchronized void disturbed(String part, String what) {
        faults.add(new Fault(part, what, now(), NOT_YET));
    }

    synchronized void back(String part) {
        faults.replaceAll(
                f -> f.part().equals(part) && f.to() == NOT_YET ? new Fault(part, f.what(), f.from(), now()) : f);
    }

    synchronized void failed(int slot, String answer) {
        latest.get(slot).answers().add(answer);
    }

    synchronized void acknowledged(int slot) {
        Pause pause = untilNow(latest.get(slot));
        if (pause.nanos() > COUNTED_NANOS) {
            ended.add(pause);
        }
        latest.set(slot, new Pause(slot, pause.to(), NOT_YET, new LinkedHashSet<>()));
    }

    private Pause untilNow(Pause pause) {
        return new Pause(pause.slot(), pause.from(), now(), pause.answers());
    }

    /** The pauses that went on for too long while nothing was disturbed, each with its explanation. */
    synchronized List<String> violations() {
        return Stream.concat(ended.stream(), latest.stream().map(this::untilNow))
                .filter(pause -> longestStretch(pause, List::isEmpty) > RECOVERY_MAX.toNanos())
                .map(pause -> "not writable within " + RECOVERY_MAX.toSeconds() + " s: " + explain(pause))
                .toList();
    }

    /** The longest part of a pause in which the disturbed processes met a condition. */
    private long longestStretch(Pause pause, Predicate<List<String>> condition) {
        List<Fault> during = during(pause);
        List<Long> changes = Stream.concat(
                        Stream.of(pause.from(), pause.to()), during.stream().flatMap(f -> Stream.of(f.from(), f.to())))
                .filter(at -> at >= pause.from() && at <= pause.to())
                .distinct()
                .sorted()
                .toList();
        long longest = 0;
        long stretch = 0;
        for (int i = 1; i < changes.size(); i++) {
            long from = changes.get(i - 1);
            List<String> away = during.stream()
                    .filter(f -> f.from() <= from && from < f.to())
                    .map(Fault::part)
                    .toList();
            stretch = condition.test(away) ? stretch + changes.get(i) - from : 0;
            longest = Math.max(longest, stretch);
        }
        return longest;
    }

    private List<Fault> during(Pause pause) {
        return faults.stream()
                .filter(f -> f.from() < pause.to() && f.to() > pause.from())
                .toList();
    }

    private boolean onlySpareBookies(List<String> away) {
        return away.size() <= spareBookies && away.stream().allMatch(part -> part.startsWith("bookie"));
    }

    private String explain(Pause pause) {
        return "slot " + pause.slot() + " paused for " + seconds(pause.nanos()) + " from " + seconds(pause.from())
                + " on; everything was back for at most " + seconds(longestStretch(pause, List::isEmpty))
                + " of that, and enough for a new ledger for at most "
                + seconds(longestStretch(pause, this::onlySpareBookies))
                + during(pause).stream()
                        .map(f -> "\n  " + f.what() + " " + f.part() + " from " + seconds(f.from()) + " to "
                                + (f.to() == NOT_YET ? "the end" : seconds(f.to())))
                        .collect(Collectors.joining())
                + pause.answers().stream().map(a -> "\n  answer " + a).collect(Collectors.joining());
    }

    private static String seconds(long nanos) {
        return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }

    @Override
    public synchronized String toString() {
        return "pauses over 1 s: " + ended.size() + ", "
                + seconds(ended.stream().mapToLong(Pause::nanos).sum() / ChaosPlan.SLOTS)
                + " of each partition's time"
                + ended.stream()
                        .max(Comparator.comparingLong(Pause::nanos))
                        .map(longest -> "\nthe longest: " + explain(longest))
                        .orElse("");
    }
}
