// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Spreads the partitions over the live brokers. Twice a second, on one thread, a broker renews its lease, takes the
 * partitions of its share that nobody owns, hands over those of another broker's share, and maintains the logs that it
 * owns. What fails is tried again in the next round.
 */
public final class OwnershipBalancer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OwnershipBalancer.class);
    /** The balancer hands partitions over only after the set of brokers has been the same for this long. */
    private static final long STABLE_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * The next owner counts as quick if it answers a preparing call within this time. Moving a partition takes about
     * ten times as long as that call.
     */
    private static final int QUICK_MILLIS = 50;
    /** Once the set of brokers has been the same for this long, partitions move even to a broker that is still slow. */
    private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** A little less than the time between two regular rounds. */
    private static final int MAINTAIN_EVERY_MILLIS = 400;

    private static final int WAIT_MILLIS = 2_000;
    private static final int HANDOVER_MILLIS = 30_000;

    /** How many partitions are opened in parallel. An opening mostly waits for the metadata store and the bookies. */
    private static final int OPENINGS_AT_ONCE = 100;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final PartitionOwnership ownership;
    private final PartitionRouter router;
    private final PartitionHandover handover;
    private final LedgerClient client;
    private final FitnessCheck fitness;
    private final Pauses pauses;
    private final LateNodes late;
    private final Executor executor;
    private final Semaphore openings = new Semaphore(OPENINGS_AT_ONCE);
    private final HighWaterMarkWriter marks;
    private final ReplayShortener shortener;
    private final AtomicBoolean handingOver = new AtomicBoolean();
    private volatile boolean resumed;
    private final AtomicLong incarnationSum = new AtomicLong();
    private Deadline maintenanceDue = Deadline.inMillis(0);
    private final CompletableFuture<Void> hasShare = new CompletableFuture<>();
    private final PeriodicTask task = new PeriodicTask("ownership-balancer", Duration.ofMillis(500), this::round);

    public OwnershipBalancer(
            ClusterCatalog catalog,
            Brokers brokers,
            PartitionOwnership ownership,
            PartitionRouter router,
            PartitionHandover handover,
            LedgerClient client,
            FitnessCheck fitness,
            Pauses pauses,
            List<NodeAddress> nodes,
            Executor executor) {
        this.late = new LateNodes(
                brokers.self().name(), nodes.stream().map(NodeAddress::toString).toList());
        this.fitness = fitness;
        this.pauses = pauses;
        this.catalog = catalog;
        this.brokers = brokers;
        this.ownership = ownership;
        this.router = router;
        this.handover = handover;
        this.client = client;
        this.executor = executor;
        this.marks = new HighWaterMarkWriter(ownership);
        this.shortener = new ReplayShortener(ownership);
    }

    public void start() {
        task.start(Duration.ZERO);
        marks.start();
        shortener.start();
    }

    /**
     * Makes this broker take its share of the partitions from the next round on. The future completes once the metadata
     * store shows the other brokers that this one has resumed.
     */
    public CompletableFuture<Void> resume() {
        resumed = true;
        task.wake();
        return hasShare;
    }

    /** Starts the next round at once. */
    public void wake() {
        task.wake();
    }

    /**
     * Starts a round at once if partitions were created or deleted. Other changes can wait for the next regular round, which would
     * also catch a change that leaves the sum of the random incarnations the same.
     */
    public void catalogChanged() {
        long sum = catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.partitions().stream())
                .mapToLong(partition -> partition.incarnation()
                        + partition.carryIncarnation()
                        + partition.resultLogs().size())
                .sum();
        if (incarnationSum.getAndSet(sum) != sum) {
            task.wake();
        }
    }

    private void round() {
        if (!brokers.keepAlive()) {
            LOG.warn(
                    "The session with the metadata store has ended, and other brokers may have taken over: partitions={}",
                    ownership.open().size());
            ownership.dropAll();
            router.forgetOtherOwners();
            fitness.checkForPause();
            pauses.exchange();
            brokers.acknowledgeSessionLoss();
            return;
        }
        pauses.exchange();
        brokers.setUnfit(fitness.fitness().against(Duty.OWN).isPresent());
        if (resumed) {
            // If this call throws, the field resumed stays true, so the next round calls it again.
            brokers.resume();
            resumed = false;
            hasShare.complete(null);
        }
        client.bookies().avoidSlow();
        // Each new partition starts a round, and those rounds need not maintain every partition again.
        boolean isDue = maintenanceDue.passed();
        if (isDue) {
            maintenanceDue = Deadline.inMillis(MAINTAIN_EVERY_MILLIS);
        }
        ownership.open().forEach(partition -> maintain(partition, isDue));
        ownership.releaseUnusedLocks();
        ownership.retrySilentBookies();
        balance(catalog.state());
    }

    private void maintain(OwnedPartition partition, boolean isDue) {
        if (!ownership.exists(partition.spec())) {
            ownership.drop(partition);
        } else if (isDue && partition.maintaining.compareAndSet(false, true)) {
            executor.execute(() -> {
                try {
                    maintain(partition, catalog.policy(partition.spec().ref()));
                } catch (KeptlogException e) {
                    LOG.debug(
                            "partition {} could not be maintained: {}",
                            partition.spec().ref(),
                            e.reason());
                } finally {
                    partition.maintaining.set(false);
                }
            });
        }
    }

    private void maintain(OwnedPartition partition, QuorumPolicy policy) {
        partition.log().trimCaches();
        LedgerLog log = partition.writableLog();
        if (log != null) {
            log.maintain(policy);
        }
        OffsetLedger offsets = partition.offsetsIfOpen();
        // Drop a fenced partition, and a read-only one once there are enough bookies, so that it is opened afresh.
        if (log == null ? canCreateLedger(policy) : log.isFenced()) {
            ownership.drop(partition);
        } else if (log != null && offsets != null) {
            offsets.rewriter().follow(policy, log::canCreateLedger);
            offsets.rewriter().shortenWhenDue(log::canCreateLedger);
        }
    }

    private boolean canCreateLedger(QuorumPolicy policy) {
        return client.bookies().shortage(policy, Deadline.inMillis(WAIT_MILLIS)) == null;
    }

    private void balance(CatalogState state) {
        if (brokers.isPaused()) {
            return;
        }
        late.update(brokers.active().stream().map(Brokers.Broker::name).toList(), System.nanoTime());
        var missing = new ArrayList<PartitionSpec>();
        var others = new ArrayList<OwnedPartition>();
        Predicate<String> isShare = ownership.share();
        for (var stream : state.streams().values()) {
            for (var topic : stream.topics().values()) {
                for (PartitionSpec spec : topic.storedSpecs()) {
                    boolean share = isShare.test(PartitionStorage.name(spec));
                    OwnedPartition owned = ownership.find(spec);
                    if (share && !ownership.owns(spec)) {
                        missing.add(spec);
                    } else if (!share && owned != null) {
                        others.add(owned);
                    }
                }
            }
        }
        missing.removeIf(spec -> late.awaitsOwnerOf(PartitionStorage.name(spec)));
        // Shuffle, so that partitions that cannot be opened don't take all the opening slots in every round.
        Collections.shuffle(missing);
        missing.forEach(this::openInBackground);
        Fitness own = fitness.fitness();
        if (own.has(Cause.ISOLATED) || own.has(Cause.CLOCK_DOUBTED) || own.has(Cause.CATALOG_UNREADABLE)) {
            // Just close the partitions, because the calls of a handover would fail or be refused. The next owners take
            // the partitions once the locks are released.
            others.forEach(ownership::drop);
        } else if (!others.isEmpty()
                && brokers.unchangedNanos() > STABLE_NANOS
                && handingOver.compareAndSet(false, true)) {
            executor.execute(() -> handOver(others));
        }
    }

    private void openInBackground(PartitionSpec spec) {
        if (openings.tryAcquire()) {
            executor.execute(() -> {
                try {
                    if (ownership.isFree(spec)) {
                        ownership.acquire(spec);
                    }
                } catch (KeptlogException e) {
                    LOG.debug("partition {} was not taken: {}", spec.ref(), e.reason());
                } finally {
                    openings.release();
                }
            });
        }
    }

    /**
     * Hands partitions over to their preferred owners. A new owner needs a new ledger, so a partition for which there
     * are too few bookies stays on this broker, where its open ledger still takes writes.
     */
    private void handOver(List<OwnedPartition> partitions) {
        try {
            partitions.stream()
                    .filter(partition ->
                            canCreateLedger(catalog.policy(partition.spec().ref())))
                    // Hand over to one broker at a time, so that a slow broker stops only the moves of its own share.
                    .collect(Collectors.groupingBy(partition -> brokers.preferredOwner(partition.name())))
                    .values()
                    .forEach(share ->
                            handover.handOver(share, this::nextOwnerIsReady, null, Deadline.inMillis(HANDOVER_MILLIS)));
        } catch (KeptlogException e) {
            LOG.debug("partitions were not handed over: {}", e.reason());
        } finally {
            handingOver.set(false);
        }
    }

    /**
     * Returns whether the partition should move to its next owner now. A broker that has just started is slow under
     * load until the JVM has compiled its code, and until then the partition is better off on this broker.
     */
    private boolean nextOwnerIsReady(OwnedPartition partition) {
        var quick = Deadline.inMillis(QUICK_MILLIS);
        Brokers.Broker next = brokers.preferredOwner(partition.name());
        return handover.prepare(next)
                && (!quick.passed()
                        || late.isEquallyCold(next.name())
                        || brokers.isUnfit()
                        || brokers.unchangedNanos() > PATIENCE_NANOS);
    }

    @Override
    public void close() {
        marks.close();
        shortener.close();
        task.close();
    }
}
