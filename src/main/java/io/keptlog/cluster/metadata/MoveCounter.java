// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;

/** An empty value whose version rises whenever copies move between bookies. It tells nodes when to look for surplus copies. */
public record MoveCounter(ClusterMetadata metadata) {
    private static final String PATH = ClusterMetadata.ROOT + "/moves";

    /** A conflict means that another broker has just raised it. */
    public void raise() {
        ClusterMetadata.Value before = metadata.get(PATH);
        var unused = metadata.replace(PATH, new byte[0], before == null ? -1 : before.version());
    }

    /** For a node's bookie, which has only a plain session; −1 before the first move. */
    public static long read(ZooKeeper session, Deadline deadline) {
        var version = new CompletableFuture<Integer>();
        session.exists(
                PATH,
                false,
                (number, path, context, stat) -> {
                    KeeperException.Code code = KeeperException.Code.get(number);
                    switch (code) {
                        case OK -> version.complete(stat.getVersion());
                        case NONODE -> version.complete(-1);
                        default -> version.completeExceptionally(KeeperException.create(code, path));
                    }
                },
                null);
        return ClusterErrors.await(version, deadline, PATH + " cannot be read");
    }
}
