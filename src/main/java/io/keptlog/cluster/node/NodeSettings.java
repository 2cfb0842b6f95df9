// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.support.NodeAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * @param nodes those that run ZooKeeper, sorted
 * @param self if it is not among them, this node is only a bookie and a broker
 * @param sessionTimeout of the broker; ZooKeeper's own timeouts are parts of it
 * @param heapBytes for ZooKeeper and the bookie together
 * @param indexFilesMax how many index files of ledgers the bookie keeps open for writing, and how many for reading
 */
public record NodeSettings(
        List<NodeAddress> nodes,
        NodeAddress self,
        Path dataDir,
        Path journalDir,
        Duration sessionTimeout,
        long heapBytes,
        int indexFilesMax) {
    public NodeSettings {
        dataDir = dataDir.toAbsolutePath().normalize();
        journalDir = journalDir.toAbsolutePath().normalize();
        if (dataDir.startsWith(journalDir)) {
            throw new IllegalArgumentException(
                    "journal-dir must be a directory of its own, but contains keptlog.data-dir");
        }
        if (!nodes.contains(self)) {
            nodes.forEach(self::requireApartFrom);
        }
    }

    boolean runsZooKeeper() {
        return nodes.contains(self);
    }

    List<NodeAddress> others() {
        return nodes.stream().filter(node -> !node.equals(self)).toList();
    }

    int majority() {
        return nodes.size() / 2 + 1;
    }

    int sessionMillis() {
        return (int) sessionTimeout.toMillis();
    }

    /** A node uses only its own ZooKeeper server, so that the loss of a follower interrupts no other node's sessions. */
    List<NodeAddress> zooKeepers() {
        return runsZooKeeper() ? List.of(self) : nodes;
    }

    /** For this node's broker. */
    public String metadataUri() {
        return NodeAddress.metadataUri(zooKeepers());
    }
}
