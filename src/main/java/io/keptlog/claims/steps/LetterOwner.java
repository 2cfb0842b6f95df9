// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.domain.PartitionSpec;

/**
 * Says who owns the moved dead letters in one partition of a dead letter topic, and so decides when they are finished.
 */
public sealed interface LetterOwner {
    /** The group in which the jobs failed owns them. The copies in the dead letter topic are only notifications. */
    record Source() implements LetterOwner {}

    /** The SQS queue that the group had named as its dead letter queue owns the letters. */
    record Queue(PartitionSpec partition, int groupId) implements LetterOwner {}

    /** A dead letter queue owned the letters, but somebody has deleted or purged that queue together with them. */
    record Deleted() implements LetterOwner {}
}
