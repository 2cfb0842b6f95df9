// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.archive.restore.NewDirectory;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.settings.KeptlogProperties.Archiving.OnEmpty;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;

/**
 * Decides what a new data directory beside an archive does, before the server touches it: {@code keptlog.archive.on-empty}. A directory that a server
 * has used never waits for the archive.
 */
public final class EmptyStart {
    private final FileLayer files;
    private final Path dataDir;
    private final String url;
    private final OnEmpty onEmpty;
    private final InstantSource clock;
    private final ArchiveAtStart archive = new ArchiveAtStart("The data directory");

    public EmptyStart(FileLayer files, Path dataDir, String url, OnEmpty onEmpty, InstantSource clock) {
        this.files = files;
        this.dataDir = dataDir.toAbsolutePath().normalize();
        this.url = url.strip();
        this.onEmpty = onEmpty;
        this.clock = clock;
    }

    /**
     * Returns when the server may open the directory.
     *
     * @throws DataDirectoryException it must not
     */
    public void run() {
        if (onEmpty != OnEmpty.START && isNew()) {
            archive.untilStopped(this::decide);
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
        if (!archive.hasCommits(url)) {
            return;
        }
        if (onEmpty == OnEmpty.REFUSE) {
            throw new DataDirectoryException("The data directory " + dataDir
                    + " is new, but the archive has a server's data. Nothing was changed."
                    + " If the directory's disk is only not mounted, mount it."
                    + " To start empty on purpose, set keptlog.archive.on-empty=start."
                    + " If the disk is lost, run this as the server's user, and start again: " + command());
        }
        var request = new RestoreRequest(dataDir, null, null, false, true);
        archive.restore(url, command(), (store, listener) -> new Restore(store, files, clock, request, listener));
    }

    private String command() {
        return ArchiveAtStart.command(url, "--data-dir", dataDir.toString());
    }
}
