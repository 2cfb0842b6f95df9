// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.Maps;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.ledgers.LedgerReader.LedgerFacts;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TailWatch;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.bookkeeper.client.LedgerHandle;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of a partition that this broker owns, in a managed ledger. An append returns when the ack quorum has the batch, and readers see only what the quorum
 * has. After a crash, {@link PartitionStorage} finds all of that on the next owner. Thread-safe. Throws NOT_PRIMARY after another broker has taken
 * over; nothing was stored then.
 */
public final class LedgerLog extends OwnedLog {

    private static final Logger LOG = LoggerFactory.getLogger(LedgerLog.class);
    private static final long NEXT_LEDGER_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** The partition takes no sends while its last snapshot is written, so a hand-over waits only this long for it. */
    private static final int LAST_SNAPSHOT_MAX_MILLIS = 500;

    private final LedgerClient client;
    private final BookieMonitor bookieMonitor;
    private final Consumer<HighWaterMark> raiseMark;
    private final ManagedLedgerImpl ledger;
    private final LedgerAppender appender;
    private final LedgerRoller roller;
    private final LedgerListLimit listLimit;
    private final ProducerSnapshots producers;
    private final BooleanSupplier hasStoredOffsets;

    private volatile HighWaterMark savedMark;

    /**
     * @param savedMark the high-water mark that the metadata store has
     * @param raiseMark stores a higher one
     */
    LedgerLog(
            PartitionSpec spec,
            LedgerClient client,
            BookieMonitor bookieMonitor,
            HighWaterMark savedMark,
            Consumer<HighWaterMark> raiseMark,
            ManagedLedgerImpl ledger,
            LedgerAppender appender,
            LedgerRoller roller,
            LedgerListLimit listLimit,
            LedgerReader reader,
            ProducerSnapshots producers,
            BooleanSupplier hasStoredOffsets,
            long firstOffset,
            Gap.Reason trimReason) {
        super(spec, reader, appender.epoch(), firstOffset, trimReason);
        this.client = client;
        this.bookieMonitor = bookieMonitor;
        this.savedMark = savedMark;
        this.raiseMark = raiseMark;
        this.ledger = ledger;
        this.appender = appender;
        this.roller = roller;
        this.listLimit = listLimit;
        this.producers = producers;
        this.hasStoredOffsets = hasStoredOffsets;
    }

