// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Map;

/**
 * The reply to {@link ClaimCall.FindLabels}.
 *
 * @param complete false if the time was over first, so that further ids may have results
 */
public record FoundLabels(Map<Long, JobLabel> byOffset, boolean complete) {
    public static final FoundLabels NONE = new FoundLabels(Map.of(), true);
}
