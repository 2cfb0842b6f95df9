// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import io.keptlog.domain.RecoveryReport.Restored;
import io.swagger.v3.oas.annotations.media.Schema;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

@Schema(name = "Restore", description = "The state that a restore has brought back.")
public record RestoreReply(
        @Schema(description = "Everything that was written after this time is missing.")
        Instant moment,

        @Schema(description = "The number of the archive's commit.")
        long commit,

        @Schema(description = "Whether the restore fenced the old server.")
        boolean tookOver,

        List<Partition> partitions) {
    @Schema(name = "RestoredPartition")
    public record Partition(
            int streamId,
            int topicId,
            int partitionId,

            @Schema(description = "Messages may be missing from this offset on. New messages get the same offsets.")
            long fromOffset) {}

    static @Nullable RestoreReply of(@Nullable Restored restore) {
        return restore == null
                ? null
                : new RestoreReply(
                        restore.moment(),
                        restore.commit(),
                        restore.tookOver(),
                        restore.ends().stream()
                                .filter(end -> !end.partition().isHidden())
                                .map(end -> new Partition(
                                        end.partition().streamId(),
                                        end.partition().topicId(),
                                        end.partition().partitionId(),
                                        end.offset()))
                                .toList());
    }
}
