// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The findings of a reset to some time, for one partition.
 *
 * @param repeats whether any message would come again
 * @param hasOlderJobs whether the group has not finished a message from before that time
 * @param forgotten how many jobs would come again although they may have been skipped or cancelled
 */
public record Repeatable(boolean repeats, boolean hasOlderJobs, long forgotten) {
    public static final Repeatable NOTHING = new Repeatable(false, false, 0);

    /** Returns what both partitions have together. */
    public Repeatable plus(Repeatable other) {
        return new Repeatable(
                repeats || other.repeats, hasOlderJobs || other.hasOlderJobs, forgotten + other.forgotten);
    }
}
