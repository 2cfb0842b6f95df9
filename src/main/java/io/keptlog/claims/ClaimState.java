// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Claim;
import io.keptlog.claims.Change.Counts;
import io.keptlog.claims.Change.Guard;
import io.keptlog.claims.Change.Marked;
import io.keptlog.claims.Message.Phase;
import io.keptlog.storage.ClaimRecord;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * What a group has done in one partition. Everything that must outlast a restart changes only by {@link #apply}, so a replay of the same changes leads to
 * the same state. Every message is below the floor, in a finished range, or still to come. Not thread-safe.
 */
final class ClaimState {
    private static final int MESSAGE_BYTES = 150;
    private static final int RANGE_BYTES = 80;
    private static final int DEAD_LETTER_BYTES = 350;

    final Window window = new Window();
    final ClaimTable claims = new ClaimTable();
    /** The reasons of the dead letters that are still in the partition, by offset. */
    final TreeMap<Long, String> dead = new TreeMap<>();
    /** First offset and exclusive end of each finished range above the floor. No two touch. */
    private final TreeMap<Long, Long> finished = new TreeMap<>();

    private long floor;
    private long end;
    private Guard guard = Guard.NONE;
    private Counts counts = new Counts(0, 0, 0);

    ClaimState(long floor) {
        this.floor = floor;
        this.end = floor;
    }

    /** Open claims run their whole lease again. A pause goes on where it was, as far as the wall clock can tell. */
    static ClaimState replay(List<ClaimRecord> records, Now now) {
        var state = new ClaimState(records.getFirst().offset() + 1);
        for (ClaimRecord record : records) {
            ChangeCodec.Body body = ChangeCodec.decode(record.body());
            long ageMillis = Math.max(0, now.wallMillis() - body.wallMillis());
            body.changes().forEach(change -> state.apply(change, now.millis(), ageMillis));
            if (record.end() < state.end) {
                state.cutAt(record.end(), now.millis());
            }
            state.finish(0, record.offset() + 1);
            state.end = record.end();
        }
        return state;
    }

    /** The oldest message that is not finished. */
    long floor() {
        return floor;
    }

    /** No message from this offset on was ever delivered or finished. */
    long end() {
        return end;
    }

    Guard guard() {
        return guard;
    }

    Counts counts() {
        return counts;
    }

    int finishedRanges() {
        return finished.size();
    }

    /** This offset, or the next one that is not finished. */
    long unfinishedFrom(long offset) {
        if (offset <= floor) {
            return floor;
        }
        Map.Entry<Long, Long> range = finished.floorEntry(offset);
        return range == null ? offset : Math.max(offset, range.getValue());
    }

    boolean isFinished(long offset) {
        return unfinishedFrom(offset) != offset;
    }

    /** @param to exclusive */
    long unfinishedBetween(long from, long to) {
        long start = unfinishedFrom(from);
        if (start >= to) {
            return 0;
        }
        return to
                - start
                - finished.subMap(start, to).entrySet().stream()
                        .mapToLong(range -> Math.min(range.getValue(), to) - range.getKey())
                        .sum();
    }

    /** @param ageMillis how long ago the change was made */
    void apply(Change change, long nowMillis, long ageMillis) {
        switch (change) {
            case Change.Finished c -> {
                for (int run = 0; run < c.offsets().runs(); run++) {
                    finish(c.offsets().from(run), c.offsets().to(run));
                }
            }
            case Marked c -> mark(c, c.pauseMillis() > ageMillis ? nowMillis + c.pauseMillis() - ageMillis + 1 : 0);
            case Claim c -> {
                claims.put(c, true, nowMillis);
                end = Math.max(end, c.offsets().end());
            }
            case Change.Released c -> {
                Claim claim = claims.get(c.token());
                if (claim != null) {
                    claims.put(claim.with(claim.offsets(), claim.released().plus(c.offsets())), false, nowMillis);
                }
            }
            case Change.Ended c -> {
                Claim claim = claims.get(c.token());
                if (claim != null) {
                    claims.put(claim.ended(), false, nowMillis);
                }
            }
            case Guard c -> guard = c;
            case Counts c -> counts = c;
        }
    }

    private void mark(Marked change, long dueMillis) {
        for (long offset : change.offsets().toArray()) {
            if (!isFinished(offset)) {
                window.mark(offset, change, dueMillis);
                if (change.phase() == Phase.DEAD) {
                    dead.put(offset, change.reason());
                } else if (!dead.isEmpty()) {
                    dead.remove(offset);
                }
            }
        }
        end = Math.max(end, change.offsets().end());
    }

    private void finish(long first, long to) {
        long from = Math.max(first, floor);
        if (from >= to) {
            return;
        }
        window.remove(from, to);
        dead.subMap(from, to).clear();
        Map.Entry<Long, Long> before = finished.floorEntry(from);
        long start = before != null && before.getValue() >= from ? before.getKey() : from;
        var touched = finished.subMap(start, true, to, true);
        long stop = touched.isEmpty() ? to : Math.max(to, touched.lastEntry().getValue());
        touched.clear();
        if (start == floor) {
            floor = stop;
        } else {
            finished.put(start, stop);
        }
        end = Math.max(end, stop);
    }

    /** Other messages will get the offsets from this one on. Only in a replay, before the log is read. */
    private void cutAt(long logEnd, long nowMillis) {
        window.remove(logEnd, Long.MAX_VALUE);
        dead.tailMap(logEnd).clear();
        finished.tailMap(logEnd).clear();
        if (!finished.isEmpty()) {
            finished.merge(finished.lastKey(), logEnd, Math::min);
        }
        claims.cutAt(logEnd, nowMillis);
        floor = Math.min(floor, logEnd);
    }

    /** Changes that lead from the floor alone to this state, and that leave this state as it is. */
    List<Change> snapshot(long nowMillis) {
        var changes = new ArrayList<Change>(List.of(guard, counts));
        changes.add(new Change.Finished(new OffsetRuns(finished.entrySet().stream()
                .flatMapToLong(range -> LongStream.of(range.getKey(), range.getValue()))
                .toArray())));
        changes.addAll(marks(
                window.all().filter(message -> message.claim != 0),
                m -> new Marked(
                        OffsetRuns.NONE,
                        m.phase,
                        m.deliveries,
                        m.alone,
                        m.claim,
                        Math.max(0, m.dueMillis - nowMillis),
                        m.phase == Phase.DEAD ? dead.getOrDefault(m.offset, "") : "")));
        claims.all().forEach(changes::add);
        return changes;
    }

    /**
     * One change for all messages that get the same condition.
     *
     * @param condition its offsets are {@link OffsetRuns#NONE}
     */
    static List<Marked> marks(Stream<Message> messages, Function<Message, Marked> condition) {
        var alike = new LinkedHashMap<Marked, LongStream.Builder>();
        messages.forEachOrdered(m -> alike.computeIfAbsent(condition.apply(m), c -> LongStream.builder())
                .add(m.offset));
        var changes = new ArrayList<Marked>();
        alike.forEach((c, offsets) -> changes.add(new Marked(
                OffsetRuns.of(offsets.build().toArray()),
                c.phase(),
                c.deliveries(),
                c.alone(),
                c.claim(),
                c.pauseMillis(),
                c.reason())));
        return changes;
    }

    long heapBytes() {
        return (long) MESSAGE_BYTES * window.size()
                + (long) RANGE_BYTES * finished.size()
                + (long) DEAD_LETTER_BYTES * dead.size()
                + claims.heapBytes();
    }
}
