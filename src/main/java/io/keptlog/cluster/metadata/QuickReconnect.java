// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.Deadline;
import java.util.function.BooleanSupplier;
import org.apache.zookeeper.client.HostProvider;

/**
 * Lets ZooKeeper's client reconnect sooner after its servers have elected a leader.
 *
 * <p>The client waits for a random time below a second before each attempt to connect. It also sleeps for a whole
 * second each time that it has tried all servers in its list. Two attempts often fail during an election, so the client
 * would connect up to two seconds after the election has ended. This class keeps telling the client's {@link
 * HostProvider} that the latest attempt has succeeded. The provider then never finishes its list, and never sleeps.
 */
final class QuickReconnect {
    private static final int EVERY_MILLIS = 10;

    private QuickReconnect() {}

    /**
     * Suppresses the client's sleeps until it is connected or the deadline passes. Call this only for a client that has
     * lost a connection. One that was never connected has no random wait either, and would try in a busy loop.
     */
    static void skipRests(HostProvider hosts, BooleanSupplier isConnecting, Deadline deadline) {
        while (isConnecting.getAsBoolean() && !deadline.passed()) {
            hosts.onConnected();
            Deadline.inMillis(EVERY_MILLIS).parkUntil(() -> false);
        }
    }
}
