// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ChangeCodec;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.JobCodec;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Page;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimLog.Position;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads a {@link ClaimMachine} from the group's journal, appends the machine's changes to that journal, and compacts
 * the journal with snapshots. If {@link #store} throws or returns false, the machine has changes that are not stored,
 * and must be discarded. Not thread-safe.
 */
public final class PersistentMachine {
    private static final Logger LOG = LoggerFactory.getLogger(PersistentMachine.class);
    /** The records since the last snapshot must exceed this size before their size makes a new snapshot due. */
    private static final int SNAPSHOT_AFTER_BYTES = 64 << 10;
    /**
     * Before their size makes a new snapshot due, the records since the last snapshot must also exceed the size of that
     * snapshot. For a snapshot that is larger than this constant, they must instead exceed this constant and a quarter
     * of the snapshot.
     */
    private static final int SMALL_SNAPSHOT_BYTES = 1 << 20;
    /**
     * A snapshot is also due after this many jobs were packed, because a replay would then spend about a second on
     * unpacking and packing pages.
     */
    private static final int SNAPSHOT_AFTER_PACKED_JOBS = 30_000 * Page.JOBS_MAX;

    private static final long AFTER_FAILED_SNAPSHOT_MILLIS = 5_000;
    private static final int SNAPSHOT_PART_BYTES = 256 << 10;
    /** The heap overhead of one record. The store keeps all records in memory, each in an object of its own. */
    private static final int RECORD_OBJECT_BYTES = 64;

    final ClaimMachine machine;
    /**
     * Whether this machine is only a temporary view, for counts and lists, of a group that has never claimed. A view
     * stores nothing.
     */
    final boolean readOnly;
    /** The first offset that the log had when this machine was loaded. */
    final long firstOffset;

    /** The start offsets that the group had in the catalog when this machine was loaded. */
    final @Nullable List<StartOffset> starts;

    private final ClaimLog records;
    private Position position;
    private long keepFrom = 1;
    private long snapshotBytes;
    private long bytesSinceSnapshot;
    private long writtenEnd;
    private long guardEnd;
    /** The stored records contain the jobs before this offset, so a replay would restore them. */
    private long storedEnd;
    /**
     * True if this machine was loaded from just one snapshot without claims and has stored nothing since, so that
     * compacting gains nothing.
     */
    private boolean compacted;

    private boolean snapshotRequested;
    private long snapshotNotBeforeMillis;

    PersistentMachine(
            ClaimLog records,
            PartitionLog log,
            GroupPartition.Group group,
            boolean readOnly,
            ClaimEnvironment environment,
            Now now) {
        this.records = records;
        this.readOnly = readOnly;
        this.starts = group.entry().starts();
        GroupOptions options = group.options();
        ClaimLog.Replay replay = records.replay();
        position = replay.position();
        writtenEnd = replay.end();
        List<ClaimRecord> found = replay.records();
        ClaimState state;
        if (found.isEmpty()) {
            // Retention may have decided on a deletion before it knew of this group. Wait for that deletion, so that
            // the deleted messages do not become jobs.
            environment.actions().get().awaitDeletion(log.spec());
        }
        firstOffset = log.status().firstOffset();
        Change.Start filter = Change.Start.NONE;
        long firstJob = 0;
        if (found.isEmpty() && position.offset() == ClaimRecord.NO_OFFSET) {
            GroupStart.Beginning beginning =
                    GroupStart.of(group.entry(), log, environment.actions().get());
            state = new ClaimState(options.order(), beginning.offset());
            filter = beginning.filter();
            firstJob = Math.max(beginning.offset(), filter.offset());
        } else if (found.isEmpty()) {
            state = new ClaimState(options.order(), position.offset() + 1);
        } else if (lacksPages(found)) {
            LOG.warn(
                    "The records of a group are incomplete, so all messages after its stored offset come again: partition={}",
                    log.spec().ref());
            state = new ClaimState(options.order(), found.getLast().offset() + 1);
            snapshotRequested = true;
        } else {
            state = ClaimState.replay(found, options, now);
        }
        storedEnd = state.window.endOffset();
        machine = new ClaimMachine(
                state, options, environment.bootId(), environment.random().get(), now);
        if (!filter.equals(Change.Start.NONE)) {
            machine.changes.make(filter);
        }
        if (firstJob > 0) {
            machine.changes.make(new Change.FirstJob(firstJob));
        }
        if (!found.isEmpty()) {
            ClaimRecord last = found.getLast();
            keepFrom = last.keepFrom();
            snapshotBytes = bytes(found.stream()
                    .takeWhile(record -> JobCodec.isPage(record.body()))
                    .toList());
            bytesSinceSnapshot = bytes(found) - snapshotBytes;
            compacted = state.claims.isEmpty()
                    && (found.size() == 1 || found.get(found.size() - 2).keepFrom() != keepFrom);
            long endBefore = found.get(Math.max(0, found.size() - 2)).end();
            if (last.end() < endBefore && last.body().length == 0) {
                machine.intake.report(new Gap(last.end(), endBefore, Gap.Reason.RECOVERY));
                Change.Start start = state.start();
                if (start.offset() > last.end()) {
                    machine.changes.make(new Change.Start(last.end(), start.micros(), start.keepsScheduled()));
                }
            }
            followCut(group.entry().startIn(log.spec()), log);
            forgetSkipsAfterCut(log);
            forgetBegunAfterCut(log);
        }
    }

    /**
     * Moves the group's start back if a recovery has truncated the log below the start, but beyond what the group has
     * read. The group's own records do not show such a truncation.
     */
    private void followCut(@Nullable StartOffset stored, PartitionLog log) {
        Change.Start start = machine.state().start();
        if (stored != null
                && stored.offset() == start.offset()
                && machine.state().window.endOffset() < start.offset()) {
            long offset = GroupStart.afterCuts(stored, log).offset();
            if (offset < start.offset()) {
                machine.changes.make(new Change.Start(offset, start.micros(), start.keepsScheduled()));
            }
        }
    }

    /**
     * Forgets the skipped offsets beyond the window's end that a recovery has truncated from the log, because the new
     * messages at those offsets are jobs.
     */
    private void forgetSkipsAfterCut(PartitionLog log) {
        Change.StaySkipped skipped = machine.state().skippedAhead();
        long end = machine.state().skippedAheadEnd();
        long validEnd = Math.min(log.status().endOffset(), GroupStart.afterCuts(skipped.epoch(), end, log));
        if (validEnd < end) {
            RangeSet<Long> valid = skipped.offsets().toRangeSet().subRangeSet(Range.lessThan(validEnd));
            if (machine.state().history.skips.end() > validEnd) {
                machine.changes.make(new Change.NamesCut(validEnd));
            }
            machine.ends.staySkipped(new Change.StaySkipped(log.status().epoch(), OffsetRanges.of(valid)));
        }
    }

    /** Does the same for the offsets of the jobs that had begun before a reset, because the new messages can expire. */
    private void forgetBegunAfterCut(PartitionLog log) {
        Change.BegunBeforeReset begun = machine.state().begunBeforeReset();
        long end = begun.offsets().end();
        long validEnd = Math.min(log.status().endOffset(), GroupStart.afterCuts(begun.epoch(), end, log));
        if (validEnd < end) {
            RangeSet<Long> valid = begun.offsets().toRangeSet().subRangeSet(Range.lessThan(validEnd));
            machine.changes.make(new Change.BegunBeforeReset(log.status().epoch(), OffsetRanges.of(valid)));
        }
    }

    /**
     * Returns whether pages of the snapshot are missing, as can happen in a damaged journal. A replay would wrongly
     * take the jobs on those pages as finished.
     */
    private static boolean lacksPages(List<ClaimRecord> found) {
        long first = found.getLast().keepFrom();
        int pages = (int) found.stream()
                .takeWhile(record -> JobCodec.isPage(record.body()))
                .count();
        return pages > 0
                && IntStream.rangeClosed(0, pages)
                        .anyMatch(i -> i == found.size() || found.get(i).number() != first + i);
    }

    private static long bytes(List<ClaimRecord> some) {
        long bytes = 0;
        for (ClaimRecord record : some) {
            bytes += RECORD_OBJECT_BYTES + record.size();
        }
        return bytes;
    }

    /**
     * Returns whether this machine still matches the stored records. It no longer does once somebody else has stored or
     * deleted the group's offset, or a recovery has truncated the log.
     */
    boolean isCurrent() {
        return position.equals(records.position());
    }

    /**
     * Appends the machine's changes as one record.
     *
     * @param alsoTheStart whether to store where the group starts even if nothing else has changed
     * @return false if the machine was no longer {@link #isCurrent current}
     */
    boolean store(boolean alsoTheStart, Now now, Deadline deadline) {
        if (readOnly) {
            List<Change> _ = machine.changes.take();
            return true;
        }
        if (machine.changes.replacesRecords()) {
            List<Change> _ = machine.changes.take();
            return appendSnapshot(now, deadline);
        }
        boolean needed = machine.changes.mustBeStored(storedEnd)
                || (alsoTheStart && machine.state().window.startOffset() - 1 != position.offset());
        return !needed || append(machine.changes.take(), now, deadline);
    }

    private boolean append(List<Change> changes, Now now, Deadline deadline) {
        List<ClaimRecord> batch = number(ChangeCodec.encode(now.wallMillis(), changes, Integer.MAX_VALUE), keepFrom);
        if (!append(batch, deadline)) {
            return false;
        }
        bytesSinceSnapshot += bytes(batch);
        for (Change change : changes) {
            if (change instanceof Change.Guard) {
                guardEnd = writtenEnd;
            }
        }
        return true;
    }

    /** While memory is short, it first frees what it can without a snapshot. */
    boolean needsSnapshot(Now now, boolean shortOfMemory) {
        snapshotRequested |= machine.changes.takeSnapshotRequest();
        Window window = machine.state().window;
        long allowedBytes = Math.max(Math.min(snapshotBytes, SMALL_SNAPSHOT_BYTES), snapshotBytes / 4);
        // A snapshot would only write the pending results again, so their records do not make one due.
        long replaceableBytes = bytesSinceSnapshot - machine.state().results.jsonBytes();
        // A page that has changed since the last snapshot is in memory twice: in its new form, and in that snapshot.
        long spareBytes = Math.max(SNAPSHOT_AFTER_BYTES, snapshotBytes / 8) - replaceableBytes;
        if (shortOfMemory && spareBytes > 0 && window.packedBytes() > spareBytes) {
            window.shrinkPages();
        }
        boolean wasteful = shortOfMemory && window.packedBytes() > spareBytes;
        boolean ofJobs = wasteful || window.packedJobs() > SNAPSHOT_AFTER_PACKED_JOBS;

        return !readOnly
                && now.millis() >= snapshotNotBeforeMillis
                && (snapshotRequested || ofJobs || replaceableBytes > Math.max(SNAPSHOT_AFTER_BYTES, allowedBytes));
    }

    /**
     * Stores the pending {@link Change.Derived} changes, which must be written before a snapshot. As with
     * {@link #store}, the machine must be discarded if this returns false or throws.
     */
    boolean flush(Now now, Deadline deadline) {
        List<Change> derived = machine.changes.take();
        return derived.isEmpty() || append(derived, now, deadline);
    }

    /**
     * Replaces the group's stored records by a snapshot, unless the group has no records. Call {@link #flush} first.
     * The machine stays usable if this fails.
     */
    void snapshot(Now now, Deadline deadline) {
        if (position.number() > 0) {
            appendSnapshot(now, deadline);
        }
    }

    private boolean appendSnapshot(Now now, Deadline deadline) {
        snapshotNotBeforeMillis = now.millis() + AFTER_FAILED_SNAPSHOT_MILLIS;
        ClaimState state = machine.state();
        var bodies = new ArrayList<>(state.window.packAll());
        var changes = new ArrayList<>(state.snapshotBesidesPages());
        if (!bodies.isEmpty()) {
            changes.addFirst(new Change.Chained(machine.options().order()));
        }
        bodies.addAll(ChangeCodec.encode(now.wallMillis(), changes, SNAPSHOT_PART_BYTES));
        List<ClaimRecord> all = number(bodies, position.number() + 1);
        // Append the snapshot in parts, because the store copies each batch, and other groups must wait meanwhile.
        for (int from = 0, to = 0; from < all.size(); from = to) {
            for (long partBytes = 0; to < all.size() && partBytes < SNAPSHOT_PART_BYTES; to++) {
                partBytes += all.get(to).size();
            }
            if (!append(all.subList(from, to), deadline)) {
                return false;
            }
            bytesSinceSnapshot += bytes(all.subList(from, to));
        }
        snapshotBytes = bytes(all);
        bytesSinceSnapshot = 0;
        snapshotRequested = false;
        snapshotNotBeforeMillis = 0;
        return true;
    }

    /** Replaces the records of an idle group by a snapshot, unless they already are one. */
    void compact(Now now, Deadline deadline) {
        if (!compacted && position.number() > 0 && machine.state().claims.isEmpty() && flush(now, deadline)) {
            snapshot(now, deadline);
        }
    }

    private List<ClaimRecord> number(List<byte[]> bodies, long lastKeepsFrom) {
        ClaimState state = machine.state();
        var batch = new ArrayList<ClaimRecord>(bodies.size());
        for (byte[] body : bodies) {
            boolean last = batch.size() == bodies.size() - 1;
            // A rewind can lower the window's end. Its pages keep the old end, so that until the snapshot is complete,
            // a recovery still sees how far the earlier records reach.
            batch.add(new ClaimRecord(
                    position.number() + 1 + batch.size(),
                    last ? lastKeepsFrom : keepFrom,
                    state.window.startOffset() - 1,
                    Math.max(state.window.endOffset(), JobCodec.isPage(body) ? storedEnd : 0),
                    body));
        }
        return batch;
    }

    private boolean append(List<ClaimRecord> batch, Deadline deadline) {
        OptionalLong end = records.append(position, batch, deadline);
        if (end.isPresent()) {
            ClaimRecord last = batch.getLast();
            position = new Position(last.number(), last.offset());
            keepFrom = last.keepFrom();
            storedEnd = last.end();
            writtenEnd = end.getAsLong();
            compacted = false;
        }
        return end.isPresent();
    }

    /**
     * The journal positions that must be durable before a client is told of the present state.
     *
     * @param guardEnd the end of the last {@link Change.Guard}, which must be persisted before a lease is granted or
     *     extended
     */
    public record Written(long end, long guardEnd, long storedOffset) {}

    Written written() {
        return new Written(writtenEnd, guardEnd, position.offset());
    }

    /** The size of the records, which the store keeps in memory even after the group is unloaded. */
    long recordBytes() {
        return snapshotBytes + bytesSinceSnapshot;
    }

    long heapBytes() {
        return machine.state().heapBytes()
                + machine.changes.heapBytes()
                + machine.progress.heapBytes()
                + snapshotBytes
                + bytesSinceSnapshot;
    }
}
