// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.StatsHistory;
import io.keptlog.domain.StatsHistory.Latency;
import io.keptlog.domain.StatsHistory.Point;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class StatsSamplerTest {
    @Test
    void eachPointHasWhatHappenedSinceTheLastOneAndAnHourIsKept() {
        var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        var meters = new ServiceMeters(registry);
        var history = new StatsHistory();
        var seconds = new AtomicLong(1000);
        var sampler = new StatsSampler(registry, history, () -> Instant.ofEpochSecond(seconds.getAndAdd(5)));
        for (int i = 0; i < 99; i++) {
            meters.produced(Durability.PERSISTED, 10, 1000, 1_000_000);
        }
        meters.produced(Durability.PERSISTED, 10, 1000, 500_000_000);
        meters.claimed(500);
        sampler.sample();
        sampler.sample();
        Point first = history.after(0).getFirst();
        Point second = history.after(1000).getFirst();
        assertThat(first.producedBytes() / first.producedMessages()).isBetween(99.9, 100.1);
        assertThat(first.producedMessages() / first.claimedMessages()).isBetween(1.99, 2.01);
        Latency latency = Objects.requireNonNull(first.persisted());
        assertThat(latency.p50Micros()).isBetween(800L, 1200L);
        assertThat(latency.p99Micros()).isBetween(800L, 1200L);
        assertThat(first.replicated()).isNull();
        assertThat(second.producedMessages()).isZero();
        assertThat(second.persisted()).isNull();
        for (int i = 0; i < 720; i++) {
            sampler.sample();
        }
        assertThat(history.after(0))
                .hasSize(720)
                .first()
                .isEqualTo(history.after(1009).getFirst());
    }
}
