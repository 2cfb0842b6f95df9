// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.RecoveryReports.QuarantineFiles;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.IOException;
import java.nio.file.Path;

/** Lets an operator see the size of the quarantine, and delete files from it. Thread-safe. */
public final class QuarantineDirectory implements QuarantineFiles {
    private final FileLayer files;
    private final Path dataDir;
    private final Path directory;

    public QuarantineDirectory(FileLayer files, Path dataDir) {
        this.files = files;
        this.dataDir = dataDir;
        this.directory = PartitionPaths.quarantine(dataDir);
    }

    @Override
    public long sizeBytes() throws IOException {
        return files.isDirectory(directory) ? size(directory) : 0;
    }

    private long size(Path path) throws IOException {
        long size = 0;
        for (Path child : files.list(path)) {
            size += files.isDirectory(child) ? size(child) : fileSize(files, child);
        }
        return size;
    }

    static long fileSize(FileLayer files, Path file) throws IOException {
        try (StoreFile in = files.open(file, FileLayer.Mode.READ)) {
            return in.size();
        }
    }

    @Override
    public boolean delete(String name) throws IOException {
        Path path = dataDir.resolve(name).normalize();
        if (!directory.equals(path.getParent()) || !files.exists(path)) {
            return false;
        }
        DurableFiles.deleteTree(files, path);
        files.syncDirectory(directory);
        return true;
    }
}
