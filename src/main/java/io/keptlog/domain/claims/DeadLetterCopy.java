// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/** Where a dead letter lies in its dead letter topic. The group runs it from there if its original is gone. */
public record DeadLetterCopy(Partition place, long offset) {
    /** The owner of a letter whose copy is only a notice. */
    public static final int SOURCE = -1;

    /**
     * A partition of a dead letter topic, which is in the same stream as the group.
     *
     * @param owner the id of the queue there that owns the letter, or {@link #SOURCE}. Null if a release before 0.5.0
     *     made the copy; the queue that the source named at the upgrade counts then
     */
    public record Partition(
            int topicId,
            int partitionId,
            long incarnation,
            @Nullable Integer owner) {
        public Partition(int topicId, int partitionId, long incarnation) {
            this(topicId, partitionId, incarnation, null);
        }

        public Partition ownedBy(@Nullable Integer newOwner) {
            return new Partition(topicId, partitionId, incarnation, newOwner);
        }

        /** Whoever owns its letters. */
        public boolean isSameAs(Partition other) {
            return ownedBy(other.owner).equals(other);
        }

        /** Whether a queue may own these letters of a group with such options. */
        public boolean mayBeQueued(GroupOptions source) {
            QueueEntry queue = source.queue();
            Integer stored = storedOwner(source);
            return stored != null ? stored != SOURCE : queue != null && queue.namesDeadLetterQueue();
        }

        /** Null if the owner is the queue that a group with such options names now, or else that group. */
        public @Nullable Integer storedOwner(GroupOptions source) {
            QueueEntry queue = source.queue();
            return owner != null || queue == null ? owner : queue.earlierOwnerIn(topicId);
        }
    }

    /** Whoever owns it. */
    public boolean isSameAs(@Nullable DeadLetterCopy other) {
        return other != null && offset == other.offset && place.isSameAs(other.place);
    }
}
