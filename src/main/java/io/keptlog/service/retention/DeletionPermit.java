// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.RewindLock;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Lets retention delete what it has decided to, unless the topic's options or its set of groups have changed since, or a group has begun to
 * protect its jobs or has moved back. The {@link RewindLock} knows of the calls to this server. Those to other brokers
 * show in the catalog and in the stored offsets. Take a permit before you ask the groups. For one thread.
 */
final class DeletionPermit {
    private final Catalog catalog;
    private final OffsetStore offsets;
    private final PartitionLog log;
    private final RewindLock.Stamp stamp;
    private final TopicEntry planned;
    private final Map<Integer, Position> positions;
    private boolean overtaken;

    /** @param stored whether this follows from a stored offset, and not from the group's start */
    private record Position(boolean stored, long nextOffset) {
        boolean needsNoMoreThan(@Nullable Position earlier) {
            return earlier != null && nextOffset >= earlier.nextOffset && (stored || !earlier.stored);
        }
    }

    /** @param planned the entry of the topic from which the deletion was decided */
    DeletionPermit(Catalog catalog, OffsetStore offsets, PartitionLog log, RewindLock lock, TopicEntry planned) {
        this.catalog = catalog;
        this.offsets = offsets;
        this.log = log;
        this.stamp = lock.stamp();
        this.planned = planned;
        this.positions = positions(Objects.requireNonNullElse(topicIn(catalog.state()), planned));
    }

    private @Nullable TopicEntry topicIn(CatalogState state) {
        return state.findTopic(log.spec().ref().streamId(), log.spec().ref().topicId());
    }

    private Map<Integer, Position> positions(TopicEntry topic) {
        var found = new HashMap<Integer, Position>();
        for (GroupEntry group : topic.groups().values()) {
            if (group.protectsJobs()) {
                var key = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id());
                OptionalLong offset = offsets.get(log.spec(), key);
                long next = offset.isPresent() ? offset.getAsLong() + 1 : GroupStart.first(group, log);
                found.put(group.id(), new Position(offset.isPresent(), next));
            }
        }
        return found;
    }

    boolean isValid() {
        return !overtaken && stamp.isValid();
    }

    /** @return the deleted segments, or none if the permit no longer holds */
    List<SealedSegment> delete(long endOffset, Gap.Reason reason) {
        List<SealedSegment> deleted = new ArrayList<>();
        stamp.ifValid(() -> {
            TopicEntry asked = topicIn(catalog.latest());
            if (overtaken || asked == null || !allows(asked)) {
                overtaken = true;
                return;
            }
            deleted.addAll(log.deleteSegments(endOffset, reason, () -> isStill(asked)));
        });
        return deleted;
    }

    private boolean allows(TopicEntry topic) {
        return topic.options().equals(planned.options())
                && topic.groups().keySet().equals(planned.groups().keySet())
                && positions(topic).entrySet().stream()
                        .allMatch(now -> now.getValue().needsNoMoreThan(positions.get(now.getKey())));
    }

    private boolean isStill(TopicEntry asked) {
        TopicEntry now = topicIn(catalog.latest());
        overtaken |= now == null || !now.keepsMessagesLike(asked);
        return !overtaken;
    }
}
