// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.jspecify.annotations.Nullable;

/**
 * Tells a periodic task, without a request, that some values in ZooKeeper and the names below them have not changed.
 * ZooKeeper reports a change before it answers any later request of the same client. So after a sync, this is as
 * current as a read. A lost connection counts as a change. Never waits; for one thread at a time.
 */
public final class ChangeWatch {
    private final @Nullable ZooKeeper zooKeeper;
    private final List<String> paths;

    /** Completes when ZooKeeper has confirmed all watches; null after any event. */
    private volatile @Nullable CompletableFuture<Void> watches;

    /** The watches that were in place at the last question. */
    private @Nullable CompletableFuture<Void> seen;

    /** Always the same object, so that the client registers it only once for each path. */
    private final Watcher watcher = event -> watches = null;

    /** @param zooKeeper null for another kind of store, where anything may have changed at any time */
    public ChangeWatch(@Nullable ZooKeeper zooKeeper, String... paths) {
        this.zooKeeper = zooKeeper;
        this.paths = List.of(paths);
    }

    /** False only if nothing has changed since the last call. Read after this call, not before it. */
    @SuppressWarnings("ReferenceEquality")
    public boolean mayHaveChanged() {
        if (zooKeeper == null) {
            return true;
        }
        CompletableFuture<Void> now = watches;
        if (now == null || now.isCompletedExceptionally()) {
            now = watch(zooKeeper);
        }
        boolean changed = now != seen;
        seen = now.state() == Future.State.SUCCESS ? now : null;
        return changed;
    }

    /** Runs the read unless it has succeeded since the last change. */
    public void readIfChanged(Runnable read) {
        if (mayHaveChanged()) {
            CompletableFuture<Void> before = seen;
            seen = null;
            read.run();
            seen = before;
        }
    }

    private CompletableFuture<Void> watch(ZooKeeper client) {
        var all = new CompletableFuture<Void>();
        watches = all;
        var unanswered = new AtomicInteger(2 * paths.size());
        IntConsumer answered = code -> {
            if (code != Code.OK.intValue() && code != Code.NONODE.intValue()) {
                all.completeExceptionally(KeeperException.create(Code.get(code)));
            } else if (unanswered.decrementAndGet() == 0) {
                all.complete(null);
            }
        };
        for (String path : paths) {
            // Only the first of these also watches a path that does not exist.
            client.exists(path, watcher, (code, p, context, stat) -> answered.accept(code), null);
            client.getChildren(path, watcher, (code, p, context, names) -> answered.accept(code), null);
        }
        return all;
    }
}
