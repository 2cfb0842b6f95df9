// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.journal.ArchivedOffsets;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * Restores one partition into a cluster's ledgers, frame by frame. For one thread at a time.
 *
 * <p>A checkpoint in the cluster says where the next process must resume. The ledgers may have more than that, and after a take-over from an earlier commit
 * they may have different frames. So they are kept only if the archive's frames continue the checkpoint's chain, and one of them has the offset, epoch and
 * time of the ledgers' last frame. Otherwise the partition is written again, because ledgers cannot be truncated.
 */
final class ClusterLogRestorer implements AutoCloseable {
    /**
     * A checkpoint is saved after this many bytes, so that an interrupted restore need not read the archive from its
     * beginning.
     */
    private static final long SAVE_EVERY_BYTES = 256 << 20;

    /**
     * A checkpoint is also saved after this many commits. A resumed restore reads all objects since the checkpoint,
     * even if they have little of this partition.
     */
    private static final int SAVE_EVERY_COMMITS = 12;

    /**
     * How far a partition has been restored. It is stored in the cluster as JSON.
     *
     * @param history the {@link DirectoryTransfer#history} that the written frames come from; empty if that is not
     *     known
     * @param lossy whether messages were left out. The next process then begins again, so that it can report them
     * @param chain the state of the checksum chain at the cursor; null before the first frame
     */
    record Checkpoint(
            long copy,
            String history,
            long firstOffset,
            boolean lossy,
            @JsonProperty("place") SegmentPosition cursor,
            @Nullable FrameChain chain) {}

    private final ClusterWriter cluster;
    private final PartitionSpec spec;
    private final List<Gap> lost = new ArrayList<>();
    private final NavigableMap<Long, Long> segmentEnds = new TreeMap<>();

    private ArchivedLog log;
    private String history = "";
    private FrameLocations sources;

    private State state;
    private boolean trusted;
    private boolean lossy;
    private long firstOffset;
    private SegmentPosition cursor = SegmentPosition.BEFORE_ALL;
    private @Nullable FrameChain chain;
    /**
     * The offset after the last message that was written to the cluster, or that is known to be missing from the
     * archive.
     */
    private long nextOffset;

    private ClusterWriter.@Nullable Log out;
    /**
     * Where the ledgers ended when they were opened, if that is beyond the checkpoint. It becomes null when the
     * archive's frames have been compared up to that point.
     */
    private @Nullable FrameChain unconfirmed;

    private boolean trimmed;
    private long unsavedBytes;
    private long savedCommit;

    private enum State {
        /** The cluster has nothing of the partition. */
        ABSENT,
        /** The cluster's copy must be deleted. */
        OUTDATED,
        /** The cluster's copy was empty when this round of writing began. */
        NEW,
        /** The cluster's copy has frames from earlier rounds or from an earlier process. */
        CONTINUED,
        /** The cluster's copy has frames that differ from those in the archive, so it must be written again. */
        DIVERGED
    }

    /**
     * @param stored the partition's checkpoint. It is null if the cluster has nothing of the partition, and empty if
     *     the cluster's copy must be replaced
     */
    ClusterLogRestorer(ClusterWriter cluster, PartitionSpec spec, ArchivedLog log, byte @Nullable [] stored) {
        this.cluster = cluster;
        this.spec = spec;
        this.log = log;
        this.sources = new FrameLocations(cluster.frameMaxBytes());
        Checkpoint checkpoint = stored == null || stored.length == 0
                ? null
                : JsonMapper.shared().readValue(stored, Checkpoint.class);
        this.state = stored == null ? State.ABSENT : State.OUTDATED;
        if (checkpoint != null && !checkpoint.lossy && checkpoint.copy == log.copy()) {
            state = State.CONTINUED;
            history = checkpoint.history;
            trusted = true;
            firstOffset = checkpoint.firstOffset;
            cursor = checkpoint.cursor;
            chain = checkpoint.chain;
            nextOffset = chain == null ? firstOffset : chain.endOffset();
        }
    }

    PartitionSpec spec() {
        return spec;
    }

    Tombstone id() {
        return new Tombstone(spec.ref(), spec.incarnation());
    }

    ArchivedLog log() {
        return log;
    }

    FrameLocations sources() {
        return sources;
    }

