// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.collect.Iterables;
import io.keptlog.cluster.bookies.AwayMembers;
import io.keptlog.cluster.bookies.BookieLatencies;
import io.keptlog.cluster.bookies.BookieLogin;
import io.keptlog.cluster.bookies.BookieRacks;
import io.keptlog.cluster.bookies.BookieTls;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.bookies.LeavingBookies;
import io.keptlog.cluster.bookies.LedgerTraffic;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.MoveCounter;
import io.keptlog.cluster.metadata.ZooKeeperConnection;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.client.ClientContext;
import org.apache.bookkeeper.client.KeptlogBookKeeper;
import org.apache.bookkeeper.client.api.DigestType;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.meta.zk.ZKMetadataDriverBase;
import org.apache.bookkeeper.mledger.ManagedLedgerInfo;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.proto.BookieClientImpl;
import org.apache.bookkeeper.util.BookKeeperConstants;
import org.apache.bookkeeper.versioning.Versioned;
import org.apache.bookkeeper.zookeeper.BoundExponentialBackoffRetryPolicy;
import org.apache.zookeeper.KeeperException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This broker's BookKeeper client: single ledgers, and what BookKeeper's metadata says about them. Thread-safe; every wait has a deadline. */
public final class LedgerClient implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LedgerClient.class);
    /** Managed ledgers and read handles must use the same. */
    static final DigestType DIGEST = DigestType.CRC32C;

    public static final byte[] NO_PASSWORD = new byte[0];
    /** A partition can have tens of thousands of ledgers, too many to look up one after the other. */
    private static final int LOOKUPS_AT_ONCE = 100;

    /** After a lost connection to ZooKeeper, BookKeeper's own client would wait 10 s before it repeats a request. */
    private static final int FIRST_RETRY_MILLIS = 100;

    private static final int RETRY_MAX_MILLIS = 1_000;

    private final ClientConfiguration conf = new ClientConfiguration();
    private final ZooKeeperConnection zooKeeper;
    private final KeptlogBookKeeper bookKeeper;
    private final Bookies bookies;
    private final BookieRacks racks;
    private final AcceptedLosses acceptedLosses;
    private final BadCopies badCopies;
    private final ScrubRecords scrubRecords;
    private final MoveCounter moves;
    private final LedgerTraffic traffic;

    private final ManagedLedgers managedLedgers;
    private final Cache<Long, QuorumPolicy> policies =
            Caffeine.newBuilder().maximumSize(10_000).build();

    /**
     * @param bookKeeperUri for example {@code zk+hierarchical://127.0.0.1:2181/ledgers}
     * @param addTimeoutSeconds a bookie that has not answered an add by then is replaced; must be below the deadline of a produce
     */
    public LedgerClient(
            ClusterMetadata metadata,
            String bookKeeperUri,
            int addTimeoutSeconds,
            RackPolicy rackPolicy,
            @Nullable SSLContext tls)
            throws Exception {
        conf.setMetadataServiceUri(bookKeeperUri);
        if (tls != null) {
            BookieTls.configure(conf, tls);
        }
        BookieLogin.configure(conf);
        conf.setAddEntryTimeout(addTimeoutSeconds);
        conf.setReadEntryTimeout(addTimeoutSeconds);
        conf.setTimeoutMonitorIntervalSec(1);
        conf.setStickyReadsEnabled(true);
        // By default, a ledger takes 5,000 entries a second, and the thread that other ledgers share sleeps for it.
        conf.setThrottleValue(0);
        // Without a spare for a dead bookie, a ledger goes on as long as its write sets still reach Qa. LedgerLog then
        // starts the next ledger on a complete ensemble.
        conf.setDelayEnsembleChange(true);
        conf.setClientConnectTimeoutMillis(2_000);
        conf.setUseV2WireProtocol(true);
        // One thread serves several bookies and ledgers each time it wakes, so a small machine is faster with few.
        int halfOfTheCores = Runtime.getRuntime().availableProcessors() / 2;
        conf.setNumIOThreads(Math.clamp(halfOfTheCores, 1, 2));
        conf.setNumWorkerThreads(Math.clamp(halfOfTheCores, 1, 4));
        // New ensembles avoid a bookie that keeps failing for a while.
        conf.enableBookieHealthCheck();
        conf.setBookieHealthCheckInterval(5, TimeUnit.SECONDS);
        conf.setBookieErrorThresholdPerInterval(3);
        conf.setBookieQuarantineTime(30, TimeUnit.SECONDS);
        // Otherwise the client does not count bookies separately.
        conf.setLimitStatsLogging(false);
        acceptedLosses = new AcceptedLosses(metadata);
        badCopies = new BadCopies(metadata);
        scrubRecords = new ScrubRecords(metadata);
        moves = new MoveCounter(metadata);
        racks = new BookieRacks(metadata, rackPolicy);
        racks.reload();
        var leaving = new LeavingBookies(metadata);
        leaving.reload();
        var away = new AwayMembers();
        racks.configure(conf, leaving, away);
        var latencies = new BookieLatencies(Duration.ofSeconds(addTimeoutSeconds), System::nanoTime);
        zooKeeper = ZooKeeperConnection.open(
                ZKMetadataDriverBase.resolveZkServers(conf),
                conf.getZkTimeout(),
                new BoundExponentialBackoffRetryPolicy(FIRST_RETRY_MILLIS, RETRY_MAX_MILLIS, Integer.MAX_VALUE));
        try {
            LocalizedLedgerPaths.rename(zooKeeper, ZKMetadataDriverBase.resolveZkLedgersRootPath(conf));
            bookKeeper = connect(latencies);
        } catch (Exception e) {
            zooKeeper.close();
            throw e;
        }
        String available =
                ZKMetadataDriverBase.resolveZkLedgersRootPath(conf) + "/" + BookKeeperConstants.AVAILABLE_NODE;
        var registrations = new ChangeWatch(zooKeeper, available, available + "/" + BookKeeperConstants.READONLY);
        bookies = new Bookies(bookKeeper, registrations, racks, leaving, away, latencies);
        traffic = new LedgerTraffic(
                bookKeeper, away, (ledgerId, entryId) -> badCopies.met(ledgerId, new BadCopies.Span(entryId, entryId)));
        bookKeeper.sendThrough(traffic);
        managedLedgers = new ManagedLedgers(metadata.store(), bookKeeper);
    }

    @SuppressWarnings("deprecation") // BookKeeper has no other way to take a ZooKeeper client.
    private KeptlogBookKeeper connect(BookieLatencies latencies) throws Exception {
        conf.setZkLedgersRootPath(ZKMetadataDriverBase.resolveZkLedgersRootPath(conf));
        return new KeptlogBookKeeper(conf, zooKeeper, latencies);
    }

    /** Makes reads begin at this process's bookie. */
    public void useEmbeddedBookie(String bookie) {
        racks.readFirstFrom(bookie);
    }

    public Bookies bookies() {
        return bookies;
    }

    public AcceptedLosses acceptedLosses() {
        return acceptedLosses;
    }

    public BadCopies badCopies() {
        return badCopies;
    }

    MoveCounter moves() {
        return moves;
    }

    public ScrubRecords scrubRecords() {
        return scrubRecords;
    }

    /** See {@link LedgerTraffic#isBusy}. */
    public boolean isBusy() {
        return traffic.isBusy();
    }

    ManagedLedgers managedLedgers() {
        return managedLedgers;
    }

    /** For asking single bookies, which the client's own interface does not offer. */
    BookieClientImpl connections() {
        return bookKeeper.connections();
    }

    public ClientContext context() {
        return bookKeeper.getClientCtx();
    }

    /** Deletes the cookie that makes a bookie a member of the cluster, as BookKeeper's decommissioning does. May be repeated. */
    public void forgetBookie(String bookie, Deadline deadline) {
        var deleted = new CompletableFuture<Void>();
        zooKeeper.delete(
                ZKMetadataDriverBase.resolveZkLedgersRootPath(conf) + "/" + BookKeeperConstants.COOKIE_NODE + "/"
                        + bookie,
                -1,
                (number, path, context) -> {
                    KeeperException.Code code = KeeperException.Code.get(number);
                    if (code == KeeperException.Code.OK || code == KeeperException.Code.NONODE) {
                        deleted.complete(null);
                    } else {
                        deleted.completeExceptionally(KeeperException.create(code, path));
                    }
                },
                null);
        ClusterErrors.await(deleted, deadline, "Bookie " + bookie + " cannot be removed");
    }

    /** All ledgers of the cluster with entries on a bookie. */
    public CompletableFuture<SortedMap<Long, LedgerMetadata>> ledgersOn(BookieId bookie) {
        var found = new CompletableFuture<SortedMap<Long, LedgerMetadata>>();
        new BookKeeperAdmin(bookKeeper, conf)
                .asyncGetLedgersContainBookies(Set.of(bookie), (code, ledgers) -> answer(found, code, ledgers));
        return found;
    }

    /**
     * Passes the outcome of one of BookKeeper's callbacks on to a future.
     *
     * @param code of {@link BKException.Code}
     */
    public static <T> void answer(CompletableFuture<T> future, int code, @Nullable T result) {
        if (code == BKException.Code.OK) {
            future.complete(result);
        } else {
            future.completeExceptionally(BKException.create(code));
        }
    }

    /** Fences nobody. */
    public CompletableFuture<ReadHandle> openLedger(long ledgerId) {
        return openLedger(ledgerId, false);
    }

    /** Fences the ledger's writer and closes the ledger, perhaps too early. Only {@link LedgerRecovery} finds its real end. */
    CompletableFuture<Void> fence(long ledgerId) {
        return openLedger(ledgerId, true).thenCompose(ReadHandle::closeAsync);
    }

    private CompletableFuture<ReadHandle> openLedger(long ledgerId, boolean recover) {
        return bookKeeper
                .newOpenLedgerOp()
                .withRecovery(recover)
                .withLedgerId(ledgerId)
                .withDigestType(DIGEST)
                .withPassword(NO_PASSWORD)
                .execute();
    }

    /**
     * @param owner is stored with the ledger, to tell people what it belongs to
     */
    CompletableFuture<WriteHandle> createLedger(QuorumPolicy policy, byte[] owner) {
        return bookKeeper
                .newCreateLedgerOp()
                .withEnsembleSize(policy.ensembleSize())
                .withWriteQuorumSize(policy.writeQuorum())
                .withAckQuorumSize(policy.ackQuorum())
                .withDigestType(DIGEST)
                .withPassword(NO_PASSWORD)
                .withCustomMetadata(LabellingFactory.labels(owner))
                .execute();
    }

    /** Returns the ID that the next ledger will get, and leaves it unused. */
    CompletableFuture<Long> nextLedgerId() {
        return new LedgerIdCounter(zooKeeper, ZKMetadataDriverBase.resolveZkLedgersRootPath(conf)).next();
    }

    /** Takes the ID that the next ledger would have got. */
    CompletableFuture<Long> newLedgerId() {
        var id = new CompletableFuture<Long>();
        bookKeeper
                .getLedgerManagerFactory()
                .newLedgerIdGenerator()
                .generateLedgerId((code, taken) -> answer(id, code, taken));
        return id;
    }

    /** Completes normally if the ledger does not exist. */
    CompletableFuture<Void> deleteLedger(long ledgerId) {
        return bookKeeper.newDeleteLedgerOp().withLedgerId(ledgerId).execute().exceptionallyCompose(e -> {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            return isMissing(cause) ? CompletableFuture.completedFuture(null) : CompletableFuture.failedFuture(cause);
        });
    }

    /** Whether a ledger does not exist. */
    static boolean isMissing(@Nullable Throwable cause) {
        return cause instanceof BKException.BKNoSuchLedgerExistsException
                || cause instanceof BKException.BKNoSuchLedgerExistsOnMetadataServerException;
    }

    /** Whether a read failed because no bookie has the entry. BookKeeper's client returns these errors only if no bookie has failed in another way. */
    static boolean isAbsentFromBookies(@Nullable Throwable cause) {
        return cause instanceof BKException.BKNoSuchEntryException
                || cause instanceof BKException.BKNoSuchLedgerExistsException;
    }

    /**
     * Whether a bookie has answered a read, and its copy is bad. If the damage is in the entry's length or IDs, or the
     * disk cannot read it, the bookie answers with an I/O error.
     */
    static boolean isBadCopy(@Nullable Throwable cause) {
        return cause instanceof BKException.BKDigestMatchException || cause instanceof BKException.BKReadException;
    }

    private CompletableFuture<LedgerMetadata> lookUp(long ledgerId) {
        return bookKeeper.getLedgerManager().readLedgerMetadata(ledgerId).thenApply(Versioned::getValue);
    }

    /** Null if BookKeeper does not know the ledger. */
    @Nullable
    LedgerMetadata find(long ledgerId, Deadline deadline) {
        return find(ledgerId, lookUp(ledgerId), deadline);
    }

    /** As {@link #find}, for {@link #replace}. */
    @Nullable
    Versioned<LedgerMetadata> findVersioned(long ledgerId, Deadline deadline) {
        return find(ledgerId, bookKeeper.getLedgerManager().readLedgerMetadata(ledgerId), deadline);
    }

    /** Returns false if the stored metadata has changed since it was read. */
    boolean replace(Versioned<LedgerMetadata> before, LedgerMetadata after, Deadline deadline) {
        try {
            deadline.get(
                    bookKeeper.getLedgerManager().writeLedgerMetadata(after.getLedgerId(), after, before.getVersion()));
            return true;
        } catch (ExecutionException | TimeoutException e) {
            if (e.getCause() instanceof BKException.BKMetadataVersionException) {
                return false;
            }
            throw ClusterErrors.unavailable("Ledger " + after.getLedgerId() + " cannot be changed", e);
        }
    }

    private static <T> @Nullable T find(long ledgerId, CompletableFuture<T> lookup, Deadline deadline) {
        try {
            return deadline.get(lookup);
        } catch (ExecutionException | TimeoutException e) {
            if (isMissing(e.getCause())) {
                return null;
            }
            throw ClusterErrors.unavailable("Ledger " + ledgerId + " cannot be looked up", e);
        }
    }

    /** The bytes of a closed ledger; 0 for any other. */
    public long length(long ledgerId, Deadline deadline) {
        LedgerMetadata ledger = find(ledgerId, deadline);
        return ledger == null ? 0 : ledger.getLength();
    }

    /** The policy that a ledger was created with. */
    QuorumPolicy policy(long ledgerId, Deadline deadline) {
        QuorumPolicy known = policies.getIfPresent(ledgerId);
        if (known != null) {
            return known;
        }
        try {
            QuorumPolicy policy = policy(deadline.get(lookUp(ledgerId)));
            policies.put(ledgerId, policy);
            return policy;
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("Ledger " + ledgerId + " cannot be looked up", e);
        }
    }

    public static QuorumPolicy policy(LedgerMetadata ledger) {
        return new QuorumPolicy(ledger.getEnsembleSize(), ledger.getWriteQuorumSize(), ledger.getAckQuorumSize());
    }

    /** First entry → the bookies that store the entries from there on. */
    public static Map<Long, List<String>> ensembles(LedgerMetadata ledger) {
        var found = new TreeMap<Long, List<String>>();
        ledger.getAllEnsembles()
                .forEach((first, bookies) -> found.put(
                        first, bookies.stream().map(BookieId::toString).toList()));
        return found;
    }

    /**
     * Looks ledgers up in BookKeeper's metadata.
     *
     * @param entries confirmed entries by ledger; those of other ledgers count as 0
     */
    public List<LedgerReplication> ledgers(Collection<Long> ledgerIds, Map<Long, Long> entries, Deadline deadline) {
        var found = new ArrayList<LedgerReplication>();
        for (List<Long> some : Iterables.partition(ledgerIds, LOOKUPS_AT_ONCE)) {
            var lookups = new LinkedHashMap<Long, CompletableFuture<LedgerMetadata>>();
            some.forEach(id -> lookups.put(id, lookUp(id)));
            lookups.forEach(
                    (id, lookup) -> found.add(ledger(id, entries.getOrDefault(id, 0L), find(id, lookup, deadline))));
        }
        return List.copyOf(found);
    }

    private static LedgerReplication ledger(long ledgerId, long entries, @Nullable LedgerMetadata found) {
        return found == null
                ? new LedgerReplication(ledgerId, null, entries, false, Map.of())
                : new LedgerReplication(ledgerId, policy(found), entries, !found.isClosed(), ensembles(found));
    }

    /**
     * The ledgers of a managed ledger, whether or not anybody can open it. Fences nobody. While it is open, its owner may have confirmed more
     * entries than this says.
     */
    public List<LedgerReplication> storedLedgers(String managedLedger, Deadline deadline) {
        ManagedLedgerInfo info = managedLedgers.info(managedLedger, deadline);
        var counts = new TreeMap<Long, Long>();
        for (ManagedLedgerInfo.LedgerInfo one : info == null ? List.<ManagedLedgerInfo.LedgerInfo>of() : info.ledgers) {
            // The entries of the last ledger are counted when it is closed.
            long entries =
                    one.entries == null || one.entries == 0 ? confirmedEntries(one.ledgerId, deadline) : one.entries;
            counts.put(one.ledgerId, entries);
        }
        return ledgers(counts.keySet(), counts, deadline);
    }

    /** As far as the bookies know; 0 if none answers. */
    private long confirmedEntries(long ledgerId, Deadline deadline) {
        try {
            ReadHandle handle = deadline.get(openLedger(ledgerId));
            var ignored = handle.closeAsync();
            return handle.getLastAddConfirmed() + 1;
        } catch (ExecutionException | TimeoutException e) {
            return 0;
        }
    }

    /** Ledgers that are still open are recovered by their next owner. */
    @Override
    public void close() {
        managedLedgers.close();
        try (zooKeeper) {
            bookKeeper.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (BKException e) {
            LOG.info("The connection to the bookies was not closed cleanly: {}", e.toString());
        }
    }
}
