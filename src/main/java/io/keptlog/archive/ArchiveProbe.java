// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import java.io.IOException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether this broker can reach the archive in its settings, and reads the archive's id. The election of the archive leader uses the result. It has a
 * thread of its own, because a store may take long to fail.
 */
final class ArchiveProbe implements AutoCloseable {
    private static final Duration EVERY = Duration.ofSeconds(2);

    private final ArchiveUrl url;
    private final BooleanSupplier inDoubt;
    private final PeriodicTask task = new PeriodicTask("archive-probe", EVERY, this::probe);
    private volatile Result last = new Result("", null, false);

    /**
     * The outcome of the latest probe.
     *
     * @param archiveId empty until the archive has been read once
     * @param failure why the probe failed; null if it succeeded
     * @param fresh whether the probe was made while the cluster's commits were failing. Only such a result is known to
     *     be recent
     */
    record Result(String archiveId, @Nullable String failure, boolean fresh) {
        boolean reaches() {
            return !archiveId.isEmpty() && failure == null;
        }
    }

    /**
     * @param inDoubt tells whether the cluster's commits are failing. While they succeed, the probe sends no more
     *     requests to a store that it has reached once
     */
    ArchiveProbe(ArchiveUrl url, BooleanSupplier inDoubt) {
        this.url = url;
        this.inDoubt = inDoubt;
    }

    void start() {
        task.start(Duration.ZERO);
    }

    Result last() {
        return last;
    }

    private void probe() {
        boolean doubt = inDoubt.getAsBoolean();
        if (last.reaches() && !doubt) {
            last = new Result(last.archiveId, null, false);
            return;
        }
        try (ObjectStore store = url.open()) {
            last = new Result(ArchiveMarker.read(store).id(), null, doubt);
        } catch (IOException | KeptlogException e) {
            last = new Result(last.archiveId, String.valueOf(e.getMessage()), doubt);
        }
    }

    @Override
    public void close() {
        boolean _ = task.end(Duration.ZERO);
    }
}
