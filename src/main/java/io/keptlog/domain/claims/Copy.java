// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** Where a dead letter was moved to. The group runs it from there if retention has deleted the original. */
public record Copy(Place place, long offset) {
    /** A partition of a dead letter topic, which is in the same stream as the group. */
    public record Place(int topicId, int partitionId, long incarnation) {}
}
