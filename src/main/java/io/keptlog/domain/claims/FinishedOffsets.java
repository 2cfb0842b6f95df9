// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The reply to {@link ClaimCall.ListFinished}.
 *
 * @param bounds the first offset and the exclusive end of each range, ascending
 * @param more whether further ranges may follow behind the last one
 * @param version changes when the group finishes a message
 * @param firstJobOffset the group has never had the messages before it
 * @param hasLost whether some of the finished messages may have been lost
 */
public record FinishedOffsets(long[] bounds, boolean more, long version, long firstJobOffset, boolean hasLost) {}
