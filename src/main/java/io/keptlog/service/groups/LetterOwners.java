// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.storage.Catalog;

/** Finds the owner of dead letters in the catalog. */
final class LetterOwners {
    private LetterOwners() {}

    /** The owner of a letter that is copied to this topic now, as {@link DeadLetterCopy.Partition} has it. */
    static int ofNewLetter(GroupEntry source, TopicEntry target) {
        Queue named = Queue.forDeadLetters(source, target);
        return named == null ? DeadLetterCopy.SOURCE : named.group().id();
    }

    /**
     * Call when the dead letter topic was set or removed. The name of a queue that is not there is dropped, or a queue of
     * that name would own the letters again when the topic next changes.
     */
    static GroupEntry withoutStaleName(CatalogState state, int streamId, GroupEntry source) {
        QueueEntry queue = source.options().queue();
        TopicEntry target = DeadLetterTopics.find(state, streamId, source);
        return queue == null || (target != null && Queue.forDeadLetters(source, target) != null)
                ? source
                : source.with(source.options().withQueue(queue.withDeadLetterQueue("")));
    }

    /**
     * A release before 0.5.0 stored no owner with a letter, so the change that first gives the dead letters another target
     * must store it.
     */
    static GroupEntry keepingEarlierOwner(CatalogState state, int streamId, GroupEntry before, GroupEntry after) {
        TopicEntry target = DeadLetterTopics.find(state, streamId, before);
        QueueEntry queue = after.options().queue();
        if (target == null || queue == null) {
            return after;
        }
        int owner = ofNewLetter(before, target);
        GroupOptions.DeadLetterTopic next = after.options().deadLetterTopic();
        return next != null && next.topicId() == target.id() && ofNewLetter(after, target) == owner
                ? after
                : after.with(after.options().withQueue(queue.withEarlierOwner(target.id(), owner)));
    }

    static LetterOwner find(Catalog catalog, int streamId, GroupEntry source, DeadLetterCopy.Partition place) {
        if (!place.mayBeQueued(source.options())) {
            return new LetterOwner.Source();
        }
        if (findIn(catalog.state(), streamId, source, place) instanceof LetterOwner.Queue queue) {
            return queue;
        }
        LetterOwner owner = findIn(catalog.latest(), streamId, source, place);
        if (catalog.damage() != null) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED, "The catalog is damaged, so the dead letter queue may still exist.");
        }
        return owner;
    }

    private static LetterOwner findIn(
            CatalogState state, int streamId, GroupEntry source, DeadLetterCopy.Partition place) {
        TopicEntry topic = state.findTopic(streamId, place.topicId());
        Integer recorded = place.storedOwner(source.options());
        if (topic == null) {
            QueueEntry queue = source.options().queue();
            GroupOptions.DeadLetterTopic named = source.options().deadLetterTopic();
            boolean wasQueued = recorded != null || (named != null && named.topicId() == place.topicId());
            return wasQueued && queue != null && !queue.wasRestoredWithout(place.topicId())
                    ? new LetterOwner.Deleted()
                    : new LetterOwner.Source();
        }
        int owner = recorded != null ? recorded : ofNewLetter(source, topic);
        if (owner == DeadLetterCopy.SOURCE) {
            return new LetterOwner.Source();
        }
        PartitionSpec partition = JobMessages.find(state, streamId, place);
        return partition == null || !topic.groups().containsKey(owner)
                ? new LetterOwner.Deleted()
                : new LetterOwner.Queue(partition, owner);
    }
}
