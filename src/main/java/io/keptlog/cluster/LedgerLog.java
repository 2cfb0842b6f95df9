// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.cluster.StoredFrame.Place;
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
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TailWatch;
import io.keptlog.storage.frame.FrameChain;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.apache.bookkeeper.client.LedgerHandle;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of a partition that this broker owns, in a managed ledger. An append returns when the ack quorum has the batch, and readers see only what the quorum
 * has. After a crash, {@link PartitionStorage} finds all of that on the next owner. Thread-safe. Throws NOT_PRIMARY after another broker has taken
 * over; nothing was stored then.
 */
final class LedgerLog extends OwnedLog {
    /** A partition starts a new ledger after this time, so that the loss of a bookie affects less data. */
    private static final long LEDGER_AGE_MAX_MILLIS = 4L * 3600 * 1000;

    private static final Logger LOG = LoggerFactory.getLogger(LedgerLog.class);

    private final LedgerClient client;
    private final BookieMonitor bookieMonitor;
    private final LongConsumer recordLedger;
    private final ManagedLedgerImpl ledger;
    private final LedgerAppender appender;
    private final LedgerRoller roller;
    private final ProducerSnapshots producers;

    private volatile long newestRecordedLedger = -1;

    /**
     * @param recordLedger stores that a ledger has messages, as evidence for the next opening
     */
    LedgerLog(
            PartitionSpec spec,
            LedgerClient client,
            BookieMonitor bookieMonitor,
            LongConsumer recordLedger,
            ManagedLedgerImpl ledger,
            LedgerAppender appender,
            LedgerReader reader,
            ProducerSnapshots producers,
            long firstOffset,
            Gap.Reason trimReason) {
        super(spec, reader, appender.epoch(), firstOffset, trimReason);
        this.client = client;
        this.bookieMonitor = bookieMonitor;
        this.recordLedger = recordLedger;
        this.ledger = ledger;
        this.appender = appender;
        this.roller = new LedgerRoller(ledger, appender, client, spec.options().segmentSizeBytes());
        this.producers = producers;
    }

    private static Deadline readDeadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    @Override
    public Appended append(MessageBatch batch, Deadline deadline) {
        // Refused before anything is stored. awaitPersisted checks the bookies that have stored it.
        if (spec().options().durability() == Durability.PERSISTED) {
            bookieMonitor.requireSynced(roller.ensemble());
        }
        if (batch.producer() != null) {
            producers.requireSnapshot(appender);
        }
        return appender.append(batch, deadline, place -> place == null ? this : new ConfirmedAppend(place), frame -> {
            roller.stored(frame);
            producers.passed(frame);
        });
    }

    /** Remembers where a batch is. To find it by its offset may take many reads from the bookies. */
    private final class ConfirmedAppend implements LedgerSyncTarget {
        private final Place place;

        ConfirmedAppend(Place place) {
            this.place = place;
        }

        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            return evidence(end, () -> place, deadline);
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
        return evidence(end, () -> reader.find(end - 1, deadline), deadline);
    }

    private Evidence evidence(long end, Supplier<Place> place, Deadline deadline) {
        try {
            return end <= firstOffset() ? Evidence.ON_STABLE_STORAGE : evidence(place.get(), deadline);
        } catch (KeptlogException e) {
            throw ClusterErrors.afterAppend(e);
        }
    }

    private Evidence evidence(Place place, Deadline deadline) {
        LedgerHandle open = ledger.getCurrentLedger();
        boolean isOpen = open != null && open.getId() == place.ledgerId();
        List<String> bookies = isOpen
                ? names(open.getLedgerMetadata().getEnsembleAt(place.entryId()))
                : client.ledgers(List.of(place.ledgerId()), entries(), deadline)
                        .getFirst()
                        .bookiesOf(place.entryId());
        int copies = isOpen
                ? open.getLedgerMetadata().getAckQuorumSize()
                : client.policy(place.ledgerId(), deadline).ackQuorum();
        Durability reached = bookieMonitor.allSynced(bookies) ? Durability.PERSISTED : Durability.REPLICATED;
        return new Evidence(reached, Evidence.StoredIn.ACK_QUORUM, copies, place.ledgerId(), place.entryId());
    }

