// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimLog.Position;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A {@link ClaimMachine} with the records that it was replayed from and that it appends to. After a {@link #store} that did not succeed, the machine is
 * ahead of its records and must be given up. Not thread-safe.
 */
final class StoredMachine {
    /** A snapshot follows when the records since the last one are larger than this and than that snapshot. */
    private static final int SNAPSHOT_AFTER_BYTES = 64 << 10;

    private static final int SNAPSHOT_PART_BYTES = 256 << 10;
    /** The store keeps the records in memory, each in an object. */
    private static final int RECORD_OBJECT_BYTES = 64;

    final ClaimMachine machine;
    private final ClaimLog records;
    private Position position;
    private long keepFrom = 1;
    private long snapshotBytes;
    private long bytesSinceSnapshot;
    private long writtenEnd;
    private long guardEnd;
    /** Whether the records are one snapshot without claims, which another could not improve on. */
    private boolean shrunk;

    /** @param bootId as for {@link ClaimMachine} */
    StoredMachine(
            ClaimLog records,
            PartitionLog log,
            GroupOptions options,
            @Nullable String bootId,
            RandomGenerator random,
            Now now) {
        this.records = records;
        ClaimLog.Replay replay = records.replay();
        position = replay.position();
        writtenEnd = replay.end();
        List<ClaimRecord> found = replay.records();
        ClaimState state = found.isEmpty() ? new ClaimState(start(log, options)) : ClaimState.replay(found, now);
        machine = new ClaimMachine(state, options, bootId, random, now);
        if (!found.isEmpty()) {
            ClaimRecord last = found.getLast();
            keepFrom = last.keepFrom();
            bytesSinceSnapshot = bytes(found);
            shrunk = state.claims.isEmpty()
                    && (found.size() == 1 || found.get(found.size() - 2).keepFrom() != keepFrom);
            long endBefore = found.get(Math.max(0, found.size() - 2)).end();
            if (last.end() < endBefore) {
                machine.report(new Gap(last.end(), endBefore, Gap.Reason.RECOVERY));
            }
        }
    }

    private long start(PartitionLog log, GroupOptions options) {
        if (position.offset() != ClaimRecord.NO_OFFSET) {
            return position.offset() + 1;
        }
        return GroupStart.offset(options.startMicros(), log);
    }

    private static long bytes(List<ClaimRecord> some) {
        return some.stream()
                .mapToLong(record -> RECORD_OBJECT_BYTES + record.size())
                .sum();
    }

    /** False once somebody else has stored or deleted the group's offset, or a recovery has cut the log. */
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
        List<Change> changes = machine.takeChanges();
        if (changes.isEmpty() && !(alsoTheStart && machine.state().floor() - 1 != position.offset())) {
            return true;
        }
        List<ClaimRecord> batch = number(ChangeCodec.encode(now.wallMillis(), changes, Integer.MAX_VALUE), keepFrom);
        if (!append(batch, deadline)) {
            return false;
        }
        bytesSinceSnapshot += bytes(batch);
        if (changes.stream().anyMatch(Change.Guard.class::isInstance)) {
            guardEnd = writtenEnd;
        }
        return true;
    }

    boolean needsSnapshot() {
        return bytesSinceSnapshot > Math.max(SNAPSHOT_AFTER_BYTES, snapshotBytes);
    }

    /** Replaces the records by a snapshot, if there are any. A failure leaves the machine as good as it was. */
    void snapshot(Now now, Deadline deadline) {
        if (position.number() > 0) {
            List<byte[]> parts =
                    ChangeCodec.encode(now.wallMillis(), machine.state().snapshot(now.millis()), SNAPSHOT_PART_BYTES);
            List<ClaimRecord> batch = number(parts, position.number() + 1);
            if (append(batch, deadline)) {
                snapshotBytes = bytes(batch);
                bytesSinceSnapshot = 0;
            }
        }
    }

    /** For an idle group. Writes nothing if it has written nothing since it was last shrunk. */
    void shrink(Now now, Deadline deadline) {
        if (!shrunk && machine.state().claims.isEmpty()) {
            snapshot(now, deadline);
        }
    }

    private List<ClaimRecord> number(List<byte[]> bodies, long lastKeepsFrom) {
        ClaimState state = machine.state();
        var batch = new ArrayList<ClaimRecord>(bodies.size());
        for (byte[] body : bodies) {
            boolean last = batch.size() == bodies.size() - 1;
            batch.add(new ClaimRecord(
                    position.number() + 1 + batch.size(),
                    last ? lastKeepsFrom : keepFrom,
                    state.floor() - 1,
                    state.end(),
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
            writtenEnd = end.getAsLong();
            shrunk = false;
        }
        return end.isPresent();
    }

    /**
     * What to wait for before anybody is told of the present state.
     *
     * @param guardEnd must be persisted before a lease is given or extended
     */
    record Written(long end, long guardEnd, long storedOffset) {}

    Written written() {
        return new Written(writtenEnd, guardEnd, position.offset());
    }

    long heapBytes() {
        return machine.state().heapBytes() + snapshotBytes + bytesSinceSnapshot;
    }
}
