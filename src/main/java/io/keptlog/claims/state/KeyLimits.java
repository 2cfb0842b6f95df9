// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Lists;
import io.keptlog.claims.state.Change.KeysDelivered.KeySlice;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.RateLimit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Counts what each key uses of {@code max_in_flight_per_key} and {@code rate_limit_per_key} in one partition. It knows only
 * the keys that have a running job, or a delivery within the rate's span. The running jobs are derived from the {@link Window}, and
 * the deliveries are stored as {@link Change.KeysDelivered}. Times are Unix times, unless they say otherwise. Not thread-safe.
 *
 * <p>A key takes about 300 bytes of heap in all while it has a running job. With a rate, it reserves 456 bytes while a
 * delivery counts, and takes up to 800 more if it is delivered throughout the span.
 */
public final class KeyLimits {
    /** The span of the rate is divided into this many time slices. All deliveries in a slice count until its last one is too old, so a busy key can get up to 5 % less than its rate. */
    private static final int SLICES = 20;

    /**
     * Each key's memory for this many slices counts from its first delivery on. While memory is short, a key gets no
     * further ones, and its newest slice takes the deliveries instead. A busy key then gets as little as half its rate.
     */
    private static final int RESERVED_SLICES = 2;

    /** The size of a slice in the group's records, which are in memory too. */
    private static final int STORED_SLICE_BYTES = 20;

    /** A key is stalled when running jobs fill its limit, and none of its jobs has been handed out for this long. */
    private static final long STALLED_MILLIS = 5 * 60_000;

    private static final int SLICES_PER_CHANGE = 4_096;

    /** A key is still reported as limited for this long after it has dropped below its limit. Otherwise the status of a busy key would change with every job. */
    private static final long RECENT_MILLIS = 10_000;

    private static final int RECENT_KEYS_MAX = 4_096;
    private static final int KEY_BYTES = 96;

    /** The heap of a key's empty {@link DeliveryLog}, and of its entry in {@link #byOldestDelivery}. */
    private static final int LOG_BYTES = 88;

    /** The bytes that a key adds to {@link #reservedBytes} with its first delivery. */
    static final int NEW_KEY_BYTES = KEY_BYTES
            + FairQueue.KEY_BYTES
            + LOG_BYTES
            + RESERVED_SLICES * (DeliveryLog.SLICE_BYTES + STORED_SLICE_BYTES);

    private static final class Usage {
        final long key;
        int running;

        /** The monotonic time at which a job of the key last began to run, or was found running. */
        long startedMillis;

        /** Null while the key has no delivery within the rate's span. */
        @Nullable
        DeliveryLog delivered;

        /** The time of the key's oldest slice, by which {@link #byOldestDelivery} is sorted. */
        long oldestMillis;

        Usage(long key) {
            this.key = key;
        }
    }

    private final Map<Long, Usage> keys = new HashMap<>();
    private final TreeSet<Usage> byOldestDelivery = new TreeSet<>(
            Comparator.<Usage>comparingLong(usage -> usage.oldestMillis).thenComparingLong(usage -> usage.key));

    /** For each key that has recently dropped below its limit, the time when it did. The oldest entry comes first. */
    private final LinkedHashMap<Long, Long> freedMillis = new LinkedHashMap<>();

    private final LongConsumer roomChanged;
    private int maxInFlight;
    private @Nullable RateLimit rate;
    private long nowMillis;
    private long newestMillis;
    private long logBytes;
    private long monotonicMillis;
    private boolean memoryShort;
    private int runningJobs;

    /** The slices of all keys, where each key has at least {@link #RESERVED_SLICES}. */
    private long countedSlices;

    /** @param roomChanged is told each key whose {@link #room} may have changed, except by {@link #setLimits} */
    KeyLimits(LongConsumer roomChanged) {
        this.roomChanged = roomChanged;
    }

    /** Call this in each step, before jobs are counted. */
    void beginStep(Now now, boolean shortOfMemory) {
        monotonicMillis = now.millis();
        memoryShort = shortOfMemory;
    }

    boolean hasRate() {
        return rate != null;
    }

    public boolean areOn() {
        return maxInFlight > 0 || rate != null;
    }

