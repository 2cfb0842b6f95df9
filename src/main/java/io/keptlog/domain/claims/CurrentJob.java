// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * The job that stands for a name in one partition: its running job, or else the one that runs next.
 *
 * @param offset null if the group has read no such job
 */
public record CurrentJob(@Nullable Long offset) {
    public static final CurrentJob NONE = new CurrentJob(null);
}
