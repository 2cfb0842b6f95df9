// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.access.FileSigningKeys;
import io.keptlog.access.SigningKeys;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.lifecycle.ArchiveBesideKeys;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.EmptyStart;
import io.keptlog.lifecycle.Stage;
import io.keptlog.metrics.StoreMeters;
import io.keptlog.process.LocalDisk;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.LocalClaims;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.OpenFileLimit;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.RecoveryReports.QuarantineFiles;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.log.LogManager;
import io.keptlog.storage.log.LogSettings;
import io.keptlog.storage.log.Scrubber;
import io.keptlog.storage.log.StoreEnvironment;
import io.keptlog.storage.log.recovery.CatalogView;
import io.keptlog.storage.log.recovery.QuarantineDirectory;
import io.keptlog.storage.tools.ResultLogRepair;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.DependsOn;

/**
 * The store of a single node. Its beans open it in the order of their dependencies, before the first request: data directory (lock,
 * format, epoch), recovery reports, catalog, offsets, and then every log with its recovery. When a start fails half-way, Spring closes in
 * reverse order what was opened.
 */
@Configuration(proxyBeanMethods = false)
public class FileStoreConfiguration {
    @Bean
    FileLayer fileLayer() {
        return FileLayer.system();
    }

    @Bean
    @DependsOn("recentLog")
    DataDirectory dataDirectory(
            FileLayer files, KeptlogProperties properties, Optional<DevelopmentMode> development, InstantSource clock) {
        if (development.isEmpty() && files.exists(properties.dataDir().resolve(DevelopmentMode.DIRECTORY))) {
            throw new DataDirectory.DataDirectoryException(
                    "data directory " + properties.dataDir()
                            + " belongs to 'keptlog dev', whose password everybody knows; use another directory (keptlog.data-dir)");
        }
        KeptlogProperties.Archiving archive = properties.archive();
        if (archive.url() != null) {
            new EmptyStart(files, properties.dataDir(), archive.url(), archive.onEmpty(), clock).run();
            if (properties.sqs().masterSecret() == null) {
                ArchiveBesideKeys.check(files, properties.dataDir(), archive.url());
            }
        }
        return DataDirectory.open(files, properties.dataDir(), clock);
    }

    @Bean
    JournalEnvironment journalEnvironment(StoreMeters meters, InstantSource clock) {
        return new JournalEnvironment(
                Thread.ofPlatform().daemon().name("journal-", 0).factory(), clock, meters);
    }

    @Bean
    FileRecoveryReports recoveryReports(DataDirectory data, JournalEnvironment environment) {
        return FileRecoveryReports.open(data, environment);
    }

    @Bean
    CatalogLease catalogLease() {
        return CatalogLease.OF_ONE_NODE;
    }

    @Bean
    FileCatalog catalog(DataDirectory data, FileRecoveryReports reports, JournalEnvironment environment) {
        return FileCatalog.open(data, reports, environment);
    }

    @Bean
    FileOffsetStore offsetStore(
            DataDirectory data,
            FileRecoveryReports reports,
            JournalEnvironment environment,
            KeptlogProperties properties) {
        return FileOffsetStore.open(
                data,
                reports,
                environment,
                properties.flushAge().toMillis(),
                new ConsumerLimit(properties.maxConsumersPerPartition()));
    }

    @Bean
    LogManager partitionLogs(
            DataDirectory data,
            FileRecoveryReports reports,
            FileCatalog catalog,
            FileOffsetStore offsets,
            StoreMeters meters,
            InstantSource clock,
            KeptlogProperties properties)
            throws IOException {
        CatalogState state = catalog.state();
        var environment = new StoreEnvironment(
                data.root(),
                data.files(),
                clock,
                Thread.ofPlatform().daemon().name("segment-store-", 0).factory(),
                data::raiseEpochAbove,
                reports,
                offsets::clamp,
                meters);
        OpenFileLimit openFiles = OpenFileLimit.ofProcess();
        openFiles.checkPartitions(state.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .mapToInt(topic -> topic.storedSpecs().size())
                .sum());
        return LogManager.open(
                environment,
                LogSettings.defaults().withPartitionsMax(openFiles.partitions()).withFlushAgeMillis((int)
                        properties.flushAge().toMillis()),
                new CatalogView(
                        state.streams().values().stream()
                                .map(StreamEntry::topics)
                                .flatMap(topics -> topics.values().stream())
                                .map(TopicEntry::storedSpecs)
                                .flatMap(List::stream)
                                .toList(),
                        List.copyOf(state.removals()),
                        catalog.faults().isEmpty()),
                new ResultLogRepair(data.files(), data.root(), reports, clock));
    }

    @Bean
    ClaimRouter claimRouter(OpenLogs logs, FileOffsetStore offsets, ClaimCoordinator coordinator) {
        return new LocalClaims(logs, offsets::claims, coordinator);
    }

    @Bean
    QuarantineFiles quarantineFiles(DataDirectory data) {
        return new QuarantineDirectory(data.files(), data.root());
    }

    @Bean
    Scrubber scrubber(
            PartitionLogs logs,
            DataDirectory data,
            FileRecoveryReports reports,
            StoreMeters meters,
            InstantSource clock,
            KeptlogProperties properties) {
        return new Scrubber(
                logs,
                data.files(),
                reports,
                meters,
                clock,
                Thread.ofPlatform().daemon().name("scrub").factory(),
                properties.scrub().rate().toBytes(),
                properties.scrub().every().toMillis());
    }

    /** The scrubber does not run if its rate is 0. */
    @Bean
    BackgroundWork scrubbing(Scrubber scrubber, KeptlogProperties properties) {
        Runnable start = properties.scrub().rate().toBytes() > 0 ? scrubber::start : () -> {};
        return new BackgroundWork("scrub", Stage.HOUSEKEEPING, start, scrubber::close);
    }

    @Bean
    DiskSpace diskSpace(DataDirectory data) {
        return new LocalDisk(data);
    }

    @Bean
    SigningKeys signingKeys(DataDirectory data) {
        return new FileSigningKeys(data.root());
    }
}
