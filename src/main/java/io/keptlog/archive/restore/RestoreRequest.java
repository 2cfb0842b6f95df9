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
 * @param until restores the newest commit at or before this time. Without this and {@code commit}, the newest of all is
 *     restored
 * @param commit the number of the commit to restore, as an alternative to {@code until}
 * @param only the single topic to restore, or null for all topics
 * @param acceptLoss whether to go on without what is missing or damaged in the archive
 */
public record RestoreRequest(
        @Nullable Path dataDir,
        @Nullable Instant until,
        @Nullable Long commit,
        @Nullable Topic only,
        boolean acceptLoss,
        boolean takeOver) {
    /** A stream and a topic, by the names or numbers that they had in the restored commit. */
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

    /** Returns the request's options as text. A restore resumes an unfinished one only if this text is the same. */
    String choice() {
        return (commit == null ? String.valueOf(until) : "commit " + commit) + " " + only + " " + takeOver;
    }
}
