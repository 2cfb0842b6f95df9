// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Durability;
import io.keptlog.domain.StatsHistory;
import io.keptlog.domain.StatsHistory.Latency;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.distribution.CountAtBucket;
import io.micrometer.core.instrument.search.Search;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Reads the server's own metrics at intervals, and adds what changed since the last time to the history. One thread. */
public final class StatsSampler {
    private static final double NANOS_PER_SECOND = 1e9;

    private final MeterRegistry registry;
    private final StatsHistory history;
    private final InstantSource clock;
    private final Count produced = new Count("keptlog.produced.messages");
    private final Count producedBytes = new Count("keptlog.produced");
    private final Count polled = new Count("keptlog.polled.messages");
    private final Count claimed = new Count("keptlog.claimed.messages");
    private final Latencies persisted;
    private final Latencies replicated;
    private final Latencies sync;
    private long lastNanos = System.nanoTime();

    public StatsSampler(MeterRegistry registry, StatsHistory history, InstantSource clock) {
        this.registry = registry;
        this.history = history;
        this.clock = clock;
        this.persisted = new Latencies(acknowledgements(Durability.PERSISTED));
        this.replicated = new Latencies(acknowledgements(Durability.REPLICATED));
        this.sync = new Latencies(registry.find("keptlog.sync"));
    }

    private Search acknowledgements(Durability durability) {
        return registry.find("keptlog.publish.latency").tag("durability", durability.wireName());
    }

    public void sample() {
        long now = System.nanoTime();
        double seconds = (now - lastNanos) / NANOS_PER_SECOND;
        lastNanos = now;
        history.add(new StatsHistory.Point(
                clock.instant().getEpochSecond(),
                produced.next() / seconds,
                producedBytes.next() / seconds,
                polled.next() / seconds,
                claimed.next() / seconds,
                gauge("keptlog.at.risk.messages"),
                gauge("keptlog.at.risk"),
                persisted.next(),
                replicated.next(),
                sync.next()));
    }

    private long gauge(String name) {
        return (long)
                registry.find(name).gauges().stream().mapToDouble(Gauge::value).sum();
    }

    /** A counter's growth since the last look, over all its tags. */
    private final class Count {
        private final String name;
        private double last;

        Count(String name) {
            this.name = name;
        }

        double next() {
            double total = registry.find(name).counters().stream()
                    .mapToDouble(Counter::count)
                    .sum();
            double growth = total - last;
            last = total;
            return growth;
        }
    }

    /** The durations that timers with the same buckets have recorded since the last look. */
    private static final class Latencies {
        private final Search timers;
        private double[] last = {};

        Latencies(Search timers) {
            this.timers = timers;
        }

        @Nullable
        Latency next() {
            double[] bounds = {};
            double[] totals = {};
            for (Timer timer : timers.timers()) {
                CountAtBucket[] buckets = timer.takeSnapshot().histogramCounts();
                if (totals.length == 0) {
                    bounds = new double[buckets.length];
                    totals = new double[buckets.length];
                }
                for (int i = 0; i < buckets.length; i++) {
                    bounds[i] = buckets[i].bucket(TimeUnit.MICROSECONDS);
                    totals[i] += buckets[i].count();
                }
            }
            double[] counts = totals.clone();
            for (int i = 0; i < last.length; i++) {
                counts[i] -= last[i];
            }
            last = totals;
            return counts.length == 0 || counts[counts.length - 1] <= 0
                    ? null
                    : new Latency(quantile(bounds, counts, 0.5), quantile(bounds, counts, 0.99));
        }

        /** @param counts of the durations up to each bound; between two bounds, they are taken to be spread evenly */
        private static long quantile(double[] bounds, double[] counts, double share) {
            double wanted = share * counts[counts.length - 1];
            int i = 0;
            while (counts[i] < wanted) {
                i++;
            }
            double countBelow = i == 0 ? 0 : counts[i - 1];
            double lower = i == 0 ? 0 : bounds[i - 1];
            return Math.round(lower + (bounds[i] - lower) * (wanted - countBelow) / (counts[i] - countBelow));
        }
    }
}
