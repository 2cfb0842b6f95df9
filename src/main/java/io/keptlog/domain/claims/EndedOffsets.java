// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The reply to {@link ClaimCall.ListEnded}.
 *
 * @param offsets in descending order. They can include messages that were addressed to another group, or that lie
 *     before the group's start
 * @param searchedFrom the group has looked at all offsets from this one on, so the next call goes on below it
 * @param historyMillis see {@link JobStatus}
 * @param skips why the server has skipped some of these jobs, by offset; null from a broker before 0.9.0
 * @param maybeSkipped those of the offsets whose jobs are not known to be done if they have a name or an expiry; null
 *     from a broker before 0.9.0
 */
public record EndedOffsets(
        long[] offsets,
        long searchedFrom,
        long historyMillis,
        @Nullable Map<Long, Skip> skips,
        @Nullable Set<Long> maybeSkipped) {}
