// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.domain.Identifier;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What to restore, and where.
 *
 * @param dataDir null for a restore into a cluster
 * @param until the newest commit at or before this time; null for the newest of all
 * @param commit exactly this one, instead of a time
 * @param only null for all topics
 * @param acceptLoss whether to go on without what is missing or damaged in the archive
 */
public record RestoreRequest(
        @Nullable Path dataDir,
        @Nullable Instant until,
        @Nullable Long commit,
        @Nullable Topic only,
        boolean acceptLoss,
        boolean takeOver) {
    /** Names or numbers, as at the restored moment. */
    public record Topic(Identifier stream, Identifier topic) {}

    public RestoreRequest {
        if (until != null && commit != null) {
            throw new IllegalArgumentException("--commit cannot be combined with --until.");
        }
        if (takeOver && only != null) {
            throw new IllegalArgumentException(
                    "--take-over cannot be combined with --topic: the archive would lose all other topics.");
        }
    }

    public RestoreRequest(
            @Nullable Path dataDir,
            @Nullable Instant until,
            @Nullable Topic only,
            boolean acceptLoss,
            boolean takeOver) {
        this(dataDir, until, null, only, acceptLoss, takeOver);
    }

    public static RestoreRequest everything(@Nullable Path dataDir) {
        return new RestoreRequest(dataDir, null, null, false, false);
    }

    boolean wantsNewest() {
        return until == null && commit == null;
    }

    /** What must be the same for a restore to continue another one. */
    String choice() {
        return (commit == null ? String.valueOf(until) : "commit " + commit) + " " + only + " " + takeOver;
    }
}
