// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.TailWatch;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.LogState.Condition;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.RemovalFile;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.log.recovery.Damage;
import io.keptlog.storage.log.recovery.RecoveredLog;
import io.keptlog.storage.log.recovery.RecoveredSegment;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One partition's log in segment files. It reads and reports; {@link LogAppender} writes, and both share a {@link LogState}.
 * <p>Any thread. Reads take no lock that an append takes, and go on when the log is fenced, damaged or being deleted.
 */
final class SegmentedLog implements PartitionLog {

    private static final Logger LOG = LoggerFactory.getLogger(SegmentedLog.class);
    private static final int READ_TRIES = 100;

    private final LogContext context;
    private final PartitionSpec spec;
    private final long epoch;
    private final LogState state;
    private final LogDirectory directory;
    private final SharedBytes.Share inflated;
    /** The epochs before this start; they end at {@link #recoveredEnd}. */
    private final EpochHistory earlierEpochs;

    private final long recoveredEnd;
    /** The part that recovery could not make readable. */
    private final @Nullable Damage damage;
    /** The first damage that a read or the scrubber found. */
    private volatile @Nullable DamagedException readDamage;
    /** Why messages before the first offset are gone; read from the {@link RemovalFile} when first needed. */
    private volatile Gap.@Nullable Reason removalReason;
    /** Null when the log takes no appends. */
    private final @Nullable LogAppender appender;

    /**
     * Opens a log as recovery left it. Changes no file.
     *
     * @param epoch of the frames that are appended from now on
     */
    SegmentedLog(LogContext context, RecoveredLog recovered, PartitionPaths paths, long epoch) throws IOException {
        this.context = context;
        this.inflated = context.inflatedUnread().share();
        this.spec = recovered.spec();
        this.epoch = epoch;
        this.earlierEpochs = recovered.epochs();
        this.recoveredEnd = recovered.endOffset();
        this.damage = recovered.damage();
        String reason = damage == null ? "" : damage.reason();
        List<LogSegment> opened = new ArrayList<>();
        List<RecoveredSegment> found = recovered.segments();
        for (int i = 0; i < found.size(); i++) {
            RecoveredSegment segment = found.get(i);
            long sealedMicros = i + 1 < found.size() ? found.get(i + 1).createdMicros() : 0;
            opened.add(LogSegment.open(
                    context.files(), context.mappings(), segment, sealedMicros, damage == null && !segment.sealed()));
        }
        @Nullable LogSegment last = opened.isEmpty() ? null : opened.getLast();
        long position = last == null
                ? SegmentHeader.FIRST_FRAME_POSITION
                : recovered.active().endPosition();
        long saved = last == null ? 0 : recovered.active().summary().savedBytes();
        Tail end = new Tail(last, position, recovered.end(), 0, saved);
        Tail synced = recovered.state() == LogStatus.State.READ_ONLY ? checkpointed(recovered, last) : end;
        this.state = new LogState(spec, epoch, new Condition(recovered.state(), reason, false), opened, end, synced);
        this.directory = new LogDirectory(context.files(), paths, spec.ref());
        this.appender = damage == null ? new LogAppender(context, state, directory, recovered) : null;
    }

    /** Recovery could not sync a log that it left read-only, so only the checkpoint says what is on stable storage. */
    private static Tail checkpointed(RecoveredLog recovered, @Nullable LogSegment last) {
        Checkpoint known = recovered.checkpoint();
        return known != null
                ? new Tail(last, known.position(), known.end(), 0, known.savedBytes())
                : new Tail(
                        last,
                        SegmentHeader.FIRST_FRAME_POSITION,
                        new FrameChain(recovered.firstOffset(), 0, 0, 0),
                        0,
                        0);
    }

    @Override
    public PartitionSpec spec() {
        return spec;
    }

    @Override
    public Appended append(MessageBatch batch, Deadline deadline) {
        if (appender == null) {
            throw state.refusal();
        }
        return appender.append(batch, deadline);
    }

