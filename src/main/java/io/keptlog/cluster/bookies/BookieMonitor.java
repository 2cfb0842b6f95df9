// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import com.google.common.collect.Sets;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.QuorumPolicy;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.MissingNode;

/**
 * Asks the admin server of every bookie for its metrics and its configuration, every few seconds in the background, and keeps the latest answers. A
 * bookie that is slow to answer holds up no other; the size of replies is limited. It also disconnects bookies that have stalled. Thread-safe.
 */
public final class BookieMonitor implements AutoCloseable {
    /** How often the metrics of the bookies are read. */
    private static final int BOOKIES_WATCHED_EVERY_MILLIS = 5_000;
    /** Under-replicated ledgers are counted up to this number. */
    private static final int UNDER_REPLICATED_COUNTED_MAX = 10_000;

    private static final Logger LOG = LoggerFactory.getLogger(BookieMonitor.class);
    private static final Duration UNVERIFIED_ASKED_EVERY = Duration.ofSeconds(1);
    private static final Duration STALLED_DROPPED_EVERY = Duration.ofMillis(250);
    private static final int LIST_MILLIS = 5_000;
    /** Bookies that are asked at the same time; this limits the memory for their replies. */
    private static final int AT_ONCE = 8;

    private static final JsonMapper JSON = JsonMapper.builder().build();

    // The metrics that are of interest, in Prometheus' text format.
    private static final String SERVER_STATUS = "bookie_SERVER_STATUS";
    private static final String JOURNAL_SYNC = "bookie_journal_JOURNAL_SYNC";
    private static final String FORCE_QUEUE = "bookie_journal_JOURNAL_FORCE_WRITE_QUEUE_SIZE";
    private static final String IN_PROGRESS = "bookkeeper_server_ADD_ENTRY_IN_PROGRESS";
    private static final String UNDER_REPLICATED = "auditor_NUM_UNDER_REPLICATED_LEDGERS";
    private static final String USAGE = "_usage";
    /** The name contains the directory; the value is in percent. */
    private static final String LEDGER_DISK_USAGE = "bookie_ledger_dir_[a-zA-Z0-9_:]*" + USAGE;

    private static final Pattern SAMPLE = Pattern.compile("(?:replication_)?("
            + String.join(
                    "|", SERVER_STATUS, JOURNAL_SYNC, FORCE_QUEUE, IN_PROGRESS, UNDER_REPLICATED, LEDGER_DISK_USAGE)
            + ")(?:\\{([^}]*)})?\\s+(-?\\d+(?:\\.\\d+)?(?:[eE][-+]?\\d+)?)(?:\\s.*)?");
    private static final Pattern LABEL = Pattern.compile("([a-zA-Z_]+)=\"([^\"]*)\"");
    private static final String MAXIMUM = "1.0";

    private final Bookies registered;
    private final Executor executor;
    private final BookieAdminClient admin = new BookieAdminClient();
    private final PeriodicTask task =
            new PeriodicTask("bookie-monitor", Duration.ofMillis(BOOKIES_WATCHED_EVERY_MILLIS), this::askAll);
    private final PeriodicTask connections;
    private final Semaphore asking = new Semaphore(AT_ONCE);
    private final Map<String, BookieSignals> signals = new ConcurrentHashMap<>();
    private final Set<String> nearlyFull = ConcurrentHashMap.newKeySet();
    private final BookieSettingsCache settings;

    private volatile Set<String> members = Set.of();
    private volatile @Nullable Set<String> writable;

    private volatile Map<String, Long> underReplicated = Map.of();
    private volatile Supplier<Map<String, Long>> audited = Map::of;

    public BookieMonitor(Bookies registered, Executor executor) {
        this.registered = registered;
        this.executor = executor;
        this.connections = new PeriodicTask("bookie-connections", STALLED_DROPPED_EVERY, this::dropConnections);
        this.settings = new BookieSettingsCache(
                registered::registration,
                bookie -> admin.get(bookie, "/api/v1/config/server_config")
                        .map(JSON::readTree)
                        .map(BookieSettings::of),
                UNVERIFIED_ASKED_EVERY);
    }

