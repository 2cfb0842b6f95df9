// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.google.common.collect.Comparators;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.carry.Carrier;
import io.keptlog.service.carry.CarryCleaner;
import io.keptlog.service.carry.Needs;
import io.keptlog.service.carry.RetriedCopies;
import io.keptlog.service.groups.UnfinishedJobs;
import io.keptlog.service.retention.AwaitedResults;
import io.keptlog.service.retention.DeletionGuard;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.ResultEviction;
import io.keptlog.service.retention.ResultLogs;
import io.keptlog.service.retention.ResultRetention;
import io.keptlog.service.retention.RetentionPreview;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.retention.SpaceGate;
import io.keptlog.service.retention.UnprotectedConsumers;
import io.keptlog.service.status.ExplainService;
import io.keptlog.service.status.HealthService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.InstantSource;
import java.util.stream.Stream;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;

/** Deleting old messages, carrying the jobs that still wait, and refusing the topics that cannot shrink while the disk is short. */
@Configuration(proxyBeanMethods = false)
@Import({
    Needs.class,
    RetriedCopies.class,
    Carrier.class,
    DeletionGuard.class,
    UnfinishedJobs.class,
    UnprotectedConsumers.class,
    RetentionPreview.class,
    ResultLogs.class,
    AwaitedResults.class,
    ResultRetention.class,
    ResultEviction.class
})
class RetentionConfiguration {
    /** Soon after the start, because the dead letters of an earlier release depend on their copies until then. */
    private static final Duration FIRST_CLEANING = Duration.ofSeconds(5);

    private static final Duration DISK_CHECK = Duration.ofSeconds(1);

    @Bean
    RetentionService retentionService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            RecoveryReports reports,
            ArchiveService archive,
            Carrier carrier,
            DiskSpace disk,
            ServiceObserver observer,
            InstantSource clock,
            KeptlogProperties properties) {
        return new RetentionService(
                catalog,
                openLogs,
                offsets,
                reports,
                archive,
                carrier,
                disk,
                observer,
                clock,
                properties.retentionInterval());
    }

    @Bean
    CarryCleaner carryCleaner(
            Catalog catalog,
            OpenLogs openLogs,
            Needs needs,
            Carrier carrier,
            RetriedCopies retriedCopies,
            DeletionGuard guard,
            ArchiveService archive,
            DiskSpace disk,
            BufferPool pool,
            KeptlogProperties properties) {
        return new CarryCleaner(
                catalog,
                openLogs,
                needs,
                carrier,
                retriedCopies,
                guard,
                archive,
                disk,
                pool,
                properties.retentionInterval());
    }

    @Bean
    BackgroundWork carryCleaning(CarryCleaner cleaner, KeptlogProperties properties) {
        Duration delay = Comparators.min(properties.retentionInterval(), FIRST_CLEANING);
        return new BackgroundWork("carry-cleaner", Stage.HOUSEKEEPING, () -> cleaner.start(delay), cleaner::close);
    }

    @Bean
    BackgroundWork resultExpiry(ResultRetention results, KeptlogProperties properties) {
        return BackgroundWork.every(
                "result-expiry", Stage.HOUSEKEEPING, properties.retentionInterval(), results::expire);
    }

    @Bean
    BackgroundWork resultSpace(ResultEviction results) {
        return BackgroundWork.every("result-space", Stage.HOUSEKEEPING, DISK_CHECK, results::makeRoom);
    }

    @Bean
    BackgroundWork retentionRounds(RetentionService retention) {
        return new BackgroundWork("retention", Stage.HOUSEKEEPING, retention::start, retention::close);
    }

    @Bean
    @Primary
    SpaceGate spaceGate(RetentionService retention, DiskSpace disk, ArchiveService archive) {
        return new SpaceGate(retention, disk, archive);
    }

    @Bean
    @Primary
    ExplainService.Problems topicProblems(HealthService health, SpaceGate space) {
        return topic -> Stream.concat(health.problemsOf(topic).stream(), Stream.ofNullable(space.problemOf(topic)))
                .toList();
    }
}
