// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Random keys that are the same for all brokers, stored in ZooKeeper. If this broker's session is authenticated, only sessions of the same ZooKeeper user can read or
 * replace them; otherwise everybody who reaches ZooKeeper can. Thread-safe.
 */
public final class SharedSecrets {
    private static final Logger LOG = LoggerFactory.getLogger(SharedSecrets.class);
    private static final String DIRECTORY = ClusterMetadata.ROOT + "/secrets";
    private static final int SECRET_BYTES = 32;
    private static final int ATTEMPTS_MAX = 100;
    private static final int WAIT_MILLIS = 8_000;

    private final ZooKeeper zooKeeper;
    private @Nullable Boolean authenticated;

    SharedSecrets(ZooKeeper zooKeeper) {
        this.zooKeeper = zooKeeper;
    }

    /** Returns the 256 bits with this name. The first broker that asks creates them. */
    public byte[] get(String name) {
        // ZooKeeper's blocking calls have no deadline, so they run on another thread while this one waits with a
        // deadline.
        CompletableFuture<byte[]> secret = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return readOrCreate(name);
                    } catch (KeeperException.NoAuthException e) {
                        throw new KeptlogException(
                                ErrorCode.INVALID_CONFIGURATION,
                                "The secrets of this cluster in ZooKeeper belong to a ZooKeeper user, but this broker is not connected as that user."
                                        + " Give all brokers the same login (docs/reference/cluster.md, Security).");
                    } catch (KeeperException | InterruptedException e) {
                        throw new CompletionException(e);
                    }
                },
                task -> Thread.ofVirtual().name("secrets").start(task));
        return ClusterErrors.await(
                secret, Deadline.inMillis(WAIT_MILLIS), "The secret '" + name + "' cannot be read from ZooKeeper");
    }

    private synchronized byte[] readOrCreate(String name) throws KeeperException, InterruptedException {
        if (authenticated == null) {
            authenticated = protectDirectory();
        }
        String path = path(name);
        List<ACL> acl = authenticated ? Ids.CREATOR_ALL_ACL : Ids.OPEN_ACL_UNSAFE;
        for (int i = 0; i < ATTEMPTS_MAX; i++) {
            try {
                var stat = new Stat();
                byte[] stored = zooKeeper.getData(path, false, stat);
                if (!authenticated || !isOpen(zooKeeper.getACL(path, null))) {
                    return stored;
                }
                zooKeeper.multi(List.of(
                        Op.delete(path, stat.getVersion()), Op.create(path, random(), acl, CreateMode.PERSISTENT)));
                LOG.warn(
                        "Everybody could read the secret '{}' in ZooKeeper. It was replaced by a new one that only this ZooKeeper user can read."
                                + " Tokens of earlier logins are no longer valid, and all other brokers must be restarted.",
                        name);
            } catch (KeeperException.NoNodeException e) {
                createIfMissing(path, random(), acl);
            } catch (KeeperException.BadVersionException | KeeperException.NodeExistsException e) {
                LOG.debug("another broker is replacing the secret '{}'", name);
            }
        }
        throw ClusterErrors.unavailable("The secret '" + name + "' in ZooKeeper keeps changing.");
    }

    /**
     * Restricts the secrets' directory to this ZooKeeper user. Protecting each secret is not enough, because a stranger
     * could delete it and create another one.
     *
     * @return false if this session is not authenticated, so that nothing can be protected
     */
    private boolean protectDirectory() throws KeeperException, InterruptedException {
        createIfMissing(ClusterMetadata.ROOT, new byte[0], Ids.OPEN_ACL_UNSAFE);
        createIfMissing(DIRECTORY, new byte[0], Ids.OPEN_ACL_UNSAFE);
        try {
            zooKeeper.setACL(DIRECTORY, Ids.CREATOR_ALL_ACL, -1);
            return true;
        } catch (KeeperException.InvalidACLException e) {
            LOG.warn(
                    "This broker is not logged in to ZooKeeper, so everybody who reaches ZooKeeper can read the key that signs tokens."
                            + " docs/reference/cluster.md (Security) says how to protect it.");
            return false;
        }
    }

    private void createIfMissing(String path, byte[] bytes, List<ACL> acl)
            throws KeeperException, InterruptedException {
        try {
            zooKeeper.create(path, bytes, acl, CreateMode.PERSISTENT);
        } catch (KeeperException.NodeExistsException e) {
            LOG.trace("{} exists", path);
        }
    }

    private static boolean isOpen(List<ACL> acl) {
        return acl.stream().anyMatch(entry -> entry.getId().equals(Ids.ANYONE_ID_UNSAFE));
    }

    public static String path(String name) {
        return DIRECTORY + "/" + name;
    }

    public static byte[] random() {
        var bytes = new byte[SECRET_BYTES];
        new SecureRandom().nextBytes(bytes);
        return bytes;
    }
}
