// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;

/**
 * The reply to a delete or a change of visibility in one partition.
 *
 * @param outcomes for each entry of the call, in its order
 */
public record HandleResults(List<Outcome> outcomes, Settled settled) {
    public enum Outcome {
        DONE,
        /** Nothing was changed, because the message is finished or was moved as a dead letter. */
        GONE,
        /** Nothing was changed, because the handle is not that of the message's last receive. */
        STALE
    }
}
