// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the files and offsets of deleted partitions in the background. A deletion is a durable tombstone in the catalog; the worker
 * removes what belongs to each tombstone and then the tombstone itself. After a crash the next start continues with the tombstones that are
 * left. What cannot be removed now is tried again every 30 s.
 */
public final class DeletionWorker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DeletionWorker.class);
    private static final Duration RETRY = Duration.ofSeconds(30);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(2);

    private final Catalog catalog;
    private final PartitionLogs logs;
    private final OffsetStore offsets;
    private final PeriodicTask task = new PeriodicTask("removals", RETRY, this::sweep);

    public DeletionWorker(Catalog catalog, PartitionLogs logs, OffsetStore offsets) {
        this.catalog = catalog;
        this.logs = logs;
        this.offsets = offsets;
    }

    public void start() {
        task.start(Duration.ZERO);
    }

    /** Call this after a deletion. Returns at once. */
    void wake() {
        task.wake();
    }

    /** Works on every tombstone once. */
    void sweep() {
        List<Tombstone> pending = List.copyOf(catalog.state().removals());
        if (pending.isEmpty()) {
            return;
        }
        // Offsets are found by place and incarnation; the options do not matter.
        offsets.forget(pending.stream()
                .map(t -> new PartitionSpec(t.ref(), t.incarnation(), LogOptions.defaults(Durability.REPLICATED)))
                .toList());
        List<Tombstone> done = logs.remove(pending);
        if (!done.isEmpty()) {
            catalog.change(state -> new CatalogChange.RemovalsDone(done));
        }
        if (done.size() < pending.size()) {
            LOG.warn("{} of {} deleted partitions still have files", pending.size() - done.size(), pending.size());
        }
    }

    /** Waits up to two seconds for the current round; the tombstones keep the rest for the next start. */
    @Override
    public void close() {
        if (!task.end(CLOSE_WAIT)) {
            LOG.warn("The removal of deleted partitions will continue at the next start");
        }
    }
}
