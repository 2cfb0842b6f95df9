// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Writes one log's checkpoint, which is never ahead of what was synced. It is written at most once a second, and synced at a roll, when the
 * log is idle, and before segments are deleted.
 * <p>Thread-safe. A crash leaves the old checkpoint or the new one. After an exception the last one is still valid.
 */
final class CheckpointWriter {
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final LogState log;
    private final LogDirectory directory;
    private final ProducerStateManager producers;
    /** The first offset that is written in this epoch. */
    private final long epochBase;

    private final ReentrantLock lock = new ReentrantLock();
    private EpochHistory epochs;
    private Checkpoint last;
    private boolean lastIsSynced = true;
    private volatile long lastNanos = System.nanoTime() - INTERVAL_NANOS;
    private volatile long writtenEnd;
    private volatile boolean idle = true;

    /**
     * @param last the checkpoint on disk, or null
     * @param epochs the epochs on disk
     */
    CheckpointWriter(
            LogState log,
            LogDirectory directory,
            ProducerStateManager producers,
            @Nullable Checkpoint last,
            EpochHistory epochs) {
        this.log = log;
        this.directory = directory;
        this.producers = producers;
        this.last = last != null ? last : Checkpoint.beginning(log.spec().incarnation());
        this.epochs = epochs;
        this.epochBase = log.end().endOffset();
        this.writtenEnd = this.last.endOffset();
    }

    /** Call after each fsync: writes a checkpoint if the last one is older than a second. */
    void synced() throws IOException {
        if (System.nanoTime() - lastNanos >= INTERVAL_NANOS) {
            write(0, false);
        }
    }

    /** Writes a checkpoint; it is on stable storage when this returns. */
    void sync() throws IOException {
        write(0, true);
    }

    /** Whether the checkpoint lags behind a log that has been idle for a second. */
    boolean idleIsDue() {
        return (!idle || writtenEnd < log.synced().endOffset())
                && !log.dirty()
                && System.nanoTime() - lastNanos >= INTERVAL_NANOS;
    }

    /** Records that the segments before this offset are about to be deleted; on stable storage when this returns. */
    void advanceFirst(long firstOffset) throws IOException {
        write(firstOffset, true);
    }

    /** The checkpoint of this moment, for the clean marker. Writes nothing. */
    Checkpoint now() {
        lock.lock();
        try {
            return next(0);
        } finally {
            lock.unlock();
        }
    }

    /** @param firstOffset counts only if it is higher than the last one */
    private Checkpoint next(long firstOffset) {
        Tail synced = log.synced();
        long base = synced.active().baseOffset();
        return last.next(Math.max(firstOffset, last.firstOffset()), base, base, synced.position(), synced.chain())
                .withProducers(producers.seen())
                .withSavedBytes(synced.savedBytes());
    }

    private void write(long firstOffset, boolean sync) throws IOException {
        lock.lock();
        try {
            Checkpoint next = next(firstOffset);
            boolean same = next.saysTheSameAs(last);
            if (same && (lastIsSynced || !sync)) {
                idle |= lastIsSynced;
                return;
            }
            directory.inPlace(() -> put(next, same, sync));
            idle = sync;
            writtenEnd = last.endOffset();
            lastNanos = System.nanoTime();
        } catch (NoSpaceException e) {
            lastNanos = System.nanoTime();
            throw e;
        } finally {
            lock.unlock();
        }
    }

    private void put(Checkpoint next, boolean same, boolean sync) throws IOException {
        writeEpoch(next.endOffset());
        try (CheckpointFile file =
                CheckpointFile.open(directory.files(), directory.paths().checkpoint())) {
            if (!same) {
                file.write(next);
                last = next;
                lastIsSynced = false;
            }
            if (sync) {
                file.sync();
                lastIsSynced = true;
            }
        }
    }

    /** The epochs file is on stable storage before a checkpoint passes the first frame of a new epoch. */
    private void writeEpoch(long syncedEnd) throws IOException {
        if (syncedEnd > epochBase && epochs.newest() < log.epoch()) {
            EpochHistory more = epochs.with(log.epoch(), epochBase).from(last.firstOffset());
            EpochFile.write(
                    directory.files(), directory.paths().epochs(), log.spec().incarnation(), more);
            epochs = more;
        }
    }
}
