// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.archive.NewArchive;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.JournalImages;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the rule of {@link NewArchive} to a single node that starts with an archive and without a master secret. It runs
 * before the store opens, so a refused start raises no format. {@link EmptyCluster} does the same for a broker.
 */
public final class ArchiveBesideKeys {
    private static final Logger LOG = LoggerFactory.getLogger(ArchiveBesideKeys.class);

    private ArchiveBesideKeys() {}

    /** Whether the server has an archive, or its data directory has gone to one, as with {@code keptlog backup}. */
    public static boolean hasArchive(KeptlogProperties properties) {
        Path dataDir = properties.dataDir();
        try {
            return properties.archive().url() != null
                    || (Files.isDirectory(dataDir) && LineageFile.anyIn(FileLayer.system(), dataDir));
        } catch (IOException e) {
            LOG.debug("The data directory cannot be listed, so it counts as archived: {}", e.getMessage());
            return true;
        }
    }

    public static void check(FileLayer files, Path dataDir, String url) {
        CatalogState catalog;
        boolean hasArchived;
        try {
            if (DataDirectory.isUnused(files, dataDir)) {
                return;
            }
            catalog = JournalImages.catalog(JournalImages.readCatalog(files, dataDir));
            hasArchived = LineageFile.anyIn(files, dataDir);
        } catch (IOException | IllegalArgumentException | IllegalStateException e) {
            // Opening the store reports the damage, and a damaged catalog is not archived.
            LOG.debug("The access keys cannot be checked before the start: {}", e.getMessage());
            return;
        }
        NewArchive.requireProtectedKeys(catalog, ArchiveUrl.parse(url), hasArchived);
    }
}
