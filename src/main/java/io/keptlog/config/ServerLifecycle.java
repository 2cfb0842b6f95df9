// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.service.WaitingClients;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;

/**
 * The graceful stop, in the order of Spring's phases: live readers are told to end ({@link LiveReadersLifecycle}), the web server finishes
 * its requests, and then this class closes the store. It stops background work, syncs every log, closes the journals, and marks the store
 * as clean only when all of that succeeded. A process that is killed on the way has merely crashed: no acknowledged message is lost.
 */
public final class ServerLifecycle implements SmartLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(ServerLifecycle.class);
    /** What remains of the whole stop after the web server's share (spring.lifecycle.timeout-per-shutdown-phase). */
    static final long DRAIN_MILLIS = 3_000;

    private static final int EXIT_CODE_FAILED = 1;

    private final List<AutoCloseable> background;
    private final PartitionLogs logs;
    private final OffsetStore offsets;
    private final Catalog catalog;
    private volatile boolean running;
    private volatile boolean failed;

    /** @param background tasks that are closed first, in this order */
    ServerLifecycle(List<AutoCloseable> background, PartitionLogs logs, OffsetStore offsets, Catalog catalog) {
        this.background = background;
        this.logs = logs;
        this.offsets = offsets;
        this.catalog = catalog;
    }

    /** The store is already open: its beans open it when they are created. */
    @Override
    public void start() {
        running = true;
    }

    /** Below the web server's phases: starts before it and stops after it. */
    @Override
    public int getPhase() {
        return 0;
    }

    @Override
    public boolean isRunning() {
        return running;
    }

    @Override
    public void stop() {
        running = false;
        long start = System.nanoTime();
        background.forEach(this::close);
        List<PartitionRef> unsynced = logs.drain(Deadline.inMillis(DRAIN_MILLIS));
        if (!unsynced.isEmpty()) {
            failed = true;
            LOG.error("The final fsync failed: partitions={} first={}", unsynced.size(), unsynced.getFirst());
        }
        close(offsets);
        close(catalog);
        if (!offsets.faults().isEmpty() || !catalog.faults().isEmpty()) {
            failed = true;
            LOG.error(
                    "A journal is damaged or could not be synced: offsets={} catalog={}",
                    offsets.faults(),
                    catalog.faults());
        }
        if (failed) {
            logs.withholdCleanMark();
        }
        close(logs);
        LOG.info("Store stopped: clean={} duration_ms={}", !failed, (System.nanoTime() - start) / 1_000_000);
    }

    /** A part that fails to close must not keep the others from being synced. */
    private void close(AutoCloseable part) {
        try {
            part.close();
        } catch (Exception e) {
            failed = true;
            LOG.error("Could not close {}", part.getClass().getSimpleName(), e);
        }
    }

    boolean isFailed() {
        return failed;
    }

    /** The last step of a stop: ends the process with exit code 1 when something could not be synced or closed. */
    public void exitIfFailed() {
        if (failed) {
            ProcessLog.halt(EXIT_CODE_FAILED);
        }
    }

    /** Ends event streams and long polls first, because the web server would otherwise wait for them. */
    static final class LiveReadersLifecycle implements SmartLifecycle {
        private static final long CHECK_EVERY_NANOS = 5_000_000;

        private final WaitingClients readers;
        private volatile boolean running;

        LiveReadersLifecycle(WaitingClients readers) {
            this.readers = readers;
        }

        @Override
        public void start() {
            running = true;
        }

        @Override
        public void stop() {
            running = false;
            var deadline = Deadline.inMillis(Limits.LIVE_STOP_MAX_MILLIS);
            readers.stop();
            while (readers.count() > 0 && !deadline.passed()) {
                LockSupport.parkNanos(this, CHECK_EVERY_NANOS);
            }
            if (readers.count() > 0) {
                LOG.info("Some live readers did not end in time: readers={}", readers.count());
            }
        }

        @Override
        public boolean isRunning() {
            return running;
        }

        /** Above the web server's phases: starts after it and stops before it. */
        @Override
        public int getPhase() {
            return Integer.MAX_VALUE;
        }
    }
}
