// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A filter for the jobs of a partition. A job must meet all conditions that are not null.
 *
 * @param offsets ascending
 * @param reason a part of the job's reason, in any case
 */
public record JobChoice(
        @Nullable List<Long> offsets, @Nullable JobState state, byte @Nullable [] key, @Nullable String reason) {}
