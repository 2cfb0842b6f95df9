// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.apache.bookkeeper.zookeeper.BoundExponentialBackoffRetryPolicy;
import org.apache.bookkeeper.zookeeper.RetryPolicy;
import org.apache.bookkeeper.zookeeper.ZooKeeperWatcherBase;
import org.apache.pulsar.metadata.impl.PulsarZooKeeperClient;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;
import org.apache.zookeeper.client.StaticHostProvider;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig.ConfigException;
import org.jspecify.annotations.Nullable;

/**
 * A ZooKeeper client that starts a new session when one has ended, as soon as a server answers. Thread-safe.
 *
 * <p>The clients of Pulsar and BookKeeper give up an attempt to connect after one session timeout, and begin another.
 * BookKeeper's leaves the old attempt running, so an outage ends with many connections. Pulsar's pauses for up to a
 * minute between attempts. This class makes a single attempt and waits for it, because ZooKeeper's own client keeps
 * trying all servers about once a second.
 */
@SuppressWarnings("try") // ZooKeeper's close() throws InterruptedException.
public final class ZooKeeperConnection extends PulsarZooKeeperClient {
    private static final int ALIVE_CHECK_MILLIS = 200;
    /**
     * The pause before another attempt to start a session. It applies only if an attempt cannot begin, or ZooKeeper
     * refuses it.
     */
    private static final RetryPolicy EVERY_SECOND =
            new BoundExponentialBackoffRetryPolicy(1_000, 1_000, Integer.MAX_VALUE);

    private final Object sessionLock = new Object();
    /** The id of the last session that has ended. Guarded by {@link #sessionLock}. */
    private long endedSession;
    /**
     * The client of the newest session. The superclass switches to it a little later. It is null during the first
     * session.
     */
    private volatile @Nullable ZooKeeper newest;

    private volatile Runnable newSession = () -> {};
    private volatile boolean closing;
    private volatile boolean disconnected;

    /** The servers of the newest session's client; null during the first session. */
    private volatile @Nullable HostProvider newestHosts;

    private final String servers;
    private final int sessionTimeoutMillis;

    private ZooKeeperConnection(String servers, int sessionTimeoutMillis, RetryPolicy requests)
            throws IOException, ConfigException {
        super(
                servers,
                sessionTimeoutMillis,
                new ZooKeeperWatcherBase(sessionTimeoutMillis, false),
                EVERY_SECOND,
                requests,
                NullStatsLogger.INSTANCE,
                1,
                0,
                false,
                null);
        this.servers = servers;
        this.sessionTimeoutMillis = sessionTimeoutMillis;
    }

    /**
     * @param requests whether a request is sent again after a lost connection, even in a later session
     * @throws KeeperException.ConnectionLossException no server has answered within the session timeout
     */
    public static ZooKeeperConnection open(String servers, int sessionTimeoutMillis, RetryPolicy requests)
            throws IOException, ConfigException, KeeperException, InterruptedException {
        var connection = new ZooKeeperConnection(withoutPause(servers), sessionTimeoutMillis, requests);
        try {
            connection.waitForConnection();
            return connection;
        } catch (KeeperException | InterruptedException e) {
            connection.close();
            throw e;
        }
    }

    /**
     * Lists a node's single ZooKeeper server three times. The client sleeps for a second after each pass through its
     * list, so with one entry it would sleep after every attempt that fails during an election.
     */
    private static String withoutPause(String servers) {
        return NodeLogin.current().isPresent() && !servers.contains(",")
                ? String.join(",", servers, servers, servers)
                : servers;
    }