    /** Returns whether the limits have changed. If so, no job counts as running any more, and the caller must count them again. */
    boolean setLimits(GroupOptions options) {
        if (maxInFlight == options.maxInFlightPerKey() && Objects.equals(rate, options.rateLimitPerKey())) {
            return false;
        }
        maxInFlight = options.maxInFlightPerKey();
        rate = options.rateLimitPerKey();
        keys.values().removeIf(usage -> usage.delivered == null);
        keys.values().forEach(usage -> usage.running = 0);
        runningJobs = 0;
        freedMillis.clear();
        return true;
    }

    /** Returns how many more jobs of this key may be handed out now. */
    public int room(long key) {
        if (key == Job.NO_KEY || !areOn()) {
            return Integer.MAX_VALUE;
        }
        Usage usage = keys.get(key);
        long room = maxInFlight == 0 ? Integer.MAX_VALUE : maxInFlight - (usage == null ? 0 : usage.running);
        if (rate != null) {
            room = Math.min(
                    room, rate.deliveries() - (usage == null || usage.delivered == null ? 0 : usage.delivered.total()));
        }
        return (int) Math.max(0, room);
    }

    /** Returns the number of keys that have a running job, or a delivery within the rate's span. */
    public int keysAtWork() {
        return keys.size();
    }

    boolean isAtWork(long key) {
        return keys.containsKey(key);
    }

    /** Returns the key under whose {@code max_in_flight_per_key} this job counts now, or {@link Job#NO_KEY}. */
    long runningKey(Job job) {
        return maxInFlight > 0 && job.read && job.phase.isRunning() ? job.key : Job.NO_KEY;
    }

    /** Adds 1 or -1 to the number of running jobs of a key. It ignores {@link Job#NO_KEY}, so callers can pass any result of {@link #runningKey}. */
    void addRunning(long key, int change) {
        if (key != Job.NO_KEY) {
            Usage usage = keys.computeIfAbsent(key, Usage::new);
            usage.running += change;
            runningJobs += change;
            if (change > 0) {
                usage.startedMillis = monotonicMillis;
            }
            changed(usage);
        }
    }

    private void changed(Usage usage) {
        if (usage.running == 0 && usage.delivered == null) {
            keys.remove(usage.key);
        }
        roomChanged.accept(usage.key);
    }

    // --- the rate ---

    /** Returns the change that counts a delivery of these jobs now, or null if it counts against no limit. */
    public Change.@Nullable KeysDelivered delivering(List<Job> jobs) {
        if (rate == null) {
            return null;
        }
        var counts = new LinkedHashMap<Long, Long>();
        jobs.stream().filter(job -> job.key != Job.NO_KEY).forEach(job -> counts.merge(job.key, 1L, Long::sum));
        long spanMillis = rate.spanMillis();
        var slices = new ArrayList<KeySlice>(counts.size());
        counts.forEach((key, count) -> {
            Usage usage = keys.get(key);
            DeliveryLog earlier = usage == null ? null : usage.delivered;
            slices.add(new KeySlice(
                    key,
                    earlier == null
                            ? new Change.Delivered(nowMillis, nowMillis, count)
                            : earlier.sliceWith(nowMillis, count, sliceMillis(earlier, spanMillis))));
        });
        return slices.isEmpty() ? null : new Change.KeysDelivered(slices);
    }

    private long sliceMillis(DeliveryLog log, long spanMillis) {
        if (!memoryShort) {
            return spanMillis / SLICES;
        }
        return log.size() < RESERVED_SLICES ? spanMillis / RESERVED_SLICES : Long.MAX_VALUE;
    }

    void apply(Change.KeysDelivered change) {
        for (KeySlice one : change.slices()) {
            newestMillis = Math.max(newestMillis, one.slice().lastMillis());
            edit(keys.computeIfAbsent(one.key(), Usage::new), log -> log.put(one.slice()));
        }
    }

    /** Changes the deliveries of a key, and keeps everything that depends on them up to date. */
    private void edit(Usage usage, Consumer<DeliveryLog> change) {
        DeliveryLog log = usage.delivered;
        if (log == null) {
            log = new DeliveryLog();
        } else {
            byOldestDelivery.remove(usage);
            count(log, -1);
        }
        change.accept(log);
        usage.delivered = log.total() == 0 ? null : log;
        if (usage.delivered != null) {
            usage.oldestMillis = log.oldestMillis();
            byOldestDelivery.add(usage);
            count(log, 1);
        }
        changed(usage);
    }

