// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.ArchivedLog.Pack;
import io.keptlog.archive.format.DataObject;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Uploads the frames that the draft lacks of a moment. Partitions share mixed objects, so the number of requests does not depend on how many were
 * written. A partition with much to upload gets packs at once, which spares it the repacking. For one thread.
 */
final class Uploader {
    private final Source source;
    private final Draft draft;
    private final ObjectBuilder builder;
    private final long packMinBytes;

    /** The partitions as they will be when the object in the builder is stored. */
    private final Map<PartitionRef, ArchivedLog> staged = new LinkedHashMap<>();

    private final List<Extent> extents = new ArrayList<>();

    Uploader(Source source, Draft draft, ObjectBuilder builder, long packMinBytes) {
        this.source = source;
        this.draft = draft;
        this.builder = builder;
        this.packMinBytes = packMinBytes;
    }

    /** @param incomplete gets a sentence for each log that cannot be read to its end */
    void upload(List<LogFiles> logs, long nowMillis, List<String> incomplete) throws IOException {
        builder.clear();
        staged.clear();
        extents.clear();
        List<LogFiles> large = new ArrayList<>();
        for (LogFiles files : logs) {
            if (draft.get(files.spec().ref()).missingOf(files).stream()
                            .mapToLong(Extent::sizeBytes)
                            .sum()
                    >= packMinBytes) {
                large.add(files);
            } else {
                add(files, false, nowMillis, incomplete);
            }
        }
        flush(false, nowMillis);
        for (LogFiles files : large) {
            add(files, true, nowMillis, incomplete);
            flush(true, nowMillis);
        }
    }

    private void add(LogFiles files, boolean alone, long nowMillis, List<String> incomplete) throws IOException {
        ArchivedLog log = draft.get(files.spec().ref());
        try {
            for (Extent extent : log.missingOf(files)) {
                for (long at = extent.from(); at < extent.to(); ) {
                    ObjectBuilder.Added added = builder.add(
                            log,
                            new Extent(extent.segment(), at, extent.to()),
                            log.segments().isEmpty() ? null : log.end());
                    log = grown(log, added, files);
                    staged.put(log.ref(), log);
                    Draft.join(extents, added.extent());
                    at = added.extent().to();
                    if (builder.isFull()) {
                        flush(alone, nowMillis);
                        log = draft.get(log.ref());
                    }
                }
            }
        } catch (ObjectBuilder.UnreadableException e) {
            incomplete.add("Partition " + log.ref() + " is archived only below offset " + log.endOffset() + ": "
                    + e.getMessage() + ".");
        }
    }

    private ArchivedLog grown(ArchivedLog log, ObjectBuilder.Added added, LogFiles files) throws IOException {
        long base = added.extent().segment();
        List<ArchivedLog.Segment> segments = new ArrayList<>(log.segments());
        boolean known = !segments.isEmpty() && segments.getLast().baseOffset() == base;
        long createdMicros = known
                ? segments.removeLast().createdMicros()
                : createdMicros(files.paths().log(base));
        segments.add(new ArchivedLog.Segment(base, createdMicros, added.extent().to()));
        return log.withSegments(segments, added.end(), added.lastFramePosition());
    }

    /** 0 when the header is damaged or gone; the frames are worth having without it. */
    private long createdMicros(Path segment) throws IOException {
        MemorySegment block = MemorySegment.ofArray(new byte[SegmentHeader.BYTES]);
        try (StoreFile file = source.files().open(segment, FileLayer.Mode.READ)) {
            SegmentHeader header = SegmentHeader.read(block.asSlice(0, file.read(block, 0)));
            return header == null ? 0 : header.createdMicros();
        } catch (NoSuchFileException e) {
            return 0;
        }
    }

    private void flush(boolean alone, long nowMillis) throws IOException {
        if (builder.isEmpty()) {
            return;
        }
        DataObject object = draft.upload(builder);
        long commit = DataObject.commitOf(object.key());
        for (ArchivedLog log : staged.values()) {
            ArchivedLog.Mixed before = log.mixed();
            if (alone) {
                draft.put(log.withObjects(
                        Stream.concat(log.packs().stream(), Stream.of(new Pack(object, extents)))
                                .toList(),
                        before));
            } else {
                draft.put(log.withObjects(
                        log.packs(),
                        before == null
                                ? new ArchivedLog.Mixed(commit, commit, nowMillis)
                                : new ArchivedLog.Mixed(before.firstCommit(), commit, before.sinceMillis())));
            }
        }
        if (!alone) {
            draft.mixed().add(object);
        }
        staged.clear();
        extents.clear();
    }
}
