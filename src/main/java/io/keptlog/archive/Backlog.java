// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Manifest;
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
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Compares open logs with what the archive has confirmed. Any thread. */
final class Backlog {
    private final LogManager logs;
    private final FileLayer files;
    private final InstantSource clock;

    Backlog(LogManager logs, FileLayer files, InstantSource clock) {
        this.logs = logs;
        this.files = files;
        this.clock = clock;
    }

    static @Nullable ArchivedLog archived(Committer.@Nullable Confirmed confirmed, PartitionRef ref, long incarnation) {
        ArchivedLog log = confirmed == null ? null : confirmed.logs().get(ref);
        return log != null && log.incarnation() == incarnation ? log : null;
    }

    AtRisk of(PartitionLog log, Committer.@Nullable Confirmed confirmed) {
        ArchivedLog archived = archived(confirmed, log.spec().ref(), log.spec().incarnation());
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

    /** 0 when the frame cannot be read; an upload reports that. */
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

    AtRisk ofAll(Committer.@Nullable Confirmed confirmed) {
        return logs.all().stream().map(log -> of(log, confirmed)).reduce(AtRisk.NOTHING, AtRisk::plus);
    }

    /** Those that a commit has recorded, and those that the next one will. */
    List<Manifest.Hole> holes(Committer.@Nullable Confirmed confirmed) {
        if (confirmed == null) {
            return List.of();
        }
        List<Manifest.Hole> holes = new ArrayList<>(confirmed.summary().holes());
        for (PartitionLog log : logs.all()) {
            PartitionSpec spec = log.spec();
            ArchivedLog archived = archived(confirmed, spec.ref(), spec.incarnation());
            long first = log.status().firstOffset();
            if (archived != null && first > archived.endOffset() && !deletedOnRequest(spec)) {
                holes.add(new Manifest.Hole(spec.ref(), archived.endOffset(), first, clock.millis()));
            }
        }
        return holes;
    }

    /** In doubt it was retention, which is the case to be told of. */
    private boolean deletedOnRequest(PartitionSpec spec) {
        try {
            return RemovalFile.read(files, logs.appendedFiles(spec).paths().removal(), spec.incarnation())
                    == Gap.Reason.DELETION;
        } catch (IOException e) {
            return false;
        }
    }
}
