// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The reply to {@link ClaimCall.ListResults}.
 *
 * @param offsets ascending; all jobs before {@code endOffset} whose results are still kept
 * @param endOffset where the next call goes on
 */
public record ResultOffsets(long[] offsets, long endOffset) {}