    private static Deadline readDeadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    @Override
    public @Nullable ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        return appender.lastScheduled(scheduleId, deadline);
    }

    @Override
    public Appended append(MessageBatch batch, Deadline deadline) {
        KeptlogException refusal = refusalOfNewMessages();
        if (batch.isRepeatable()) {
            producers.requireSnapshot(appender);
        }
        return appender.append(
                batch,
                refusal,
                deadline,
                offset -> isLost(offset, deadline),
                position -> position == null ? this : new ConfirmedAppend(position),
                frame -> {
                    roller.stored(frame);
                    producers.passed(frame);
                });
    }

    /** A message that was deleted is not lost: its idempotency key still holds. */
    private boolean isLost(long offset, Deadline deadline) {
        try {
            boolean gone = offset < firstSurvivingOffset() || reader.isLost(offset, deadline);
            return gone && offset >= firstOffset();
        } catch (RuntimeException e) {
            throw ClusterErrors.afterAppend(e);
        }
    }

    /** It says that nothing was stored, so it is no answer to the repetition of a stored batch. awaitPersisted checks the bookies that have that. */
    private @Nullable KeptlogException refusalOfNewMessages() {
        try {
            listLimit.requireRoom();
            if (spec().options().durability() == Durability.PERSISTED) {
                bookieMonitor.requireSynced(roller.ensemble());
            }
            return null;
        } catch (KeptlogException refusal) {
            return refusal;
        }
    }

    /** Remembers where a batch is. To find it by its offset may take many reads from the bookies. */
    private final class ConfirmedAppend implements LedgerSyncTarget {
        private final EntryPosition position;

        ConfirmedAppend(EntryPosition position) {
            this.position = position;
        }

        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            return evidence(end, () -> position, deadline);
        }

        @Override
        public long persistedEnd() {
            return LedgerLog.this.persistedEnd();
        }
    }

    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        if (!appender.awaitConfirmed(end, deadline)) {
            throw new KeptlogException(
                    ErrorCode.PRODUCE_TIMEOUT,
                    "Not enough bookies confirmed offset " + (end - 1) + " in time; it may be stored.");
        }
        return evidence(end, () -> reader.findExactly(end - 1, deadline), deadline);
    }

    private Evidence evidence(long end, Supplier<EntryPosition> position, Deadline deadline) {
        try {
            return end <= firstSurvivingOffset() ? Evidence.ON_STABLE_STORAGE : evidence(position.get(), deadline);
        } catch (RuntimeException e) {
            throw ClusterErrors.afterAppend(e);
        }
    }

    private Evidence evidence(EntryPosition position, Deadline deadline) {
        LedgerHandle open = ledger.getCurrentLedger();
        boolean isOpen = open != null && open.getId() == position.ledgerId();
        List<String> bookies = isOpen
                ? Bookies.names(open.getLedgerMetadata().getEnsembleAt(position.entryId()))
                : client.ledgers(List.of(position.ledgerId()), entries(), deadline)
                        .getFirst()
                        .bookiesOf(position.entryId());
        int copies = isOpen
                ? open.getLedgerMetadata().getAckQuorumSize()
                : client.policy(position.ledgerId(), deadline).ackQuorum();
        Durability reached = bookieMonitor.allSynced(bookies) ? Durability.PERSISTED : Durability.REPLICATED;
        return new Evidence(reached, Evidence.StoredIn.ACK_QUORUM, copies, position.ledgerId(), position.entryId());
    }

    @Override
    public long persistedEnd() {
        return appender.confirmedEnd();
    }

    @Override
    public TailWatch watch(Visibility visibility) {
        return appender.watch();
    }

    @Override
    public LogStatus status() {
        return status(
                        ledger.getTotalSize(),
                        switch (appender.state()) {
                            case OPEN, DRAINING -> LogStatus.State.OPEN;
                            case STALLED -> LogStatus.State.READ_ONLY;
                            case FENCED -> LogStatus.State.FENCED;
                            case CLOSED -> LogStatus.State.CLOSED;
                        })
                .withKeysDropped(appender.keysDroppedMicros());
    }

    /** All ledgers of this partition, and the bookies that store them. */
    public List<LedgerReplication> ledgers() {
        return client.ledgers(ledger.getLedgersInfo().keySet(), entries(), readDeadline());
    }

    /** Ledger → its size. Asks nobody. */
    public Map<Long, Long> ledgerBytes() {
        return Maps.transformValues(facts(openLedger()), LedgerFacts::sizeBytes);
    }

    /** The ledger that takes appends; null before the first one. */
    public @Nullable Long openLedger() {
        return roller.openLedger();
    }

    /** The bookies of the open ledger; empty before the first one. */
    public List<String> ensemble() {
        return roller.ensemble();
    }

    @Override
    public Segments segments() {
        Long open = openLedger();
        return reader.segments(open, facts(open));
    }

    private Map<Long, LedgerFacts> facts(@Nullable Long open) {
        var facts = new TreeMap<Long, LedgerFacts>();
        ledger.getLedgersInfo().forEach((id, info) -> {
            // The library records the size of a ledger when it closes it.
            boolean takesEntries = id.equals(open) && info.getSize() == 0;
            facts.put(
                    id,
                    new LedgerFacts(
                            takesEntries ? ledger.getCurrentLedgerSize() : info.getSize(),
                            TimeUnit.MILLISECONDS.toMicros(info.getTimestamp())));
        });
        return facts;
    }

    @Override
    public void sealActive(Deadline deadline) {
        Long open = openLedger();
        if (open != null && entries().containsKey(open) && roller.endLedger()) {
            // The library creates the next ledger in the background, and has no callback for it.
            while (open.equals(openLedger()) && !deadline.passed()) {
                LockSupport.parkNanos(this, NEXT_LEDGER_CHECK_NANOS);
            }
        }
    }

    @Override
    public List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason) {
        return deleteSegments(endOffset, reason, () -> true);
    }

    @Override
    public synchronized List<SealedSegment> deleteSegments(
            long endOffset, Gap.Reason reason, BooleanSupplier stillWanted) {
        // An unfinished trim may have let go of more ledgers, which the library deletes along with these.
        long upTo = Math.max(endOffset, firstOffset());
        List<SealedSegment> deleted =
                sealedSegments().stream().filter(s -> s.endOffset() <= upTo).toList();
        if (deleted.isEmpty()) {
            return deleted;
        }
        long newFirst = Math.max(deleted.getLast().endOffset(), firstOffset());
        producers.requireSnapshotUpTo(newFirst, appender);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        EntryPosition last = reader.lastEntryBefore(newFirst, deadline);
        if (!stillWanted.getAsBoolean()) {
            return List.of();
        }
        // Moved first, so that readers are told of a gap and not of damage.
        trimmed(newFirst, reason);
        try {
            var tail = new TrimCheckpoint(appender.confirmedChain(), newFirst, reason);
            ManagedLedgers.trim(ledger, last, tail.properties(), deadline);
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The oldest ledgers cannot be deleted", e);
        }
        reader.forgetBefore(newFirst);
        return deleted;
    }

    /** Whether the log can take no more appends until it is opened again. */
    public boolean isFenced() {
        return appender.state() == LedgerAppender.State.FENCED;
    }

    /**
     * The owner calls this about once a second. Continues after failed writes and rolls the ledger when it is time.
     *
     * @param policy of the next ledger
     */
    public void maintain(QuorumPolicy policy) {
        Deadline deadline = readDeadline();
        String shortage = client.bookies().shortage(policy, deadline);
        appender.resume(shortage);
        roller.maintain(policy, shortage == null, deadline);
        if (shortage == null
                && roller.needsAppendToRoll()
                && (refusesForAbsentBookie(deadline) || usesLeavingBookie() || isEmptyOnAbsentNode())) {
            appender.fenceIfIdle();
        }
        producers.snapshotWhenDue(appender);

        recordNewestLedger();
    }

    /** The status passes without a further node, but the next owner could not fence this ledger after another loss. */
    private boolean isEmptyOnAbsentNode() {
        return roller.isOpenAndEmpty() && client.bookies().away().includeFurtherNodeAway(roller.ensemble());
    }

    private boolean usesLeavingBookie() {
        return !Collections.disjoint(client.bookies().leaving().now(), roller.ensemble());
    }

    /** Whether appends are refused because of a bookie that may not sync, and that no new ledger would use. */
    private boolean refusesForAbsentBookie(Deadline deadline) {
        if (spec().options().durability() != Durability.PERSISTED) {
            return false;
        }
        Set<String> writable = client.bookies().writable(deadline);
        return roller.ensemble().stream()
                .anyMatch(bookie -> !writable.contains(bookie) && !bookieMonitor.allSynced(List.of(bookie)));
    }

    /** A ledger that has messages must not be missing at the next opening, so this does not wait for the next regular write of the mark. */
    private void recordNewestLedger() {
        if (reader.lastFrame().messages().ledgerId() > savedMark.messages().ledgerId()) {
            saveHighWaterMark(null);
        }
    }

    /**
     * Writes the high-water mark to the metadata store if it has moved. It may be called after {@link #close}.
     *
     * @param offsets the partition's consumer offsets; null unless they are open
     * @return whether it has moved
     */
    public boolean saveHighWaterMark(@Nullable OffsetLedger offsets) {
        HighWaterMark before = savedMark;
        HighWaterMark now = highWaterMark(offsets);
        if (now.equals(before)) {
            return false;
        }
        raiseMark.accept(now);
        savedMark = now;
        return true;
    }

    public boolean hasUnsavedHighWaterMark(@Nullable OffsetLedger offsets) {
        return !highWaterMark(offsets).equals(savedMark);
    }

    private HighWaterMark highWaterMark(@Nullable OffsetLedger offsets) {
        return savedMark
                .max(reader.lastFrame())
                .max(HighWaterMark.ofOffsets(offsets == null ? EntryPosition.NONE : offsets.lastConfirmed()));
    }

    /** Ends the open ledger now, or with the next append if one is in flight. Does nothing if the next ledger cannot be created. */
    public void endLedger() {
        roller.endLedger();
    }

    /** Whether the open ledger began some hours ago. */
    public boolean isOpenLedgerOld() {
        return roller.isOld();
    }

    public boolean canCreateLedger() {
        return roller.nextCanBeCreated();
    }

    /** Whether the partition has a ledger of consumer offsets, open or not. */
    public boolean hasStoredOffsets() {
        return hasStoredOffsets.getAsBoolean();
    }

    /** See {@link SnapshotLedgers#restoreCopies}. */
    public void restoreProducerCopies(Deadline deadline) {
        producers.restoreCopies(deadline);
    }

    /** See {@link ReplayCost#total}. */
    public long writtenCost() {
        return producers.cost().total();
    }

    /** What the next owner would have to read to learn the state of the producers; see {@link ReplayCost}. */
    public long replayCost() {
        return producers.exist() ? producers.cost().sinceSnapshot() : 0;
    }

    /** Saves the state of the producers if that saves the next owner more than it costs. */
    public void shortenReplay() {
        producers.shortenReplay(appender);
    }

    /** Prepares for the next owner, then refuses new appends. Returns whether those in flight were answered in time. */
    public boolean drain(Deadline deadline) {
        producers.snapshotBeforeHandover(appender);
        recordNewestLedgerIfPossible();
        appender.close();
        boolean idle = appender.awaitIdle(deadline);
        recordNewestLedgerIfPossible();
        return idle;
    }

    /**
     * Call this after {@link #drain} has returned true, so that the next owner has no frame to replay. A snapshot that is
     * finished late does no harm, because it never replaces a newer one, and deletes no blocks of keys.
     */
    public void snapshotAtEnd() {
        Thread writing = Thread.ofVirtual().name("last-snapshot").start(() -> producers.snapshotAtEnd(appender));
        boolean _ = Deadline.inMillis(LAST_SNAPSHOT_MAX_MILLIS).join(writing);
    }

    private void recordNewestLedgerIfPossible() {
        try {
            recordNewestLedger();
        } catch (KeptlogException e) {
            LOG.info("partition {}: its newest ledger could not be recorded: {}", spec().ref(), e.reason());
        }
    }

    @Override
    public void close() {
        appender.close();
        reader.close();
        ManagedLedgers.close(ledger, readDeadline());
    }
}
