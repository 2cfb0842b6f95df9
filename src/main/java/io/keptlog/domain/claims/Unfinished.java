// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Map;

/**
 * The messages that a group still needs in a range of offsets. They only become fewer, unless the group is reset.
 *
 * @param offsets ascending; all of its jobs before {@code endOffset}, including the moved dead letters
 * @param endOffset where the next call goes on
 * @param backlogOffset the first message before {@code endOffset} that only waits for a worker, or that the group has not read; else {@link Long#MAX_VALUE}
 * @param unseenOffset the group needs every message from this one on
 * @param copies by offset, of the jobs that were moved as dead letters
 */
public record Unfinished(
        long[] offsets, long endOffset, long backlogOffset, long unseenOffset, Map<Long, DeadLetterCopy> copies) {}
