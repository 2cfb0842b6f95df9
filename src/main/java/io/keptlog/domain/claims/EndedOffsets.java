// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Map;
import java.util.Set;

/**
 * The reply to {@link ClaimCall.ListEnded}.
 *
 * @param offsets in descending order. They can include messages that were addressed to another group, or that lie
 *     before the group's start
 * @param searchedFrom the group has looked at all offsets from this one on, so the next call goes on below it
 * @param historyMillis see {@link JobStatus}
 * @param skips why the server has skipped some of these jobs, by offset
 * @param maybeSkipped those of the offsets whose jobs are not known to be done if they have a name or an expiry
 */
public record EndedOffsets(
        long[] offsets, long searchedFrom, long historyMillis, Map<Long, Skip> skips, Set<Long> maybeSkipped) {}
