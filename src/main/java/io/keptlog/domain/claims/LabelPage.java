// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Map;

/**
 * The reply to {@link ClaimCall.ReadLabels}.
 *
 * @param nextOffset the page has all labels of the call's range before this offset
 */
public record LabelPage(Map<Long, JobLabel> byOffset, long nextOffset) {}
