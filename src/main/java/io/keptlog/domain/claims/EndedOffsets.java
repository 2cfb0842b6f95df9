// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The reply to {@link ClaimCall.ListEnded}.
 *
 * @param offsets in descending order. They can include messages that were addressed to another group, or that lie
 *     before the group's start
 * @param searchedFrom the group has looked at all offsets from this one on, so the next call goes on below it
 * @param historyMillis see {@link JobStatus}
 */
public record EndedOffsets(long[] offsets, long searchedFrom, long historyMillis) {}
