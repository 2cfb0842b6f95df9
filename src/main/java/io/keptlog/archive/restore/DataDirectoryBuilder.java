// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.commit.Source;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.JournalImages;
import io.keptlog.storage.log.LogManager;
import io.keptlog.storage.log.LogSettings;
import io.keptlog.storage.log.StoreEnvironment;
import io.keptlog.storage.log.recovery.CatalogView;
import io.keptlog.storage.tools.RepairPlan;
import io.keptlog.storage.tools.RepairPlanner;
import io.keptlog.storage.tools.Repairer;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;

/**
 * The last step of a restore into a directory: writes the journals, and opens the result once with the server's own recovery to prove that a server can use
 * it. That reads only the end of each log. It writes no clean-shutdown marker, because the archived server did not stop at this state.
 */
final class DataDirectoryBuilder {
    private static final Duration SYNC_WAIT = Duration.ofMinutes(5);

    private final FileLayer files;
    private final InstantSource clock;
    private final ThreadFactory threads;
    private final List<String> missing = new ArrayList<>();
    private long lostMessages;

    DataDirectoryBuilder(FileLayer files, InstantSource clock, ThreadFactory threads) {
        this.threads = threads;
        this.files = files;
        this.clock = clock;
    }

    /**
     * Builds the data directory from the fetched logs.
     *
     * @param broken the partitions that lack frames. They are repaired so that readers get a gap, and each gets its own
     *     report
     * @param report the report of the restore, which the server will show
     */
    Target.Built run(
            RestoreDirectory directory,
            Manifest manifest,
            CatalogState catalog,
            long epoch,
            List<PartitionRef> broken,
            RecoveryReport report)
            throws IOException {
        var environment = new JournalEnvironment(threads, clock, StoreObserver.NONE);
        try (DataDirectory data = DataDirectory.open(files, directory.data(), clock);
                FileRecoveryReports reports = FileRecoveryReports.open(data, environment)) {
            data.raiseEpochAbove(epoch - 1);
            reports.add(report);
            JournalImages.write(data, catalog, manifest.offsets().decompress());
            directory.moveLogsToData();
            for (PartitionRef ref : broken) {
                rechain(data, reports, Objects.requireNonNull(catalog.findPartition(ref)));
            }
            try (FileCatalog opened = FileCatalog.open(data, reports, environment);
                    FileOffsetStore offsets = FileOffsetStore.open(
                            data, reports, environment, Limits.FLUSH_AGE_DEFAULT_MILLIS, ConsumerLimit.DEFAULT)) {
                offsets.forget(Source.partitions(manifest.catalogState()).stream()
                        .filter(spec -> catalog.findPartition(spec.ref()) == null)
                        .toList());
                requireNone(opened.faults());
                openLogs(data, reports, offsets, catalog);
            }
            return new Target.Built(data.epoch(), lostMessages, missing, List.of());
        } catch (DataDirectoryException | KeptlogException e) {
            throw new IOException("The restored directory cannot be opened: " + e.getMessage(), e);
        }
    }

    private void rechain(DataDirectory data, RecoveryReports reports, PartitionSpec spec) throws IOException {
        RepairPlan plan = RepairPlanner.plan(files, data.root(), spec, null, RepairPlan.Mode.KEEP_BEYOND);
        String _ = new Repairer(files, data.root(), reports, clock).apply(plan);
        lostMessages += plan.lost().stream()
                .mapToLong(lost -> lost.toOffset() - lost.fromOffset())
                .sum();
        missing.add("Partition " + spec.ref() + " has lost " + plan.lostText()
                + ". A job may be acknowledged although its result was among them.");
    }

    private void openLogs(DataDirectory data, RecoveryReports reports, FileOffsetStore offsets, CatalogState catalog)
            throws IOException {
        var environment = new StoreEnvironment(
                data.root(), files, clock, threads, data::raiseEpochAbove, reports, offsets::clamp, StoreObserver.NONE);
        try (LogManager logs = LogManager.open(
                environment,
                LogSettings.defaults(),
                new CatalogView(Source.partitions(catalog), List.copyOf(catalog.removals()), true))) {
            requireNone(logs.faults());
            List<PartitionRef> unsynced = logs.drain(Deadline.in(SYNC_WAIT));
            logs.withholdCleanMark();
            if (!unsynced.isEmpty()) {
                throw new IOException("Partition " + unsynced.getFirst() + " could not be synced.");
            }
        }
    }

    private static void requireNone(List<Fault> faults) throws IOException {
        if (!faults.isEmpty()) {
            throw new IOException("The restored directory cannot be opened: "
                    + faults.getFirst().component() + ": " + faults.getFirst().reason());
        }
    }
}
