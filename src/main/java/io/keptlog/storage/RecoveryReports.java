// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.KeptReport;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reports about damage that recovery found, kept across restarts. */
public interface RecoveryReports {
    /** The report is on stable storage when this returns. Recovery calls it before it changes anything. */
    void add(RecoveryReport report);

    /** As {@link #add}, but if that fails, the report is listed nevertheless until the server stops. For damage that the start does not wait for. */
    default void addOrRemember(RecoveryReport report) {
        add(report);
    }

    /** Oldest first. */
    List<RecoveryReport> list();

    /** Changes after a report was added; in a cluster, a moment later. Unlike {@link #list}, it never waits. */
    default long version() {
        return list().size();
    }

    /** The reports with their IDs and whether they are resolved. A store that cannot resolve reports numbers them in order. */
    default List<KeptReport> kept() {
        List<RecoveryReport> all = list();
        return java.util.stream.IntStream.range(0, all.size())
                .mapToObj(i -> new KeptReport(i, all.get(i), null))
                .toList();
    }

    /**
     * Marks a report as resolved, on stable storage when this returns. May be repeated; the first time counts.
     *
     * @return the report as it is now, or null when there is no report with this ID
     */
    default @Nullable KeptReport resolve(long id, Instant time) {
        return null;
    }

    /** The files that recovery moved to the quarantine. Thread-safe. */
    interface QuarantineFiles {
        /** The size of all files together. */
        long sizeBytes() throws IOException;

        /**
         * Deletes the file or directory that a report names. May be repeated.
         *
         * @param name as in the report, relative to the data directory
         * @return whether it existed
         */
        boolean delete(String name) throws IOException;
    }
}
