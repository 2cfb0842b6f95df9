// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.Lag;
import io.swagger.v3.oas.annotations.media.Schema;

public record LagReply(
        @Schema(description = "Messages that can be read and are not finished.")
        long lagMessages,

        @Schema(description = "Age of the oldest of them.") double lagSeconds,

        @Schema(description = "Whether messages that are due for deletion are kept for it.")
        boolean holdsBackRetention,

        @Schema(description = "False if a partition could not be asked in time; the counts may then be too low.")
        boolean complete) {
    public static LagReply of(Lag lag) {
        return new LagReply(lag.messages(), lag.seconds(), lag.holdsBackRetention(), lag.complete());
    }
}
