// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.ArchiveStatus;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Metrics of the archive. A server without one has none of them. */
public final class ArchiveMeters {
    private static final double MILLIS_PER_SECOND = 1000;

    private ArchiveMeters() {}

    /** @param status must return at once; null after a cluster has given its archive up */
    public static void watch(MeterRegistry registry, Supplier<@Nullable ArchiveStatus> status) {
        var gauges = new Gauges(registry, status);
        gauges.add(
                "behind.messages",
                null,
                "Messages that are not in the archive",
                now -> now.behind().messages());
        gauges.add(
                "behind",
                "bytes",
                "Bytes that are not in the archive",
                now -> now.behind().bytes());
        gauges.add(
                "behind",
                "seconds",
                "Age of the oldest message that is not in the archive",
                now -> (double) now.behind().ageMillis() / MILLIS_PER_SECOND);
        gauges.add(
                "protects",
                null,
                "1 if a restore would bring back all but the messages behind; 0 before the first upload is complete,"
                        + " on the data's own file system, and with damaged objects",
                now -> now.protects() ? 1 : 0);
        gauges.add(
                "failing",
                null,
                "1 while the archive's health is DOWN: commits fail or make no progress, or the archive belongs to another data directory",
                now -> now.isStuck() ? 1 : 0);
        gauges.add(
                "holes",
                null,
                "Ranges of messages that retention deleted before they were archived",
                ArchiveStatus::holes);
        gauges.add(
                "damaged.objects",
                null,
                "Objects that were found missing or damaged and are not replaced yet",
                ArchiveStatus::damagedObjects);
        gauges.add(
                "verified.timestamp",
                "seconds",
                "Unix time at which the archive was last read back intact; 0 if never",
                now -> now.lastVerified() == null ? 0 : now.lastVerified().getEpochSecond());
    }

    private record Gauges(MeterRegistry registry, Supplier<@Nullable ArchiveStatus> status) {
        /** The unit is a part of the name, because Micrometer takes meters of one name for the same. */
        void add(String name, @Nullable String unit, String description, Function<ArchiveStatus, Number> value) {
            Gauge.builder(
                            "keptlog.archive." + name + (unit == null ? "" : "." + unit),
                            () -> Optional.ofNullable(status.get()).map(value).orElse(Double.NaN))
                    .description(description)
                    .register(registry);
        }
    }
}
