// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.archive;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.storage.ArchiveHistory;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** All that an operator is told about the archive. Unlike {@link ArchiveService#status}, it may ask the archive's store. Thread-safe. */
public final class ArchiveOverview {
    private final ArchiveService archive;
    private final @Nullable ArchiveHistory history;

    /** @param history null if this server has no settings for an archive, although other brokers may */
    public ArchiveOverview(ArchiveService archive, @Nullable ArchiveHistory history) {
        this.archive = archive;
        this.history = history;
    }

    /** Where the archive is. Only callers with read_servers may see this, so no {@link ArchiveStatus} has it. */
    public record Place(String location, @Nullable String systemUser) {}

    /** Returns where the archive is, or null if this server has no settings for one. It sends no request to the store. */
    public @Nullable Place place() {
        return history == null ? null : new Place(history.location(), history.systemUser());
    }

    /** Returns the last known status of the archive, or null if there is no archive. It sends no request to the store. */
    public @Nullable ArchiveStatus status() {
        return archive.status();
    }

    /** @param unread why {@code oldest} is not known */
    public record Summary(
            ArchiveStatus status,
            @Nullable Place place,
            @Nullable Duration keep,
            @Nullable Instant oldest,
            @Nullable String unread) {}

    /** Null without an archive. */
    public @Nullable Summary summary() {
        ArchiveStatus status = archive.status();
        if (status == null) {
            return null;
        }
        if (history == null) {
            return new Summary(status, null, null, null, "This broker has no keptlog.archive.url.");
        }
        try {
            return new Summary(status, place(), history.keep(), history.oldestRestorable(), null);
        } catch (IOException e) {
            return new Summary(status, place(), history.keep(), null, "The archive cannot be read. " + e.getMessage());
        }
    }
}
