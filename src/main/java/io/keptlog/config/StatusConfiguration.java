// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.StatsHistory;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.ReadyNote;
import io.keptlog.metrics.StatsSampler;
import io.keptlog.process.LocalHostProbe;
import io.keptlog.process.RecentLog;
import io.keptlog.process.SnapshotParts;
import io.keptlog.service.status.ClusterService;
import io.keptlog.service.status.DiskProbeCache;
import io.keptlog.service.status.ExplainService;
import io.keptlog.service.status.GroupRates;
import io.keptlog.service.status.HealthService;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.service.status.SnapshotService;
import io.keptlog.service.status.StatsService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.tools.DiskProbe;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.ConfigurableEnvironment;

/** Health, statistics, recovery reports and support snapshots. */
@Configuration(proxyBeanMethods = false)
@Import({
    ClusterService.class,
    StatsService.class,
    GroupRates.class,
    RecoveryService.class,
    ExplainService.class,
    HealthService.class,
    LocalHostProbe.class,
    ReadyNote.class
})
class StatusConfiguration {
    /** How long a start waits for the first probe. On a slow disk it ends later. */
    private static final int DISK_PROBE_START_MILLIS = 200;

    /** Probes the disk of the data directory. A broker of a cluster has none. */
    @Bean
    DiskProbeCache diskWatch(Optional<DataDirectory> data, InstantSource clock) {
        return new DiskProbeCache(
                data.map(directory -> new DiskProbe(directory.files(), directory.root(), clock)::run), clock);
    }

    /** The probe runs while the rest of the server starts, so this usually does not wait. */
    @Bean
    SmartInitializingSingleton firstDiskProbe(DiskProbeCache disk) {
        return () -> disk.awaitFirst(Duration.ofMillis(DISK_PROBE_START_MILLIS));
    }

    /** The stores depend on it by name: it must record what recovery logs. */
    @Bean
    static RecentLog recentLog() {
        return RecentLog.attach();
    }

    @Bean
    SnapshotService snapshotService(
            RecentLog log,
            ConfigurableEnvironment environment,
            KeptlogProperties properties,
            RecoveryService recovery,
            StatsService stats) {
        return new SnapshotService(SnapshotParts.of(log, environment, properties.dataDir(), recovery, stats));
    }

    @Bean
    StatsHistory statsHistory() {
        return new StatsHistory();
    }

    @Bean
    BackgroundWork statsSampler(MeterRegistry registry, StatsHistory history, InstantSource clock) {
        var interval = Duration.ofSeconds(StatsHistory.INTERVAL_SECONDS);
        return BackgroundWork.every("stats-sampler", interval, new StatsSampler(registry, history, clock)::sample);
    }
}
