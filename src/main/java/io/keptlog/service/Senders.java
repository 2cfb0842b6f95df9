// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;
import io.keptlog.service.ChangeWarnings.Notice;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An inbox or a schedule sends with the permissions of the user who set it up, and a group's dead letters with those of the user who
 * named their topic. This class finds the ones that cannot send, because that user is gone, inactive or restricted.
 */
public final class Senders {
    private static final int NAMED_MAX = 3;
    private static final int NAMED_IN_A_REFUSAL_MAX = 50;

    private Senders() {}

    /** @param kind inbox, schedule or group */
    public record Stopped(int streamId, int topicId, String kind, String path) {
        @Override
        public String toString() {
            return kind + " " + path;
        }
    }

    public static boolean maySend(CatalogState state, TopicEntry topic, InboxEntry inbox) {
        return maySend(state.users().get(inbox.creatorId()), topic.streamId(), topic.id());
    }

    public static boolean maySend(CatalogState state, TopicEntry topic, ScheduleEntry schedule) {
        return maySend(state.users().get(schedule.userId()), topic.streamId(), topic.id());
    }

    /** True also if the group has no dead letter topic, or if that was deleted. */
    public static boolean maySend(CatalogState state, TopicEntry topic, GroupEntry group) {
        DeadLetterTopic target = group.options().deadLetterTopic();
        if (target == null || state.findTopic(topic.streamId(), target.topicId()) == null) {
            return true;
        }
        UserEntry user = state.users().get(target.userId());
        return user != null
                && user.createdAtMicros() == target.userCreatedAtMicros()
                && maySend(user, topic.streamId(), target.topicId());
    }

    public static boolean maySend(@Nullable UserEntry user, int streamId, int topicId) {
        return user != null
                && user.active()
                && user.effectivePermissions().on(streamId, topicId).sendMessages();
    }

    public static List<Stopped> stopped(CatalogState state) {
        var found = new ArrayList<Stopped>();
        for (StreamEntry stream : state.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                BiConsumer<String, String> add = (kind, name) -> found.add(
                        new Stopped(stream.id(), topic.id(), kind, stream.name() + "/" + topic.name() + "/" + name));
                topic.inboxes().values().stream()
                        .filter(inbox -> !inbox.dropped() && !maySend(state, topic, inbox))
                        .forEach(inbox -> add.accept("inbox", inbox.name()));
                topic.schedules().values().stream()
                        .filter(schedule -> !schedule.settings().paused() && !maySend(state, topic, schedule))
                        .forEach(schedule -> add.accept("schedule", schedule.name()));
                topic.groups().values().stream()
                        .filter(group -> !maySend(state, topic, group))
                        .forEach(group -> add.accept("group", group.name()));
            }
        }
        return found;
    }

    /** The warning for a change of users that leads from one state to the other; empty if it stops nothing. */
    public static List<Notice> stoppedBetween(CatalogState before, CatalogState after) {
        List<Stopped> stopped = newlyStopped(before, after);
        return stopped.isEmpty()
                ? List.of()
                : List.of(new Notice(
                        ChangeWarnings.Code.SENDERS_STOPPED,
                        "Inboxes, schedules or dead letters have lost the permission to send; 'keptlog status' says more: "
                                + names(stopped, NAMED_MAX)));
    }

    /**
     * Refuses the deletion of a user that leads from one state to the other, if it would stop anything.
     *
     * @throws KeptlogException USER_STILL_SENDS
     */
    public static void requireNoneStopped(CatalogState before, CatalogState after) {
        List<Stopped> stopped = newlyStopped(before, after);
        if (!stopped.isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.USER_STILL_SENDS,
                    "These inboxes, schedules and groups' dead letters send with this user's permissions, and would stop: "
                            + names(stopped, NAMED_IN_A_REFUSAL_MAX)
                            + " To take them over, deactivate the user. Then apply their definitions file, or set each schedule and"
                            + " each dead_letter_topic again, and replace each inbox. An inactive user can be deleted.",
                    "user_id");
        }
    }

    private static List<Stopped> newlyStopped(CatalogState before, CatalogState after) {
        List<Stopped> stopped = new ArrayList<>(stopped(after));
        stopped.removeAll(new HashSet<>(stopped(before)));
        return stopped;
    }

    private static String names(List<Stopped> stopped, int max) {
        return stopped.stream().limit(max).map(Stopped::toString).collect(Collectors.joining(", "))
                + (stopped.size() > max ? " and " + (stopped.size() - max) + " more." : ".");
    }
}
