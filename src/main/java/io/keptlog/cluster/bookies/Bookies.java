// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.base.Equivalence;
import com.google.common.base.Throwables;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.KeptlogBookKeeper;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.discover.RegistrationClient;
import org.apache.bookkeeper.meta.LedgerUnderreplicationManager;
import org.apache.bookkeeper.meta.MetadataClientDriver;
import org.apache.bookkeeper.meta.UnderreplicatedLedger;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.versioning.Versioned;
import org.apache.zookeeper.KeeperException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The registered bookies, and whether they are enough for a new ledger. Thread-safe. Throws QUORUM_UNAVAILABLE if they cannot be listed. */
public final class Bookies {
    private static final Logger LOG = LoggerFactory.getLogger(Bookies.class);
    /** Every partition asks several times a second, and all of them share one request to the metadata store. */
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(300);
    /** A listing also makes the client fetch the addresses that it has failed to read before. */
    private static final long UNCHANGED_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** BookKeeper's placement tries random bookies, so a second attempt may find what the first did not. */
    private static final int PLACEMENT_ATTEMPTS = 3;

    private final KeptlogBookKeeper bookKeeper;
    private final ChangeWatch changes;
    private final BookieRacks racks;
    private final LeavingBookies leaving;
    private final AwayMembers away;
    private final BookieLatencies latencies;
    /** Bookies that were just found to hold up writes. Long enough for every partition to start a ledger without them. */
    private final Set<String> stalled = Collections.newSetFromMap(Caffeine.newBuilder()
            .expireAfterWrite(Duration.ofSeconds(3))
            .<String, Boolean>build()
            .asMap());

    private @Nullable Listed listed;
    private volatile @Nullable Known known;

    /** An answer of the metadata store, and when it was asked for, on the clock of {@link System#nanoTime}. */
    public record Known(Set<String> writable, Set<String> live, long atNanos) {}

    private record Listed(CompletableFuture<Set<String>> writable, CompletableFuture<Set<String>> live, long atNanos) {}

    /** @param changes of the writable and the read-only bookies */
    public Bookies(
            KeptlogBookKeeper bookKeeper,
            ChangeWatch changes,
            BookieRacks racks,
            LeavingBookies leaving,
            AwayMembers away,
            BookieLatencies latencies) {
        this.bookKeeper = bookKeeper;
        this.changes = changes;
        this.racks = racks;
        this.leaving = leaving;
        this.away = away;
        this.latencies = latencies;
    }

    public BookieRacks racks() {
        return racks;
    }

    public LeavingBookies leaving() {
        return leaving;
    }

    public AwayMembers away() {
        return away;
    }

    public BookieLatencies latencies() {
        return latencies;
    }

    private RegistrationClient registrations() {
        return bookKeeper.getMetadataClientDriver().getRegistrationClient();
    }

    /** The bookies that accept new ledgers. */
    public Set<String> writable(Deadline deadline) {
        return withoutLeaving(ClusterErrors.await(listed().writable(), deadline, "The bookies cannot be listed"));
    }

    /** Returns the latest list that this broker has received, or null if there is none. Asks nobody. */
    public @Nullable Known lastKnown() {
        Known last = known;
        return last == null ? null : new Known(withoutLeaving(last.writable), last.live, last.atNanos);
    }

    private Set<String> withoutLeaving(Set<String> registered) {
        Set<String> marked = leaving.now();
        return marked.isEmpty() ? registered : Set.copyOf(Sets.difference(registered, marked));
    }

    /** All registered bookies, writable or not. */
    public Set<String> live(Deadline deadline) {
        return ClusterErrors.await(listed().live(), deadline, "The bookies cannot be listed");
    }

    /** All bookies that have joined the cluster and were not decommissioned, also those that are away. */
    public Set<String> all(Deadline deadline) {
        // The first bookie creates the path.
        var joined = registrations()
                .getAllBookies()
                .thenApply(Bookies::names)
                .exceptionallyCompose(e -> Throwables.getRootCause(e) instanceof KeeperException.NoNodeException
                        ? CompletableFuture.completedFuture(Set.of())
                        : CompletableFuture.failedFuture(e));
        return Sets.union(ClusterErrors.await(joined, deadline, "The bookies cannot be listed"), live(deadline));
    }