    @Override
    public @Nullable ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        if (appender == null) {
            throw state.refusal();
        }
        return appender.lastScheduled(scheduleId, deadline);
    }

    @Override
    public SyncTarget syncTarget() {
        return appender != null ? appender : new ReadOnlyTail(state);
    }

    @Override
    public Slice read(long fromOffset, int maxMessages, long maxBytes, Visibility visibility) {
        if (maxMessages < 1 || fromOffset < 0) {
            throw new IllegalArgumentException("read of " + maxMessages + " messages from offset " + fromOffset);
        }
        for (int tries = 1; ; tries++) {
            state.requireReadable();
            Tail bound = state.bound(visibility);
            List<LogSegment> current = state.segments();
            long first =
                    current.isEmpty() ? bound.endOffset() : current.getFirst().baseOffset();
            long from = Math.max(fromOffset, first);
            Gap gap = fromOffset < first ? new Gap(fromOffset, first, removalReason()) : null;
            if (from >= bound.endOffset()) {
                requireUndamaged(from);
                return new Slice(List.of(), from, 0, bound.endOffset(), epoch, gap, () -> {});
            }
            LogReader reader =
                    new LogReader(context, inflated, spec.incarnation(), current, bound, maxMessages, maxBytes);
            if (collect(reader, from, tries)) {
                return new Slice(
                        reader.runs(),
                        reader.startOffset(),
                        reader.count(),
                        bound.endOffset(),
                        epoch,
                        joined(gap, reader.gap()),
                        reader::unpin);
            }
        }
    }

    /** One gap for the removed beginning of the log and a hole right behind it. */
    private static @Nullable Gap joined(@Nullable Gap removed, @Nullable Gap lost) {
        if (removed == null || lost == null) {
            return removed == null ? lost : removed;
        }
        return new Gap(removed.fromOffset(), lost.toOffset(), lost.reason());
    }

    /** @return false when the segments were deleted meanwhile: start again with those that are left */
    private boolean collect(LogReader reader, long from, int tries) {
        boolean kept = false;
        try {
            reader.collect(from);
            kept = true;
        } catch (NoSuchFileException e) {
            kept = reader.count() > 0;
            if (!kept) {
                requireRetry(tries, from, from + 1, e);
            }
        } catch (NoDescriptorException e) {
            kept = reader.count() > 0;
            if (!kept) {
                throw unreadable(e);
            }
        } catch (DamagedException e) {
            kept = reader.count() > 0;
            if (!kept) {
                throw damaged(e);
            }
        } finally {
            if (!kept) {
                reader.unpin();
            }
        }
        return kept;
    }

    /** A file is missing: the log was closed (throws), its segments were deleted meanwhile (returns), or the file is lost (throws in the end). */
    private void requireRetry(int tries, long from, long to, NoSuchFileException e) {
        if (state.condition().state() == LogStatus.State.CLOSED) {
            throw state.refusal();
        }
        if (tries >= READ_TRIES) {
            throw damaged(new DamagedException(from, to, "its file is missing", e));
        }
    }

    private KeptlogException unreadable(NoDescriptorException cause) {
        return cause.refusal("partition " + state.ref() + " cannot be read right now");
    }

    /** Makes health show the damage. */
    void noteDamage(DamagedException e) {
        if (readDamage == null) {
            readDamage = e;
        }
    }

    private KeptlogException damaged(DamagedException e) {
        noteDamage(e);
        return damaged(e.fromOffset(), e.toOffset(), String.valueOf(e.getMessage()));
    }

    private KeptlogException damaged(long from, long to, String reason) {
        return new KeptlogException(
                        ErrorCode.PARTITION_DAMAGED,
                        "Partition " + state.ref() + " is damaged: " + Offsets.text(from, to) + " cannot be read: "
                                + reason + (reason.endsWith(".") ? "" : "."))
                .with("from_offset", from)
                .with("to_offset", to);
    }

    private void requireUndamaged(long from) {
        if (damage != null && state.condition().state() == LogStatus.State.DAMAGED) {
            throw damaged(damage.fromOffset(), Math.max(damage.toOffset(), from + 1), damage.reason());
        }
    }

    @Override
    public long offsetAt(long timestampMicros, Visibility visibility) {
        for (int tries = 1; ; tries++) {
            state.requireReadable();
            Tail bound = state.bound(visibility);
            List<LogSegment> current = state.segments();
            if (current.isEmpty()) {
                return bound.endOffset();
            }
            try {
                long found = new LogReader(context, inflated, spec.incarnation(), current, bound, 1, 1)
                        .offsetAt(timestampMicros);
                return Math.max(current.getFirst().baseOffset(), Math.min(found, bound.endOffset()));
            } catch (NoSuchFileException e) {
                requireRetry(tries, 0, bound.endOffset(), e);
            } catch (NoDescriptorException e) {
                throw unreadable(e);
            } catch (DamagedException e) {
                throw damaged(e);
            }
        }
    }

    /** Recovery cuts nothing from a log that it leaves damaged or read-only. */
    @Override
    public @Nullable Gap cutSince(long readerEpoch, long offset) {
        LogStatus.State now = state.condition().state();
        if (readerEpoch >= epoch || now == LogStatus.State.DAMAGED || now == LogStatus.State.READ_ONLY) {
            return null;
        }
        long kept = earlierEpochs.endOf(readerEpoch, recoveredEnd);
        return offset > kept ? new Gap(kept, offset, Gap.Reason.RECOVERY) : null;
    }

    @Override
    public LogStatus status() {
        long visibleEnd = state.bound(Visibility.TOPIC).endOffset();
        Tail persisted = state.synced();
        Tail last = state.end();
        List<LogSegment> current = state.segments();
        long size = 0;
        long saved = 0;
        for (LogSegment segment : current) {
            SegmentSummary sealed = segment.sealed();
            size += (sealed != null ? sealed.endPosition() : last.position()) - SegmentHeader.FIRST_FRAME_POSITION;
            saved += sealed != null ? sealed.savedBytes() : last.savedBytes();
        }
        return new LogStatus(
                current.isEmpty() ? last.endOffset() : current.getFirst().baseOffset(),
                last.endOffset(),
                visibleEnd,
                persisted.endOffset(),
                epoch,
                Math.max(1, current.size()),
                size,
                atRisk(persisted, last),
                state.condition().state(),
                appender == null ? 0 : appender.keysDroppedMicros(),
                saved);
    }

    AtRisk atRisk() {
        Tail persisted = state.synced();
        return atRisk(persisted, state.end());
    }

    private AtRisk atRisk(Tail persisted, Tail last) {
        if (last.endOffset() <= persisted.endOffset()) {
            return AtRisk.NOTHING;
        }
        long ageMillis = Math.max(0, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - state.dirtySinceNanos()));
        // A persisted topic acknowledges no write before its fsync. The age still shows a disk that has stalled.
        return spec.options().durability() == Durability.PERSISTED
                ? new AtRisk(0, 0, ageMillis)
                : new AtRisk(last.endOffset() - persisted.endOffset(), last.bytes() - persisted.bytes(), ageMillis);
    }

    /** The log's problem for health, if it has one. Never fatal, because other partitions may still take writes. */
    Optional<Fault> fault() {
        Condition now = state.condition();
        DamagedException found = readDamage;
        String problem = switch (now.state()) {
            case OPEN ->
                found == null
                        ? null
                        : Offsets.text(found.fromOffset(), found.toOffset()) + " cannot be read: " + found.getMessage();
            case FENCED, DAMAGED, READ_ONLY -> now.reason();
            case CLOSED -> null;
        };
        return Optional.ofNullable(problem).map(reason -> new Fault("partition " + state.ref(), reason, false));
    }

    @Override
    public Segments segments() {
        Tail last = state.end();
        // After the end: a roll in between shows as a sealed segment, which then is not counted as the active one too.
        List<SealedSegment> sealed = state.segments().stream()
                .filter(segment -> segment.sealed() != null)
                .map(LogSegment::forRetention)
                .toList();
        long size = last.position() - SegmentHeader.FIRST_FRAME_POSITION;
        if (!state.open() || size == 0 || last.active().sealed() != null) {
            return new Segments(sealed, null);
        }
        return new Segments(
                sealed,
                new ActiveSegment(
                        last.endOffset(),
                        size,
                        last.active().firstAppendTimeMicros(),
                        last.chain().lastAppendTimeMicros()));
    }

    @Override
    public void sealActive(Deadline deadline) {
        if (appender == null) {
            throw state.refusal();
        }
        appender.sealActive(deadline);
    }

    @Override
    public List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason) {
        if (appender == null) {
            throw state.refusal();
        }
        return appender.deleteSegments(endOffset, () -> noteRemoval(reason));
    }

    @Override
    public void requireNoDeletionInDoubt() {
        if (appender != null && appender.isDeletionInDoubt()) {
            throw state.refusal();
        }
    }

    private Gap.Reason removalReason() {
        Gap.Reason reason = removalReason;
        if (reason == null) {
            Path file = directory.paths().removal();
            try {
                reason = RemovalFile.read(directory.files(), file, spec.incarnation());
            } catch (NoDescriptorException e) {
                return Gap.Reason.RETENTION; // The next call reads the file.
            } catch (IOException e) {
                LOG.warn("Cannot read {}", file, e);
                reason = Gap.Reason.RETENTION;
            }
            removalReason = reason;
        }
        return reason;
    }

    /** Called before readers can see the gap. When the file cannot be written, a restart reports retention. */
    private void noteRemoval(Gap.Reason reason) {
        if (removalReason() == reason) {
            return;
        }
        removalReason = reason;
        Path file = directory.paths().removal();
        try {
            RemovalFile.write(directory.files(), file, spec.incarnation(), reason);
        } catch (IOException e) {
            LOG.warn("Cannot write {}", file, e);
        }
    }

    /**
     * Ends appends. Writers that wait for an fsync still get it; then the files are closed.
     *
     * @param deleted whether the files are about to be deleted. Then nobody works on them any more when this returns, so another
     *     incarnation may use their names
     */
    void close(boolean deleted) {
        boolean wasOpen = deleted ? directory.vacate(() -> state.close(true)) : state.close(false);
        state.wakeReaders();
        if (appender != null && wasOpen) {
            appender.close();
        }
        if (deleted || wasOpen) {
            state.segments().forEach(LogSegment::retire);
        }
    }

    @Override
    public TailWatch watch(Visibility visibility) {
        return state.watch(visibility);
    }

    LogState state() {
        return state;
    }

    @Nullable
    LogAppender appender() {
        return appender;
    }

    /** The end of a log that takes no appends. Recovery could not make it appendable, so nothing in it is known to be on stable storage. */
    private record ReadOnlyTail(LogState log) implements SyncTarget {
        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            if (end > log.end().endOffset()) {
                throw new IllegalArgumentException(
                        "The log ends at offset " + log.end().endOffset() + ", not " + end);
            }
            return Evidence.IN_PAGE_CACHE;
        }

        @Override
        public Evidence awaitPersisted(long end, Deadline deadline) {
            throw log.refusal();
        }

        @Override
        public void kick() {}

        @Override
        public long persistedEnd() {
            return log.synced().endOffset();
        }
    }
}
