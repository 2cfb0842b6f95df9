// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The parked jobs of a group, and what it has done since it was last reset.
 *
 * @param dead dead letters that nobody has retried or skipped, including the moved ones
 * @param done acknowledged messages
 * @param failed deliveries that ended in a retry, a dead letter or an expired lease
 * @param hinderedPartitions those that have a {@link Progress#hindrance}
 */
public record JobCounts(long scheduled, long held, long dead, long done, long failed, int hinderedPartitions) {
    public static final JobCounts NONE = new JobCounts(0, 0, 0, 0, 0, 0);

    public JobCounts plus(JobCounts other) {
        return new JobCounts(
                scheduled + other.scheduled,
                held + other.held,
                dead + other.dead,
                done + other.done,
                failed + other.failed,
                hinderedPartitions + other.hinderedPartitions);
    }
}
