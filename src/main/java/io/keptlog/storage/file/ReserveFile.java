// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Disk space reserved for the day the disk is full: deletes and journal rewrites use it, so that space can be freed. Thread-safe. After a
 * crash the file may be short or missing; the next {@link #restore} completes it.
 */
public final class ReserveFile {
    /** Reserved so that deletions and compactions work on a full disk; at most one percent of a small disk. */
    private static final long RESERVE_BYTES = 16L << 20;

    private final FileLayer files;
    private final Path file;
    private boolean whole;

    ReserveFile(FileLayer files, Path file) {
        this.files = files;
        this.file = file;
    }

    /**
     * Frees the reserved space.
     *
     * @return whether there was any
     */
    public synchronized boolean release() throws IOException {
        whole = false;
        if (!files.exists(file)) {
            return false;
        }
        try (StoreFile reserve = files.open(file, FileLayer.Mode.READ_WRITE)) {
            if (reserve.size() == 0) {
                return false;
            }
            reserve.truncate(0);
            // Some file systems reuse blocks only after their release is durable.
            reserve.syncData();
            return true;
        }
    }

    /**
     * Reserves the space again once at least three times as much is free. Cheap when the reserve is complete.
     *
     * @return whether the reserve is as large as it can be now
     */
    public synchronized boolean restore() throws IOException {
        if (whole) {
            return true;
        }
        Path directory = Objects.requireNonNull(file.toAbsolutePath().getParent());
        long usable = files.usableBytes(directory);
        long target = Math.min(RESERVE_BYTES, usable / 100 / 4096 * 4096);
        boolean exists = files.exists(file);
        try (StoreFile reserve = files.open(file, exists ? FileLayer.Mode.READ_WRITE : FileLayer.Mode.CREATE_NEW)) {
            long size = reserve.size();
            if (size < target && usable >= 3 * target) {
                reserve.allocate(0, target);
                reserve.syncData();
                size = target;
            }
            // On a small or full disk it may grow later, so the checks end only at the full size.
            whole = size >= RESERVE_BYTES;
            return size > 0 && size >= target;
        } catch (NoDescriptorException e) {
            throw e;
        } catch (NoSpaceException e) {
            // The reserve must not take the last blocks: free them and try again later.
            release();
            return false;
        }
    }
}
