// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.function.Predicate;

/**
 * A data directory seen from outside: nothing is written, and a server may be using it.
 *
 * @param inUse whether a server is using it
 * @param epoch number of starts; empty when the epoch file is missing or damaged
 * @param made tells whether a part was created
 */
public record DataDirectorySnapshot(Path root, boolean inUse, OptionalLong epoch, Predicate<String> made) {
    /**
     * @throws DataDirectoryException this is not a data directory, or has another format
     */
    public static DataDirectorySnapshot at(FileLayer files, Path directory) {
        Path root = directory.toAbsolutePath().normalize();
        var format = new FormatFile(files, root.resolve("format"));
        if (!format.exists()) {
            throw new DataDirectoryException(
                    root + " is not a data directory: it has no format file. Check --data-dir.");
        }
        try {
            format.read(root);
            OptionalLong epoch = new ServerEpochFile(files, root.resolve("epoch")).read();
            return new DataDirectorySnapshot(root, isInUse(files, root), epoch, format::made);
        } catch (IOException | UncheckedIOException e) {
            throw new DataDirectoryException("data directory " + root + " cannot be read: " + e.getMessage(), e);
        }
    }

    /** Tries the lock. On a read-only file system no server can hold it. */
    private static boolean isInUse(FileLayer files, Path root) {
        Path lock = root.resolve("lock");
        if (!files.exists(lock)) {
            return false;
        }
        try (Closeable taken = files.lock(lock)) {
            return taken == null;
        } catch (IOException notWritable) {
            return false;
        }
    }
}
