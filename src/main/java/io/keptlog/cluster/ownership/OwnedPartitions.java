// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.support.ClusterErrors;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The partitions that this broker opens, owns or closes, by name. While one is being closed, nobody here may take it again: the lock is still this
 * broker's, so a new owner would lose it without notice, and the library would return the ledger that is being closed. Thread-safe.
 */
final class OwnedPartitions {
    private final Map<String, CompletableFuture<OwnedPartition>> byName = new ConcurrentHashMap<>();

    /** The partition, when it is open; a failure with NOT_PRIMARY while it is being closed. */
    @Nullable
    CompletableFuture<OwnedPartition> get(String name) {
        return byName.get(name);
    }

    /** Null unless the partition is open. */
    @Nullable
    OwnedPartition find(String name) {
        CompletableFuture<OwnedPartition> now = byName.get(name);
        return now != null && isOpen(now) ? now.join() : null;
    }

    boolean isEmpty() {
        return byName.isEmpty();
    }

    boolean contains(String name) {
        return byName.containsKey(name);
    }

    @Nullable
    CompletableFuture<OwnedPartition> putIfAbsent(String name, CompletableFuture<OwnedPartition> opening) {
        return byName.putIfAbsent(name, opening);
    }

    void remove(String name, CompletableFuture<OwnedPartition> opening) {
        byName.remove(name, opening);
    }

    /** Runs the last action for a partition and then forgets it. Does nothing if it is being closed already. */
    void leave(OwnedPartition partition, Runnable last, Executor executor) {
        String name = partition.name();
        CompletableFuture<OwnedPartition> now = byName.get(name);
        if (now == null || !isOpen(now) || now.join() != partition) {
            return;
        }
        CompletableFuture<OwnedPartition> leaving = leaving();
        if (byName.replace(name, now, leaving)) {
            executor.execute(() -> finish(name, leaving, last));
        }
    }

    /** Runs an action while nobody here can take the partition. Does nothing if it is open, or on its way in or out. */
    void whileClosed(String name, Runnable action, Executor executor) {
        CompletableFuture<OwnedPartition> leaving = leaving();
        if (byName.putIfAbsent(name, leaving) == null) {
            executor.execute(() -> finish(name, leaving, action));
        }
    }

    /** Closes all partitions, also those that are still being opened, because their locks are gone. */
    void leaveAll(Executor executor) {
        byName.forEach((name, opening) -> {
            CompletableFuture<OwnedPartition> leaving = leaving();
            if (!opening.isCompletedExceptionally() && byName.replace(name, opening, leaving)) {
                var ignored = opening.whenCompleteAsync(
                        (lost, e) -> finish(name, leaving, lost == null ? () -> {} : lost::close), executor);
            }
        });
    }

    private static CompletableFuture<OwnedPartition> leaving() {
        return CompletableFuture.failedFuture(ClusterErrors.notPrimary());
    }

    private void finish(String name, CompletableFuture<OwnedPartition> leaving, Runnable last) {
        try {
            last.run();
        } finally {
            byName.remove(name, leaving);
        }
    }

    private static boolean isOpen(CompletableFuture<OwnedPartition> one) {
        return one.isDone() && !one.isCompletedExceptionally();
    }

    List<OwnedPartition> open() {
        return byName.values().stream()
                .filter(OwnedPartitions::isOpen)
                .map(CompletableFuture::join)
                .toList();
    }
}