    /** Whether a bookie has lost its session, or was just found to hold up requests. */
    public boolean isSuspect(String bookie, Deadline deadline) {
        return stalled.contains(bookie) || !live(deadline).contains(bookie);
    }

    /** A writable bookie for one place of an ensemble; null if there is none. */
    public @Nullable String replacement(QuorumPolicy policy, List<String> ensemble, int place, Set<String> excluded) {
        try {
            return bookKeeper
                    .getClientCtx()
                    .getBookieWatcher()
                    .replaceBookie(
                            policy.ensembleSize(),
                            policy.writeQuorum(),
                            policy.ackQuorum(),
                            Map.of(),
                            ensemble.stream().map(BookieId::parse).toList(),
                            place,
                            excluded.stream().map(BookieId::parse).collect(Collectors.toCollection(HashSet::new)))
                    .toString();
        } catch (BKException.BKNotEnoughBookiesException e) {
            return null;
        }
    }

    private synchronized Listed listed() {
        // While ZooKeeper is away, the client repeats every request that it is given, without end.
        if (listed == null || (listed.live().isDone() && isOutdated(listed))) {
            var writable = registrations().getWritableBookies().thenApply(Bookies::names);
            var readOnly = registrations().getReadOnlyBookies().thenApply(Bookies::names);
            long askedNanos = System.nanoTime();
            CompletableFuture<Set<String>> live = writable.thenCombine(readOnly, (some, others) -> {
                Set<String> all = Set.copyOf(Sets.union(some, others));
                known = new Known(some, all, askedNanos);
                return all;
            });
            listed = new Listed(writable, live, askedNanos);
        }
        return listed;
    }

    private boolean isOutdated(Listed last) {
        long ageNanos = System.nanoTime() - last.atNanos();
        return ageNanos > FRESH_NANOS
                && (changes.mayHaveChanged() || last.live().isCompletedExceptionally() || ageNanos > UNCHANGED_NANOS);
    }

    public static List<String> names(List<BookieId> bookies) {
        return bookies.stream().map(BookieId::toString).toList();
    }

