// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import com.google.common.collect.Lists;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ZooKeeperServers;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.ClusterLogs;
import io.keptlog.cluster.ownership.ForwardingLog;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.cluster.ownership.PartitionOwnership;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.ClusterView.CopyFindings;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.PartitionOwner;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.EntryReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.ClusterView.SecondCopy;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.Replication;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Brokers, bookies, ledgers and copies as administrators see them. Thread-safe. */
public final class ClusterReplication implements Replication {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterReplication.class);
    private static final int LOOKUP_MILLIS = 5_000;
    private static final int AUDIT_RESULT_MILLIS = 2_000;
    private static final int FIRST_ANSWER_MILLIS = 1_000;
    private static final int UNOPENED_NAMED_MAX = 3;
    private static final int BAD_PARTITIONS_LISTED_MAX = 10;
    private static final Duration OWNERS_END_LEDGERS = Duration.ofMinutes(1);
    private static final Duration REMOVAL_TURN = Duration.ofSeconds(10);
    private static final int LOCKS_AT_ONCE = 1_000;

    private final ClusterCatalog catalog;
    private final ClusterLogs logs;
    private final Brokers brokers;
    private final PartitionOwnership ownership;
    private final LedgerClient client;
    private final BookieMonitor monitor;
    private final ZooKeeperServers zooKeeper;
    private final ReplicaAuditor auditor;
    private final ReplicaRepair repair;
    private final LossAcceptance losses;
    private final RepairRoom room;
    private final BookieRemoval removal;
    private final InstantSource clock;
    private final Executor executor;
    private final boolean hasNodes;

    /**
     * @param settled see {@link ReplicaRepair}
     */
    public ClusterReplication(
            ClusterCatalog catalog,
            ClusterLogs logs,
            Brokers brokers,
            PartitionOwnership ownership,
            LedgerClient client,
            BookieMonitor monitor,
            ZooKeeperServers zooKeeper,
            ReplicaAuditor auditor,
            RecoveryReports reports,
            RepairRoom room,
            PartitionStorage storage,
            List<NodeAddress> nodes,
            InstantSource clock,
            Duration settled,
            Executor executor) {
        this.catalog = catalog;
        this.logs = logs;
        this.brokers = brokers;
        this.ownership = ownership;
        this.client = client;
        this.monitor = monitor;
        this.zooKeeper = zooKeeper;
        this.auditor = auditor;
        this.repair = new ReplicaRepair(client, room, clock, settled, bytes -> {}, bytes -> {});
        this.room = room;
        this.hasNodes = !nodes.isEmpty();
        this.removal = new BookieRemoval(
                client,
                new LedgerRepair(client, room, bytes -> {}),
                nodes,
                () -> catalog.latest().streams().values().stream()
                        .flatMap(stream -> stream.topics().values().stream())
                        .flatMap(topic -> topic.storedSpecs().stream())
                        .filter(storage::lacksConfirmedEntries)
                        .map(PartitionSpec::ref)
                        .findFirst(),
                OWNERS_END_LEDGERS);
        this.clock = clock;
        this.losses = new LossAcceptance(client.acceptedLosses(), reports, clock);
        this.executor = executor;
    }

    @Override
    public List<BrokerView> brokers() {
        return brokers.active().stream()
                .map(b -> new BrokerView(b.name(), b.httpAddress(), b.equals(brokers.self())))
                .toList();
    }

    @Override
    public List<PartitionOwner> owners(List<PartitionSpec> partitions) {
        var owners = new ArrayList<PartitionOwner>(partitions.size());
        for (List<PartitionSpec> some : Lists.partition(partitions, LOCKS_AT_ONCE)) {
            var names = brokers.lockHolders(
                    some.stream().map(PartitionStorage::name).toList());
            for (int i = 0; i < some.size(); i++) {
                owners.add(new PartitionOwner(some.get(i).ref(), names.get(i).orElse(null)));
            }
        }
        return owners;
    }

    /** A bookie that does not answer delays this by at most a second, and only the first time. */
    @Override
    public List<BookieView> bookies() {
        return views(
                client.bookies().writable(Deadline.inMillis(LOOKUP_MILLIS)),
                client.bookies().live(Deadline.inMillis(LOOKUP_MILLIS)));
    }

    @Override
    public KnownBookies knownBookies() {
        Bookies.Known last = client.bookies().lastKnown();
        if (last == null) {
            return new KnownBookies(bookies(), null);
        }
        if (brokers.leaseHolds()) {
            try {
                return new KnownBookies(bookies(), null);
            } catch (KeptlogException e) {
                LOG.debug("the last known bookies are shown: {}", e.reason());
            }
        }
        return new KnownBookies(
                views(last.writable(), last.live()), Duration.ofNanos(System.nanoTime() - last.atNanos()));
    }

    private List<BookieView> views(Set<String> writable, Set<String> live) {
        Map<String, Long> underReplicated = monitor.underReplicated();
        Map<String, JournalSync> journalSync = journalSync(live);
        Map<String, Set<Integer>> deciding = decidingBookies();
        var all = new TreeSet<>(live);
        all.addAll(monitor.members());
        all.addAll(underReplicated.keySet());
        return all.stream()
                .map(bookie -> {
                    OptionalDouble addMillis = addMillis(bookie);
                    return new BookieView(
                            bookie,
                            writable.contains(bookie),
                            journalSync.getOrDefault(bookie, JournalSync.UNVERIFIED),
                            live.contains(bookie)
                                    ? monitor.signals(bookie)
                                    : BookieSignals.of(BookieSignals.Status.AWAY),
                            addMillis.isPresent() ? (Double) addMillis.getAsDouble() : null,
                            underReplicated.getOrDefault(bookie, 0L),
                            List.copyOf(deciding.getOrDefault(bookie, Set.of())),
                            client.bookies().racks().configured(bookie),
                            monitor.journalSharesDisk(bookie));
                })
                .toList();
    }

    @Override
    public List<ZooKeeperView> zooKeeperServers() {
        return zooKeeper.list();
    }

    @Override
    public boolean lacksSpareBookie(QuorumPolicy policy) {
        return monitor.lacksSpare(policy);
    }

    @Override
    public SortedMap<Integer, Integer> missingBookies() {
        var byPolicy = new HashMap<QuorumPolicy, Integer>();
        var missing = new TreeMap<Integer, Integer>();
        catalog.state()
                .streams()
                .forEach((id, stream) -> missing.put(
                        id, byPolicy.computeIfAbsent(catalog.policy(stream.options()), policy -> client.bookies()
                                .missing(policy, Deadline.inMillis(LOOKUP_MILLIS)))));
        return missing;
    }

    /** Asks only the bookies that were never asked before, all at once. */
    private Map<String, JournalSync> journalSync(Set<String> bookies) {
        var answers = new HashMap<String, CompletableFuture<JournalSync>>();
        for (String bookie : bookies) {
            answers.put(
                    bookie,
                    monitor.knownJournalSync(bookie)
                            .map(CompletableFuture::completedFuture)
                            .orElseGet(() -> CompletableFuture.supplyAsync(() -> monitor.journalSync(bookie), executor)
                                    .completeOnTimeout(
                                            JournalSync.UNVERIFIED, FIRST_ANSWER_MILLIS, TimeUnit.MILLISECONDS)));
        }
        return answers.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, e -> e.getValue().join()));
    }

    /** Bookie → the streams whose acknowledgements usually wait for it. */
    private Map<String, Set<Integer>> decidingBookies() {
        var deciding = new HashMap<String, Set<Integer>>();
        for (OwnedPartition partition : ownership.open()) {
            LedgerLog log = partition.writableLog();
            PartitionRef ref = partition.spec().ref();
            String bookie = log == null ? null : decidingBookie(log.ensemble(), catalog.policy(ref));
            if (bookie != null) {
                deciding.computeIfAbsent(bookie, b -> new TreeSet<>()).add(ref.streamId());
            }
        }
        return deciding;
    }

    /** The bookie that is the Qa-th to answer in most write sets; null if that is not known. */
    private @Nullable String decidingBookie(List<String> ensemble, QuorumPolicy policy) {
        if (ensemble.size() != policy.ensembleSize()) {
            // The policy has changed, and takes effect with the next ledger.
            return null;
        }
        var votes = new TreeMap<String, Integer>();
        for (int first = 0; first < ensemble.size(); first++) {
            List<String> byMillis = policy.writeSet(first).stream()
                    .map(ensemble::get)
                    .filter(b -> addMillis(b).isPresent())
                    .sorted(Comparator.comparingDouble(b -> addMillis(b).orElseThrow()))
                    .toList();
            if (byMillis.size() == policy.writeQuorum()) {
                votes.merge(byMillis.get(policy.ackQuorum() - 1), 1, Integer::sum);
            }
        }
        return votes.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    private OptionalDouble addMillis(String bookie) {
        return client.bookies().latencies().meanMillis(bookie);
    }

    @Override
    public void setRack(String bookie, @Nullable String rack) {
        client.bookies().racks().set(bookie, rack);
    }

    @Override
    public QuorumPolicy policy(Map<String, String> streamOptions) {
        return catalog.policy(streamOptions);
    }

    /** Nodes restore all copies, and leave out a member that falls behind. */
    @Override
    public List<QuorumPolicy.Warning> warnings(QuorumPolicy policy) {
        boolean leavesOut = hasNodes && policy.awayMax() > 0;
        return policy.warnings().stream()
                .filter(warning -> !leavesOut || warning != QuorumPolicy.Warning.ACK_BELOW_WRITE_QUORUM)
                .toList();
    }

    @Override
    public QuorumPolicy defaultPolicy() {
        return catalog.policy(Map.of());
    }

    @Override
    public PartitionReplication of(PartitionRef partition, long firstEntry, int entries) {
        ForwardingLog log = log(partition);
        List<LedgerReplication> ledgers = log.ledgers();
        return new PartitionReplication(
                catalog.policy(partition), ledgers, entries(ledgers, firstEntry, entries), auditResult(log));
    }

    private ForwardingLog log(PartitionRef partition) {
        ForwardingLog log = logs.find(partition);
        if (log == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + partition + " does not exist.", "partition_id");
        }
        return log;
    }

    private static List<EntryReplication> entries(List<LedgerReplication> ledgers, long first, int count) {
        return ledgers.stream()
                .filter(l -> l.entries() > first)
                .reduce((older, newer) -> newer)
                .map(ledger -> LongStream.range(first, Math.min(first + count, ledger.entries()))
                        .mapToObj(e -> new EntryReplication(ledger.ledgerId(), e, ledger.bookiesOf(e)))
                        .toList())
                .orElse(List.of());
    }

    private @Nullable KeptDepth auditResult(ForwardingLog log) {
        try {
            return log.keptDepth(auditor::result, Deadline.inMillis(AUDIT_RESULT_MILLIS));
        } catch (KeptlogException e) {
            LOG.debug(
                    "the owner of partition {} does not answer: {}", log.spec().ref(), e.reason());
            return null;
        }
    }

    @Override
    public List<StreamDepth> streamDepths() {
        return auditor.streams();
    }

    @Override
    public BrokerCopies secondCopies() {
        if (!brokers.leaseHolds()) {
            throw ClusterErrors.unavailable("This broker cannot reach a majority of the ZooKeeper servers. "
                    + logs.fitness()
                            .against(Duty.SERVE)
                            .map(finding -> finding.text() + " ")
                            .orElse("")
                    + "Start the nodes that are down, and check the network.");
        }
        Set<String> live = client.bookies().live(Deadline.inMillis(LOOKUP_MILLIS));
        List<SecondCopy> found = auditor.secondCopies(client.bookies().sessions(live));
        return new BrokerCopies(
                brokers.self().name(),
                live,
                Collections.frequency(found, SecondCopy.PRESENT),
                Collections.frequency(found, SecondCopy.MISSING),
                Stream.concat(
                                logs.fitness().findings().stream().map(Finding::text),
                                ownership.whyNotOpened().limit(UNOPENED_NAMED_MAX))
                        .toList(),
                findings(live));
    }

    private CopyFindings findings(Set<String> live) {
        var roomBytes = new HashMap<String, Long>();
        for (String bookie : client.bookies().writable(Deadline.inMillis(LOOKUP_MILLIS))) {
            roomBytes.put(
                    bookie, monitor.signals(bookie).diskFreeBytes() == null ? Long.MAX_VALUE : room.bytesOn(bookie));
        }
        long scrubbed = auditor.scrubbedMillis();
        return new CopyFindings(
                auditor.withBadCopies().stream()
                        .limit(BAD_PARTITIONS_LISTED_MAX)
                        .toList(),
                scrubbed == 0 ? null : (Long) Math.max(0, clock.millis() - scrubbed),
                auditor.bytesByEnsemble().entrySet().stream()
                        .filter(ledgers -> live.containsAll(ledgers.getKey()))
                        .map(ledgers -> new CopyFindings.Stored(ledgers.getKey(), ledgers.getValue()))
                        .toList(),
                roomBytes,
                auditor.healing());
    }

    @Override
    public DepthReport depth(PartitionRef partition, EntryPlace from, int entriesMax) {
        ForwardingLog log = log(partition);
        DepthReport found = repair.check(
                log.ledgers(),
                log.spec().incarnation(),
                from,
                entriesMax,
                Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
        PartitionRepair.note(client, losses, log.spec(), found.ranges());
        return found;
    }

    @Override
    public RepairReport repair(PartitionRef partition, EntryPlace from, int entriesMax) {
        ForwardingLog log = log(partition);
        RepairReport report = repair.repair(
                log::ledgers,
                log.spec().incarnation(),
                from,
                entriesMax,
                bookie -> true,
                Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
        PartitionRepair.note(client, losses, log.spec(), report.after().ranges());
        return report;
    }

    @Override
    public List<DepthRange> acceptLoss(PartitionRef partition, DepthReport found) {
        ForwardingLog log = log(partition);
        long oldest = log.ledgers().stream()
                .mapToLong(LedgerReplication::ledgerId)
                .min()
                .orElse(0);
        return losses.accept(log.spec(), found, oldest);
    }

    @Override
    public Removal remove(String bookie) {
        var needs = new ArrayList<StrandedStream>();
        catalog.latest()
                .streams()
                .values()
                .forEach(s -> needs.add(new StrandedStream(s.id(), "stream " + s.name(), catalog.policy(s.options()))));
        if (needs.isEmpty()) {
            needs.add(new StrandedStream(0, "a new stream", defaultPolicy()));
        }
        return removal.step(bookie, needs, Deadline.in(REMOVAL_TURN));
    }

    @Override
    public DecommissionReport decommission(String bookie) {
        List<StrandedStream> streams = catalog.state().streams().values().stream()
                .map(s -> new StrandedStream(s.id(), s.name(), catalog.policy(s.options())))
                .toList();
        return new DecommissionCheck(client).check(bookie, streams, Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS));
    }
}