    private static List<String> names(List<BookieId> bookies) {
        return bookies.stream().map(BookieId::toString).toList();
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
                });
    }

    /** All ledgers of this partition, and the bookies that store them. */
    List<LedgerReplication> ledgers() {
        return client.ledgers(ledger.getLedgersInfo().keySet(), entries(), readDeadline());
    }

    /** The ledger that takes appends; null before the first one. */
    @Nullable
    Long openLedger() {
        return roller.openLedger();
    }

    /** The bookies of the open ledger; empty before the first one. */
    List<String> ensemble() {
        return roller.ensemble();
    }

    @Override
    public List<SealedSegment> sealedSegments() {
        var sizes = new TreeMap<Long, Long>();
        ledger.getLedgersInfo().values().forEach(info -> sizes.put(info.getLedgerId(), info.getSize()));
        return reader.sealedSegments(openLedger(), sizes);
    }

    @Override
    public synchronized List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason) {
        List<SealedSegment> deleted = sealedSegments().stream()
                .filter(s -> s.endOffset() <= endOffset)
                .toList();
        if (deleted.isEmpty()) {
            return deleted;
        }
        long newFirst = deleted.getLast().endOffset();
        producers.requireSnapshotUpTo(newFirst, appender);
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        Place last = reader.find(newFirst - 1, deadline);
        // Moved first, so that readers are told of a gap and not of damage.
        trimmed(newFirst, reason);
        try {
            var tail = new TrimmedTail(appender.confirmedChain(), newFirst, reason);
            ManagedLedgers.trim(ledger, last, tail.properties(), deadline);
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The oldest ledgers cannot be deleted", e);
        }
        reader.forgetBefore(newFirst);
        return deleted;
    }

    /** Whether the log can take no more appends until it is opened again. */
    boolean lost() {
        return appender.state() == LedgerAppender.State.FENCED;
    }

    /**
     * The owner calls this about once a second. Continues after failed writes and rolls the ledger when it is time.
     *
     * @param policy of the next ledger
     */
    void maintain(QuorumPolicy policy) {
        if (appender.wasShortOfMemory()) {
            client.bookies().dropStalled();
        }
        Deadline deadline = readDeadline();
        String shortage = client.bookies().shortage(policy, deadline);
        appender.resume(shortage);
        roller.maintain(policy, shortage == null, deadline);
        producers.snapshotWhenDue(appender);

        recordNewestLedger();
    }

    private void recordNewestLedger() {
        Place last = reader.lastConfirmed();
        if (last.entryId() >= 0 && last.ledgerId() > newestRecordedLedger) {
            recordLedger.accept(last.ledgerId());
            newestRecordedLedger = last.ledgerId();
        }
    }

    /** Ends the open ledger now, or with the next append if one is in flight. Does nothing if the next ledger cannot be created. */
    void endLedger() {
        roller.endLedger();
    }

    /** Prepares for the next owner, then refuses new appends. Returns whether those in flight were answered in time. */
    boolean drain(Deadline deadline) {
        producers.snapshotBeforeHandover(appender);
        recordNewestLedgerIfPossible();
        appender.close();
        boolean idle = appender.awaitIdle(deadline);
        recordNewestLedgerIfPossible();
        return idle;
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

    /**
     * Decides when a partition goes on to its next ledger: when the present one is full or old, when the policy has changed, and when a bookie of its ensemble is
     * gone or holds up writes. It does so only while there are enough bookies for the next ledger, because a failed roll fails all appends in flight. Thread-safe.
     */
    private static final class LedgerRoller {
        private static final int LOOKUP_MILLIS = 2_000;

        private final ManagedLedgerImpl ledger;
        private final LedgerAppender appender;
        private final LedgerClient client;
        private final long fullBytes;
        private final AtomicLong bytes = new AtomicLong();

        private volatile long current = -1;
        private volatile long startedNanos = System.nanoTime();
        private volatile boolean requested;

        LedgerRoller(ManagedLedgerImpl ledger, LedgerAppender appender, LedgerClient client, long fullBytes) {
            this.ledger = ledger;
            this.appender = appender;
            this.client = client;
            this.fullBytes = fullBytes;
            Long open = openLedger();
            if (open != null) {
                started(open);
            }
        }

        /** The ledger that takes appends; null before the first one. */
        @Nullable
        Long openLedger() {
            Map.Entry<Long, ?> last = ledger.getLedgersInfo().lastEntry();
            return last == null ? null : last.getKey();
        }

        /** The bookies of the open ledger; empty before the first one. */
        List<String> ensemble() {
            LedgerHandle open = ledger.getCurrentLedger();
            return open == null
                    ? List.of()
                    : names(open.getLedgerMetadata()
                            .getAllEnsembles()
                            .lastEntry()
                            .getValue());
        }

        /** Call this for each stored frame, on the appending thread. */
        void stored(StoredFrame frame) {
            if (frame.place().ledgerId() != current) {
                started(frame.place().ledgerId());
            }
            long before = bytes.getAndAdd(frame.lengthBytes());
            if (before < fullBytes && before + frame.lengthBytes() >= fullBytes) {
                try {
                    if (nextCanBeCreated()) {
                        appender.rollWithNextAppend();
                    }
                } catch (KeptlogException e) {
                    LOG.debug("{}: the next maintenance rolls the full ledger: {}", ledger.getName(), e.reason());
                }
            }
        }

        private synchronized void started(long ledgerId) {
            if (ledgerId > current) {
                current = ledgerId;
                bytes.set(0);
                startedNanos = System.nanoTime();
                requested = false;
            }
        }

        private boolean nextCanBeCreated() {
            QuorumPolicy policy = ManagedLedgers.policy(ledger.getConfig());
            return client.bookies().shortage(policy, Deadline.inMillis(LOOKUP_MILLIS)) == null;
        }

        /** Ends the open ledger now, or with the next append if one is in flight. Does nothing if the next ledger cannot be created. */
        void endLedger() {
            if (nextCanBeCreated() && !appender.rollIfIdle()) {
                requested = true;
            }
        }

        /**
         * Call this every so often.
         *
         * @param possible whether the next ledger can be created
         */
        void maintain(QuorumPolicy policy, boolean possible, Deadline deadline) {
            ManagedLedgers.setPolicy(ledger.getConfig(), policy);
            Long open = openLedger();
            if (open == null) {
                return;
            }
            Set<String> writable = client.bookies().writable(deadline);
            if (open > current) {
                started(open);
            }
            String reason = reason(policy, writable, deadline);
            if (reason != null && possible) {
                LOG.debug("{}: ledger {} ends: {}", ledger.getName(), open, reason);
                // Appends may be refused until a slow bookie of this ledger is replaced, so the end must not need one.
                if (!appender.rollIfIdle()) {
                    appender.rollWithNextAppend();
                }
            }
        }

        private @Nullable String reason(QuorumPolicy policy, Set<String> writable, Deadline deadline) {
            if (bytes.get() == 0 && ensemble().isEmpty()) {
                return null;
            }
            if (requested) {
                return "requested";
            }
            if (bytes.get() >= fullBytes) {
                return "full";
            }
            if (bytes.get() > 0
                    && System.nanoTime() - startedNanos > TimeUnit.MILLISECONDS.toNanos(LEDGER_AGE_MAX_MILLIS)) {
                return "old";
            }
            if (!client.policy(current, deadline).equals(policy)) {
                return "another policy";
            }
            List<String> ensemble = ensemble();
            if (client.bookies().canReplaceStalled(ensemble, policy, writable)) {
                return "a bookie of its ensemble holds up writes";
            }
            return writable.containsAll(ensemble) ? null : "a bookie of its ensemble is gone";
        }
    }

    /**
     * Where a log began and ended when it was trimmed last. It is stored in the managed ledger's properties, so that a log without entries continues at
     * its old end and not at offset 0.
     */
    record TrimmedTail(FrameChain chain, long firstOffset, Gap.Reason reason) {
        private static final String KEY = "keptlog-tail";

        /** The tail of a log that was never trimmed. */
        static TrimmedTail untrimmed(long incarnation) {
            return new TrimmedTail(FrameChain.beginning(incarnation), 0, Gap.Reason.RETENTION);
        }

        static TrimmedTail read(@Nullable Map<String, String> properties, long incarnation) {
            String text = properties == null ? null : properties.get(KEY);
            if (text == null) {
                return untrimmed(incarnation);
            }
            String[] parts = text.split(",", -1);
            return new TrimmedTail(
                    new FrameChain(
                            Long.parseLong(parts[0]),
                            Integer.parseInt(parts[1]),
                            Long.parseLong(parts[2]),
                            Long.parseLong(parts[3])),
                    Long.parseLong(parts[4]),
                    Gap.Reason.valueOf(parts[5]));
        }

        Map<String, String> properties() {
            return Map.of(
                    KEY,
                    chain.endOffset() + "," + chain.lastHeaderCrc() + "," + chain.epoch() + ","
                            + chain.lastAppendTimeMicros() + "," + firstOffset + "," + reason);
        }
    }
}
