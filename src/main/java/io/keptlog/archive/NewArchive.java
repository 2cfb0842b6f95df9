// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.restore.NewDirectory;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps access keys out of a new archive while no master secret protects them. A server that is restored from nothing
 * but that archive would accept them. Changes nothing.
 */
public final class NewArchive {
    private static final Logger LOG = LoggerFactory.getLogger(NewArchive.class);

    private NewArchive() {}

    /**
     * Call this only if the setting of the master secret has no value. It asks the store only if there are such keys.
     *
     * @param hasArchived whether this data has gone to some archive before. It decides if the store does not answer
     * @throws KeptlogException INVALID_CONFIGURATION
     */
    public static void requireProtectedKeys(CatalogState catalog, ArchiveUrl url, boolean hasArchived) {
        long keys = catalog.keysWithoutMasterSecret();
        if (keys > 0 && isNew(url, hasArchived)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    "The archive is new, and anybody who can read it could use the access keys that no master secret protects ("
                            + keys
                            + "). Nothing was changed. Set keptlog.sqs.master-secret (KEPTLOG_SQS_MASTER_SECRET) to"
                            + " a random text and replace those keys, or set it to none to accept that.");
        }
    }

    private static boolean isNew(ArchiveUrl url, boolean hasArchived) {
        try (ObjectStore store = url.open()) {
            return !NewDirectory.hasCommits(store);
        } catch (IOException e) {
            LOG.debug("The archive cannot say whether it is new: {}", e.getMessage());
            return !hasArchived;
        }
    }
}