    private static Set<String> names(Versioned<Set<BookieId>> bookies) {
        return bookies.getValue().stream().map(BookieId::toString).collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Disconnects the bookies whose last request has timed out, and keeps new ledgers away from them for a while. The client gives up such a request, but keeps
     * the connection. Its entries then take memory for as long as the bookie does not read. And after lost packets, TCP doubles its pauses up to two minutes, so
     * the connection stays silent long after the network is back. May wait for the connections to close.
     */
    public void dropStalled() {
        for (String bookie : latencies.takeTimedOut()) {
            avoid(bookie);
            disconnect(bookie);
        }
    }

    /** Fails the requests that wait for the bookie. Later ones fail at once for as long as it is not registered. */
    void disconnect(String bookie) {
        var connections = bookKeeper.connections().lookupClient(BookieId.parse(bookie));
        if (connections != null) {
            connections.disconnect(false);
        }
    }

    /** Keeps new ledgers away from a bookie that answers in time, but far more slowly than all others. Call this every so often. */
    public void avoidSlow() {
        latencies.takeSlow().ifPresent(this::avoid);
    }

    private void avoid(String bookie) {
        bookKeeper.getClientCtx().getBookieWatcher().quarantineBookie(BookieId.parse(bookie));
        stalled.add(bookie);
    }

    /** Whether a bookie of the ensemble was just found to hold up writes, and a new ledger can do without it. */
    public boolean canReplaceStalled(List<String> ensemble, QuorumPolicy policy, Set<String> writable) {
        return !Collections.disjoint(stalled, ensemble) && fillEnsemble(policy, Sets.difference(writable, stalled));
    }

    /**
     * What a bookie has published about itself; empty while it is not registered. Asks nobody. BookKeeper's client returns the same object until the bookie
     * registers again.
     */
    Optional<BookieServiceInfo> registration(BookieId bookie) {
        // The client answers from its cache, so the future is complete.
        var cached = registrations().getBookieServiceInfo(bookie);
        return cached.state() == Future.State.SUCCESS
                ? Optional.of(cached.resultNow().getValue())
                : Optional.empty();
    }

    /** The live bookies at one moment. */
    public record Sessions(Map<String, BookieServiceInfo> registrations) {
        /** The bookies that have left, joined or restarted since, however briefly they were away. */
        public Set<String> changedSince(Sessions earlier) {
            var same = Maps.difference(earlier.registrations, registrations, Equivalence.identity())
                    .entriesInCommon();
            return Sets.difference(Sets.union(earlier.registrations.keySet(), registrations.keySet()), same.keySet());
        }
    }

    /** Asks nobody. */
    public Sessions sessions(Set<String> live) {
        var found = new HashMap<String, BookieServiceInfo>();
        live.forEach(bookie -> registration(BookieId.parse(bookie)).ifPresent(info -> found.put(bookie, info)));
        return new Sessions(Map.copyOf(found));
    }

    /** The reason why no ledger can be created now, without a full stop; null if one can. */
    public @Nullable String shortage(QuorumPolicy policy, Deadline deadline) {
        Set<String> writable = writable(deadline);
        if (writable.size() < needed(policy, writable)) {
            return "A new ledger needs " + needed(policy, writable) + " bookies, but only " + writable.size()
                    + " are available";
        }
        if (!racks.policy().enforced()) {
            return null;
        }
        int needed = racks.needed(policy);
        int available = racks.of(writable).size();
        if (available < needed) {
            return "A new ledger needs bookies in " + needed + " racks, but the available ones are in " + available
                    + " (bookies without a configured rack count as one rack)";
        }
        return canBePlaced(policy)
                ? null
                : "A new ledger needs each write set in " + needed + " racks, but no " + policy.ensembleSize()
                        + " of the " + writable.size() + " available bookies are spread like that";
    }

    /** How many more writable bookies a new ledger needs, in other racks if those are enforced; 0 if it can be created. */
    public int missing(QuorumPolicy policy, Deadline deadline) {
        if (shortage(policy, deadline) == null) {
            return 0;
        }
        Set<String> writable = writable(deadline);
        int racksMissing = racks.policy().enforced()
                ? racks.needed(policy) - racks.of(writable).size()
                : 0;
        return Math.max(1, Math.max(needed(policy, writable) - writable.size(), racksMissing));
    }

    /** Whether these bookies would be enough for a ledger, with {@link AwayMembers} if need be. Racks count if they are enforced. */
    public boolean enough(QuorumPolicy policy, Set<String> writable) {
        return writable.size() >= needed(policy, writable) && racks.areEnough(policy, writable);
    }

    /** As {@link #enough}, for a ledger that gets all its copies at once. */
    public boolean fillEnsemble(QuorumPolicy policy, Set<String> writable) {
        return writable.size() >= policy.ensembleSize() && racks.areEnough(policy, writable);
    }

    private int needed(QuorumPolicy policy, Set<String> writable) {
        return policy.ensembleSize() - away.places(policy, writable);
    }

    private boolean canBePlaced(QuorumPolicy policy) {
        for (int i = 0; i < PLACEMENT_ATTEMPTS; i++) {
            try {
                bookKeeper
                        .getClientCtx()
                        .getPlacementPolicy()
                        .newEnsemble(
                                policy.ensembleSize(),
                                policy.writeQuorum(),
                                policy.ackQuorum(),
                                Map.of(),
                                new HashSet<>());
                return true;
            } catch (BKException.BKNotEnoughBookiesException e) {
                LOG.debug("no ensemble found for {} in attempt {}", policy, i);
            }
        }
        return false;
    }

    /**
     * Bookie → number of ledgers that BookKeeper has marked because copies on this bookie are missing.
     *
     * @param max how many ledgers are counted
     */
    Map<String, Long> underReplicated(int max) {
        var found = new HashMap<String, Long>();
        MetadataClientDriver driver = bookKeeper.getMetadataClientDriver();
        try (LedgerUnderreplicationManager marked =
                driver.getLedgerManagerFactory().newLedgerUnderreplicationManager()) {
            Iterator<UnderreplicatedLedger> ledgers = marked.listLedgersToRereplicate(replicas -> true);
            for (int i = 0; i < max && ledgers.hasNext(); i++) {
                ledgers.next().getReplicaList().forEach(bookie -> found.merge(bookie, 1L, Long::sum));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (Exception e) {
            LOG.debug("the under-replicated ledgers cannot be listed: {}", e.toString());
        }
        return found;
    }
}
