// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import com.google.common.base.Throwables;
import io.keptlog.archive.restore.NewDirectory;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ShellWords;
import io.keptlog.domain.Shutdown;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.function.BiFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks the archive and restores it for a server that starts without data. A failure is a {@link DataDirectoryException}, which ends the start with one line. */
final class ArchiveAtStart {
    static final Duration LOG_EVERY = Duration.ofSeconds(30);

    private static final Logger LOG = LoggerFactory.getLogger(EmptyStart.class);
    private static final Duration RETRY_AFTER = Duration.ofSeconds(1);
    private static final Duration LOOK_FOR_STOP_EVERY = Duration.ofMillis(100);

    private final String subject;
    private final CountDownLatch stopped = new CountDownLatch(1);

    /** @param subject what is new; it begins a sentence */
    ArchiveAtStart(String subject) {
        this.subject = subject;
    }

    /** The work has a thread of its own, because Spring delays a stop until the start has ended. */
    void untilStopped(Runnable decide) {
        var work = new FutureTask<>(decide, true);
        Thread thread = Thread.ofPlatform().daemon().name("on-empty").start(work);
        while (!Deadline.in(LOOK_FOR_STOP_EVERY).join(thread)) {
            if (Shutdown.hasBegun() || Thread.currentThread().isInterrupted()) {
                stopped.countDown();
                throw new DataDirectoryException("The server was stopped before it had its data.");
            }
        }
        if (work.state() == FutureTask.State.FAILED) {
            Throwables.throwIfUnchecked(work.exceptionNow());
            throw new IllegalStateException(work.exceptionNow());
        }
    }

    boolean isStoppedWithin(Duration wait) {
        return Deadline.in(wait).await(stopped);
    }

    /** Waits until the archive answers. False also after a stop. */
    boolean hasCommits(String url) {
        Deadline quietUntil = Deadline.inNanos(0);
        do {
            try (ObjectStore store = ArchiveUrl.parse(url).open()) {
                return NewDirectory.hasCommits(store);
            } catch (IOException e) {
                if (quietUntil.passed()) {
                    quietUntil = Deadline.in(LOG_EVERY);
                    LOG.warn(
                            "{} is new, so the server waits until it can see whether the archive has data for it"
                                    + " (keptlog.archive.on-empty=start does not wait). {}",
                            subject,
                            e.getMessage());
                }
            }
        } while (!isStoppedWithin(RETRY_AFTER));
        return false;
    }

    /** @param command does the same by hand */
    void restore(String url, String command, BiFunction<ObjectStore, Restore.Listener, Restore> restore) {
        try (ObjectStore store = ArchiveUrl.parse(url).open()) {
            RestoreReport report = restore.apply(store, new LoggedProgress()).run();
            LOG.warn(
                    "Restored from the archive, and fenced its old server: messages={} partitions={}. Missing: {} {}",
                    report.messages(),
                    report.partitions(),
                    String.join(" ", report.missing()),
                    String.join(" ", report.warnings()));
        } catch (Restore.LossException e) {
            throw new DataDirectoryException(
                    "The restore from the archive needs your decision. " + e.getMessage() + " The command: " + command
                            + " --accept-loss",
                    e);
        } catch (IOException e) {
            throw new DataDirectoryException(
                    "The restore from the archive failed, and the next start tries to continue it. " + e.getMessage(),
                    e);
        }
    }

    static String command(String url, String option, String target) {
        return "keptlog restore --from " + ShellWords.quoted(url) + " " + option + " " + ShellWords.quoted(target)
                + " --take-over";
    }

    private final class LoggedProgress implements Restore.Listener {
        private Deadline quietUntil = Deadline.in(LOG_EVERY);
        private long totalBytes;
        private long doneBytes;

        @Override
        public void checks(long bytes) {
            LOG.info("Checking that the archive fits into the cluster: bytes={}", bytes);
        }

        @Override
        public void chose(long commit, Instant moment) {
            LOG.warn("{} is new, so the server restores it: commit={} moment={}", subject, commit, moment);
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
