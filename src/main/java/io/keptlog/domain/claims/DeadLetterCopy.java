// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** Where a dead letter lies in its dead letter topic. The group runs it from there if retention has deleted the original. */
public record DeadLetterCopy(Partition place, long offset) {
    /** A partition of a dead letter topic, which is in the same stream as the group. */
    public record Partition(int topicId, int partitionId, long incarnation) {}
}
