// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.LocalCopy;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogLease;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Limits how stale a broker's copies of the catalog and the keys can be (docs/adr/0300). One thread refreshes them
 * twice a second and on demand, and the broker trusts them for a short time from the beginning of a refresh. So if
 * some broker does not confirm a change, the writer only has to wait for that time to pass. Thread-safe.
 *
 * <p>Only a refresh that includes a write to ZooKeeper extends the trust. A leader of ZooKeeper that was cut off or
 * replaced still answers a sync, but no majority confirms its writes. A broker that does not use its copies makes no
 * writes, and lets the trust end.
 */
public final class ClusterCatalogLease implements CatalogLease, AutoCloseable {
    /** No later release may raise this, because brokers of this release would not wait long enough for its brokers. */
    private static final int TRUSTED_MILLIS = 2_000;

    /** A change waits a little longer than the trust lasts, because two clocks do not run at exactly the same rate. */
    public static final Duration AWAITED = Duration.ofMillis(TRUSTED_MILLIS + 200);

    /**
     * A refresh makes no write if the last one is younger than this. It is less than the pause between two refreshes, and
     * less than ZooKeeper needs to replace its leader.
     */
    private static final int WRITE_AFTER_MILLIS = 400;

    private static final int RETRY_MILLIS = 50;

    private final ClusterMetadata metadata;
    private final ClusterCatalog catalog;
    private final LocalCopy keys;
    private final Brokers brokers;
    private final ChangeWatch registrations;
    private final InstantSource wallClock;
    private final OtherBrokers otherBrokers;
    private final PeriodicTask task = new PeriodicTask("catalog-lease", Duration.ofMillis(500), this::round);

    /** Completes when a refresh has succeeded that has not begun yet. */
    private final AtomicReference<CompletableFuture<Void>> nextRefresh =
            new AtomicReference<>(new CompletableFuture<>());

    private final AtomicReference<Change> newest = new AtomicReference<>(new Change(-1, Deadline.inMillis(0)));
    private volatile @Nullable Trust trust;
    private volatile List<Broker> others = List.of();
    private boolean registered;

    /** Whether somebody has relied on the copies, or asked for a refresh, since the last refresh began. */
    private final AtomicBoolean used = new AtomicBoolean(true);
    /**
     * Whether the catalog or the keys were used since the last write to ZooKeeper, so that a refresh should write again
     * to extend the trust in them. Only the refreshing thread uses this field.
     */
    private boolean isExtensionDue;

    /** Once this has passed without a refresh, requests are refused at once. It is null while no request waits. */
    private final AtomicReference<@Nullable Deadline> outageBegins = new AtomicReference<>();

    private volatile Consumer<Deadline> beforeConfirming = deadline -> {};
    private volatile String lastFailure = "";
    private volatile boolean closed;

    /** When a refresh began, on both clocks, because the monotonic one can miss a pause of a virtual machine. */
    private record Trust(long beganNanos, long beganMillis, int lastsMillis) {}

    /** @param everywhere when no broker trusts a copy any more that is older than this version */
    private record Change(long version, Deadline everywhere) {}

    /** The calls that tell other brokers of a change. */
    @FunctionalInterface
    public interface OtherBrokers {
        /** Asks the brokers at these peer addresses to {@link ClusterCatalogLease#confirm} the versions, and returns whether all of them did. */
        boolean confirm(List<String> addresses, List<Long> versions, Deadline deadline);
    }

    public ClusterCatalogLease(
            ClusterMetadata metadata,
            ClusterCatalog catalog,
            LocalCopy keys,
            Brokers brokers,
            InstantSource wallClock,
            OtherBrokers otherBrokers) {
        this.metadata = metadata;
        this.catalog = catalog;
        this.keys = keys;
        this.brokers = brokers;
        this.registrations = brokers.watchRegistrations();
        this.wallClock = wallClock;
        this.otherBrokers = otherBrokers;
    }

    public void start() {
        task.start(Duration.ZERO);
    }

    @Override
    public long require(Duration patience) {
        Trust last = trust;
        if (last == null || ageMillis(last) >= last.lastsMillis) {
            refresh(Deadline.in(patience));
        } else if (!used.get()) {
            // Every request comes here, so it writes the shared flag only if that changes it.
            used.set(true);
        }
        return catalog.revision();
    }

