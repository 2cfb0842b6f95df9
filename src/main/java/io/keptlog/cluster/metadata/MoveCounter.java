// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;

/**
 * Counts the moves of ledgers' copies between bookies, as the version of an empty value in ZooKeeper. When the count
 * changes, nodes look for copies that they no longer need.
 */
public record MoveCounter(ClusterMetadata metadata) {
    private static final String PATH = ClusterMetadata.ROOT + "/moves";

    /** Raises the count. If the write loses to another broker's, that broker has raised it, which serves as well. */
    public void raise() {
        ClusterMetadata.Value before = metadata.get(PATH);
        var _ = metadata.replace(PATH, new byte[0], before == null ? -1 : before.version());
    }

    /**
     * Returns the count, or −1 before the first move. It takes a plain ZooKeeper session, because a node's bookie has
     * no {@link ClusterMetadata}.
     */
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
