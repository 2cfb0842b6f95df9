// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

public final class ExpiryGauge {
    private ExpiryGauge() {}

    /** @param left is asked at each scrape, and must not wait */
    public static void watch(MeterRegistry registry, String kind, Supplier<Optional<Duration>> left) {
        Gauge.builder(
                        "keptlog.expiry",
                        () -> left.get().map(time -> (double) time.toSeconds()).orElse(Double.NaN))
                .description(
                        "Time until the first certificate, authority or credential (token or access key) expires; negative afterwards, and NaN if none will")
                .baseUnit("seconds")
                .tag("kind", kind)
                .register(registry);
    }
}
