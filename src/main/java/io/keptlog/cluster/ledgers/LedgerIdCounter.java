// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;

/**
 * Reads the ID that the next ledger will get, without using it up. BookKeeper makes an ID by creating a sequential child
 * of {@code idgen}. After 2³¹ ledgers it goes on below {@code idgen-long/HOB-n}, where n is the upper half of the ID.
 */
final class LedgerIdCounter {
    private static final String UPPER_HALF = "HOB-";

    private final ZooKeeper zooKeeper;
    private final String root;

    LedgerIdCounter(ZooKeeper zooKeeper, String root) {
        this.zooKeeper = zooKeeper;
        this.root = root;
    }

    /** The result is at least as new as the call, even if this broker's ZooKeeper server lags behind the leader. */
    CompletableFuture<Long> next() {
        var synced = new CompletableFuture<Boolean>();
        zooKeeper.sync(root, (code, path, context) -> answer(synced, code, path, true, false), null);
        return synced.thenCompose(done -> children(root + "/idgen-long")).thenCompose(halves -> {
            if (halves.isEmpty()) {
                return childrenCreated(root + "/idgen");
            }
            String highest = Collections.max(halves);
            long upperHalf = Long.parseLong(highest.substring(UPPER_HALF.length()));
            return childrenCreated(root + "/idgen-long/" + highest).thenApply(count -> upperHalf << 32 | count);
        });
    }

    private CompletableFuture<List<String>> children(String parent) {
        var children = new CompletableFuture<List<String>>();
        zooKeeper.getChildren(
                parent, false, (code, path, context, names) -> answer(children, code, path, names, List.of()), null);
        return children;
    }

    private CompletableFuture<Long> childrenCreated(String parent) {
        var found = new CompletableFuture<Stat>();
        zooKeeper.exists(
                parent, false, (code, path, context, stat) -> answer(found, code, path, stat, new Stat()), null);
        // ZooKeeper's cversion counts the creations and the deletions of children.
        return found.thenApply(stat -> Integer.toUnsignedLong(stat.getCversion() + stat.getNumChildren()) / 2);
    }

    private static <T> void answer(
            CompletableFuture<T> result, int number, String path, @Nullable T value, T ifMissing) {
        KeeperException.Code code = KeeperException.Code.get(number);
        switch (code) {
            case OK -> result.complete(value);
            case NONODE -> result.complete(ifMissing);
            default -> result.completeExceptionally(KeeperException.create(code, path));
        }
    }
}
