// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.cluster.ownership.PartitionOwnership;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.ClusterView.KnownBookies;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Describes the bookies to administrators, and sets their racks. Thread-safe. */
public final class BookieViews {
    private static final Logger LOG = LoggerFactory.getLogger(BookieViews.class);
    private static final int LOOKUP_MILLIS = 5_000;
    private static final int FIRST_ANSWER_MILLIS = 1_000;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final PartitionOwnership ownership;
    private final LedgerClient client;
    private final BookieMonitor monitor;
    private final Executor executor;

    public BookieViews(
            ClusterCatalog catalog,
            Brokers brokers,
            PartitionOwnership ownership,
            LedgerClient client,
            BookieMonitor monitor,
            Executor executor) {
        this.catalog = catalog;
        this.brokers = brokers;
        this.ownership = ownership;
        this.client = client;
        this.monitor = monitor;
        this.executor = executor;
    }

    /** A bookie that does not answer delays this by at most a second, and only the first time. */
    List<BookieView> bookies() {
        return bookies(LOOKUP_MILLIS);
    }

    private List<BookieView> bookies(int lookupMillis) {
        return views(
                client.bookies().writable(Deadline.inMillis(lookupMillis)),
                client.bookies().live(Deadline.inMillis(lookupMillis)));
    }

    KnownBookies knownBookies() {
        Bookies.Known last = client.bookies().lastKnown();
        if (last == null) {
            return new KnownBookies(bookies(), null);
        }
        if (brokers.leaseHolds()) {
            try {
                return new KnownBookies(bookies(FIRST_ANSWER_MILLIS), null);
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

    boolean lacksSpareBookie(QuorumPolicy policy) {
        return monitor.lacksSpare(policy);
    }

    SortedMap<Integer, Integer> missingBookies() {
        var byPolicy = new HashMap<QuorumPolicy, Integer>();
        var missing = new TreeMap<Integer, Integer>();
        catalog.state()
                .streams()
                .forEach((id, stream) -> missing.put(
                        id,
                        byPolicy.computeIfAbsent(
                                catalog.policy(stream.options()),
                                policy -> client.bookies().missing(policy, Deadline.inMillis(LOOKUP_MILLIS)))));
        return missing;
    }

    void setRack(String bookie, @Nullable String rack) {
        client.bookies().racks().set(bookie, rack);
    }
}
