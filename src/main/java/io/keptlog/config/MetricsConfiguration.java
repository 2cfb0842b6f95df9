// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.DiskProbeResult.SyncLatency;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.metrics.AtRiskGauges;
import io.keptlog.metrics.ServiceMeters;
import io.keptlog.metrics.StoreMeters;
import io.keptlog.service.status.DiskProbeCache;
import io.keptlog.service.status.HealthService;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** The meters of the store and of the services. A feature registers its own meters in its own configuration. */
@Configuration(proxyBeanMethods = false)
@Import({StoreMeters.class, ServiceMeters.class})
class MetricsConfiguration {
    private static final double NANOS_PER_SECOND = 1e9;

    @Bean
    SmartInitializingSingleton storeGauges(
            StoreMeters meters,
            PartitionLogs logs,
            HealthService health,
            RecoveryService recovery,
            DiskProbeCache disk) {
        return () -> {
            meters.watch(
                    logs::atRisk, () -> logs.all().size(), () -> health.faults().size());
            meters.watchRecovery(
                    recovery::quarantineBytes,
                    () -> disk.last()
                            .map(DiskProbeResult::sync)
                            .map(SyncLatency::p50Nanos)
                            .map(nanos -> nanos / NANOS_PER_SECOND)
                            .orElse(Double.NaN),
                    () -> disk.last().map(probe -> probe.doubts().size()).orElse(0));
        };
    }

    /** In a cluster, the reports are in the metadata store, and a scrape must not wait for it. */
    @Bean
    BackgroundWork openReportsGauge(StoreMeters meters, RecoveryService recovery) {
        return BackgroundWork.refreshing(
                "open-reports-gauge",
                () -> meters.showOpenReports(recovery.openReports().size()));
    }

    /** The gauges read a partition when they are scraped; only the list of partitions is refreshed here. */
    @Bean
    BackgroundWork atRiskGauges(PartitionLogs logs, MeterRegistry registry) {
        var gauges = new AtRiskGauges(registry);
        var shown = new AtomicReference<Set<PartitionLog>>(Set.of());
        return BackgroundWork.refreshing("at-risk-gauges", () -> {
            Set<PartitionLog> open = Set.copyOf(logs.all());
            if (!open.equals(shown.get())) {
                gauges.show(open.stream()
                        .map(log -> new AtRiskGauges.Source(
                                log.spec().ref(), () -> log.status().atRisk()))
                        .toList());
                shown.set(open);
            }
        });
    }
}
