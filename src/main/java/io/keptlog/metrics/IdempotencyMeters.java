// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.OptionalLong;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** What the idempotency keys of this server's partitions take, and whether memory shortens their windows. */
public final class IdempotencyMeters {
    private static final double MILLIS_PER_SECOND = 1000;

    /** A counter holds its source only weakly. */
    private final LongSupplier dropped;

    /** @param shortestReachMillis empty while no partition has keys */
    public IdempotencyMeters(
            MeterRegistry registry,
            LongSupplier keys,
            LongSupplier bytes,
            LongSupplier dropped,
            Supplier<OptionalLong> shortestReachMillis) {
        this.dropped = dropped;
        Gauge.builder("keptlog.idempotency.keys", keys::getAsLong)
                .description("Idempotency keys in memory")
                .register(registry);
        Gauge.builder("keptlog.idempotency.memory", bytes::getAsLong)
                .baseUnit("bytes")
                .description("Memory that idempotency keys take; at most their share of the heap")
                .register(registry);
        Gauge.builder(
                        "keptlog.idempotency.reach",
                        () -> shortestReachMillis.get().stream()
                                .mapToDouble(millis -> millis / MILLIS_PER_SECOND)
                                .findAny()
                                .orElse(Double.NaN))
                .baseUnit("seconds")
                .description("The shortest time for which a partition with keys recognises retries; NaN without keys")
                .register(registry);
        FunctionCounter.builder("keptlog.idempotency.dropped.keys", this.dropped, LongSupplier::getAsLong)
                .description("Idempotency keys that were forgotten within their window, for lack of memory")
                .register(registry);
    }
}