    /** Whether a bookie's metric of this name is of any use to a broker. */
    public static boolean reads(String metric) {
        return SAMPLE.matcher(metric + " 0").matches();
    }

    public void start() {
        task.start(Duration.ZERO);
        connections.start(STALLED_DROPPED_EVERY);
    }

    /** A node's broker and bookie are lost together, so each recovery of its partitions would wait for that bookie's timeouts. */
    private void dropConnections() {
        registered.dropStalled();
        if (NodeLogin.current().isPresent()) {
            members.stream()
                    .filter(bookie ->
                            registered.registration(BookieId.parse(bookie)).isEmpty())
                    .forEach(registered::disconnect);
        }
    }

    private void askAll() {
        registered.latencies().nextWindow();
        Set<String> live = registered.live(Deadline.inMillis(LIST_MILLIS));
        signals.keySet().retainAll(live);
        nearlyFull.retainAll(live);
        writable = registered.writable(Deadline.inMillis(LIST_MILLIS));
        members = registered.all(Deadline.inMillis(LIST_MILLIS));
        var all = live.stream()
                .map(bookie -> CompletableFuture.runAsync(() -> ask(bookie), executor))
                .toArray(CompletableFuture[]::new);
        // Only AutoRecovery marks ledgers, and nodes run none.
        underReplicated = NodeLogin.current().isEmpty()
                ? registered.underReplicated(UNDER_REPLICATED_COUNTED_MAX)
                : audited.get();
        try {
            // Each request has its own deadline; this one limits the wait for a turn.
            Deadline.in(BookieAdminClient.ANSWER.plusSeconds(1).multipliedBy(2L + live.size() / AT_ONCE))
                    .get(CompletableFuture.allOf(all));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("some bookies have not answered yet: {}", e.toString());
        }
    }

    private void ask(String bookie) {
        asking.acquireUninterruptibly();
        try {
            BookieSignals now = readSignals(bookie);
            signals.put(bookie, now);
            if (DiskReserve.isReached(now)) {
                nearlyFull.add(bookie);
            } else {
                nearlyFull.remove(bookie);
            }
            journalSync(bookie);
        } finally {
            asking.release();
        }
    }

    private BookieSignals readSignals(String bookie) {
        try {
            Optional<String> metrics = get(bookie, "/metrics");
            return metrics.isEmpty() ? BookieSignals.of(Status.NO_ANSWER) : parse(metrics.get(), diskFreeBytes(bookie));
        } catch (IOException | IllegalArgumentException | JacksonException e) {
            LOG.debug("the metrics of bookie {} cannot be read: {}", bookie, e.toString());
            return BookieSignals.of(Status.NO_ANSWER);
        }
    }

    private @Nullable Long diskFreeBytes(String bookie) throws IOException {
        JsonNode free = get(bookie, "/api/v1/bookie/info")
                .map(JSON::readTree)
                .orElseGet(MissingNode::getInstance)
                .path("freeSpace");
        return free.isIntegralNumber() ? (Long) free.longValue() : null;
    }

    private Optional<String> get(String bookie, String path) throws IOException {
        Optional<BookieServiceInfo> registration = registered.registration(BookieId.parse(bookie));
        return registration.isEmpty() ? Optional.empty() : admin.get(registration.get(), path);
    }

    /** The latest metrics of a registered bookie. */
    public BookieSignals signals(String bookie) {
        return signals.getOrDefault(bookie, BookieSignals.of(Status.UNKNOWN));
    }

    /** The latest answer of {@link Bookies#all}. */
    public Set<String> members() {
        return members;
    }

    /** Whether a new ledger needs one of the bookies that were writable a few seconds ago, or more than these. */
    public boolean lacksSpare(QuorumPolicy policy) {
        Set<String> known = writable;
        if (known == null) {
            return false;
        }
        // Only nodes keep a reserve.
        Set<String> usable = NodeLogin.current().isPresent() ? Sets.difference(known, Set.copyOf(nearlyFull)) : known;
        return usable.isEmpty()
                || usable.stream().anyMatch(lost -> !registered.enough(policy, Sets.difference(usable, Set.of(lost))));
    }

    /** Returns the last signals of the registered bookies that have been asked. */
    public List<BookieSignals> allSignals() {
        return List.copyOf(signals.values());
    }

