// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.ArchivedLog.Pack;
import io.keptlog.archive.format.DataObject;
import io.keptlog.domain.PartitionRef;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The second step of a commit: uploads the frames that the {@link PendingCommit} lacks. Partitions with few new frames share mixed objects, so the number of
 * requests does not grow with the partitions. One with many gets packs of its own, which need no repacking. For one thread.
 */
final class Uploader {

    private final PendingCommit pending;
    private final ObjectBuilder builder;
    private final Throttle throttle;
    private final long packMinBytes;

    /** The archived logs as they will be once the builder's object has been uploaded. */
    private final Map<PartitionRef, ArchivedLog> staged = new LinkedHashMap<>();

    private final List<Extent> extents = new ArrayList<>();

    /** When the work on the object in the builder began. */
    private long beganNanos;

    Uploader(PendingCommit pending, ObjectBuilder builder, Throttle throttle, long packMinBytes) {
        this.pending = pending;
        this.builder = builder;
        this.throttle = throttle;
        this.packMinBytes = packMinBytes;
    }

    /** @param incomplete gets a sentence for each log that cannot be read to its end */
    void upload(List<SourceLog> logs, long nowMillis, List<String> incomplete) throws IOException {
        beganNanos = System.nanoTime();
        builder.clear();
        staged.clear();
        extents.clear();
        List<SourceLog> large = new ArrayList<>();
        for (SourceLog from : logs) {
            if (from.missingBytes(pending.get(from.spec().ref())) >= packMinBytes) {
                large.add(from);
            } else {
                add(from, false, nowMillis, incomplete);
            }
        }
        flush(false, nowMillis);
        for (SourceLog from : large) {
            add(from, true, nowMillis, incomplete);
            flush(true, nowMillis);
        }
    }

    private void add(SourceLog from, boolean alone, long nowMillis, List<String> incomplete) throws IOException {
        ArchivedLog log = pending.get(from.spec().ref());
        long triedNanos = System.nanoTime();
        try {
            for (var added = builder.addNext(log, from); added != null; added = builder.addNext(log, from)) {
                log = grown(log, added, from);
                staged.put(log.ref(), log);
                PendingCommit.join(extents, added.extent());
                if (builder.isFull()) {
                    flush(alone, nowMillis);
                    log = pending.get(log.ref());
                }
                triedNanos = System.nanoTime();
            }
        } catch (Source.UnreadableException e) {
            // Leave the failed read out of the measured time, because it says nothing about the speed of uploads.
            beganNanos += System.nanoTime() - triedNanos;
            incomplete.add("Partition " + log.ref() + " is archived only below offset " + log.endOffset() + ": "
                    + e.getMessage() + ".");
        }
    }

    private static ArchivedLog grown(ArchivedLog log, ObjectBuilder.Added added, SourceLog from) throws IOException {
        Extent extent = added.extent();
        List<ArchivedLog.Segment> segments = new ArrayList<>(log.segments());
        ArchivedLog.Segment known = !segments.isEmpty() && segments.getLast().baseOffset() == extent.segment()
                ? segments.removeLast()
                : null;
        segments.add(
                known != null && known.previous() != null
                        ? known.upTo(extent.to())
                        : from.segment(extent.segment(), extent.to()));
        return log.withSegments(segments, added.end(), added.lastFramePosition());
    }

    private void flush(boolean alone, long nowMillis) throws IOException {
        if (builder.isEmpty()) {
            return;
        }
        long frameBytes = builder.frameBytes();
        DataObject object = pending.upload(builder);
        throttle.uploaded(frameBytes, System.nanoTime() - beganNanos);
        beganNanos = System.nanoTime();
        long commit = DataObject.commitOf(object.key());
        for (ArchivedLog log : staged.values()) {
            ArchivedLog.Mixed before = log.mixed();
            if (alone) {
                pending.put(log.withObjects(
                        Stream.concat(log.packs().stream(), Stream.of(new Pack(object, extents)))
                                .toList(),
                        before));
            } else {
                pending.put(log.withObjects(
                        log.packs(),
                        before == null
                                ? new ArchivedLog.Mixed(commit, commit, nowMillis)
                                : new ArchivedLog.Mixed(before.firstCommit(), commit, before.sinceMillis())));
            }
        }
        if (!alone) {
            pending.mixed().add(object);
        }
        staged.clear();
        extents.clear();
    }
}
