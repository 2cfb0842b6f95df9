// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.apache.bookkeeper.client.BookKeeperClientStats;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.apache.bookkeeper.stats.OpStatsData;
import org.apache.bookkeeper.stats.OpStatsLogger;
import org.apache.bookkeeper.stats.StatsLogger;

/**
 * How long each bookie takes to answer an add, measured by the BookKeeper client from sending to the answer or the time-out, and whether its reads time
 * out. All other metrics of the client are dropped. Thread-safe.
 */
public final class BookieLatencies extends NullStatsLogger {
    private static final long SLOW_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long QUICK_NANOS = SLOW_NANOS / 4;
    /** One stall of the disk, or of this broker, makes many adds slow, but their answers arrive together. */
    private static final long SLOW_FOR_NANOS = TimeUnit.SECONDS.toNanos(2);
    /** An older answer says nothing about a bookie. */
    private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Map<String, Adds> byBookie = new ConcurrentHashMap<>();
    private final Duration addTimeout;
    private final LongSupplier nanoClock;

    /** @param addTimeout also that of reads */
    public BookieLatencies(Duration addTimeout, LongSupplier nanoClock) {
        this.addTimeout = addTimeout;
        this.nanoClock = nanoClock;
    }

    /** The bookie whose adds have all been slow for a while, unless others are not quick either: then moving ledgers would only add to the load. */
    Optional<String> takeSlow() {
        List<Map.Entry<String, Adds>> behind = byBookie.entrySet().stream()
                .filter(bookie -> bookie.getValue().isBehind())
                .toList();
        return behind.size() == 1 && behind.getFirst().getValue().takeSlow()
                ? Optional.of(behind.getFirst().getKey())
                : Optional.empty();
    }

    /** The bookies whose last add has timed out, or a read with no answer of any kind since. Each time-out is returned once. */
    List<String> takeTimedOut() {
        var found = new ArrayList<String>();
        byBookie.forEach((bookie, adds) -> {
            boolean read = adds.readTimedOut.getAndSet(false);
            if (adds.timedOut.getAndSet(false) || read) {
                found.add(bookie);
            }
        });
        return found;
    }

    /** Ends the present window and starts the next one. */
    void nextWindow() {
        byBookie.values().forEach(Adds::nextWindow);
    }

    /** The mean of the last complete window; empty if there were no adds. */
    public OptionalDouble meanMillis(String bookie) {
        Adds adds = byBookie.get(bookie);
        return adds == null ? OptionalDouble.empty() : adds.meanMillis;
    }

    @Override
    public StatsLogger scope(String name) {
        return this;
    }

    @Override
    public StatsLogger scopeLabel(String label, String value) {
        if (!label.equals(BookKeeperClientStats.BOOKIE_LABEL)) {
            return this;
        }
        return new NullStatsLogger() {
            @Override
            public StatsLogger scope(String name) {
                return this;
            }

            @Override
            public OpStatsLogger getOpStatsLogger(String name) {
                OpStatsLogger none = super.getOpStatsLogger(name);
                Adds adds = byBookie.computeIfAbsent(value, b -> new Adds(none));
                return switch (name) {
                    case BookKeeperClientStats.CHANNEL_ADD_OP -> adds;
                    case BookKeeperClientStats.CHANNEL_READ_OP -> new Reads(none, adds.readTimedOut);
                    default -> none;
                };
            }
        };
    }

    /** Hears only how long requests took. */
    private abstract static class Requests implements OpStatsLogger {
        private final OpStatsLogger none;

        Requests(OpStatsLogger none) {
            this.none = none;
        }

        @Override
        public void registerSuccessfulValue(long value) {}

        @Override
        public void registerFailedValue(long value) {}

        @Override
        public OpStatsData toOpStatsData() {
            return none.toOpStatsData();
        }

        @Override
        public void clear() {}
    }

    /** A partition that is being opened only reads. */
    private final class Reads extends Requests {
        private final AtomicBoolean timedOut;

        Reads(OpStatsLogger none, AtomicBoolean timedOut) {
            super(none);
            this.timedOut = timedOut;
        }

        @Override
        public void registerSuccessfulEvent(long time, TimeUnit unit) {
            timedOut.set(false);
        }

        @Override
        public void registerFailedEvent(long time, TimeUnit unit) {
            timedOut.set(unit.toNanos(time) >= addTimeout.toNanos());
        }
    }

    private final class Adds extends Requests {
        private final AtomicBoolean timedOut = new AtomicBoolean();
        private final AtomicBoolean readTimedOut = new AtomicBoolean();
        private final LongAdder nanos = new LongAdder();
        private final LongAdder count = new LongAdder();
        private volatile OptionalDouble meanMillis = OptionalDouble.empty();

        // Guarded by this.
        private long lastTookNanos;
        private long lastAtNanos;
        /** When the first of an unbroken series of slow adds was answered. */
        private long slowSinceNanos;

        Adds(OpStatsLogger none) {
            super(none);
        }

        private synchronized void answered(long tookNanos) {
            long now = nanoClock.getAsLong();
            if (lastTookNanos < SLOW_NANOS) {
                slowSinceNanos = now;
            }
            lastTookNanos = tookNanos;
            lastAtNanos = now;
        }

        private synchronized boolean isBehind() {
            return lastTookNanos > QUICK_NANOS && nanoClock.getAsLong() - lastAtNanos < RECENT_NANOS;
        }

        private synchronized boolean takeSlow() {
            boolean slow = lastTookNanos >= SLOW_NANOS && lastAtNanos - slowSinceNanos >= SLOW_FOR_NANOS;
            if (slow) {
                lastTookNanos = 0;
            }
            return slow;
        }

        private void nextWindow() {
            double total = nanos.sumThenReset();
            long adds = count.sumThenReset();
            meanMillis = adds == 0
                    ? OptionalDouble.empty()
                    : OptionalDouble.of(total / adds / TimeUnit.MILLISECONDS.toNanos(1));
        }

        @Override
        public void registerSuccessfulEvent(long time, TimeUnit unit) {
            timedOut.set(false);
            readTimedOut.set(false);
            record(time, unit);
        }

        private void record(long time, TimeUnit unit) {
            nanos.add(unit.toNanos(time));
            count.increment();
            answered(unit.toNanos(time));
        }

        @Override
        public void registerFailedEvent(long time, TimeUnit unit) {
            if (unit.toNanos(time) >= addTimeout.toNanos()) {
                timedOut.set(true);
            }
            record(time, unit);
        }
    }
}
