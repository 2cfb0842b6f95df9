// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.Deadline;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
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
 * current as a read. A lost connection counts as a change. For one thread at a time.
 */
public final class ChangeWatch {
    private static final int CONFIRMATION_MILLIS = 1_000;

    private final @Nullable ZooKeeper zooKeeper;
    private final List<String> paths;

    /** Completes when ZooKeeper has confirmed all watches; null after any event. */
    private volatile @Nullable CompletableFuture<Void> watches;

    /** The watches that were in place at the last question. */
    private @Nullable CompletableFuture<Void> seen;

    /** The watches of each path that has had no event since they were set. */
    private final Map<String, CompletableFuture<Void>> byPath = new ConcurrentHashMap<>();

    /** Always the same object, so that the client registers it only once for each path. */
    private final Watcher watcher = event -> {
        if (event.getPath() == null) {
            byPath.clear();
        } else {
            byPath.remove(event.getPath());
        }
        watches = null;
    };

    /** @param zooKeeper null for another kind of store, where anything may have changed at any time */
    public ChangeWatch(@Nullable ZooKeeper zooKeeper, String... paths) {
        this.zooKeeper = zooKeeper;
        this.paths = List.of(paths);
    }

    /** False only if nothing has changed since the last call. Read after this call, not before it. Never waits. */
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

    /**
     * Runs the read unless it has succeeded since the last change. It first waits briefly until the watches are confirmed, because a
     * read that may have come before them would have to be repeated.
     */
    public void readIfChanged(Runnable read) {
        if (mayHaveChanged()) {
            CompletableFuture<Void> before = confirmedWatches();
            seen = null;
            read.run();
            seen = before;
        }
    }

    private @Nullable CompletableFuture<Void> confirmedWatches() {
        CompletableFuture<Void> now = watches;
        if (now == null) {
            return null;
        }
        Deadline.inMillis(CONFIRMATION_MILLIS).parkUntilDone(now);
        return now.state() == Future.State.SUCCESS ? now : null;
    }

    /** Both methods publish their future before they send a request, so that no event can be overwritten. */
    private CompletableFuture<Void> watch(ZooKeeper client) {
        var all = new CompletableFuture<Void>();
        watches = all;
        var unused = CompletableFuture.allOf(
                        paths.stream().map(path -> watch(client, path)).toArray(CompletableFuture[]::new))
                .whenComplete((done, failure) -> {
                    if (failure == null) {
                        all.complete(null);
                    } else {
                        all.completeExceptionally(failure);
                    }
                });
        return all;
    }

    private CompletableFuture<Void> watch(ZooKeeper client, String path) {
        CompletableFuture<Void> earlier = byPath.get(path);
        if (earlier != null && !earlier.isCompletedExceptionally()) {
            return earlier;
        }
        var both = new CompletableFuture<Void>();
        byPath.put(path, both);
        var unanswered = new AtomicInteger(2);
        IntConsumer answered = code -> {
            if (code != Code.OK.intValue() && code != Code.NONODE.intValue()) {
                both.completeExceptionally(KeeperException.create(Code.get(code)));
            } else if (unanswered.decrementAndGet() == 0) {
                both.complete(null);
            }
        };
        // Only the first of these also watches a path that does not exist.
        client.exists(path, watcher, (code, p, context, stat) -> answered.accept(code), null);
        client.getChildren(path, watcher, (code, p, context, names) -> answered.accept(code), null);
        return both;
    }
}
