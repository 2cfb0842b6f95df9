// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.catalog.TopicOption;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.sqs.QueueLifecycle;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Writes the catalog as a file without secrets. It has only what one user may read, so that the same user can apply it. */
final class Exporter {
    private final CatalogState state;
    private final int userId;
    private final Permissions held;
    private final Set<Integer> streamsWithKeys;
    private final Set<String> leftOut = new LinkedHashSet<>();

    Exporter(CatalogState state, int userId) {
        this.state = state;
        this.userId = userId;
        this.held = Applicant.permissions(state, userId);
        this.streamsWithKeys = state.users().values().stream()
                .flatMap(user -> keys(state, user))
                .map(AccessKeyEntry::streamId)
                .collect(Collectors.toSet());
    }

    Tree file() {
        var streams = new Tree();
        for (StreamEntry stream : state.streams().values()) {
            boolean readable = held.on(stream.id()).readTopics()
                    || stream.topics().values().stream().anyMatch(this::mayRead);
            if (includes(readable, "streams")) {
                streams.entry(stream.name(), stream(stream));
            }
        }
        var users = new Tree();
        for (UserEntry user : state.users().values()) {
            if (!user.isRoot()
                    && includes(
                            held.everywhere().manageUsers() && held.firstMissing(user.effectivePermissions()) == null,
                            "users")) {
                users.entry(user.username(), user(user));
            } else if (user.isRoot() && user.id() == userId) {
                users.section(user.username(), withCredentials(new Tree(), user));
            }
        }
        return new Tree().section(Shape.STREAMS, streams).section(Shape.USERS, users);
    }

    /** Call this after {@link #file}. */
    List<String> warnings() {
        return leftOut.isEmpty()
                ? List.of()
                : List.of("The export is incomplete, because you lack the permissions for some "
                        + String.join(", ", leftOut) + ".");
    }

    private boolean includes(boolean permitted, String what) {
        if (!permitted) {
            leftOut.add(what);
        }
        return permitted;
    }

    private boolean mayRead(TopicEntry topic) {
        return held.on(topic.streamId(), topic.id()).readTopic();
    }

    /** The stream's own id is another one on another server, and clients have it in their queue URLs. */
    private boolean needsAccountId(StreamEntry stream) {
        return stream.options().containsKey(StreamEntry.ACCOUNT_ID)
                || !stream.queues().isEmpty()
                || !stream.snsTopics().isEmpty()
                || streamsWithKeys.contains(stream.id());
    }

    private Tree stream(StreamEntry stream) {
        var topics = new Tree();
        var queues = new Tree();
        stream.topics().values().stream()
                .filter(topic -> !topic.options().isMadeForSns() && includes(mayRead(topic), "topics"))
                .forEach(topic -> topic(topic, topics, queues));
        var snsTopics = new Tree();
        if (!stream.snsTopics().isEmpty() && includes(held.on(stream.id()).readTopics(), "SNS topics")) {
            stream.snsTopics().forEach((name, topic) -> snsTopics.entry(name, SnsPlanner.written(stream, topic)));
        }
        var options = new TreeMap<>(stream.options());
        options.remove(StreamEntry.ACCOUNT_ID);
        if (!options.isEmpty() && !includes(held.on(stream.id()).readStream(), "options of streams")) {
            options.clear();
        }
        return new Tree()
                .text(StreamEntry.ACCOUNT_ID, needsAccountId(stream) ? stream.accountId() : null)
                .section(Shape.OPTIONS, Tree.of(options))
                .section(Shape.TOPICS, topics)
                .section(Shape.QUEUES, queues)
                .section(Shape.SNS_TOPICS, snsTopics);
    }

