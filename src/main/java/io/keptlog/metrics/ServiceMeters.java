// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Durability;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.message.Slice.Gap;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/** Metrics of produce, poll and retention. Thread-safe. */
public final class ServiceMeters implements ServiceObserver {
    private static final String UNACKNOWLEDGED = "none";
    private static final double NANOS_PER_MILLI = 1e6;
    /** Micrometer's histograms begin at 1 ms, which is longer than most acknowledgements and fsyncs take on a fast disk. */
    static final Duration SHORTEST_LATENCY = Duration.ofNanos(50_000);

    private final MeterRegistry registry;
    private final Map<Durability, Produced> produced = new EnumMap<>(Durability.class);
    private final Produced dispatched;
    private final Counter polled;
    private final Counter claimed;
    private final Counter sharedCalls;
    private final Counter autoCommitFailed;
    private final Map<Gap.Reason, Counter> segmentsDeleted = new EnumMap<>(Gap.Reason.class);
    private final Map<Gap.Reason, Counter> bytesDeleted = new EnumMap<>(Gap.Reason.class);

    private volatile @Nullable DistributionSummary pulsarLatency;

    private record Produced(Timer latency, Counter messages, Counter bytes) {}

    public ServiceMeters(MeterRegistry registry) {
        this.registry = registry;
        for (Durability durability : Durability.values()) {
            produced.put(durability, produced(durability.wireName()));
        }
        dispatched = produced(UNACKNOWLEDGED);
        polled = counter("keptlog.polled.messages", null, "Messages returned by polls");
        claimed = counter("keptlog.claimed.messages", null, "Messages handed out in claims");
        sharedCalls = counter(
                "keptlog.shared.calls",
                null,
                "Calls that came in a POST /calls. The meters of HTTP requests count each under its own route");
        autoCommitFailed = counter(
                "keptlog.auto.commit.failed",
                null,
                "Polls with auto_commit that could not store their consumer's offset");
        for (Gap.Reason reason : new Gap.Reason[] {Gap.Reason.RETENTION, Gap.Reason.DELETION}) {
            String name = reason.wireName();
            segmentsDeleted.put(
                    reason,
                    counter(
                            "keptlog.segments.deleted",
                            null,
                            "Segments deleted, by retention or on request (deletion)",
                            "reason",
                            name));
            bytesDeleted.put(
                    reason,
                    counter("keptlog.segments.deleted.size", "bytes", "Bytes of segments deleted", "reason", name));
        }
    }

    private Counter counter(String name, @Nullable String unit, String description, String... tags) {
        return Counter.builder(name)
                .baseUnit(unit)
                .description(description)
                .tags(tags)
                .register(registry);
    }

    /** Also publishes the latency of produce requests under Pulsar's name, in its unit and with its quantiles. */
    public void alsoUnderPulsarsName() {
        pulsarLatency = DistributionSummary.builder("pulsar.broker.publish.latency")
                .description(
                        "Time from the append of a batch to its acknowledgement in milliseconds, under Pulsar's name")
                .publishPercentiles(0.5, 0.95, 0.99, 0.999, 0.9999, 1.0)
                .register(registry);
    }

    /** Adds a gauge of the readers that wait for messages. */
    public void liveReaders(IntSupplier count) {
        Gauge.builder("keptlog.live.readers", count::getAsInt)
                .description("Event streams, waiting polls and waiting claims")
                .register(registry);
    }

    private Produced produced(String durability) {
        return new Produced(
                Timer.builder("keptlog.publish.latency")
                        .tag("durability", durability)
                        .description("Time from the append of a batch to its acknowledgement")
                        .publishPercentileHistogram()
                        .minimumExpectedValue(SHORTEST_LATENCY)
                        .register(registry),
                counter(
                        "keptlog.produced.messages",
                        null,
                        "Messages produced, by the durability they have reached; none for ack=none",
                        "durability",
                        durability),
                counter("keptlog.produced", "bytes", "Stored bytes of messages produced", "durability", durability));
    }

    @Override
    public void produced(Durability reached, long messages, long bytes, long nanos) {
        Produced meters = Objects.requireNonNull(produced.get(reached));
        meters.latency().record(nanos, TimeUnit.NANOSECONDS);
        DistributionSummary pulsar = pulsarLatency;
        if (pulsar != null) {
            pulsar.record(nanos / NANOS_PER_MILLI);
        }
        meters.messages().increment((double) messages);
        meters.bytes().increment((double) bytes);
    }

    @Override
    public void dispatched(long messages, long bytes) {
        dispatched.messages().increment((double) messages);
        dispatched.bytes().increment((double) bytes);
    }

    @Override
    public void polled(int messages) {
        polled.increment(messages);
    }

    @Override
    public void claimed(int messages) {
        claimed.increment(messages);
    }

    @Override
    public void sharedCalls(int calls) {
        sharedCalls.increment(calls);
    }

    @Override
    public void autoCommitFailed() {
        autoCommitFailed.increment();
    }

    @Override
    public void segmentsDeleted(Gap.Reason reason, int segments, long bytes) {
        Counter count = segmentsDeleted.get(reason);
        Counter size = bytesDeleted.get(reason);
        if (count != null && size != null) {
            count.increment(segments);
            size.increment((double) bytes);
        }
    }

    /** The number of HTTP requests answered since the start. */
    public long httpRequests() {
        return registry.find(MessageTimes.NAME).timers().stream()
                .mapToLong(Timer::count)
                .sum();
    }
}
