// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.Deadline;
import java.util.function.BooleanSupplier;
import org.apache.zookeeper.client.HostProvider;

/**
 * Keeps ZooKeeper's client from resting while its servers elect a leader.
 *
 * <p>The client waits for a random time below a second before each attempt to connect. It also rests for a whole second whenever it is back at the server
 * of its last connection. On a node, two attempts often fail during an election, and the client would then connect up to two seconds after its end.
 * Telling the client's {@link HostProvider} that the latest attempt has succeeded starts a new pass through the list, so that rest never comes.
 */
final class QuickReconnect {
    private static final int EVERY_MILLIS = 10;

    private QuickReconnect() {}

    /**
     * Returns when the client is connected, or at the deadline. Call this only for a client that has lost a connection, because one that
     * never had any skips the random wait, and would try without a pause.
     */
    static void skipRests(HostProvider hosts, BooleanSupplier isConnecting, Deadline deadline) {
        while (isConnecting.getAsBoolean() && !deadline.passed()) {
            hosts.onConnected();
            Deadline.inMillis(EVERY_MILLIS).parkUntil(() -> false);
        }
    }
}