    /**
     * On a node, this treats a failed authentication as an expired session, so that a new one starts. A connection that
     * breaks during the SASL exchange causes such a failure, and the client would never recover from it.
     */
    @Override
    public void process(WatchedEvent event) {
        if (event.getType() == EventType.None) {
            disconnected = event.getState() == KeeperState.Disconnected;
            if (disconnected && NodeLogin.current().isPresent()) {
                hurry();
            }
        }
        boolean ended = event.getState() == KeeperState.AuthFailed
                && NodeLogin.current().isPresent();
        if (ended) {
            LockSupport.parkNanos(this, TimeUnit.MILLISECONDS.toNanos(ALIVE_CHECK_MILLIS));
        }
        super.process(ended ? new WatchedEvent(event.getType(), KeeperState.Expired, event.getPath()) : event);
    }

    /**
     * Lets the client reconnect without its usual sleeps, for at most one session timeout. A longer outage is not an
     * election, so hurrying would not help.
     */
    private void hurry() {
        HostProvider hosts = Objects.requireNonNullElse(newestHosts, hostProvider);
        var deadline = Deadline.inMillis(sessionTimeoutMillis);
        Thread.startVirtualThread(() -> QuickReconnect.skipRests(hosts, () -> disconnected && !closing, deadline));
    }

    /** The listener runs for every session after the first, before other requests can use it. */
    void onNewSession(Runnable listener) {
        newSession = listener;
    }

    /**
     * Starts a new session, and waits until it is connected. This must throw no unchecked exception, because the
     * superclass would then stop the JVM.
     */
    @Override
    protected ZooKeeper createZooKeeper(Watcher watcher) throws IOException, ConfigException {
        synchronized (sessionLock) {
            endedSession = getSessionId();
        }
        var connected = new CountDownLatch(1);
        // Pulsar's watcher blocks until this method has returned, which would keep us from seeing the connection. So it
        // gets no event before the client is connected.
        Watcher afterConnection = event -> {
            if (event.getState() == KeeperState.SyncConnected) {
                connected.countDown();
            }
            if (connected.getCount() == 0) {
                watcher.process(event);
            }
        };
        var hosts = new StaticHostProvider(new ConnectStringParser(servers).getServerAddresses());
        var next = new ZooKeeper(servers, sessionTimeoutMillis, afterConnection, false, hosts);
        newestHosts = hosts;
        newest = next;
        try {
            while (!closing && next.getState().isAlive()) {
                if (connected.await(ALIVE_CHECK_MILLIS, TimeUnit.MILLISECONDS)) {
                    newSession.run();
                    return next;
                }
            }
            next.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return next;
    }

    @Override
    public void addWatch(String path, Watcher watcher, AddWatchMode mode, VoidCallback done, Object context) {
        ZooKeeper client = newest;
        if (client == null) {
            super.addWatch(path, watcher, mode, done, context);
        } else {
            client.addWatch(path, watcher, mode, done, context);
        }
    }

    /**
     * Deletes an ephemeral node if it belongs to the present session. If this connection was opened without retries of
     * requests, the deletion is sent at most once and never in a later session, so it cannot hit another session's
     * node.
     */
    CompletableFuture<Void> deleteOwn(String path) {
        var done = new CompletableFuture<Void>();
        exists(
                path,
                false,
                (code, p, context, stat) -> {
                    if (stat == null) {
                        complete(done, code, path);
                    } else {
                        deleteIn(stat.getEphemeralOwner(), path, done);
                    }
                },
                null);
        return done;
    }

    private void deleteIn(long session, String path, CompletableFuture<Void> done) {
        synchronized (sessionLock) {
            if (session == getSessionId() && session != endedSession) {
                delete(path, -1, (code, p, context) -> complete(done, code, path), null);
            } else {
                done.complete(null);
            }
        }
    }

    private static void complete(CompletableFuture<Void> done, int code, String path) {
        if (code == Code.OK.intValue() || code == Code.NONODE.intValue()) {
            done.complete(null);
        } else {
            done.completeExceptionally(KeeperException.create(Code.get(code), path));
        }
    }

    @Override
    public synchronized void close() throws InterruptedException {
        closing = true;
        super.close();
        ZooKeeper client = newest;
        if (client != null) {
            client.close();
        }
    }
}
