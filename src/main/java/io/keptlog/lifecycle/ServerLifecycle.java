// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.StepTimes;
import io.keptlog.process.ProcessLog;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;

/**
 * Starts and stops all {@link BackgroundWork} in the order of its {@link Stage}s, and closes the store. At a stop, it syncs every log, closes
 * the journals, and marks the store as clean only if all of that succeeded. A process that is killed on the way has merely crashed: no
 * acknowledged message is lost.
 *
 * <p>Spring starts the web server between this object and {@link #afterWebServer()}.
 */
public final class ServerLifecycle implements SmartLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(ServerLifecycle.class);
    /** What remains of the whole stop after the web server's share (spring.lifecycle.timeout-per-shutdown-phase). */
    public static final long DRAIN_MILLIS = 3_000;

    private static final int EXIT_CODE_FAILED = 1;
    private static final Stage FIRST_AFTER_WEB_SERVER = Stage.PARTITIONS;

    private final List<BackgroundWork> background;
    /** The work that has started and not yet stopped, with the newest first. */
    private final Deque<BackgroundWork> started = new ConcurrentLinkedDeque<>();

    private final PartitionLogs logs;
    private final OffsetStore offsets;
    private final Catalog catalog;
    private volatile boolean running;
    private volatile boolean failed;

    /** Null until a stop begins. */
    private volatile @Nullable StepTimes stopSteps;

    public ServerLifecycle(List<BackgroundWork> background, PartitionLogs logs, OffsetStore offsets, Catalog catalog) {
        this.background = background.stream()
                .sorted(Comparator.comparing(BackgroundWork::stage))
                .toList();
        this.logs = logs;
        this.offsets = offsets;
        this.catalog = catalog;
    }

    /** The store is already open: its beans open it when they are created. */
    @Override
    public void start() {
        // If a stage fails to start, Spring must still call stop() for the earlier ones.
        running = true;
        startStages(stage -> stage.compareTo(FIRST_AFTER_WEB_SERVER) < 0);
    }

    private void startStages(Predicate<Stage> wanted) {
        for (BackgroundWork work : background) {
            if (wanted.test(work.stage())) {
                work.start().run();
                started.push(work);
            }
        }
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
        stepEnded("web_server");
        stopDownTo(Stage.ARCHIVE);
        closeStore();
        stopDownTo(Stage.PERIODIC);
    }

    /** Work that fails to stop must not keep the store from being synced. */
    private void stopDownTo(Stage last) {
        while (!started.isEmpty() && started.getFirst().stage().compareTo(last) >= 0) {
            BackgroundWork work = started.pop();
            try {
                work.stop().run();
            } catch (RuntimeException | Error e) {
                if (work.stage() == Stage.HOUSEKEEPING) {
                    failed = true;
                }
                LOG.error("Could not stop {}", work.name(), e);
            }
            if (started.isEmpty() || started.getFirst().stage() != work.stage()) {
                stepEnded(work.stage().name().toLowerCase(Locale.ROOT));
            }
        }
    }

    private void closeStore() {
        long start = System.nanoTime();
        stopDownTo(Stage.HOUSEKEEPING);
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
        stepEnded("store");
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

    private void stepEnded(String step) {
        StepTimes steps = stopSteps;
        if (steps != null) {
            steps.ended(step);
        }
    }

    /** Call this when Spring has closed all beans. In a cluster, those include the connections, and a node's bookie and ZooKeeper server. */
    public void logStop() {
        StepTimes steps = stopSteps;
        if (steps != null) {
            steps.ended("close");
            LOG.info("Stop finished: duration_ms={} ({})", steps.totalMillis(), steps);
        }
    }

    /** The last step of a stop: ends the process with exit code 1 when something could not be synced or closed. */
    public void exitIfFailed() {
        if (failed) {
            ProcessLog.halt(EXIT_CODE_FAILED);
        }
    }

    /** The stages that start after the web server and stop before it. */
    public SmartLifecycle afterWebServer() {
        return new SmartLifecycle() {
            private volatile boolean serving;

            @Override
            public void start() {
                serving = true;
                startStages(stage -> stage.compareTo(FIRST_AFTER_WEB_SERVER) >= 0);
            }

            @Override
            public void stop() {
                serving = false;
                stopSteps = new StepTimes();
                stopDownTo(FIRST_AFTER_WEB_SERVER);
            }

            @Override
            public boolean isRunning() {
                return serving;
            }

            @Override
            public int getPhase() {
                return Integer.MAX_VALUE;
            }
        };
    }
}