    private void count(DeliveryLog log, int sign) {
        logBytes += sign * (LOG_BYTES + log.heapBytes());
        countedSlices += (long) sign * Math.max(RESERVED_SLICES, log.size());
    }

    public boolean hasDeliveries() {
        return !byOldestDelivery.isEmpty();
    }

    /**
     * Sets the time, and forgets the deliveries that no longer count.
     *
     * @param clockSetByMillis how far somebody has set the wall clock since the last call
     * @return true if the times of the deliveries were shifted to follow the clock. No change records that, so the caller must store a snapshot
     */
    boolean advance(long wallMillis, long clockSetByMillis) {
        nowMillis = wallMillis;
        while (!freedMillis.isEmpty()
                && Math.abs(wallMillis - freedMillis.firstEntry().getValue()) > RECENT_MILLIS) {
            freedMillis.pollFirstEntry();
        }
        if (!hasDeliveries()) {
            newestMillis = 0;
            return false;
        }
        // Deliveries can be dated in the future if the clock was set back while the group was not loaded.
        long shiftMillis = Math.min(clockSetByMillis, wallMillis - newestMillis);
        boolean shifts = Math.abs(shiftMillis) > Now.CLOCK_SET_MILLIS;
        if (shifts) {
            newestMillis += shiftMillis;
            List.copyOf(byOldestDelivery).forEach(usage -> edit(usage, log -> log.shift(shiftMillis)));
        }
        long expiredMillis = rate == null ? Long.MAX_VALUE : wallMillis - rate.spanMillis() - RateLimiter.JITTER_MILLIS;
        while (hasDeliveries() && byOldestDelivery.first().oldestMillis <= expiredMillis) {
            edit(byOldestDelivery.first(), log -> log.forgetUpTo(expiredMillis));
        }
        return shifts;
    }

    /** Returns the time at which the next delivery stops counting, or 0 if none counts. */
    public long nextRoomMillis() {
        return rate == null || !hasDeliveries()
                ? 0
                : byOldestDelivery.first().oldestMillis + rate.spanMillis() + RateLimiter.JITTER_MILLIS;
    }

    /** Returns the changes with which a snapshot stores the deliveries of all keys. */
    List<Change> snapshot() {
        List<KeySlice> all = byOldestDelivery.stream()
                .flatMap(usage -> Objects.requireNonNull(usage.delivered).slices().stream()
                        .map(slice -> new KeySlice(usage.key, slice)))
                .toList();
        return Lists.partition(all, SLICES_PER_CHANGE).stream()
                .<Change>map(Change.KeysDelivered::new)
                .toList();
    }

    // --- reports ---

    /** Notes that a key whose jobs were waiting for its limit has room again. */
    void freed(long key) {
        freedMillis.putLast(key, nowMillis);
        if (freedMillis.size() > RECENT_KEYS_MAX) {
            freedMillis.pollFirstEntry();
        }
    }

    /** Returns whether the key has no room, or its jobs have waited for room in the last seconds. */
    public boolean isOrWasAtLimit(long key) {
        return room(key) == 0 || freedMillis.containsKey(key);
    }

    /** Returns whether the key's running jobs seem to hang; see {@link #STALLED_MILLIS}. */
    public boolean isStalled(long key) {
        Usage usage = maxInFlight == 0 ? null : keys.get(key);
        return usage != null && usage.running >= maxInFlight && monotonicMillis - usage.startedMillis >= STALLED_MILLIS;
    }

    /** Returns whether any job counts against {@code max_in_flight_per_key}. */
    public boolean hasRunningJobs() {
        return runningJobs > 0;
    }

    /** Returns the memory that the keys can take while it is short, including their part of the group's records, and their places in a queue. */
    long reservedBytes() {
        return (long) (KEY_BYTES + FairQueue.KEY_BYTES) * keys.size()
                + (long) LOG_BYTES * byOldestDelivery.size()
                + (DeliveryLog.SLICE_BYTES + STORED_SLICE_BYTES) * countedSlices;
    }

    long heapBytes() {
        return (long) KEY_BYTES * (keys.size() + freedMillis.size()) + logBytes;
    }
}
