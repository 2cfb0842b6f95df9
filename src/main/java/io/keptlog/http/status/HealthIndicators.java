// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Fault;
import io.keptlog.domain.Finding;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.domain.Stall;
import io.keptlog.http.WireValues;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.status.DiskProbeCache;
import io.keptlog.service.status.HealthService;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.service.status.RedundancyService;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * The components of {@code /actuator/health}, each named after its bean. Only {@code storage}, {@code archive}, {@code progress}, {@code writable} and {@code connected} can be DOWN: the others
 * report what somebody should look at, while the server serves as before.
 */
@Configuration(proxyBeanMethods = false)
class HealthIndicators {
    /** A reply lists at most this many faults or reports; it always tells how many there are. */
    private static final int SHOWN_MAX = 100;

    /** UP while at least one partition can be written. Decides whether the server is ready. */
    @Bean
    HealthIndicator writableHealthIndicator(HealthService health) {
        return () -> health.isWritable() ? Health.up().build() : Health.down().build();
    }

    /** DOWN on a broker that is cut off from its cluster; always UP on a single node. */
    @Bean
    HealthIndicator connectedHealthIndicator(HealthService health) {
        return () -> health.isConnected() ? Health.up().build() : Health.down().build();
    }

    /** Only the group {@code redundant} knows the status AT_RISK, so the health of the whole server ignores it. */
    @Bean
    HealthIndicator redundancyHealthIndicator(Optional<RedundancyService> redundancy) {
        return () -> {
            List<String> reasons = redundancy
                    .map(cluster -> cluster.last().reasons())
                    .orElse(List.of("This server is a single node."));
            return reasons.isEmpty()
                    ? Health.up().build()
                    : Health.status("AT_RISK").withDetail("reasons", reasons).build();
        };
    }

    /** DOWN while any part of the storage is fenced or damaged. */
    @Bean
    HealthIndicator storageHealthIndicator(HealthService health) {
        return () -> {
            List<Fault> faults = health.faults();
            if (faults.isEmpty()) {
                return Health.up().build();
            }
            Map<String, String> shown = new LinkedHashMap<>();
            faults.stream().limit(SHOWN_MAX).forEach(f -> shown.put(f.component(), f.reason()));
            return Health.down()
                    .withDetail("count", faults.size())
                    .withDetail("faults", shown)
                    .build();
        };
    }

    /** DOWN while a disk or an essential thread stands still. No probe includes it, because the watchdog ends the process if that can help. */
    @Bean
    HealthIndicator progressHealthIndicator(Stall.Source watchdog) {
        return () -> {
            List<Finding> found = watchdog.findings();
            boolean stuck = found.stream().anyMatch(one -> one.severity() == Finding.Severity.CRITICAL);
            return (stuck ? Health.down() : Health.up())
                    .withDetail(
                            "findings",
                            found.stream()
                                    .flatMap(one -> one.text().lines().limit(1))
                                    .toList())
                    .build();
        };
    }

    /** DOWN while commits fail, or the archive belongs to another data directory. No probe includes it: the server serves as before. */
    @Bean
    HealthIndicator archiveHealthIndicator(ArchiveService archive) {
        return () -> {
            ArchiveStatus status = archive.status();
            if (status == null) {
                return Health.up().withDetail("state", "none").build();
            }
            return (status.isStuck() ? Health.down() : Health.up())
                    .withDetail("state", WireValues.word(status.state()))
                    .withDetail("protects", status.protects())
                    .withDetail("behind", status.behind())
                    .withDetail("problems", status.problems())
                    .build();
        };
    }

    /** Recovery reports that nobody has resolved yet, newest first. */
    @Bean
    HealthIndicator recoveryHealthIndicator(RecoveryService recovery) {
        return () -> {
            List<KeptReport> open = recovery.openReports();
            Map<String, String> shown = new LinkedHashMap<>();
            open.reversed().stream().limit(SHOWN_MAX).forEach(kept -> {
                var partition = kept.report().partition();
                String where = partition == null ? "" : "partition " + partition + ": ";
                shown.put(Long.toString(kept.id()), where + kept.report().detail());
            });
            return Health.up()
                    .withDetail("open_reports", open.size())
                    .withDetail("reports", shown)
                    .build();
        };
    }

    /** Whether the disk honours fsync, as far as the last probe could tell. */
    @Bean
    HealthIndicator diskHealthIndicator(DiskProbeCache disk) {
        return () -> {
            Health.Builder up = Health.up();
            disk.last()
                    .ifPresent(probe -> up.withDetail("verdict", WireValues.word(probe.verdict()))
                            .withDetail("file_system", probe.fileSystem())
                            .withDetail(
                                    "doubts",
                                    probe.doubts().stream().map(d -> d.reason()).toList()));
            return up.build();
        };
    }
}
