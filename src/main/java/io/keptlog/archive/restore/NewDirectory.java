// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The checks behind {@code keptlog.archive.on-empty}: if the data directory is new but the archive has commits, the
 * disk was probably lost. Changes nothing.
 */
public final class NewDirectory {
    private NewDirectory() {}

    /** Whether no server has used it: it is missing or empty, or has a standby or an unfinished restore. */
    public static boolean isNew(FileLayer files, Path dataDir) throws IOException {
        return DataDirectory.isUnused(files, dataDir) || RestoreDirectory.isUnfinished(files, dataDir);
    }

    /**
     * Returns whether the archive has any commit.
     *
     * @throws IOException also if the location is not an archive, because its file system may not be mounted yet
     */
    public static boolean hasCommits(ObjectStore store) throws IOException {
        var _ = ArchiveMarker.read(store);
        var found = new AtomicBoolean();
        store.list(Commit.PREFIX, key -> {
            found.set(key.matches(Commit.PREFIX + "[0-9]+"));
            return !found.get();
        });
        return found.get() || new Commits(store).exists(1);
    }
}
