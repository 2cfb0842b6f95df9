// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.catalog.CatalogService;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Which topic a group may send its dead letters to, and with whose rights. */
public final class DeadLetterTopics {
    private static final String KEY = GroupOption.DEAD_LETTER_TOPIC.key();

    private DeadLetterTopics() {}

    /**
     * The topic that a user names for a group of {@code source}.
     *
     * @return null for an empty name, and for {@code none} unless a topic has this name
     */
    static @Nullable DeadLetterTopic choose(CatalogState state, TopicEntry source, String name, int userId) {
        if (name.isEmpty()) {
            return null;
        }
        StreamEntry stream = Objects.requireNonNull(state.streams().get(source.streamId()));
        TopicEntry target = stream.findTopic(Identifier.parse(name, KEY));
        if (target == null && name.equals("none")) {
            return null;
        }
        UserEntry user = requireSender(state, stream.id(), target, userId);
        if (target == null) {
            throw invalid(
                    "The stream has no topic '" + name + "'. Create the dead letter topic first, in the same stream.");
        }
        return connect(state, source, target, name, user);
    }

    /** The topic of the queue that a user names for a queue of {@code source}. */
    static DeadLetterTopic chooseQueue(CatalogState state, TopicEntry source, boolean fifo, String name, int userId) {
        Queue target = Queue.find(state, source.streamId(), name);
        UserEntry user = requireSender(state, source.streamId(), target == null ? null : target.topic(), userId);
        if (target == null) {
            throw invalidQueue("The dead letter queue " + (QueueEntry.isValidName(name) ? "'" + name + "' " : "")
                    + "does not exist. Create it first, in the same stream.");
        }
        if (target.entry().fifo() != fifo) {
            throw invalidQueue("The dead letter queue must be a " + (fifo ? "FIFO" : "standard") + " queue too.");
        }
        return connect(state, source, target.topic(), name, user);
    }

    static KeptlogException invalidQueue(String reason) {
        return new KeptlogException(ErrorCode.INVALID_OPTION_VALUE, reason, GroupOption.DEAD_LETTER_QUEUE.key());
    }

    /** Call before any other check, so that a user without the permission does not learn whether the target exists. */
    static UserEntry requireSender(CatalogState state, int streamId, @Nullable TopicEntry target, int userId) {
        UserEntry user = state.users().get(userId);
        if (user == null || !maySend(user, streamId, target == null ? CatalogService.ABSENT : target.id())) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED, "You need the permission send_messages on the dead letter topic.", KEY);
        }
        return user;
    }

    private static DeadLetterTopic connect(
            CatalogState state, TopicEntry source, TopicEntry target, String name, UserEntry user) {
        if (leadsTo(state, target, source)) {
            throw invalid("The dead letters would go round in a cycle: '" + name
                    + "' is the group's own topic, or its groups send theirs on to it.");
        }
        return new DeadLetterTopic(target.id(), target.createdAtMicros(), user.id(), user.createdAtMicros());
    }

    /** Every queue of the group's dead letter topic would get the letters, so each of them must allow that. */
    static void requireAllowed(CatalogState state, int streamId, GroupEntry source) {
        TopicEntry target = find(state, streamId, source);
        if (target == null) {
            return;
        }
        for (GroupEntry group : target.groups().values()) {
            QueueEntry queue = group.options().queue();
            if (queue != null
                    && !RedriveAllowPolicy.of(queue).allows(source.options().queue())) {
                throw invalid("The RedriveAllowPolicy of the queue '" + queue.name()
                        + "' does not allow dead letters from '" + source.name() + "'. Change that policy first.");
            }
        }
    }

    private static KeptlogException invalid(String reason) {
        return new KeptlogException(ErrorCode.INVALID_OPTION_VALUE, reason, KEY);
    }

    private static boolean maySend(UserEntry user, int streamId, int topicId) {
        return user.active()
                && user.effectivePermissions().on(streamId, topicId).sendMessages();
    }

    private static boolean leadsTo(CatalogState state, TopicEntry from, TopicEntry to) {
        var reached = new HashSet<>(List.of(from.id()));
        var open = new ArrayDeque<>(List.of(from));
        while (!open.isEmpty()) {
            for (GroupEntry group : open.remove().groups().values()) {
                TopicEntry next = find(state, from.streamId(), group);
                if (next != null && reached.add(next.id())) {
                    open.add(next);
                }
            }
        }
        return reached.contains(to.id());
    }

    /** Null if the group has none, or if it was deleted. */
    public static @Nullable TopicEntry find(CatalogState state, int streamId, GroupEntry group) {
        DeadLetterTopic named = group.options().deadLetterTopic();
        if (named == null) {
            return null;
        }
        TopicEntry topic = state.findTopic(streamId, named.topicId());
        return topic != null && topic.createdAtMicros() == named.topicCreatedAtMicros() ? topic : null;
    }

    /** The group's dead letter topic, if the user who named it may still send to it. */
    static TopicEntry require(CatalogState state, int streamId, GroupEntry group) {
        DeadLetterTopic named = group.options().deadLetterTopic();
        TopicEntry topic = find(state, streamId, group);
        if (named == null || topic == null) {
            throw new KeptlogException(
                    ErrorCode.TOPIC_ID_NOT_FOUND, "The dead letter topic was deleted. Set '" + KEY + "' again.");
        }
        UserEntry user = state.users().get(named.userId());
        if (user == null
                || user.createdAtMicros() != named.userCreatedAtMicros()
                || !maySend(user, streamId, topic.id())) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "The user who named the dead letter topic may no longer send to it. Set '" + KEY
                            + "' again as a user who may.");
        }
        return topic;
    }
}
