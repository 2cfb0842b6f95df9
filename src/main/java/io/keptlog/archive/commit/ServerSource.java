// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.JournalCopy;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.journal.JournalChanges;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.LogManager;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Source} for a single node, inside the running server. It archives only frames that were synced, so a power failure never leaves the archive
 * ahead of the log.
 */
public final class ServerSource implements FileSource {
    private static final Duration SYNC_WAIT = Duration.ofSeconds(30);

    private final DataDirectory data;
    private final FileCatalog catalog;
    private final FileOffsetStore offsets;
    private final LogManager logs;
    private final RecoveryReports reports;
    private final InstantSource clock;

    /**
     * The previous capture, to which the next one adds the journals' changes. If it is null, the next capture starts
     * from full snapshots.
     */
    private @Nullable Taken last;

    private record Taken(long millis, long epoch, JournalCopy catalog, JournalCopy offsets, List<LogFiles> logs) {}

    public ServerSource(
            DataDirectory data,
            FileCatalog catalog,
            FileOffsetStore offsets,
            LogManager logs,
            RecoveryReports reports,
            InstantSource clock) {
        this.data = data;
        this.catalog = catalog;
        this.offsets = offsets;
        this.logs = logs;
        this.reports = reports;
        this.clock = clock;
    }

    @Override
    public FileLayer files() {
        return data.files();
    }

    @Override
    public Path dataDir() {
        return data.root();
    }

    @Override
    public Moment capture() throws IOException {
        if (catalog.damage() != null) {
            throw new IOException(
                    "Nothing is archived while the catalog is damaged, so that the archive keeps its intact copy.");
        }
        Taken taken = catalog.whileUnchanged(this::take);
        for (LogFiles files : taken.logs()) {
            PartitionLog log = open(files.spec().ref(), files.spec().incarnation());
            if (log != null && log.syncTarget().persistedEnd() < files.end().endOffset()) {
                log.syncTarget().kick();
            }
        }
        var deadline = Deadline.in(SYNC_WAIT);
        List<LogFiles> synced = new ArrayList<>();
        List<String> incomplete = new ArrayList<>();
        for (LogFiles files : taken.logs()) {
            synced.add(synced(files, deadline, incomplete));
        }
        return new Moment(
                taken.millis(),
                taken.epoch(),
                taken.catalog(),
                taken.offsets(),
                FileSourceLog.of(this, synced),
                incomplete);
    }

    private Taken take(CatalogState state) {
        Taken before = last;
        if (before == null) {
            catalog.feed().restart();
            offsets.feed().restart();
        }
        last = null;
        long millis = clock.millis();
        JournalChanges offsetChanges = offsets.feed().take();
        List<LogFiles> ends =
                Source.partitions(state).stream().map(logs::appendedFiles).toList();
        var taken = new Taken(
                millis,
                data.epoch(),
                (before == null ? JournalCopy.EMPTY : before.catalog())
                        .plus(JournalCopy.of(catalog.feed().take())),
                (before == null ? JournalCopy.EMPTY : before.offsets()).plus(JournalCopy.of(offsetChanges)),
                ends);
        last = taken;
        return taken;
    }

    /**
     * Waits until a log's captured frames are synced. If its fsync has failed, this returns only the part that was
     * synced before. The other logs must still be archived then, because the disk may be about to die.
     */
    private LogFiles synced(LogFiles files, Deadline deadline, List<String> incomplete) throws SourceChangedException {
        PartitionSpec spec = files.spec();
        long end = files.end().endOffset();
        if (end == 0 || files.damaged()) {
            return end == 0 ? files : logs.syncedFiles(spec);
        }
        PartitionLog log = open(spec.ref(), spec.incarnation());
        try {
            if (log != null && log.syncTarget().persistedEnd() < end) {
                log.syncTarget().awaitPersisted(end, deadline);
            }
        } catch (KeptlogException e) {
            if (log != null && log.status().state() == LogStatus.State.FENCED) {
                LogFiles part = logs.syncedFiles(spec);
                incomplete.add("Partition " + spec.ref() + " is fenced, and is archived only below offset "
                        + part.end().endOffset() + ".");
                return stillOpen(part);
            }
            if (open(spec.ref(), spec.incarnation()) != null) {
                throw e;
            }
        }
        return stillOpen(files);
    }

    private LogFiles stillOpen(LogFiles files) throws SourceChangedException {
        if (open(files.spec().ref(), files.spec().incarnation()) == null) {
            throw new SourceChangedException("Partition " + files.spec().ref() + " was deleted.");
        }
        return files;
    }

    private @Nullable PartitionLog open(PartitionRef ref, long incarnation) {
        PartitionLog log = logs.find(ref);
        return log != null && log.spec().incarnation() == incarnation ? log : null;
    }

    @Override
    public boolean stillHas(PartitionRef ref, long incarnation, long segment) {
        PartitionLog log = open(ref, incarnation);
        return log != null && log.status().firstOffset() <= segment;
    }

    @Override
    public boolean wasRewritten(PartitionSpec partition) {
        return reports.list().stream()
                .anyMatch(report -> report.incarnation() == partition.incarnation()
                        && (report.action() == RecoveryReport.Action.REPAIRED
                                || report.action() == RecoveryReport.Action.CUT));
    }
}
