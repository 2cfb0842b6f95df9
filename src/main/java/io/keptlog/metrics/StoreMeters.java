// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.StoreObserver;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Metrics of a store. The constructor registers every metric, so that its name exists before the first event. Thread-safe. */
public final class StoreMeters implements StoreObserver {
    private static final double MILLIS_PER_SECOND = 1000;

    private final MeterRegistry registry;
    private final Map<SyncReason, Timer> synced = new EnumMap<>(SyncReason.class);
    private final Map<SyncReason, Timer> failed = new EnumMap<>(SyncReason.class);
    private final DistributionSummary group;
    private final Counter fenced;
    private final Counter sealed;
    private final Counter noSpace;
    private final Timer recovery;
    private final Counter recoveryRead;
    private final Counter recoveryReports;
    private final Counter scrubbed;
    private final Counter scrubDamage;
    private volatile int openReports;

    public StoreMeters(MeterRegistry registry) {
        this.registry = registry;
        for (SyncReason reason : SyncReason.values()) {
            synced.put(reason, sync(reason, "ok"));
            failed.put(reason, sync(reason, "failed"));
        }
        group = DistributionSummary.builder("keptlog.sync.group")
                .description("Writers that one fsync has covered")
                .register(registry);
        fenced = counter("keptlog.fenced", null, "Partitions and journals that were fenced since the start");
        sealed = counter("keptlog.segments.sealed", null, "Segments sealed");
        noSpace = counter("keptlog.no.space", null, "Writes that failed because the disk is full");
        recovery = Timer.builder("keptlog.recovery")
                .description("Duration of the recovery of one partition")
                .register(registry);
        recoveryRead = counter("keptlog.recovery.read", "bytes", "Bytes read by recovery");
        recoveryReports = counter("keptlog.recovery.reports", null, "Recovery reports since the start");
        scrubbed = counter(
                "keptlog.scrub.read",
                "bytes",
                "Bytes verified in the background: of sealed segments, or of a cluster's copies with at least 1 KiB for each");
        gauge("keptlog.recovery.open.reports", null, "Recovery reports that nobody has resolved", () -> openReports);
        scrubDamage = counter(
                "keptlog.scrub.damaged", null, "Damaged segments that the background check has found; alert above 0");
    }

    private Timer sync(SyncReason reason, String outcome) {
        return Timer.builder("keptlog.sync")
                .tag("reason", reason.name().toLowerCase(Locale.ROOT))
                .tag("outcome", outcome)
                .description(
                        "Duration of an fsync of a log or a journal, by its reason: ack, messages, bytes, age, seal, barrier,"
                                + " shutdown or journal. A slow disk shows here first")
                .publishPercentileHistogram()
                .minimumExpectedValue(ServiceMeters.SHORTEST_LATENCY)
                .register(registry);
    }

    private Counter counter(String name, @Nullable String unit, String description) {
        return Counter.builder(name).baseUnit(unit).description(description).register(registry);
    }

    private void gauge(String name, @Nullable String unit, String description, Supplier<Number> value) {
        Gauge.builder(name, value).baseUnit(unit).description(description).register(registry);
    }

    /** Adds gauges that call these suppliers when the metrics are scraped. */
    public void watch(Supplier<AtRisk> atRisk, Supplier<Number> partitions, Supplier<Number> faults) {
        Gauge.builder("keptlog.at.risk.messages", () -> atRisk.get().messages())
                .description("Messages that a power failure would destroy right now")
                .register(registry);
        Gauge.builder("keptlog.at.risk", () -> atRisk.get().bytes())
                .baseUnit("bytes")
                .description("Bytes that a power failure would destroy right now")
                .register(registry);
        Gauge.builder("keptlog.at.risk.age", () -> atRisk.get().ageMillis() / MILLIS_PER_SECOND)
                .baseUnit("seconds")
                .description("Age of the oldest message that a power failure would destroy right now")
                .register(registry);
        gauge("keptlog.partitions", null, "Partitions that this server has open", partitions);
        gauge("keptlog.faults", null, "Faults that last until somebody acts; alert above 0", faults);
    }

    /** Adds gauges of the quarantine and the disk. The suppliers must return at once. */
    public void watchRecovery(
            Supplier<Number> quarantineBytes, Supplier<Number> diskSyncSeconds, Supplier<Number> doubts) {
        gauge("keptlog.quarantine", "bytes", "Bytes in the quarantine", quarantineBytes);
        gauge(
                "keptlog.disk.sync",
                "seconds",
                "Median time of a small write and its fsync in the last disk check",
                diskSyncSeconds);
        gauge(
                "keptlog.disk.doubts",
                null,
                "Reasons to doubt that the disk honours fsync, from the last disk check",
                doubts);
    }

    /** Sets the number of recovery reports that nobody has resolved. */
    public void showOpenReports(int count) {
        openReports = count;
    }

    @Override
    public void scrubbed(long bytes) {
        scrubbed.increment((double) bytes);
    }

    @Override
    public void scrubDamage() {
        scrubDamage.increment();
    }

    @Override
    public void synced(SyncReason reason, long nanos, int waitersReleased, boolean failure) {
        Objects.requireNonNull((failure ? failed : synced).get(reason)).record(nanos, TimeUnit.NANOSECONDS);
        if (waitersReleased > 0) {
            group.record(waitersReleased);
        }
    }

    @Override
    public void fenced(String component) {
        fenced.increment();
    }

    @Override
    public void rolled() {
        sealed.increment();
    }

    @Override
    public void noSpace() {
        noSpace.increment();
    }

    @Override
    public void recovered(long nanos, long bytesRead, int reports) {
        recovery.record(nanos, TimeUnit.NANOSECONDS);
        recoveryRead.increment((double) bytesRead);
        recoveryReports.increment(reports);
    }
}
