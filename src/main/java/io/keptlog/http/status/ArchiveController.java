// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import io.keptlog.access.AccessControl;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.service.archive.ArchiveOverview;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@Tag(name = "Durability")
@RestController
class ArchiveController {
    private final ArchiveOverview archive;
    private final AccessControl access;

    ArchiveController(ArchiveOverview archive, AccessControl access) {
        this.archive = archive;
        this.access = access;
    }

    @Schema(name = "ArchiveOverview", description = "All members are null on a server without an archive.")
    record OverviewReply(
            @Nullable ArchiveReply archive,

            @Schema(description = "The directory or the bucket.", example = "s3://backups/keptlog/") @Nullable
            String location,

            @Schema(
                    description = "For a directory, the user of the operating system as whom this server writes to it.",
                    example = "keptlog")
            @Nullable
            String systemUser,

            @Schema(description = "How far back a restore is meant to go: keptlog.archive.keep.") @Nullable
            Long keepSeconds,

            @Schema(description = "The oldest moment that can be restored. The newest is last_commit.") @Nullable
            Instant restorableFrom,

            @Schema(description = "Why restorable_from is not known.") @Nullable
            String restorableFromUnknown) {}

    @Operation(
            summary = "Show the archive's state, and the moments that can be restored",
            description = "Needs read_servers. The oldest moment is read from the archive, at most once a minute.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/archive")
    OverviewReply getArchive() {
        access.readServers();
        ArchiveOverview.Summary found = archive.summary();
        if (found == null) {
            return new OverviewReply(null, null, null, null, null, null);
        }
        Duration keep = found.keep();
        ArchiveOverview.Place place = found.place();
        return new OverviewReply(
                ArchiveReply.of(found.status()),
                place == null ? null : place.location(),
                place == null ? null : place.systemUser(),
                keep == null ? null : Long.valueOf(keep.toSeconds()),
                found.oldest(),
                found.unread());
    }
}
