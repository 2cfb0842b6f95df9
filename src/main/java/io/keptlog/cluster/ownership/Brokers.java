// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.Placement;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * Tracks the live brokers, and this broker's lease on its {@link PartitionLocks}. Registrations and locks are ephemeral
 * values in the metadata store, which end with their session. As long as a broker finds the registration that its
 * present session created, it also holds all locks of that session, and it renews a short lease. Once the lease has
 * expired, other brokers may own partitions that this broker believes it owns.
 *
 * <p>While a broker is starting, stopping or unfit, it is paused: it is live, but has no share of the partitions.
 * Thread-safe, but only one thread may call {@link #keepAlive}, {@link #resume} and {@link #setUnfit}.
 */
public final class Brokers {
    private static final Logger LOG = LoggerFactory.getLogger(Brokers.class);
    private static final String PATH = ClusterMetadata.ROOT + "/brokers";
    private static final String PAUSED = ClusterMetadata.ROOT + "/paused-brokers";
    private static final int LEASE_POLL_MILLIS = 10;
    /**
     * Tolerates unknown and missing JSON members, because brokers of other versions may register with different ones.
     */
    private static final JsonMapper JSON = JsonMapper.builder()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .build();

    private final ClusterMetadata metadata;
    private final ChangeWatch changes;
    private final Broker self;
    private final PartitionLocks locks;
    private final SilenceReports silenceReports;
    private final int sessionTimeoutMillis;
    private final Consumer<String> gone;
    private final Map<String, Broker> known = new ConcurrentHashMap<>();
    private volatile @Nullable Lease lease;

    private volatile Supplier<@Nullable String> outage = () -> null;
    private int grantedMillis;
    private boolean registered;
    /**
     * True from the end of a session until all partitions of that session are closed. It is also true at the start,
     * although no partition is open then.
     */
    private boolean sessionLost = true;

    private volatile long session;

    private volatile boolean paused = true;
    private volatile boolean unfit;
    private boolean unfitIsStored = true;
    private IntSupplier formatInUse = () -> 0;
    /** The format of the catalog for which {@link #active} was computed. */
    private int formatOfActive;

    private volatile List<Broker> live = List.of();
    /** The live brokers that are neither paused nor too old for the catalog. */
    private volatile List<Broker> active = List.of();

    private volatile long unchangedSinceNanos = System.nanoTime();

    /**
     * Creates the tracker. This broker is paused until {@link #resume} is called.
     *
     * @param sessionTimeoutMillis the session timeout that is requested from the metadata store. The lease lasts half
     *     of it, or half of the granted timeout if that is shorter. Half is safe because ZooKeeper's leader hears of a
     *     session's requests to other servers up to half a tick late, and a session lasts at least two ticks
     * @param gone is called with the peer address of a broker whose session has ended
     */
    public Brokers(ClusterMetadata metadata, Broker self, int sessionTimeoutMillis, Consumer<String> gone) {
        this.gone = gone;
        this.metadata = metadata;
        this.changes = metadata.watch(PATH, PAUSED);
        this.self = self;
        this.locks = new PartitionLocks(metadata, self.id());
        this.silenceReports = new SilenceReports(metadata, self);
        this.sessionTimeoutMillis = sessionTimeoutMillis;
        this.grantedMillis = sessionTimeoutMillis;
    }

    /**
     * When the session was last known to be alive, on the clock of {@link System#nanoTime}, and the session's timeout.
     */
    private record Lease(long provenNanos, long sessionNanos) {
        long ageNanos() {
            return System.nanoTime() - provenNanos;
        }
    }

    /** Whether any broker has a session. */
    public static boolean anyRegistered(ClusterMetadata metadata) {
        return metadata.getLatest(PATH) != null && !metadata.children(PATH).isEmpty();
    }

    PartitionLocks locks() {
        return locks;
    }

    Instant storeTime() {
        return metadata.time();
    }

    SilenceReports silenceReports() {
        return silenceReports;
    }

    /** How many partitions the live brokers can own together. */
    public long partitionsMax() {
        return (long) Math.max(1, live.size()) * locks.partitionsMax();
    }

    public Broker self() {
        return self;
    }

    /**
     * Renews the lease, registers this broker again if its session has ended, and reads the list of live brokers. After
     * an exception, call this again; the next call still reports an ended session.
     *
     * @return false if the session that held this broker's locks has ended. The caller must then close all partitions
     *     and call {@link #acknowledgeSessionLoss}, and gets no new lease until it has
     */
    public boolean keepAlive() {
        long before = System.nanoTime();
        int granted = grantedSessionMillis();
        String path = PATH + "/" + self.id();
        // Read the latest state, because a ZooKeeper follower might not know yet that the leader has ended the session.
        ClusterMetadata.Value own = metadata.getLatest(path);
        if (own == null || !own.mine()) {
            lease = null;
            sessionLost = true;
            register(path, own);
        } else if (!sessionLost) {
            lease = new Lease(before, granted * 1_000_000L);
            reportShortSession(granted);
        }
        changes.readIfChanged(this::refresh);
        if (formatInUse.getAsInt() != formatOfActive) {
            refresh();
        }
        return !sessionLost;
    }

    /** Gives no share to brokers that do not know the catalog's format. Call this before the first {@link #keepAlive}. */
    public void requireFormat(IntSupplier inUse) {
        formatInUse = inUse;
    }

    private void reportShortSession(int granted) {
        if (granted > 0 && granted < grantedMillis) {
            grantedMillis = granted;
            LOG.warn(
                    "ZooKeeper grants a shorter session than keptlog.cluster.session-timeout; raise its maxSessionTimeout: requested_ms={} granted_ms={}",
                    sessionTimeoutMillis,
                    granted);
        }
    }

    /**
     * Call this once all partitions of the ended session are closed. The next {@link #keepAlive} can then renew the
     * lease.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // Only one thread writes it.
    public void acknowledgeSessionLoss() {
        sessionLost = false;
        session++;
    }

    /** Returns a number that changes once the partitions of an ended session are closed, before the next lease begins. */
    long session() {
        return session;
    }

    /** Returns whether this broker has a lease in the given {@link #session} by the deadline. */
    boolean awaitLease(long wanted, Deadline deadline) {
        while (!leaseHolds()) {
            if (session != wanted || deadline.passed()) {
                return false;
            }
            Deadline.inMillis(LEASE_POLL_MILLIS).parkUntil(() -> false);
        }
        return session == wanted;
    }

    int grantedSessionMillis() {
        return metadata.sessionTimeoutMillis(sessionTimeoutMillis);
    }

    ChangeWatch watchRegistrations() {
        return metadata.watch(PATH);
    }

    /** Whether the present session has registered this broker, as of the last sync. */
    boolean isRegistered() {
        ClusterMetadata.Value own = metadata.get(PATH + "/" + self.id());
        return own != null && own.mine();
    }

    private void register(String path, ClusterMetadata.@Nullable Value leftover) {
        if (leftover != null) {
            // The leftover registration belongs to the ended session. If this broker relied on it, the registration
            // would vanish when ZooKeeper cleans up that session.
            metadata.delete(path);
        }
        if (!registered) {
            removeStaleRegistrations();
            registered = true;
        }
        storePause();
        metadata.createEphemeral(path, JSON.writeValueAsBytes(self));
    }

    /**
     * Deletes the registrations of earlier runs of this broker. After a crash, the earlier run stays listed until its
     * session ends, and other brokers would keep sending requests to it.
     */
    private void removeStaleRegistrations() {
        refresh();
        for (Broker broker : live) {
            if (hasMyName(broker)) {
                metadata.delete(PATH + "/" + broker.id());
            }
        }
    }

    private boolean hasMyName(Broker other) {
        return other.name().equals(self.name()) && !other.id().equals(self.id());
    }

    private static void reportDuplicateName(Broker duplicate) {
        LOG.error(
                "The broker at {} is also named '{}'. Only one of the two gets partitions, and each interrupts the other when it starts."
                        + " Give each broker its own keptlog.cluster.broker-name.",
                duplicate.peerAddress(),
                duplicate.name());
    }

    /**
     * Gives up this broker's share of the partitions. The broker keeps serving the partitions that it owns until it has
     * handed them over.
     */
    public void pause() {
        paused = true;
        active = active.stream().filter(broker -> !broker.equals(self)).toList();
        storePause();
    }

    private synchronized void storePause() {
        // Always delete the old pause marker first. A marker that an ended session has left behind would vanish later.
        metadata.delete(PAUSED + "/" + self.id());
        if (paused || unfit) {
            metadata.createEphemeral(PAUSED + "/" + self.id(), new byte[0]);
        }
    }

    /** Ends the pause, so that this broker gets a share of the partitions. */
    void resume() {
        paused = false;
        storePause();
        refresh();
    }

    /**
     * Records whether this broker is unfit. An unfit broker has no share of the partitions, but keeps handing over
     * those that it owns. After an exception, call this again.
     */
    void setUnfit(boolean now) {
        if (now != unfit || !unfitIsStored) {
            unfit = now;
            unfitIsStored = false;
            storePause();
            unfitIsStored = true;
            refresh();
        }
    }

    boolean isUnfit() {
        return unfit;
    }

    /**
     * Returns whether this broker has no lease, or the metadata store has not confirmed its session for a whole session
     * timeout.
     */
    boolean isCutOff() {
        Lease last = lease;
        return last == null || last.ageNanos() > last.sessionNanos();
    }

    /** @param cause returns why the metadata store is unreachable, or null if that is unknown. It must not block */
    public void explainOutagesWith(Supplier<@Nullable String> cause) {
        outage = cause;
    }

    /** Returns why the metadata store is unreachable, or null if this broker is not cut off or does not know why. */
    @Nullable
    String outage() {
        String cause = outage.get();
        return cause != null && isCutOff() ? cause : null;
    }

    /**
     * Whether this broker is paused because it is starting or stopping. Being unfit does not count here; see
     * {@link #isUnfit}.
     */
    boolean isPaused() {
        return paused;
    }

    private void refresh() {
        var now = new ArrayList<Broker>();
        for (String id : metadata.children(PATH)) {
            Broker broker = known.get(id);
            if (broker == null) {
                ClusterMetadata.Value value = metadata.get(PATH + "/" + id);
                if (value == null) {
                    continue;
                }
                broker = JSON.readValue(value.text(), Broker.class);
                known.put(id, broker);
            }
            now.add(broker);
        }
        now.sort(Comparator.comparing(Broker::name).thenComparing(Broker::id));
        if (!now.equals(live)) {
            List<Broker> before = live;
            live = List.copyOf(now);
            before.stream()
                    .map(Broker::peerAddress)
                    .filter(address ->
                            now.stream().noneMatch(b -> b.peerAddress().equals(address)))
                    .forEach(gone);
            known.values().retainAll(now);
            if (registered) {
                now.stream().filter(this::hasMyName).forEach(Brokers::reportDuplicateName);
            }
        }
        // Read the paused brokers after the live ones. A starting broker marks itself as paused before it registers, so
        // in this order it is never mistaken for an active broker.
        List<String> pausedIds = metadata.children(PAUSED);
        now.removeIf(broker -> broker.equals(self) ? paused || unfit : pausedIds.contains(broker.id()));
        formatOfActive = formatInUse.getAsInt();
        now.removeIf(broker -> broker.catalogFormat() < formatOfActive);
        if (!now.equals(active)) {
            active = List.copyOf(now);
            unchangedSinceNanos = System.nanoTime();
        }
    }

    /**
     * Reads all registered brokers from the metadata store. The result is current, whereas {@link #live} may lack a
     * broker that has just registered.
     */
    List<Broker> registered() {
        metadata.sync();
        var all = new ArrayList<Broker>();
        for (String id : metadata.children(PATH)) {
            ClusterMetadata.Value value = metadata.get(PATH + "/" + id);
            if (value != null) {
                all.add(JSON.readValue(value.text(), Broker.class));
            }
        }
        return all;
    }

    /** Returns whether this path in the metadata store is among the registrations or the pause markers of brokers. */
    public static boolean concerns(String path) {
        return path.startsWith(PATH) || path.startsWith(PAUSED);
    }

    /** Whether this broker certainly still holds its locks. */
    public boolean leaseHolds() {
        Lease last = lease;
        return last != null && last.ageNanos() < last.sessionNanos() / 2;
    }

    public List<Broker> live() {
        return live;
    }

    /** The live brokers that have a share of the partitions. */
    public List<Broker> active() {
        return active;
    }

    @Nullable
    Broker find(String id) {
        return live.stream()
                .filter(broker -> broker.id().equals(id))
                .findFirst()
                .orElse(null);
    }

    /** Returns how long ago the set of brokers that share the partitions last changed. */
    long unchangedNanos() {
        return System.nanoTime() - unchangedSinceNanos;
    }

    /**
     * Returns the broker that should own a partition, or this broker itself if all brokers are paused. The choice uses
     * rendezvous hashing, so a broker that joins or leaves moves only its own share.
     */
    Broker preferredOwner(String partition) {
        return preferredOwner(partition, active);
    }

    /** Returns the preferred owners of partitions as they are now, whichever brokers come or go later. */
    public Placement placement() {
        List<Broker> now = active;
        return now.size() <= 1
                ? Placement.ONE_SERVER
                : new Placement(
                        now.size(),
                        (ref, incarnation) ->
                                now.indexOf(preferredOwner(PartitionStorage.name(ref, incarnation), now)));
    }

    private Broker preferredOwner(String partition, List<Broker> among) {
        Broker best = among.isEmpty() ? self : among.getFirst();
        long bestScore = Long.MIN_VALUE;
        for (Broker broker : among) {
            long score = score(partition, broker.name());
            if (score > bestScore) {
                best = broker;
                bestScore = score;
            }
        }
        return best;
    }

    /**
     * Returns a broker's rendezvous score for a partition. The broker with the highest score should own the partition.
     * Brokers of all versions must compute the same score, so this function must not change.
     */
    public static long score(String partition, String broker) {
        var crc = new CRC32C();
        crc.update((broker + "/" + partition).getBytes(StandardCharsets.UTF_8));
        long z = crc.getValue() * 0x9E37_79B9_7F4A_7C15L;
        z = (z ^ (z >>> 29)) * 0xBF58_476D_1CE4_E5B9L;
        return z ^ (z >>> 32);
    }

    /**
     * Returns, for each of the partitions in order, the name of the live broker that holds its lock, or empty if none
     * does.
     */
    public List<Optional<String>> lockHolders(List<String> partitions) {
        return locks.lockHolders(partitions).stream()
                .map(id -> id.map(this::find).map(Broker::name))
                .toList();
    }

    /** Unregisters this broker, so that the others take over at once instead of waiting for its session to end. */
    public void leave() {
        if (leaseHolds()) {
            lease = null;
            metadata.delete(PATH + "/" + self.id());
        }
    }

    /**
     * A broker's registration, which is stored as JSON.
     *
     * @param id identifies one run of the broker, and is new after each restart
     * @param name stays the same after a restart, and decides which partitions are the broker's share
     * @param httpAddress {@code host:port} for clients
     * @param peerAddress {@code host:port} for other brokers
     * @param catalogFormat the newest format of the catalog that the broker knows
     */
    public record Broker(String id, String name, String httpAddress, String peerAddress, int catalogFormat) {}
}
