// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A filter for the jobs of a partition. A job must meet all conditions that are not null.
 *
 * @param offsets ascending
 * @param reason a part of the job's reason, in any case
 * @param state without it, ready jobs are left out, unless they are named by {@code offsets} or {@code alsoReady} is true
 * @param beforeOffset only the jobs before it. Without a state, these are the backlog: all but the running and the
 *     scheduled jobs, and the moved dead letters
 * @param sentBeforeOffset leaves out the jobs to which a send from this offset on has given way
 */
public record JobChoice(
        @Nullable List<Long> offsets,
        @Nullable JobState state,
        byte @Nullable [] key,
        @Nullable String reason,
        @Nullable Boolean alsoReady,
        @Nullable Long beforeOffset,
        @Nullable Long sentBeforeOffset) {
    public JobChoice(
            @Nullable List<Long> offsets,
            @Nullable JobState state,
            byte @Nullable [] key,
            @Nullable String reason,
            @Nullable Boolean alsoReady,
            @Nullable Long beforeOffset) {
        this(offsets, state, key, reason, alsoReady, beforeOffset, null);
    }

    public JobChoice(
            @Nullable List<Long> offsets, @Nullable JobState state, byte @Nullable [] key, @Nullable String reason) {
        this(offsets, state, key, reason, null, null);
    }

    /** Whether this is a search that passes through the backlog. */
    public boolean searchesReady() {
        return state == null ? Boolean.TRUE.equals(alsoReady) : state == JobState.READY;
    }
}
