// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;

/**
 * The consumer offsets of one partition, with the claims of its groups. They are kept in memory, and in a ledger that has
 * a snapshot and all changes since. There is no ledger before the first write. Thread-safe.
 *
 * <p>This class has the operations, and owns the one lock that its parts share. {@link OffsetState} has the values,
 * {@link OffsetWriter} appends the changes, {@link OffsetRoller} recovers and replaces the ledger, and
 * {@link OffsetRewriter} decides when to replace it early.
 *
 * <p>After a failed write, the outcome of all unanswered writes is unknown, and {@link #broken} says that the offsets must be opened again.
 */
public final class OffsetLedger implements LedgerSyncTarget, AutoCloseable {
    private static final int BUSY_MILLIS = 60_000;

    private final BookieMonitor bookieMonitor;
    private final ConsumerLimit limit;
    private final ReentrantLock lock = new ReentrantLock();
    private final OffsetState state = new OffsetState();
    private final OffsetWriter writer;
    private final OffsetRoller roller;
    private final OffsetRewriter rewriter;
    /** The number of each consumer's last change. Confirmed ones are dropped at the next change. The lock guards this map. */
    private final Map<ConsumerKey, Long> lastChanges = new HashMap<>();
    /** The confirmed number when {@link #lastChanges} was last cleaned. */
    private long cleanedAt;

    private volatile Deadline busyUntil = Deadline.inMillis(0);

    /**
     * Fences the former owner and reads its offsets.
     *
     * @param numbers gives every write of this broker a different number
     * @param highWaterMark the last entry that an earlier owner has seen confirmed
     * @param replay is given to the next attempt if this one fails, and must not be used again otherwise
     * @param lost is told the ledger if its bookies have lost entries, or have only bad copies of them. The offsets
     *     then go back to the state before the first of those
     */
    OffsetLedger(
            LedgerClient client,
            ClusterMetadata metadata,
            String partition,
            QuorumPolicy policy,
            BookieMonitor bookieMonitor,
            ConsumerLimit limit,
            AtomicLong numbers,
            EntryPosition highWaterMark,
            OffsetReplay replay,
            LongConsumer lost) {
        this.limit = limit;
        this.bookieMonitor = bookieMonitor;
        this.writer = new OffsetWriter(lock, numbers);
        this.roller = new OffsetRoller(client, metadata, partition, policy, state, writer);
        this.rewriter = new OffsetRewriter(lock, state, writer, roller);
        lock.lock();
        try {
            roller.takeOver(highWaterMark, replay, lost);
        } finally {
            lock.unlock();
        }
    }

    /** For offsets without a high-water mark. */
    public OffsetLedger(
            LedgerClient client,
            ClusterMetadata metadata,
            String partition,
            QuorumPolicy policy,
            BookieMonitor bookieMonitor,
            ConsumerLimit limit,
            AtomicLong numbers,
            LongConsumer lost) {
        this(
                client,
                metadata,
                partition,
                policy,
                bookieMonitor,
                limit,
                numbers,
                EntryPosition.NONE,
                new OffsetReplay(client),
                lost);
    }

