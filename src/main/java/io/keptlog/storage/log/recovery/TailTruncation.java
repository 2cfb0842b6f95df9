// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.SegmentFile;
import io.keptlog.storage.log.recovery.Diagnosis.RebuiltIndex;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a checked log appendable: copies a torn tail to the quarantine, removes it from the log, and puts the rest on
 * stable storage.
 *
 * <p>Each step is synced before the next one begins, so a recovery that was killed at any point can start again and
 * leads to the same log. After an IOException, the log has lost no intact frame, but must not take appends. Used once,
 * by one thread.
 */
final class TailTruncation {
    private static final Logger LOG = LoggerFactory.getLogger(TailTruncation.class);

    private final FileLayer files;
    private final PartitionPaths paths;
    private final Quarantine quarantine;
    private final PartitionReports reports;
    private final Diagnosis found;
    private final Diagnosis.Tail tail;
    private final long incarnation;
    private final long firstOffset;
    private final long endOffset;

    /** @param found the diagnosis of the log, which must not be damaged */
    TailTruncation(
            FileLayer files, PartitionPaths paths, Quarantine quarantine, PartitionReports reports, Diagnosis found) {
        this.files = files;
        this.paths = paths;
        this.quarantine = quarantine;
        this.reports = reports;
        this.found = found;
        this.tail = Objects.requireNonNull(found.tail());
        this.incarnation = found.spec().incarnation();
        this.firstOffset = found.firstOffset();
        this.endOffset = found.end().endOffset();
    }

    /** @return the checkpoint that is on disk now */
    Checkpoint run() throws IOException {
        Checkpoint evidence = found.evidence().newest();
        if (found.torn()) {
            evidence = cut(evidence);
        }
        if (evidence != null && !found.leftovers().isEmpty()) {
            // After a failed fsync, the checkpoint with the new first offset may be in the page cache only. It must not
            // be lost once the segments are gone.
            CheckpointFile.put(files, paths.checkpoint(), evidence);
        }
        for (FoundSegment leftover : found.leftovers()) { // Oldest first, so that a crash leaves no gap in the files.
            deleteIndex(leftover.baseOffset());
            files.delete(leftover.file());
            files.syncDirectory(paths.directory());
        }
        syncEarlierChanges();
        if (found.producers().forgotten()) {
            reports.rebuilt(
                    Found.FORGOTTEN_PRODUCERS,
                    firstOffset,
                    endOffset,
                    "The snapshot of idempotent producers could not be used. Their state was restored from the"
                            + " remaining frames, from offset " + firstOffset
                            + " on. A batch that was stored before that offset is stored again if it is sent again.");
        }
        boolean rewritten = rewriteAbove(evidence);
        writeEpochs();
        Checkpoint now = writeCheckpoint(evidence, rewritten);
        found.rebuilt().forEach(this::writeIndex);
        return now;
    }

    /**
     * Syncs what an earlier recovery may have changed just before it was killed. Such changes are visible through the
     * page cache, so this recovery does not repeat them, but a power failure would still undo them.
     */
    private void syncEarlierChanges() throws IOException {
        quarantine.sync();
        files.syncDirectory(paths.directory());
        if (files.exists(tail.file())) {
            try (StoreFile file = files.open(tail.file(), FileLayer.Mode.READ_WRITE)) {
                file.syncData();
            }
        }
    }

    private @Nullable Checkpoint cut(@Nullable Checkpoint evidence) throws IOException {
        long tornBytes = tail.contentEnd() - tail.position();
        String copy =
                tornBytes > 0 ? quarantine.copy(tail.file(), tail.position(), tail.contentEnd(), endOffset) : null;
        int later = found.later().size();
        reports.tornTail(
                Action.CUT,
                tail,
                copy,
                "The log ends at offset " + endOffset + ". Removed " + tornBytes + " bytes after it"
                        + (later == 0 ? "." : " and " + later + " later segments."));
        Checkpoint lowered = evidence;
        if (evidence != null && evidence.newestSegmentBase() > tail.segmentBase()) {
            // Take the later segments out of the checkpoint before they are moved. Otherwise, if this recovery is
            // killed, the next start would report them as missing.
            lowered = evidence.next(
                    evidence.firstOffset(),
                    tail.segmentBase(),
                    evidence.segmentBase(),
                    evidence.position(),
                    evidence.end());
            CheckpointFile.put(files, paths.checkpoint(), lowered);
        }
        for (FoundSegment segment : found.later().reversed()) {
            quarantine.move(segment.file(), segment.baseOffset());
            deleteIndex(segment.baseOffset());
        }
        deleteIndex(tail.segmentBase());
        clearTail();
        return lowered;
    }