    /**
     * Chooses the commit to which this partition is restored. This changes nothing in the cluster yet.
     *
     * @param later the partition as that commit has it
     * @param ofHistory that commit's {@link DirectoryTransfer#history}
     * @return whether the archive's objects that were already read must be read again, because they may have frames
     *     that are needed now
     */
    boolean setTargetCommit(ArchivedLog later, String ofHistory) {
        boolean sameFrames = later.copy() == log.copy() && ofHistory.equals(history);
        boolean continues = later.copy() == log.copy()
                && later.firstOffset() >= firstOffset
                && later.firstOffset() <= nextOffset
                && later.endOffset() >= nextOffset;
        boolean grows = sameFrames && later.firstOffset() == log.firstOffset() && later.endOffset() >= log.endOffset();
        log = later;
        history = ofHistory;
        trusted &= sameFrames;
        segmentEnds.clear();
        later.segments().forEach(segment -> segmentEnds.put(segment.baseOffset(), segment.endPosition()));
        if (state != State.CONTINUED || !continues) {
            forget();
        }
        if (!grows) {
            sources = new FrameLocations(cluster.frameMaxBytes());
        }
        wantTheRest();
        return !grows;
    }

    private void forget() {
        close();
        state = state == State.ABSENT ? State.ABSENT : State.OUTDATED;
        trusted = true;
        lossy = false;
        lost.clear();
        firstOffset = log.firstOffset();
        nextOffset = firstOffset;
        cursor = SegmentPosition.BEFORE_ALL;
        chain = null;
    }

    /** Lets the next round write all frames again. */
    void beginAgain() {
        forget();
        sources = new FrameLocations(cluster.frameMaxBytes());
        wantTheRest();
    }

    private void wantTheRest() {
        segmentEnds.tailMap(cursor.segment(), true).forEach((segment, end) -> {
            if (from(segment) < end) {
                sources.want(SegmentPosition.range(segment, from(segment), end));
            }
        });
    }

    private long from(long segment) {
        return segment == cursor.segment() ? cursor.position() : SegmentHeader.FIRST_FRAME_POSITION;
    }

    long lackingBytes() {
        return segmentEnds.tailMap(cursor.segment(), true).entrySet().stream()
                .mapToLong(segment -> Math.max(0, segment.getValue() - from(segment.getKey())))
                .sum();
    }

    boolean isTrusted() {
        return trusted;
    }

    boolean hasDiverged() {
        return state == State.DIVERGED;
    }

    /** Returns whether the cluster already has the partition as the target commit does. */
    boolean isCurrent() {
        return out != null && trusted && firstOffset == log.firstOffset() && lackingBytes() == 0;
    }

    /**
     * Begins a round of writing. It deletes an outdated copy, opens the partition's ledgers, and compares their end
     * with the checkpoint.
     */
    void open(CatalogState catalog) {
        if (state == State.OUTDATED) {
            cluster.delete(id());
        }
        boolean isNew = state != State.CONTINUED;
        lossy = sources.isBroken();
        if (isNew || lossy) {
            writeCheckpoint();
        }
        state = isNew ? State.NEW : State.CONTINUED;
        if (out != null) {
            return;
        }
        ClusterWriter.Log opened = cluster.open(spec, catalog);
        out = opened;
        trimmed = false;
        if (chain == null && opened.end().endOffset() < firstOffset) {
            opened.deleteBefore(beginning(firstOffset), reason());
        }
        FrameChain end = opened.end();
        boolean atCheckpoint = chain == null ? end.endOffset() == firstOffset : isSameFrame(chain, end);
        unconfirmed = atCheckpoint ? null : end;
        if (!atCheckpoint && end.endOffset() <= nextOffset) {
            state = State.DIVERGED;
        }
    }

    private static boolean isSameFrame(FrameChain a, FrameChain b) {
        return a.endOffset() == b.endOffset()
                && a.epoch() == b.epoch()
                && a.lastAppendTimeMicros() == b.lastAppendTimeMicros();
    }

    private FrameChain beginning(long offset) {
        return offset == log.endOffset() ? log.end() : new FrameChain(offset, 0, 0, 0);
    }

    private Gap.Reason reason() {
        return log.deletedOnRequest() ? Gap.Reason.DELETION : Gap.Reason.RETENTION;
    }

    private ClusterWriter.Log out() {
        return Objects.requireNonNull(out);
    }

    /** Returns the position of the next frame to restore, or null if no frame is left. */
    private @Nullable SegmentPosition next() {
        Long end = segmentEnds.get(cursor.segment());
        if (end != null && cursor.position() < end) {
            return cursor;
        }
        Long segment = segmentEnds.higherKey(cursor.segment());
        return segment == null ? null : new SegmentPosition(segment, SegmentHeader.FIRST_FRAME_POSITION);
    }

