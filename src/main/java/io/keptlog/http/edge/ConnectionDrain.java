// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.Deadline;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.springframework.context.SmartLifecycle;

/**
 * Ends connections with an answer when the server stops. Tomcat alone would close a connection on which the next request is just arriving, and the client could not tell
 * whether that was carried out. Here, new connections are refused first, and the others get {@code Connection: close} with their next response.
 */
final class ConnectionDrain implements SmartLifecycle {
    /** How long clients have to send one more request on each connection when the server stops, and to be told that it closes. */
    private static final int CONNECTIONS_CLOSE_MAX_MILLIS = 1_000;
    /** A connection that was quiet for so long is closed without a word. */
    private static final int CONNECTION_IDLE_MILLIS = 300;

    private static final int CHECK_EVERY_NANOS = 5_000_000;

    private final List<HttpProtocol> protocols = new CopyOnWriteArrayList<>();
    private volatile boolean running;

    void add(HttpProtocol protocol) {
        protocols.add(protocol);
    }

    @Override
    public void start() {
        running = true;
    }

    @Override
    public void stop() {
        running = false;
        var deadline = Deadline.inMillis(CONNECTIONS_CLOSE_MAX_MILLIS);
        protocols.forEach(HttpProtocol::closeConnections);
        while (isInUse() && !deadline.passed()) {
            LockSupport.parkNanos(this, CHECK_EVERY_NANOS);
        }
    }

    private boolean isInUse() {
        long since = System.currentTimeMillis() - CONNECTION_IDLE_MILLIS;
        return protocols.stream().anyMatch(protocol -> protocol.isUsedSince(since));
    }

    @Override
    public boolean isRunning() {
        return running;
    }

    /** Stops after the live readers and before the web server. */
    @Override
    public int getPhase() {
        return Integer.MAX_VALUE - 1;
    }
}
