// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;

/** The files of one open log. Another incarnation may take their names once the log is deleted, so work by name goes through here. Thread-safe. */
final class LogDirectory {
    private final FileLayer files;
    private final PartitionPaths paths;
    private final PartitionRef ref;
    /** Held for reading during work on the partition's files by their names; deleting the log waits for that. */
    private final ReentrantReadWriteLock place = new ReentrantReadWriteLock();
    /** Guarded by {@link #place}. */
    private boolean vacated;

    LogDirectory(FileLayer files, PartitionPaths paths, PartitionRef ref) {
        this.files = files;
        this.paths = paths;
        this.ref = ref;
    }

    FileLayer files() {
        return files;
    }

    PartitionPaths paths() {
        return paths;
    }

    @FunctionalInterface
    interface FileWork {
        void run() throws IOException;
    }

    /**
     * Works on the partition's files by their names, while the log cannot be deleted.
     *
     * @throws NoSuchFileException the log was deleted, and nothing was done: the names may belong to another incarnation now
     */
    void inPlace(FileWork work) throws IOException {
        place.readLock().lock();
        try {
            if (vacated) {
                throw new NoSuchFileException("partition " + ref, null, "deleted");
            }
            work.run();
        } finally {
            place.readLock().unlock();
        }
    }

    /**
     * Ends all work by name, and waits for the work that has begun.
     *
     * @param close marks the log as deleted before any work is refused
     * @return what {@code close} returned
     */
    boolean vacate(BooleanSupplier close) {
        place.writeLock().lock();
        try {
            vacated = true;
            return close.getAsBoolean();
        } finally {
            place.writeLock().unlock();
        }
    }
}
