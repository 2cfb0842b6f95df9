// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.FileSource;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.LogManager;
import io.keptlog.storage.log.format.RemovalFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link Backlog} of a single node: compares its open logs with the last commit. Thread-safe. */
final class DirectoryBacklog implements Backlog {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryBacklog.class);

    private final LogManager logs;
    private final FileLayer files;
    private final Path dataDir;
    private final long diskBytes;
    private final InstantSource clock;

    DirectoryBacklog(LogManager logs, FileSource source, long diskBytes, InstantSource clock) {
        this.logs = logs;
        this.files = source.files();
        this.dataDir = source.dataDir();
        this.diskBytes = diskBytes;
        this.clock = clock;
    }

    @Override
    public AtRisk of(PartitionLog log, Committer.@Nullable Confirmed confirmed) {
        ArchivedLog archived =
                Backlog.archived(confirmed, log.spec().ref(), log.spec().incarnation());
        LogFiles local = logs.appendedFiles(log.spec());
        long from = Math.max(local.firstOffset(), archived == null ? 0 : archived.endOffset());
        if (from >= local.end().endOffset()) {
            return AtRisk.NOTHING;
        }
        List<Extent> missing = (archived == null ? ArchivedLog.empty(log.spec()) : archived).missingOf(local);
        long bytes = missing.stream().mapToLong(Extent::sizeBytes).sum();
        long oldestMicros = missing.isEmpty()
                ? 0
                : appendMicros(
                        local, missing.getFirst().segment(), missing.getFirst().from());
        long sinceMillis = oldestMicros != 0
                ? TimeUnit.MICROSECONDS.toMillis(oldestMicros)
                : confirmed != null ? confirmed.summary().momentMillis() : clock.millis();
        return new AtRisk(local.end().endOffset() - from, bytes, Math.max(0, clock.millis() - sinceMillis));
    }

    /**
     * Returns when the frame at this position was appended, or 0 if it cannot be read. The error is left for the upload
     * to report.
     */
    private long appendMicros(LogFiles local, long segment, long position) {
        MemorySegment bytes = MemorySegment.ofArray(new byte[FrameHeader.HEADER_BYTES]);
        try (StoreFile file = files.open(local.paths().log(segment), FileLayer.Mode.READ)) {
            FrameHeader header = file.read(bytes, position) < bytes.byteSize()
                    ? null
                    : FrameHeader.read(bytes, 0, position, local.spec().incarnation());
            return header == null ? 0 : header.appendTimeMicros();
        } catch (IOException e) {
            return 0;
        }
    }

    @Override
    public AtRisk ofAll(Committer.@Nullable Confirmed confirmed) {
        return logs.all().stream().map(log -> of(log, confirmed)).reduce(AtRisk.NOTHING, AtRisk::plus);
    }

    @Override
    public List<Manifest.Hole> holes(Committer.@Nullable Confirmed confirmed) {
        if (confirmed == null) {
            return List.of();
        }
        List<Manifest.Hole> holes = new ArrayList<>(confirmed.summary().holes());
        for (PartitionLog log : logs.all()) {
            PartitionSpec spec = log.spec();
            ArchivedLog archived = Backlog.archived(confirmed, spec.ref(), spec.incarnation());
            long first = log.status().firstOffset();
            if (archived != null && first > archived.endOffset() && !deletedOnRequest(spec)) {
                holes.add(new Manifest.Hole(spec.ref(), archived.endOffset(), first, clock.millis()));
            }
        }
        return holes;
    }

    /**
     * Returns whether a user, and not retention, deleted the log's oldest messages. If the reason cannot be read, it
     * assumes retention, so that a possible hole is reported.
     */
    private boolean deletedOnRequest(PartitionSpec spec) {
        try {
            return RemovalFile.read(files, logs.appendedFiles(spec).paths().removal(), spec.incarnation())
                    == Gap.Reason.DELETION;
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public long appendedBytes() {
        return logs.appendedBytes();
    }

    @Override
    public boolean isGone(PartitionRef ref, long incarnation) {
        PartitionLog log = logs.find(ref);
        return log == null || log.spec().incarnation() != incarnation;
    }

    @Override
    public boolean isDiskNearlyFull() {
        try {
            return (double) files.usableBytes(dataDir) < FREE_SHARE_MIN * (double) diskBytes;
        } catch (IOException e) {
            LOG.warn("The free space of the disk is unknown, so retention waits for the archive: {}", e.getMessage());
            return false;
        }
    }

    @Override
    public boolean sharesDeviceWith(ObjectStore archive) {
        try {
            return archive.sharesDeviceWith(dataDir);
        } catch (IOException e) {
            LOG.warn("The archive's device is unknown, so it counts as that of the data directory: {}", e.toString());
            return true;
        }
    }
}