    /** Whether a new ledger would need a bookie that has reached its {@link DiskReserve}. */
    public boolean lacksRoom(Supplier<QuorumPolicy> policy) {
        Set<String> known = writable;
        return known != null
                && !nearlyFull.isEmpty()
                && !registered.enough(policy.get(), Sets.difference(known, nearlyFull));
    }

    /** @param audits what all nodes have found, in the form of {@link #underReplicated} */
    public void countUnderReplicatedWith(Supplier<Map<String, Long>> audits) {
        audited = audits;
    }

    /** Bookie → number of ledgers whose copies on this bookie are missing. */
    public Map<String, Long> underReplicated() {
        return underReplicated;
    }

    /** The latest answer, without asking; empty if the bookie was never asked. */
    public Optional<JournalSync> knownJournalSync(String bookie) {
        return settings.known(bookie).map(BookieSettings::journalSync);
    }

    /** Whether the bookie is known to have its journal on the same disk as its ledgers. Does not ask it. */
    public boolean journalSharesDisk(String bookie) {
        return settings.known(bookie).map(BookieSettings::journalSharesDisk).orElse(false);
    }

    /** Whether all bookies are known to sync their journal before they answer. False for an empty list, which means that the ensemble is not known. */
    public boolean allSynced(List<String> bookies) {
        return !bookies.isEmpty() && bookies.stream().allMatch(this::syncs);
    }

    /** A node that is away or frozen cannot say so, and must not hold up the other members of its ensembles. */
    private boolean syncs(String bookie) {
        return registered.away().isListed(bookie) || journalSync(bookie) == JournalSync.SYNCED;
    }

    /**
     * @throws KeptlogException QUORUM_UNAVAILABLE: a bookie is not known to sync, so it cannot store what must be persisted
     */
    public void requireSynced(List<String> bookies) {
        for (String bookie : bookies) {
            if (!syncs(bookie)) {
                throw ClusterErrors.unavailable(
                        "Bookie " + bookie + " may not sync its journal, so it cannot store persisted messages.");
            }
        }
    }

    /** Waits only if the bookie has just registered: see {@link BookieSettingsCache}. */
    public JournalSync journalSync(String bookie) {
        return settings.get(bookie).journalSync();
    }

    @Override
    public void close() {
        admin.close();
        task.close();
        connections.close();
    }

    /**
     * Finds the signals in a bookie's metrics. With several journals, their queues are added up and the longest fsync time counts; with several ledger disks,
     * the fullest one.
     */
    static BookieSignals parse(String metrics, @Nullable Long diskFreeBytes) {
        var values = new HashMap<String, Double>();
        var syncMillis = new HashMap<String, Double>();
        metrics.lines().map(SAMPLE::matcher).filter(Matcher::matches).forEach(sample -> {
            var labels = new HashMap<String, String>();
            if (sample.group(2) != null) {
                LABEL.matcher(sample.group(2)).results().forEach(l -> labels.put(l.group(1), l.group(2)));
            }
            String quantile = labels.getOrDefault("quantile", MAXIMUM);
            double value = Double.parseDouble(sample.group(3));
            if ("false".equals(labels.get("success"))) {
                return;
            }
            if (sample.group(1).equals(JOURNAL_SYNC)) {
                syncMillis.merge(quantile, value, Math::max);
            } else if (sample.group(1).endsWith(USAGE)) {
                values.merge(USAGE, value, Math::max);
            } else if (quantile.equals(MAXIMUM)) {
                values.merge(sample.group(1), value, Double::sum);
            }
        });
        Double status = values.get(SERVER_STATUS);
        Double percent = values.get(USAGE);
        return new BookieSignals(
                status == null
                        ? Status.UNKNOWN
                        : status >= 1 ? Status.UP : status == 0 ? Status.READ_ONLY : Status.DOWN,
                syncMillis,
                rounded(values.get(FORCE_QUEUE)),
                rounded(values.get(IN_PROGRESS)),
                rounded(values.get(UNDER_REPLICATED)),
                percent == null ? null : (Double) (percent / 100),
                diskFreeBytes);
    }

    private static @Nullable Long rounded(@Nullable Double value) {
        return value == null ? null : Math.round(value);
    }
}
