// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.google.common.base.Throwables;
import io.keptlog.archive.restore.NewDirectory;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.config.KeptlogProperties.Archiving.OnEmpty;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Shutdown;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what a new data directory beside an archive does, before the server touches it: {@code keptlog.archive.on-empty}. A directory that a server
 * has used never waits for the archive.
 */
final class EmptyStart {
    private static final Logger LOG = LoggerFactory.getLogger(EmptyStart.class);

    private static final Duration RETRY_AFTER = Duration.ofSeconds(1);
    private static final Duration LOG_EVERY = Duration.ofSeconds(30);
    private static final Duration LOOK_FOR_STOP_EVERY = Duration.ofMillis(100);

    private final FileLayer files;
    private final Path dataDir;
    private final String url;
    private final OnEmpty onEmpty;
    private final InstantSource clock;
    private final CountDownLatch stopped = new CountDownLatch(1);

    EmptyStart(FileLayer files, Path dataDir, String url, OnEmpty onEmpty, InstantSource clock) {
        this.files = files;
        this.dataDir = dataDir.toAbsolutePath().normalize();
        this.url = url.strip();
        this.onEmpty = onEmpty;
        this.clock = clock;
    }

    /**
     * Returns when the server may open the directory. The work has a thread of its own, because Spring delays a stop until the start has ended.
     *
     * @throws DataDirectoryException it must not
     */
    void run() {
        if (onEmpty == OnEmpty.START || !isNew()) {
            return;
        }
        var work = new FutureTask<>(this::decide, true);
        Thread thread = Thread.ofPlatform().daemon().name("on-empty").start(work);
        while (!Deadline.in(LOOK_FOR_STOP_EVERY).join(thread)) {
            if (Shutdown.hasBegun() || Thread.currentThread().isInterrupted()) {
                stopped.countDown();
                throw new DataDirectoryException("The server was stopped before it had a data directory.");
            }
        }
        if (work.state() == FutureTask.State.FAILED) {
            Throwables.throwIfUnchecked(work.exceptionNow());
            throw new IllegalStateException(work.exceptionNow());
        }
    }

    private boolean isNew() {
        try {
            return NewDirectory.isNew(files, dataDir);
        } catch (IOException e) {
            throw new DataDirectoryException("data directory " + dataDir + " cannot be read: " + e, e);
        }
    }

    private void decide() {
        if (!awaitAnswer()) {
            return;
        }
        if (onEmpty == OnEmpty.REFUSE) {
            throw new DataDirectoryException("The data directory " + dataDir
                    + " is new, but the archive has a server's data. Nothing was changed."
                    + " If the directory's disk is only not mounted, mount it."
                    + " To start empty on purpose, set keptlog.archive.on-empty=start."
                    + " If the disk is lost, run this as the server's user, and start again: " + command());
        }
        restore();
    }

    /** @return whether the archive has commits */
    private boolean awaitAnswer() {
        Deadline quietUntil = Deadline.inNanos(0);
        do {
            try (ObjectStore store = ArchiveUrl.parse(url).open()) {
                return NewDirectory.hasCommits(store);
            } catch (IOException e) {
                if (quietUntil.passed()) {
                    quietUntil = Deadline.in(LOG_EVERY);
                    LOG.warn(
                            "The data directory is new, so the server waits until it can see whether the archive has data for it"
                                    + " (keptlog.archive.on-empty=start does not wait). {}",
                            e.getMessage());
                }
            }
        } while (!Deadline.in(RETRY_AFTER).await(stopped));
        return false;
    }

    private void restore() {
        var request = new RestoreRequest(dataDir, null, null, false, true);
        try (ObjectStore store = ArchiveUrl.parse(url).open()) {
            RestoreReport report = new Restore(store, files, clock, request, new LoggedProgress()).run();
            LOG.warn(
                    "Restored from the archive, and fenced its old server: messages={} partitions={}. Missing: {} {}",
                    report.messages(),
                    report.partitions(),
                    String.join(" ", report.missing()),
                    String.join(" ", report.warnings()));
        } catch (Restore.LossException e) {
            throw new DataDirectoryException(
                    "The restore from the archive needs your decision. " + e.getMessage() + " The command: " + command()
                            + " --accept-loss",
                    e);
        } catch (IOException e) {
            throw new DataDirectoryException(
                    "The restore from the archive failed, and the next start tries to continue it. " + e.getMessage(),
                    e);
        }
    }

    private String command() {
        return "keptlog restore --from " + quoted(url) + " --data-dir " + quoted(dataDir.toString()) + " --take-over";
    }

    /** For a shell. */
    private static String quoted(String word) {
        return word.matches("[A-Za-z0-9_./:-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }

    private static final class LoggedProgress implements Restore.Listener {
        private Deadline quietUntil = Deadline.in(LOG_EVERY);
        private long totalBytes;
        private long doneBytes;

        @Override
        public void chose(long commit, Instant moment) {
            LOG.warn("The data directory is new, so the server restores it: commit={} moment={}", commit, moment);
        }

        @Override
        public void begins(long total) {
            totalBytes = total;
            doneBytes = 0;
        }

        @Override
        public void advanced(long bytes) {
            doneBytes += bytes;
            if (quietUntil.passed()) {
                quietUntil = Deadline.in(LOG_EVERY);
                LOG.info("Restoring: bytes={} of={}", doneBytes, totalBytes);
            }
        }
    }
}
