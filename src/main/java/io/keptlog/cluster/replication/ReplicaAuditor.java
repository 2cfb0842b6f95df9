// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.BadCopies;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.domain.ClusterView.Healing;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ClusterView.SecondCopy;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives the partitions that this broker owns their time slices of a {@link PartitionAudit}, one after the other and at an {@link AuditPace}.
 * It finds missing copies, and restores them for streams that guarantee their write quorum and for entries below their ack
 * quorum. It replaces the bad copies that any broker has met, and spends what time is left on the {@link Scrub}. Entries without
 * any good copy become a recovery report. What fails is tried again later.
 */
public final class ReplicaAuditor implements AutoCloseable {
    /** Approximate time after which a check or repair of copies returns and says where to continue. */
    static final long DEPTH_MAX_MILLIS = 20_000;
    /** About how long the audit stays with one partition before it continues with the next one. */
    private static final int SLICE_MILLIS = 2_000;

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaAuditor.class);
    private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int LOOKUP_MILLIS = 5_000;
    private static final int YIELD_STEP_MILLIS = 100;
    private static final int YIELD_MAX_MILLIS = 5_000;
    private static final Duration PRUNE_EVERY = Duration.ofMinutes(1);

    private final LedgerClient client;
    private final Supplier<Collection<OwnedPartition>> partitions;
    private final BooleanSupplier moving;
    private final Predicate<PartitionRef> guaranteed;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final AuditPace pace;
    private final PartitionAudit.Context context;
    private final Map<PartitionSpec, PartitionAudit> known = new ConcurrentHashMap<>();
    private final LedgerRepair mover;
    private final AtomicLong scrubbedBytes = new AtomicLong();
    private volatile Runnable afterRepairs = () -> {};
    private long readBytes;
    private long yieldedMillis;
    private Set<Long> noted = Set.of();
    private Deadline nextPrune = Deadline.in(PRUNE_EVERY);
    private final PeriodicTask task = new PeriodicTask("replica-auditor", Duration.ofNanos(ROUND_NANOS), this::round);

    /**
     * @param partitions those that this broker owns
     * @param moving whether partitions are coming or going; the audit waits meanwhile, for a few seconds in each round
     * @param guaranteed whether missing copies of a partition are restored
     */
    public ReplicaAuditor(
            LedgerClient client,
            Supplier<Collection<OwnedPartition>> partitions,
            BooleanSupplier moving,
            Predicate<PartitionRef> guaranteed,
            RecoveryReports reports,
            InstantSource clock,
            RepairRoom room,
            AuditSettings settings) {
        this.client = client;
        this.partitions = partitions;
        this.moving = moving;
        this.guaranteed = guaranteed;
        this.pace = new AuditPace(settings.bytesPerSecond(), client::isBusy, System::nanoTime, nanos -> {
            boolean ignored = Deadline.inNanos(nanos).await(stopped);
        });
        this.mover = new LedgerRepair(client, room, this::copied);
        this.context = new PartitionAudit.Context(
                client,
                new ReplicaRepair(client, room, clock, settings.settled(), this::read, this::copied),
                new AwayBookies(settings.goneAfter()),
                new LossAcceptance(client.acceptedLosses(), reports, clock),
                clock,
                settings);
    }

    public void start() {
        task.start(Duration.ZERO);
    }

    /** @param work runs on the audit's thread in each round */
    void afterRepairs(Runnable work) {
        afterRepairs = work;
    }

    /** The ledgers of {@link AuditBatches} call this at once. While one rests, the others only finish their step. */
    private synchronized void read(long bytes) {
        readBytes += bytes;
        pace.read(bytes);
    }

    private synchronized void copied(long bytes) {
        pace.copied(bytes);
    }

    /** Guaranteed partitions come first, and again after each second that the others take. */
    private void round() {
        yieldedMillis = 0;
        Collection<OwnedPartition> owned = partitions.get();
        known.keySet().retainAll(owned.stream().map(OwnedPartition::spec).collect(Collectors.toSet()));
        attempt("the notes of bad copies", this::readNotes);
        List<OwnedPartition> first =
                owned.stream().filter(p -> guaranteed.test(p.spec().ref())).toList();
        first.forEach(this::audit);
        long firstNanos = System.nanoTime();
        for (OwnedPartition partition : owned) {
            if (System.nanoTime() - firstNanos >= ROUND_NANOS) {
                first.forEach(this::audit);
                firstNanos = System.nanoTime();
            }
            if (!guaranteed.test(partition.spec().ref())) {
                audit(partition);
            }
        }
        attempt("the balance of the disks", afterRepairs);
        if (!pace.isHealing()) {
            long before = readBytes;
            scrub(owned);
            scrubbedBytes.addAndGet(readBytes - before);
        } else if (pace.takeCopied()) {
            task.wake();
        }
    }

    /** Also removes those of deleted ledgers, which no owner looks for. */
    private void readNotes() {
        BadCopies badCopies = client.badCopies();
        noted = badCopies.ledgers();
        if (nextPrune.passed()) {
            nextPrune = Deadline.in(PRUNE_EVERY);
            for (LedgerReplication ledger : client.ledgers(noted, Map.of(), Deadline.inMillis(LOOKUP_MILLIS))) {
                BadCopies.Note note = ledger.policy() == null ? badCopies.find(ledger.ledgerId()) : null;
                if (note != null) {
                    badCopies.remove(note);
                }
            }
        }
    }

    /** A partition takes no writes while it moves, and its reads would queue behind those of the audit. */
    private void yieldToMoves() {
        while (yieldedMillis < YIELD_MAX_MILLIS && moving.getAsBoolean()) {
            boolean ignored = Deadline.inMillis(YIELD_STEP_MILLIS).await(stopped);
            yieldedMillis += YIELD_STEP_MILLIS;
        }
    }

    private boolean isStopped() {
        return stopped.getCount() == 0;
    }

    private void attempt(Object subject, Runnable work) {
        try {
            if (!isStopped()) {
                work.run();
            }
        } catch (KeptlogException e) {
            LOG.debug("the audit of {} is tried again later: {}", subject, e.reason());
        }
    }

    private PartitionAudit auditOf(OwnedPartition partition) {
        return known.computeIfAbsent(partition.spec(), spec -> new PartitionAudit(context, spec));
    }

    private void audit(OwnedPartition partition) {
        yieldToMoves();
        PartitionRef ref = partition.spec().ref();
        attempt(
                ref,
                () -> auditOf(partition)
                        .run(partition, guaranteed.test(ref), noted, Deadline.inMillis(SLICE_MILLIS), this::isStopped));
    }

    /** All partitions share one time slice, so that the next round is not late. The one with the oldest check comes first. */
    private void scrub(Collection<OwnedPartition> owned) {
        var slice = Deadline.inMillis(SLICE_MILLIS);
        List<OwnedPartition> oldestFirst = owned.stream()
                .sorted(Comparator.comparingLong(partition -> auditOf(partition).scrubbedMillis()))
                .toList();
        for (OwnedPartition partition : oldestFirst) {
            if (slice.passed()) {
                return;
            }
            PartitionAudit audit = auditOf(partition);
            attempt(partition.spec().ref(), () -> {
                if (audit.isScrubDue()) {
                    yieldToMoves();
                    audit.scrub(partition, slice);
                }
            });
        }
    }

    /** The number of bytes that the {@link Scrub} has read since the last call. */
    public long takeScrubbedBytes() {
        return scrubbedBytes.getAndSet(0);
    }

    /** For the audit's thread. */
    Stream<DiskBalance.Ledger> movableLedgers() {
        return partitions.get().stream().flatMap(partition -> auditOf(partition).movableLedgers(partition));
    }

    void endLedger(DiskBalance.Ledger ledger) {
        partitions.get().stream()
                .map(OwnedPartition::writableLog)
                .filter(log -> log != null && Objects.equals(log.openLedger(), ledger.id()))
                .forEach(LedgerLog::endLedger);
    }

    /** One time slice of a move, on the audit's thread. Returns whether it is done. */
    boolean move(DiskBalance.Move move) {
        long ledgerId = move.ledger().id();
        PartitionAudit audit = Objects.requireNonNull(known.get(move.ledger().partition()));
        boolean ended = true;
        try {
            ended = mover.moveOff(ledgerId, move.from(), move.to()::equals, Deadline.inMillis(SLICE_MILLIS));
            return ended;
        } finally {
            // The metadata may have changed despite a failure.
            if (ended) {
                audit.moved(ledgerId);
            }
        }
    }

    /** See {@link PartitionAudit#isSettled}. */
    int settledPartitions() {
        return (int) known.values().stream().filter(PartitionAudit::isSettled).count();
    }

    /** See {@link PartitionAudit#lackingLedgers}, for all partitions of this broker. */
    Map<String, Long> lackingLedgers() {
        return sum(PartitionAudit::lackingLedgers);
    }

    /** The result of the last check of a partition; empty before the first one. */
    public KeptDepth result(PartitionSpec spec) {
        PartitionAudit audit = known.get(spec);
        return audit == null ? KeptDepth.NOTHING : audit.result();
    }

    /** One for each partition of this broker. */
    List<SecondCopy> secondCopies(Bookies.Sessions now) {
        return partitions.get().stream()
                .map(partition -> known.get(partition.spec()))
                .map(audit -> audit == null ? SecondCopy.UNCHECKED : audit.secondCopy(now))
                .toList();
    }

    /** This broker's partitions with a copy that is known to be bad. Asks the metadata store. */
    List<PartitionRef> withBadCopies() {
        Set<Long> bad = client.badCopies().latestLedgers();
        return partitions.get().stream()
                .filter(partition -> !bad.isEmpty()
                        && !Collections.disjoint(bad, partition.log().entries().keySet()))
                .map(partition -> partition.spec().ref())
                .toList();
    }

    /** The oldest {@link Scrub#checkedMillis} of this broker's partitions; the maximum if it has none. */
    long scrubbedMillis() {
        return partitions.get().stream()
                .map(partition -> known.get(partition.spec()))
                .mapToLong(audit -> audit == null ? 0 : audit.scrubbedMillis())
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /** Null unless copies are being restored, or are about to be. Until the first is written, the audit's rate counts. */
    @Nullable
    Healing healing() {
        long perSecond = pace.copiedPerSecond();
        if (perSecond == 0 && known.values().stream().anyMatch(PartitionAudit::awaitsRepair)) {
            perSecond = context.settings().bytesPerSecond();
        }
        long bytes =
                known.values().stream().mapToLong(PartitionAudit::lackingBytes).sum();
        return perSecond == 0 || bytes == 0 ? null : new Healing(bytes, Math.ceilDiv(bytes, perSecond));
    }

    /** See {@link PartitionAudit#bytesByEnsemble}, for all partitions of this broker. */
    Map<Set<String>, Long> bytesByEnsemble() {
        return sum(PartitionAudit::bytesByEnsemble);
    }

    private <K> Map<K, Long> sum(Function<PartitionAudit, Map<K, Long>> values) {
        var all = new HashMap<K, Long>();
        known.values().forEach(audit -> values.apply(audit).forEach((key, value) -> all.merge(key, value, Long::sum)));
        return all;
    }

    /** The results by stream, of the partitions that this broker owns. */
    List<StreamDepth> streams() {
        var streams = new HashMap<Integer, StreamDepth>();
        for (OwnedPartition partition : partitions.get()) {
            DepthCounts counts = result(partition.spec()).counts();
            LogStatus status = partition.log().status();
            long unaudited = Math.max(0, status.endOffset() - status.firstOffset() - counts.messages());
            int stream = partition.spec().ref().streamId();
            streams.merge(stream, new StreamDepth(stream, counts, unaudited), StreamDepth::plus);
        }
        return List.copyOf(streams.values());
    }

    @Override
    public void close() {
        stopped.countDown();
        task.close();
    }
}
