// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import org.jspecify.annotations.Nullable;

/**
 * A node's answer on its status port, in JSON. Other releases may have more members.
 *
 * @param cluster BookKeeper's instance ID; null until the node has joined a cluster
 * @param hasVoted whether its disk has the state of a ZooKeeper server
 * @param zxid the last {@link Heartbeat} on its disk when it started
 * @param repair of its ZooKeeper log; null if there was none, and from when it has joined
 * @param slowDisk the finding about a disk that is slow or hangs, which its broker may be unable to report
 */
record NodeState(
        String node,
        String nodes,
        @Nullable String cluster,
        boolean hasVoted,
        long zxid,
        Phase phase,
        @Nullable Repair repair,
        @Nullable String slowDisk) {
    /** The outcome of a {@link LogRepair}. */
    enum Repair {
        /** The node has all that its log still held. */
        RECOVERED,
        /** It has also dropped a later history, which the cluster had begun without the end of that log. */
        REWOUND
    }

    /** A node passes these in their order. */
    enum Phase {
        /** It has changed nothing yet. */
        WAITING,
        /** Its ZooKeeper server runs. */
        ELECTING,
        /** It has been part of a quorum. */
        JOINED,
        /** Its broker is stopping, and still needs the other nodes. */
        STOPPING,
        /** Its broker has stopped. */
        STOPPED
    }

    boolean votes() {
        return phase == Phase.ELECTING || phase == Phase.JOINED;
    }
}