    private <T> T locked(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    public OffsetRewriter rewriter() {
        return rewriter;
    }

    public ReplayCost cost() {
        return writer.cost;
    }

    /** The last entry that the bookies have confirmed to this owner. Never waits. */
    EntryPosition lastConfirmed() {
        return writer.lastConfirmed();
    }

    /** See {@link OffsetState#consumedEnd}. */
    long consumedEnd() {
        return locked(state::consumedEnd);
    }

    /** Whether something was written within the last minute, so that the next owner will need the offsets soon. */
    public boolean isBusy() {
        return !busyUntil.passed();
    }

    /** Waits until the consumer's last change is confirmed, because the next owner might not find it otherwise. */
    public OptionalLong get(ConsumerKey consumer, Deadline deadline) {
        return locked(() -> {
            writer.awaitConfirmed(lastChanges.getOrDefault(consumer, writer.firstNumber), deadline);
            ConsumerOffset stored = state.find(consumer);
            return stored == null ? OptionalLong.empty() : OptionalLong.of(stored.offset());
        });
    }

    /** Waits for all changes before this call, as {@link #get} does. */
    public List<ConsumerOffset> list(Deadline deadline) {
        return locked(() -> {
            writer.awaitConfirmed(writer.newest(), deadline);
            return state.offsets();
        });
    }

    /**
     * @param deadline the write is not started later than this, because the caller has given it up by then
     * @return the number of the write, to wait for
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED (too late), TOO_MANY_CONSUMER_OFFSETS, INVALID_IDENTIFIER: nothing was stored
     */
    public long store(ConsumerKey consumer, long offset, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            ConsumerOffset before = state.find(consumer);
            if (before == null) {
                limit.requireRoomForAnother(state.size());
            }
            boolean nameStored = before != null && before.consumer().name() != null;
            ConsumerOffset now = new ConsumerOffset(consumer, offset).replacing(before);
            long number = write(consumer, OffsetEntry.store(nameStored ? consumer.named(null) : consumer, offset));
            state.put(consumer, now);
            return number;
        });
    }

    /**
     * @throws KeptlogException CONSUMER_OFFSET_NOT_FOUND, or TRANSIENT_NOT_ACCEPTED as in {@link #store}
     */
    public long delete(ConsumerKey consumer, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            if (state.find(consumer) == null && !state.has(consumer)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_OFFSET_NOT_FOUND,
                        "This consumer has no stored offset in this partition.",
                        "consumer_id");
            }
            long number = write(consumer, OffsetEntry.delete(consumer));
            state.remove(consumer);
            return number;
        });
    }

    /**
     * The changes since the mark, confirmed or not: the results of a job were confirmed before its acknowledgement was sent.
     *
     * @param room see {@link OffsetChangeFeed#take}
     * @return null while the offsets have to be opened again, or wait for a new ledger
     */
    public ArchivedCluster.@Nullable OffsetChanges changesSince(
            ArchivedCluster.OffsetsKnown known, AtomicLong room, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return null;
        }
        try {
            return writer.isBroken() ? null : state.feed.take(known.ref(), known.mark(), room);
        } finally {
            lock.unlock();
        }
    }

    /** The mark since which nothing has changed; 0 if there is none, or if it would take a wait to tell. */
    public long currentMark() {
        if (!lock.tryLock()) {
            return 0;
        }
        try {
            return writer.isBroken() ? 0 : state.feed.currentMark();
        } finally {
            lock.unlock();
        }
    }

    public ClaimLog claims(int groupId) {
        return new LedgerClaimLog(this, new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, groupId));
    }

    ClaimLog.Position position(ConsumerKey group) {
        return locked(() -> state.position(group));
    }

    ClaimLog.Replay replay(ConsumerKey group) {
        return locked(() -> new ClaimLog.Replay(state.position(group), state.records(group), writer.newest()));
    }

    /** See {@link ClaimLog#append}. */
    OptionalLong append(ConsumerKey group, ClaimLog.Position after, List<ClaimRecord> records, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            if (!state.position(group).equals(after)) {
                return OptionalLong.empty();
            }
            if (!state.has(group)) {
                limit.requireRoomForAnother(state.size());
            }
            for (ClaimRecord record : records) {
                write(group, OffsetEntry.claims(group, record));
                state.add(group, record);
            }
            return OptionalLong.of(writer.newest());
        });
    }

    private static void requireTime(Deadline deadline) {
        if (deadline.passed()) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED, "The write could not start in time; nothing was stored.", 1);
        }
    }

    /** Returns the record's number. Call this before the state changes, because it may refuse the record. */
    private long write(ConsumerKey consumer, byte[] record) {
        writer.requireOpen();
        if (writer.needsNewLedger()) {
            roller.roll();
        }
        busyUntil = Deadline.inMillis(BUSY_MILLIS);
        if (cleanedAt != writer.confirmed()) {
            cleanedAt = writer.confirmed();
            lastChanges.values().removeIf(number -> number <= cleanedAt);
        }
        long number = writer.append(record);
        lastChanges.put(consumer, number);
        return number;
    }

    /** Whether the offsets must be opened again. */
    public boolean broken() {
        return locked(() -> writer.isBroken() || roller.mustRecoverAgain());
    }

    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        deadline.parkUntilDone(locked(() -> writer.answerTo(end)));
        WriteHandle written;
        long entryId;
        lock.lock();
        try {
            if (writer.confirmed() < end || end < writer.firstNumber) {
                throw new KeptlogException(
                        ErrorCode.PRODUCE_TIMEOUT,
                        "Not enough bookies confirmed the consumer offset in time; it may be stored.");
            }
            written = writer.ledger();
            entryId = writer.lastConfirmed().entryId();
        } finally {
            lock.unlock();
        }
        if (written == null) {
            return Evidence.ON_STABLE_STORAGE;
        }
        List<String> bookies = written.getLedgerMetadata().getAllEnsembles().lastEntry().getValue().stream()
                .map(BookieId::toString)
                .toList();
        Durability reached = bookieMonitor.allSynced(bookies) ? Durability.PERSISTED : Durability.REPLICATED;
        return new Evidence(
                reached,
                Evidence.StoredIn.ACK_QUORUM,
                written.getLedgerMetadata().getAckQuorumSize(),
                written.getId(),
                entryId);
    }

    @Override
    public long persistedEnd() {
        return locked(writer::confirmed);
    }

    /** Refuses new writes. Returns whether those in flight were answered in time. */
    public boolean drain(Deadline deadline) {
        return locked(() -> writer.drain(deadline));
    }

    /** Refuses further writes. The next owner recovers the ledger. */
    @Override
    public void close() {
        lock.lock();
        try {
            writer.close();
        } finally {
            lock.unlock();
        }
    }
}
