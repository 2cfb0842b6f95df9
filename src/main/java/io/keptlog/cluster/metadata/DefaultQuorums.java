// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.QuorumPolicy;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/**
 * The default quorums of a cluster of nodes, which apply unless a setting or a stream names others. The nodes store
 * them when they form the cluster, so an upgrade never changes them. A cluster that a release before 0.5.0 has formed
 * has none stored, and gets {@link QuorumPolicy#DEFAULT}.
 */
public final class DefaultQuorums {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultQuorums.class);
    private static final String PATH = "/default-quorums";

    private DefaultQuorums() {}

    /** Call this before the cluster is formed. All nodes may try it at once. */
    public static void storeForNewCluster(ZooKeeper session) throws KeeperException, InterruptedException {
        byte[] value = JsonMapper.shared().writeValueAsBytes(QuorumPolicy.THREE_COPIES);
        try {
            session.create(PATH, value, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        } catch (KeeperException.NodeExistsException e) {
            LOG.debug("another node has stored the default quorums");
        }
    }

    /**
     * Returns the default quorums. The session must already have seen that the cluster is formed, because its server
     * could otherwise lag behind and miss them.
     */
    public static QuorumPolicy read(ZooKeeper session) throws KeeperException, InterruptedException {
        try {
            return decode(session.getData(PATH, false, null));
        } catch (KeeperException.NoNodeException e) {
            return QuorumPolicy.DEFAULT;
        }
    }

    public static QuorumPolicy read(ClusterMetadata metadata) {
        ClusterMetadata.Value value = metadata.getLatest(PATH);
        return value == null ? QuorumPolicy.DEFAULT : decode(value.bytes());
    }

    private static QuorumPolicy decode(byte[] value) {
        return JsonMapper.shared().readValue(value, QuorumPolicy.class);
    }
}
