// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.Finding;
import io.keptlog.service.status.Advice;
import io.swagger.v3.oas.annotations.media.Schema;
import java.util.List;

@Schema(name = "Finding", description = "Something that needs attention.")
public record FindingReply(
        @Schema(description = "For programs. Later releases may add reasons.", example = "no_worker")
        String reason,

        @Schema(description = "critical or warning.", example = "critical")
        String severity,

        @Schema(description = "For people.", example = "no worker, and 50 jobs waiting for up to 2 min")
        String text,

        @Schema(
                description = "What to do about it, for people.",
                example = "Start its workers, and check that they use its name.")
        String advice) {
    public static FindingReply of(Finding one) {
        return new FindingReply(one.reason().wireName(), WireValues.word(one.severity()), one.text(), Advice.of(one));
    }

    public static List<FindingReply> ofAll(List<Finding> findings) {
        return findings.stream().map(FindingReply::of).toList();
    }
}
