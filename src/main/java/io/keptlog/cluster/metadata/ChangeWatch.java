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
 * Watches some paths in ZooKeeper and the lists of their children, so that a periodic task can skip its reads while
 * nothing changes.
 *
 * <p>ZooKeeper reports a change before it answers any later request of the same client. So once a sync has returned,
 * "no change" is as reliable as a new read. A lost connection counts as a change. Only one thread at a time may use
 * this class.
 */
public final class ChangeWatch {
    private static final int CONFIRMATION_MILLIS = 1_000;

    private final @Nullable ZooKeeper zooKeeper;
    private final List<String> paths;

    /** Completes when ZooKeeper has confirmed all watches; null after any event. */
    private volatile @Nullable CompletableFuture<Void> watches;

    /**
     * The value of {@link #watches} at the last call of {@link #mayHaveChanged}, if ZooKeeper had confirmed it by then.
     */
    private @Nullable CompletableFuture<Void> seen;

    /**
     * For each path, the confirmation of its watches. An event uses a watch up, and so removes the path from this map.
     */
    private final Map<String, CompletableFuture<Void>> byPath = new ConcurrentHashMap<>();

    /** All paths share this watcher, because ZooKeeper's client then registers it only once for each path. */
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

    /**
     * Returns false only if nothing has changed since the last call. It never waits. Read the paths after this call,
     * because a change between an earlier read and this call could be missed.
     */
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
     * Runs {@code read}, unless it has already succeeded since the last change. This first waits up to a second for
     * ZooKeeper to confirm the watches, because a read without them would have to be repeated at the next call.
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

    /**
     * Sets the watches of all paths. This method and the next store their future before they send a request, because
     * storing it later could undo what an early event has reset.
     */
    private CompletableFuture<Void> watch(ZooKeeper client) {
        var all = new CompletableFuture<Void>();
        watches = all;
        var _ = CompletableFuture.allOf(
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
        // Both requests are needed: exists also watches a path that is still missing, and getChildren watches its
        // children.
        client.exists(path, watcher, (code, p, context, stat) -> answered.accept(code), null);
        client.getChildren(path, watcher, (code, p, context, names) -> answered.accept(code), null);
        return both;
    }
}
