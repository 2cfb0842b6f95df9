// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.http.WireValues;
import io.swagger.v3.oas.annotations.media.Schema;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

@Schema(name = "Archive", description = "The second place of a node or a cluster.")
record ArchiveReply(
        @Schema(
                description =
                        "starting, running, failing (it keeps trying), or refused (the archive belongs to another data directory).",
                example = "running")
        String state,

        @Schema(
                description =
                        "Whether a restore after the loss of the disk would bring back everything but 'behind'. Not before the first upload is complete, and not on the data's own device.")
        boolean protects,

        @Schema(description = "The messages of the whole server that are not in the archive.")
        AtRisk behind,

        @Schema(description = "The moment that a restore would bring back. An idle server makes no new commits.")
        @Nullable
        Instant lastCommit,

        @Schema(description = "When the archive was last read back and found intact.") @Nullable
        Instant lastVerified,

        @Schema(description = "The store has no conditional writes, so it cannot fence a second server.")
        boolean singleWriter,

        List<String> problems) {

    static @Nullable ArchiveReply of(@Nullable ArchiveStatus status) {
        return status == null
                ? null
                : new ArchiveReply(
                        WireValues.word(status.state()),
                        status.protects(),
                        status.behind(),
                        status.lastCommit(),
                        status.lastVerified(),
                        status.singleWriter(),
                        status.problems());
    }
}
