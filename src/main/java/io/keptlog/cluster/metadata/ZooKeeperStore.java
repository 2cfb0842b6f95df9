// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.bookkeeper.zookeeper.BoundExponentialBackoffRetryPolicy;
import org.apache.bookkeeper.zookeeper.RetryPolicy;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.extended.SessionEvent;
import org.apache.pulsar.metadata.impl.ZKMetadataStore;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.common.ZKConfig;

/** Pulsar's metadata store on a {@link ZooKeeperConnection}, and the requests that its interface lacks. Thread-safe. */
@SuppressWarnings("try") // The interface's close() throws any exception.
final class ZooKeeperStore extends ZKMetadataStore {
    /**
     * The connection repeats no request. The store has retries of its own, and {@link ZooKeeperConnection#deleteOwn}
     * must be sent only once.
     */
    private static final RetryPolicy NEVER = new BoundExponentialBackoffRetryPolicy(0, 0, 0);

    private static final int LISTING_MAX_BYTES = 64 << 20;
    /** The most bytes that one child's name takes in a listing, including its length prefix. */
    private static final int NAME_MAX_BYTES = 64;

    private final ZooKeeperConnection connection;
    private final String servers;
    private final ZooKeeperLimits limits;

    private ZooKeeperStore(ZooKeeperConnection connection, String servers, MetadataStoreConfig config) {
        super(connection, config, true);
        this.connection = connection;
        this.servers = servers;
        String chroot = new ConnectStringParser(servers).getChrootPath();
        limits = new ZooKeeperLimits(
                connection
                        .getClientConfig()
                        .getInt(ZKConfig.JUTE_MAXBUFFER, ZKClientConfig.CLIENT_MAX_PACKET_LENGTH_DEFAULT),
                chroot == null ? "" : chroot);
        // The superclass finds a new session only by polling, and can miss a quick change. Tell it, so that it sets its
        // watches in the new session.
        connection.onNewSession(() -> receivedSessionEvent(SessionEvent.SessionReestablished));
    }

    static String servers(String uri) {
        return uri.startsWith(ZK_SCHEME_IDENTIFIER) ? uri.substring(ZK_SCHEME_IDENTIFIER.length()) : uri;
    }

    static ZooKeeperStore open(String uri, MetadataStoreConfig config) throws MetadataStoreException {
        String servers = servers(uri);
        try {
            ZooKeeperConnection connection = ZooKeeperConnection.open(servers, config.getSessionTimeoutMillis(), NEVER);
            try {
                return new ZooKeeperStore(connection, servers, config);
            } catch (Exception e) {
                // The superclass throws checked exceptions that it does not declare.
                connection.close();
                throw e;
            }
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new MetadataStoreException(e);
        }
    }

    ZooKeeperConnection connection() {
        return connection;
    }

    ZooKeeperLimits limits() {
        return limits;
    }

    /**
     * Returns whether the names below a path may be too many for one answer. An answer that is too large makes the
     * client drop its connection, and the store would then repeat the request without end.
     */
    CompletableFuture<Boolean> hasManyChildren(String path) {
        var many = new CompletableFuture<Boolean>();
        connection.exists(
                path,
                false,
                (code, p, context, stat) -> {
                    if (stat == null && code != Code.NONODE.intValue()) {
                        many.completeExceptionally(KeeperException.create(Code.get(code), path));
                    } else {
                        many.complete(stat != null && stat.getNumChildren() > limits.valueMaxBytes() / NAME_MAX_BYTES);
                    }
                },
                null);
        return many;
    }

    /** Lists the names below a path in a session of its own, which accepts a large answer. Servers limit only the size of requests. */
    List<String> manyChildren(String path, Deadline deadline) throws ExecutionException, TimeoutException {
        var config = new ZKClientConfig();
        config.setProperty(ZKConfig.JUTE_MAXBUFFER, Integer.toString(LISTING_MAX_BYTES));
        try (var client = new ZooKeeper(servers, connection.getSessionTimeout(), event -> {}, config)) {
            var names = new CompletableFuture<List<String>>();
            list(client, path, names, deadline);
            return deadline.get(names);
        } catch (IOException e) {
            throw new ExecutionException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ExecutionException(e);
        }
    }

    private static void list(ZooKeeper client, String path, CompletableFuture<List<String>> names, Deadline deadline) {
        client.getChildren(
                path,
                false,
                (code, p, context, children) -> {
                    if (code == Code.OK.intValue()) {
                        names.complete(children);
                    } else if (code == Code.CONNECTIONLOSS.intValue()
                            && client.getState().isAlive()
                            && !deadline.passed()) {
                        // This does not spin, because the client holds the new request until it has tried the next
                        // server.
                        list(client, path, names, deadline);
                    } else {
                        names.completeExceptionally(KeeperException.create(Code.get(code), path));
                    }
                },
                null);
    }
}