    private void clearTail() throws IOException {
        try (StoreFile file = files.open(tail.file(), FileLayer.Mode.READ_WRITE)) {
            SegmentFile.writeZeros(file, tail.position(), tail.contentEnd());
            file.syncData();
        }
    }

    private void deleteIndex(long baseOffset) throws IOException {
        if (files.exists(paths.index(baseOffset))) {
            files.delete(paths.index(baseOffset));
            files.syncDirectory(paths.directory());
        }
    }

    /**
     * Writes every byte after the checkpoint again and syncs it. An fsync alone would prove nothing: after a failed
     * write-back, the kernel may hold bytes in clean pages that are not on the disk.
     *
     * @return whether there were any such bytes
     */
    private boolean rewriteAbove(@Nullable Checkpoint evidence) throws IOException {
        long fromBase = evidence == null ? found.segments().getLast().baseOffset() : evidence.segmentBase();
        boolean rewritten = false;
        for (RecoveredSegment segment : found.segments()) {
            if (segment.baseOffset() >= fromBase) {
                long from = evidence != null && segment.baseOffset() == fromBase ? evidence.position() : 0;
                rewritten |= rewrite(segment.file(), from, segment.endPosition());
            }
        }
        if (rewritten) {
            files.syncDirectory(paths.directory());
        }
        return rewritten;
    }

    private boolean rewrite(Path path, long from, long to) throws IOException {
        if (from >= to) {
            return false;
        }
        try (StoreFile file = files.open(path, FileLayer.Mode.READ_WRITE);
                Arena arena = Arena.ofConfined()) {
            MemorySegment chunk = arena.allocate(Math.min(to - from, FileFrameBytes.RECOVERY_READ_BYTES));
            for (long at = from; at < to; at += chunk.byteSize()) {
                MemorySegment part = chunk.asSlice(0, Math.min(chunk.byteSize(), to - at));
                if (file.read(part, at) != part.byteSize()) {
                    throw new IOException(path + " became shorter during the recovery");
                }
                file.write(part, at);
            }
            file.syncData();
        }
        return true;
    }

    /**
     * Brings the epochs file up to date. This must happen before the checkpoint is written, because the next start
     * relies on the file for all epochs before the checkpoint.
     */
    private void writeEpochs() throws IOException {
        if (found.epochsDamaged()) {
            reports.rebuilt(
                    Found.DAMAGED_INDEX, firstOffset, endOffset, "The list of epochs was rebuilt from the frames.");
        }
        EpochHistory onDisk = found.epochsOnDisk();
        boolean known = onDisk != null && onDisk.from(firstOffset).equals(found.epochs());
        if (!known && (found.epochsDamaged() || !found.epochs().entries().isEmpty())) {
            EpochFile.write(files, paths.epochs(), incarnation, found.epochs());
        }
    }

    private Checkpoint writeCheckpoint(@Nullable Checkpoint evidence, boolean rewritten) throws IOException {
        if (found.evidence().damaged()) {
            reports.rebuilt(
                    Found.DAMAGED_CHECKPOINT,
                    -1,
                    endOffset,
                    "The checkpoint was missing or damaged, so it could not show whether the end of the log was"
                            + " complete.");
        }
        Checkpoint before = evidence == null ? Checkpoint.beginning(incarnation) : evidence;
        Checkpoint now = before.next(firstOffset, tail.segmentBase(), tail.segmentBase(), tail.position(), tail.end())
                .withProducers(found.producers().seen())
                .withSavedBytes(found.segments().getLast().summary().savedBytes());
        if (evidence != null && !rewritten && !found.evidence().damaged() && now.saysTheSameAs(evidence)) {
            return evidence;
        }
        boolean fresh = !files.exists(paths.checkpoint());
        CheckpointFile.put(files, paths.checkpoint(), now);
        if (fresh) {
            files.syncDirectory(paths.directory());
        }
        if (evidence == null) {
            // The checkpoint file has two slots, and neither was valid. Write the second one too, so that the next
            // start does not report the damage again.
            now = now.after(now);
            CheckpointFile.put(files, paths.checkpoint(), now);
        }
        return now;
    }

    private void writeIndex(RebuiltIndex rebuilt) {
        RecoveredSegment segment = rebuilt.segment();
        Path path = paths.index(segment.baseOffset());
        try {
            if (rebuilt.damaged()) {
                reports.indexRebuilt(segment.summary());
            }
            IndexFile.write(files, path, incarnation, segment.summary(), segment.index());
        } catch (IOException | KeptlogException e) {
            // The index in memory is enough, and the next start rebuilds the file.
            LOG.warn("Cannot write the index {}", path, e);
        }
    }
}
