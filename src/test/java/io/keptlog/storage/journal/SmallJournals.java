// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import java.time.InstantSource;
import java.util.concurrent.ThreadFactory;

/** Journals that are rewritten after a few records. */
public final class SmallJournals {
    private static final long CATALOG_COMPACT_BYTES = 3_000;
    private static final long OFFSETS_COMPACT_BYTES = 400;

    private final JournalEnvironment environment;

    public SmallJournals(ThreadFactory threads, InstantSource clock) {
        this.environment = new JournalEnvironment(threads, clock, StoreObserver.NONE);
    }

    public FileRecoveryReports reports(DataDirectory data) {
        return FileRecoveryReports.open(data, environment);
    }

    public FileCatalog catalog(DataDirectory data, RecoveryReports reports) {
        return FileCatalog.open(
                data,
                reports,
                environment,
                FileCatalog.settings(data).withCompactBytes(CATALOG_COMPACT_BYTES),
                Journal.JOURNAL_SYNC_MAX_MILLIS);
    }

    public FileOffsetStore offsets(DataDirectory data, RecoveryReports reports, long flushAgeMillis) {
        return FileOffsetStore.open(
                data,
                reports,
                environment,
                FileOffsetStore.settings(data)
                        .withCompactBytes(OFFSETS_COMPACT_BYTES)
                        .withFlushAgeMillis(flushAgeMillis),
                ConsumerLimit.DEFAULT);
    }
}
