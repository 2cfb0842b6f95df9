// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.dev;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** A single ZooKeeper server for development and tests. It has no quorum, so do not use it in production. */
public final class LocalZooKeeper implements AutoCloseable {
    private static final int TICK_MILLIS = 1000;
    private static final int CONNECTIONS_MAX = 1000;

    private final ZooKeeperServer server;
    private final NIOServerCnxnFactory connections;

    /**
     * @param host the address to listen on
     * @param port 0 for any free port
     * @throws IOException the directory or the port is not usable
     */
    public LocalZooKeeper(Path directory, String host, int port) throws IOException, InterruptedException {
        Files.createDirectories(directory);
        // This does not start ZooKeeper's admin server.
        server = new ZooKeeperServer(directory.toFile(), directory.toFile(), TICK_MILLIS);
        server.setMinSessionTimeout(2 * TICK_MILLIS);
        server.setMaxSessionTimeout(60 * TICK_MILLIS);
        connections = new NIOServerCnxnFactory();
        connections.configure(new InetSocketAddress(host, port), CONNECTIONS_MAX);
        connections.startup(server);
    }

    public int port() {
        return connections.getLocalPort();
    }

    public boolean has(String path) {
        return server.getZKDatabase().getNode(path) != null;
    }

    /** How many requests it has received. */
    public long requests() {
        return server.serverStats().getPacketsReceived();
    }

    @Override
    public void close() {
        connections.shutdown();
        server.shutdown();
    }
}