    /**
     * Writes those frames of the piece that the partition needs next. Pieces must be passed in the order of the log.
     *
     * @return the number of bytes that were used
     */
    long take(Piece piece) throws IOException {
        SegmentPosition next = next();
        Long segmentEnd = segmentEnds.get(piece.segment());
        if (next == null || segmentEnd == null || state == State.DIVERGED) {
            return 0;
        }
        var start = new SegmentPosition(piece.segment(), piece.position());
        long to = Math.min(piece.endPosition(), segmentEnd);
        boolean afterHole = next.isBefore(start);
        SegmentPosition from = afterHole ? start : next;
        if (from.segment() != piece.segment() || from.position() >= to || (afterHole && !sources.lacks(next))) {
            return 0;
        }
        if (from.segment() != cursor.segment() && unconfirmed == null) {
            out().endSegment();
        }
        var wanted = new Piece(
                piece.copy(),
                piece.incarnation(),
                piece.segment(),
                from.position(),
                piece.view(from.position(), to - from.position()));
        ScanEnd end = wanted.scan(afterHole ? null : chain, (header, crc, position, frame) -> {
            // A gap in the offsets between adjacent frames comes from a repair, which reported it at the time. So it
            // does not count as a loss of this restore.
            if (!(afterHole && position == from.position())) {
                nextOffset = header.baseOffset();
            }
            FrameSplitter.split(header, frame, cluster.frameMaxBytes(), this::append, tooLarge -> {});
            lose(header.endOffset());
        });
        long bytes = end.position() - from.position();
        if (bytes > 0) {
            cursor = new SegmentPosition(from.segment(), end.position());
            chain = end.end();
            unsavedBytes += bytes;
        }
        if (unsavedBytes >= SAVE_EVERY_BYTES && state != State.DIVERGED && unconfirmed == null) {
            save();
        }
        return bytes;
    }

    private void append(FrameHeader header, MemorySegment body) {
        FrameChain ledgers = unconfirmed;
        if (ledgers != null && header.endOffset() >= ledgers.endOffset()) {
            unconfirmed = null;
            if (!isSameFrame(ledgers, ledgers.after(header, 0))) {
                state = State.DIVERGED;
            }
        }
        if (state != State.DIVERGED) {
            lose(header.baseOffset());
            out().append(header, body);
            nextOffset = header.endOffset();
        }
    }

    private void lose(long toOffset) {
        if (toOffset > nextOffset) {
            boolean joins = !lost.isEmpty() && lost.getLast().toOffset() == nextOffset;
            lost.add(new Gap(joins ? lost.removeLast().fromOffset() : nextOffset, toOffset, Gap.Reason.DAMAGE));
            nextOffset = toOffset;
        }
    }

    /** Ends a round: waits for the bookies, and deletes what the commit no longer has. */
    void settle(long commit, long unsavedMaxBytes) throws IOException {
        SegmentPosition next = next();
        boolean reachedEnd = next == null
                ? segmentEnds.isEmpty() || log.end().equals(chain)
                // The remaining frames are missing from the archive, so no more can be written.
                : sources.lacks(next);
        if (state == State.NEW && !reachedEnd) {
            throw new DamagedArchiveException(
                    "The frames of partition " + spec.ref() + " do not form a chain after offset " + nextOffset + ".");
        }
        if (!reachedEnd || unconfirmed != null || state == State.DIVERGED) {
            state = State.DIVERGED;
            return;
        }
        lose(log.endOffset());
        state = State.CONTINUED;
        boolean changed = !trusted || firstOffset != log.firstOffset();
        trimmed &= firstOffset == log.firstOffset();
        trusted = true;
        firstOffset = log.firstOffset();
        sources = new FrameLocations(cluster.frameMaxBytes());
        out().flush();
        if (changed) {
            save();
        }
        saveIfDue(commit, unsavedMaxBytes);
        if (!trimmed) {
            out().deleteBefore(beginning(firstOffset), reason());
            trimmed = true;
        }
    }

    void saveIfDue(long commit, long unsavedMaxBytes) {
        if (unsavedBytes > 0 && (unsavedBytes >= unsavedMaxBytes || commit - savedCommit >= SAVE_EVERY_COMMITS)) {
            save();
        }
        savedCommit = unsavedBytes == 0 ? commit : savedCommit;
    }

    private void save() {
        out().save();
        writeCheckpoint();
        unsavedBytes = 0;
    }

    private void writeCheckpoint() {
        var checkpoint = new Checkpoint(log.copy(), trusted ? history : "", firstOffset, lossy, cursor, chain);
        cluster.putCheckpoint(id(), JsonMapper.shared().writeValueAsBytes(checkpoint));
    }

    /** Stores the partition's consumer offsets and its epoch. Call this after the last round. */
    void finish(ArchivedOffsets offsets, long epoch) {
        out().finish(offsets.of(spec, firstOffset, endOffset()), epoch);
    }

    /** Returns the end offset of the cluster's log. That is before the archive's end if the last messages are lost. */
    long endOffset() {
        return lost.isEmpty() || lost.getLast().toOffset() < log.endOffset()
                ? log.endOffset()
                : lost.getLast().fromOffset();
    }

    /** Returns the ranges of messages that the target commit has, but the cluster does not. */
    List<Gap> lost() {
        return lost;
    }

    @Override
    public void close() {
        if (out != null) {
            out.close();
        }
        out = null;
        unconfirmed = null;
        unsavedBytes = 0;
    }
}