    private long ageMillis(Trust last) {
        return Math.max(
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - last.beganNanos),
                Math.abs(wallClock.millis() - last.beganMillis));
    }

    /**
     * Waits for a refresh that begins after this call. Callers share it.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE
     */
    public void refresh(Deadline deadline) {
        if (!isRefreshedBy(deadline)) {
            String outage = brokers.outage();
            throw ClusterErrors.unavailable(
                    outage != null
                            ? outage
                            : "This broker has lost contact with ZooKeeper, so its catalog may be outdated. Nothing was stored."
                                    + lastFailure);
        }
    }

    /**
     * Refreshes the copies for a broker that has changed them. The refresh alone proves nothing, because a ZooKeeper
     * server that is cut off may have answered it.
     *
     * @param wanted the versions that the other broker has
     * @throws KeptlogException QUORUM_UNAVAILABLE: this broker lacks one of the versions
     */
    void confirm(List<Long> wanted, Deadline deadline) {
        refresh(deadline);
        List<Long> own = versions();
        for (int i = 0; i < Math.min(own.size(), wanted.size()); i++) {
            if (own.get(i) < wanted.get(i)) {
                throw ClusterErrors.unavailable("This broker's ZooKeeper server does not have the change yet.");
            }
        }
        beforeConfirming.accept(deadline);
    }

    @Override
    public void beforeConfirming(Consumer<Deadline> step) {
        beforeConfirming = step;
    }

    private List<Long> versions() {
        return Stream.concat(catalog.versions().stream(), keys.versions().stream())
                .toList();
    }

    /** Asks for a refresh that begins after this call. The future never fails, but it may never complete. */
    public CompletableFuture<Void> refreshSoon() {
        // Set the flag before taking the future. Otherwise the refresh that completes the future could miss the flag,
        // and skip the write to ZooKeeper that extends the trust.
        used.set(true);
        CompletableFuture<Void> refreshed = Objects.requireNonNull(nextRefresh.get());
        task.wake();
        return refreshed;
    }

    private boolean isRefreshedBy(Deadline deadline) {
        Deadline proposed = Deadline.in(PATIENCE);
        Deadline outage = Objects.requireNonNullElse(outageBegins.compareAndExchange(null, proposed), proposed);
        CompletableFuture<Void> refreshed = refreshSoon();
        if (!closed && !outage.passed() && brokers.outage() == null) {
            Deadline.inNanos(Math.min(deadline.remainingNanos(), outage.remainingNanos()))
                    .parkUntilDone(refreshed);
        }
        return refreshed.isDone();
    }

    @Override
    public void awaitBrokers() {
        Change change = noteChange();
        Deadline trustEnds = change.everywhere;
        // The refresh finds the brokers that have registered before the change. Later ones read it when they register.
        if (!trustEnds.passed()
                && isRefreshedBy(trustEnds)
                && otherBrokers.confirm(others.stream().map(Broker::peerAddress).toList(), versions(), trustEnds)) {
            newest.compareAndSet(change, new Change(change.version, Deadline.inMillis(0)));
        } else {
            trustEnds.parkUntil(() -> false);
        }
    }

    private Change noteChange() {
        long version = versions().stream().mapToLong(Long::longValue).sum();
        return newest.updateAndGet(last -> last.version < version ? new Change(version, Deadline.in(AWAITED)) : last);
    }

    private void round() {
        CompletableFuture<Void> refreshed = nextRefresh.getAndSet(new CompletableFuture<>());
        while (!closed) {
            try {
                renew();
                lastFailure = "";
                outageBegins.set(null);
                refreshed.complete(null);
                return;
            } catch (KeptlogException e) {
                lastFailure = " " + e.reason();
                Deadline.inMillis(RETRY_MILLIS).parkUntil(() -> false);
            }
        }
    }

    private void renew() {
        isExtensionDue |= used.getAndSet(false);
        long beganNanos = System.nanoTime();
        long beganMillis = wallClock.millis();
        int sessionMillis = brokers.grantedSessionMillis();
        metadata.sync();
        Trust last = trust;
        boolean writes = isExtensionDue && (last == null || ageMillis(last) > WRITE_AFTER_MILLIS);
        if (writes) {
            var _ = metadata.time();
        }
        registrations.readIfChanged(() -> {
            registered = brokers.isRegistered();
            others = brokers.registered().stream()
                    .filter(broker -> !broker.equals(brokers.self()))
                    .toList();
        });
        catalog.refreshIfChanged();
        keys.refreshIfChanged();
        Change _ = noteChange();
        // Changes wait only for registered brokers.
        int lastsMillis = registered ? Math.min(TRUSTED_MILLIS, sessionMillis / 2) : 0;
        if (writes) {
            trust = new Trust(beganNanos, beganMillis, lastsMillis);
            isExtensionDue = false;
        } else if (last != null) {
            trust = new Trust(last.beganNanos, last.beganMillis, lastsMillis);
        }
    }

    @Override
    public void close() {
        closed = true;
        // The round may be waiting for ZooKeeper, and has nothing to finish.
        boolean _ = task.end(Duration.ZERO);
    }
}
