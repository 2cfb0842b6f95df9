// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Stall;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Locale;

/** Metrics of the stalled threads that the watchdog has found. */
public final class StallMeters {
    public StallMeters(MeterRegistry registry, Stall.Source watchdog) {
        for (Stall.Cause cause : Stall.Cause.values()) {
            Gauge.builder(
                            "keptlog.stalled.threads",
                            () -> watchdog.stalls().stream()
                                    .filter(stall -> stall.cause() == cause)
                                    .count())
                    .tag("cause", cause.name().toLowerCase(Locale.ROOT))
                    .description(
                            "Threads that stand still; the cause is disk, log, blocked, or busy if their wait may still end")
                    .register(registry);
        }
    }
}
