// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.Senders;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.schedules.ScheduleDraft;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;

/**
 * Lets declared inboxes, schedules and dead letters be sent with the applicant's permissions, if their own user can no longer send
 * them. It runs last, because the same file may restrict that user.
 */
final class Takeover {
    private static final List<String> TAKEN = List.of("sends with your permissions");

    private final List<BiConsumer<CatalogState, Draft>> checks = new ArrayList<>();

    /** @param hasSecret whether the file names the secret. If not, only the former user may know the URL */
    void inbox(Resource resource, TopicEntry declared, String name, boolean hasSecret) {
        checks.add((state, draft) -> {
            TopicEntry topic = draft.latest(declared);
            InboxEntry inbox = Objects.requireNonNull(topic.inboxes().get(name));
            if (Senders.maySend(state, topic, inbox)) {
                return;
            }
            if (hasSecret && Senders.maySend(state.users().get(draft.userId()), topic.streamId(), topic.id())) {
                draft.put(topic.with(inbox.with(draft.userId(), inbox.settings())));
                draft.report(resource, false, TAKEN);
            } else {
                draft.warn("The " + resource + " refuses every request, because its user may no longer send. To take it"
                        + " over, apply the file with its secret as a user who may.");
            }
        });
    }

    void schedules(Resource parent, TopicEntry declared, Collection<String> names) {
        checks.add((state, draft) -> {
            var schedules = new ScheduleDraft(draft.latest(declared));
            names.forEach(name -> schedule(parent.schedule(name), schedules, name, state, draft));
            draft.put(schedules);
        });
    }

    private static void schedule(
            Resource resource, ScheduleDraft schedules, String name, CatalogState state, Draft draft) {
        TopicEntry topic = schedules.before();
        ScheduleEntry schedule = Objects.requireNonNull(schedules.get(name));
        if (Senders.maySend(state, topic, schedule)) {
            return;
        }
        if (Senders.maySend(state.users().get(draft.userId()), topic.streamId(), topic.id())) {
            schedules.put(schedule.withUser(draft.userId()));
            draft.report(resource, false, TAKEN);
        } else {
            draft.warn("The " + resource + " makes no jobs, because its user may no longer send. To take it over,"
                    + " apply the file as a user who may.");
        }
    }

    void group(Resource resource, TopicEntry declared, int groupId) {
        checks.add((state, draft) -> {
            TopicEntry topic = draft.latest(declared);
            GroupEntry group = Objects.requireNonNull(topic.groups().get(groupId));
            DeadLetterTopic target = group.options().deadLetterTopic();
            if (target == null || Senders.maySend(state, topic, group)) {
                return;
            }
            UserEntry user = Objects.requireNonNull(state.users().get(draft.userId()));
            if (draft.held.on(topic.streamId(), topic.id()).manageTopic()
                    && Senders.maySend(user, topic.streamId(), target.topicId())) {
                var taken = new DeadLetterTopic(
                        target.topicId(), target.topicCreatedAtMicros(), user.id(), user.createdAtMicros());
                draft.put(topic.with(group.with(group.options().withDeadLetterTopic(taken))));
                draft.report(resource, false, TAKEN);
            } else {
                draft.warn("The " + resource + " cannot send its dead letters, because its user may no longer send. To"
                        + " take it over, apply the file with manage_topic on it and send_messages on their topic.");
            }
        });
    }

    void plan(Draft draft) {
        CatalogState state = draft.state();
        checks.forEach(check -> check.accept(state, draft));
        draft.warnOfChange(() -> Senders.stoppedBetween(draft.before, draft.state()).stream()
                .map(Notice::text)
                .toList());
    }
}
