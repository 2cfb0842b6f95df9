// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.archive.ArchiveSettings;
import io.keptlog.archive.Archiver;
import io.keptlog.archive.BrokerArchive;
import io.keptlog.archive.RunningArchive;
import io.keptlog.archive.StoredHistory;
import io.keptlog.archive.commit.ServerSource;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.metrics.ArchiveMeters;
import io.keptlog.service.archive.ArchiveOverview;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.log.LogManager;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The archive. Without {@code keptlog.archive.url}, the S3 client is not loaded, and a single node starts no thread for it. */
@Configuration(proxyBeanMethods = false)
class ArchiveConfiguration {
    /** A bean that always exists, because the definitions of beans are made before the settings are known. */
    record MaybeArchiver(@Nullable RunningArchive archiver) {
        Runnable ifPresent(Consumer<RunningArchive> action) {
            return () -> Optional.ofNullable(archiver).ifPresent(action);
        }
    }

    @Bean
    MaybeArchiver archiver(
            KeptlogProperties properties,
            Optional<DataDirectory> data,
            Optional<FileCatalog> catalog,
            Optional<FileOffsetStore> offsets,
            Optional<LogManager> logs,
            Optional<ArchivedCluster> cluster,
            RecoveryReports reports,
            MeterRegistry registry,
            InstantSource clock) {
        ArchiveSettings settings = settings(properties);
        if (cluster.isPresent()) {
            return new MaybeArchiver(ofBroker(settings, cluster.get(), registry, clock));
        }
        if (settings == null) {
            return new MaybeArchiver(null);
        }
        var source = new ServerSource(
                data.orElseThrow(), catalog.orElseThrow(), offsets.orElseThrow(), logs.orElseThrow(), reports, clock);
        var archiver = new Archiver(
                settings, source, logs.orElseThrow(), source.dataDir().toFile().getTotalSpace(), clock);
        ArchiveMeters.watch(registry, archiver::status);
        return new MaybeArchiver(archiver);
    }

    private static @Nullable ArchiveSettings settings(KeptlogProperties properties) {
        KeptlogProperties.Archiving given = properties.archive();
        return given.url() == null
                ? null
                : new ArchiveSettings(
                        ArchiveUrl.parse(given.url()),
                        given.interval(),
                        given.keep(),
                        given.rate().toBytes(),
                        given.verifyRate().toBytes(),
                        given.verifyEvery(),
                        given.singleWriter(),
                        given.writeTimeout());
    }

    /** Other brokers may have an archive although this one has none, so its meters come when it finds that out. */
    private static BrokerArchive ofBroker(
            @Nullable ArchiveSettings settings, ArchivedCluster cluster, MeterRegistry registry, InstantSource clock) {
        var watched = new AtomicBoolean();
        return new BrokerArchive(settings, cluster, clock, archive -> {
            if (!watched.getAndSet(true)) {
                ArchiveMeters.watch(registry, () -> archive.exists() ? archive.status() : null);
            }
        });
    }

    @Bean
    ArchiveService archiveService(MaybeArchiver maybe, KeptlogProperties properties) {
        return new ArchiveService(maybe.archiver, properties.archive().writeTimeout());
    }

    @Bean
    ArchiveOverview archiveOverview(ArchiveService archive, KeptlogProperties properties) {
        ArchiveSettings settings = settings(properties);
        return new ArchiveOverview(archive, settings == null ? null : new StoredHistory(settings));
    }

    @Bean
    BackgroundWork archiving(MaybeArchiver maybe) {
        return new BackgroundWork(
                "archive",
                Stage.ARCHIVE,
                maybe.ifPresent(RunningArchive::start),
                maybe.ifPresent(RunningArchive::close));
    }

    @Bean
    BackgroundWork archiveWaitsStop(MaybeArchiver maybe) {
        return BackgroundWork.atStop("archive-waits", Stage.ARCHIVE_WAITS, maybe.ifPresent(RunningArchive::endWaits));
    }
}