    private void topic(TopicEntry topic, Tree topics, Tree queues) {
        Map<String, String> options = TopicOption.written(topic.options(), TopicPlanner.DEFAULTS);
        Tree schedules = schedules(topic);
        var groups = new Tree();
        for (GroupEntry group : topic.groups().values()) {
            Tree written = group(topic, group);
            QueueEntry queue = group.options().queue();
            if (queue != null
                    && topic.options().isMadeForQueue()
                    && queue.name().equals(topic.name())
                    && group.name().equals(topic.name())) {
                written.members().remove(GroupOption.QUEUE.key());
                queues.entry(queue.name(), written.section(Shape.SCHEDULES, schedules));
                schedules = new Tree();
                options = TopicOption.written(topic.options(), QueueLifecycle.TOPIC_DEFAULTS);
            } else {
                groups.entry(group.name(), written);
            }
        }
        var inboxes = new Tree();
        if (!topic.inboxes().isEmpty()
                && includes(held.on(topic.streamId(), topic.id()).manageTopic(), "inboxes")) {
            topic.inboxes().values().stream()
                    .filter(inbox -> !inbox.dropped())
                    .forEach(inbox -> inboxes.entry(inbox.name(), Tree.of(InboxPlanner.written(inbox.settings()))));
        }
        int partitions = topic.partitions().size();
        Tree written = new Tree()
                .text(Shape.PARTITIONS, partitions == 1 ? null : Integer.toString(partitions))
                .section(Shape.OPTIONS, Tree.of(options))
                .section(Shape.GROUPS, groups)
                .section(Shape.INBOXES, inboxes)
                .section(Shape.SCHEDULES, schedules);
        if (!written.members().isEmpty() || !queues.members().containsKey(topic.name())) {
            topics.entry(topic.name(), written);
        }
    }

    private Tree schedules(TopicEntry topic) {
        var schedules = new Tree();
        if (!topic.schedules().isEmpty()
                && includes(held.on(topic.streamId(), topic.id()).manageTopic(), "schedules")) {
            // Applying the export would resume a dropped schedule, beside the one that has replaced it. It would also
            // take over the schedules that an application has set, which could then no longer change them.
            topic.schedules().values().stream()
                    .filter(schedule -> !schedule.dropped() && schedule.declarer() != Declarer.RUNTIME)
                    .forEach(
                            schedule -> schedules.entry(schedule.name(), SchedulePlanner.written(schedule.settings())));
        }
        return schedules;
    }

    private Tree group(TopicEntry topic, GroupEntry group) {
        Map<String, String> options = GroupTexts.written(state, topic, group);
        // Operators pause and resume groups, and a file that was exported earlier must not undo that.
        options.remove(GroupOption.PAUSED.key());
        QueueEntry queue = group.options().queue();
        return queue == null
                ? Tree.of(options)
                : Tree.of(options)
                        .section(Shape.ATTRIBUTES, Tree.of(GroupTexts.attributes(state, topic, queue)))
                        .section(Shape.TAGS, Tree.of(queue.tags()));
    }

    private Tree user(UserEntry user) {
        return withCredentials(
                new Tree()
                        .text(Shape.STATUS, user.active() ? null : UserPlanner.INACTIVE)
                        .list(
                                Shape.IDENTITIES,
                                user.identities().stream()
                                        .map(UserPlanner::written)
                                        .toList())
                        .entry(Shape.PERMISSIONS, NamedPermissions.write(user.effectivePermissions(), state)),
                user);
    }

    private Tree withCredentials(Tree written, UserEntry user) {
        var keys = new Tree();
        keys(state, user).forEach(key -> keys.entry(key.name(), Tree.of(CredentialPlanner.written(key, state))));
        var tokens = new Tree();
        user.tokens().forEach((name, token) -> {
            long lifetime = token.expiryAtMicros() - token.createdAtMicros();
            tokens.entry(name, new Tree().text(Shape.EXPIRY, lifetime > 0 ? Quantities.writtenMicros(lifetime) : null));
        });
        return written.section(Shape.ACCESS_KEYS, keys).section(Shape.TOKENS, tokens);
    }

    /** A key ends with its stream. */
    static Stream<AccessKeyEntry> keys(CatalogState state, UserEntry user) {
        return user.accessKeys().values().stream().filter(key -> state.streams().containsKey(key.streamId()));
    }
}
