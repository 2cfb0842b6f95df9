// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.QueueAttribute;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Drafts the groups and queues of a file. Their dead letters are connected only when all of them exist, and checked once more when all are connected, so the
 * order of the entries does not matter.
 */
public final class GroupPlanner {
    private static final String TARGET_TOPIC = GroupTexts.TARGET_TOPIC;
    private static final String TARGET_QUEUE = GroupTexts.TARGET_QUEUE;
    private static final String PROTECTS_JOBS = "protects_jobs";
    private static final String START = GroupOption.START.key();
    private static final String QUEUE = GroupOption.QUEUE.key();
    private static final String ALLOW_POLICY = QueueAttribute.REDRIVE_ALLOW_POLICY.wireName();

    private final GroupService groups;
    private final QueueAdmin queues;

    public GroupPlanner(GroupService groups, QueueAdmin queues) {
        this.groups = groups;
        this.queues = queues;
    }

    /** @param name that of the group, which a queue need not share */
    private record Declared(
            Entry entry, Resource resource, TopicEntry topic, String name, Map<String, String> options) {
        @Nullable
        GroupEntry in(TopicEntry version) {
            return CatalogLookup.findGroup(version, new Identifier.Name(name));
        }

        GroupEntry drafted(Draft draft) {
            return Objects.requireNonNull(in(draft.latest(topic)));
        }

        /** Null unless the file makes the group a queue, or renames that. */
        @Nullable
        Queue newQueue(Draft draft) {
            GroupEntry group = drafted(draft);
            QueueEntry queue = group.options().queue();
            GroupEntry old = in(topic);
            QueueEntry was = old == null ? null : old.options().queue();
            return queue == null || (was != null && was.name().equals(queue.name()))
                    ? null
                    : new Queue(draft.latest(topic), group, queue);
        }
    }

    GroupStarts.Lookup lookUpStarts() {
        return groups.lookUpStarts();
    }

    void plan(Entry file, Draft draft, GroupStarts.Lookup starts) {
        CatalogState before = draft.state();
        var all = new ArrayList<Declared>();
        file.each(Shape.STREAMS).forEach(stream -> all.addAll(declaredIn(stream, before, draft)));
        var redirected = new ArrayList<Declared>();
        for (Declared one : all) {
            if (setOptions(one, before, draft)) {
                redirected.add(one);
            }
        }
        CatalogState unconnected = withoutNewPolicies(all, draft);
        redirected.forEach(one -> connect(one, unconnected, draft));
        CatalogState connected = withoutNewPolicies(all, draft);
        redirected.forEach(one -> connect(one, connected, draft));
        reconnectSources(all, draft);
        all.forEach(one -> protect(one, starts, draft));
        all.forEach(one -> note(one, draft));
        CatalogState after = draft.state();
        redirected.forEach(one -> warnOfPolicy(one, after, draft));
        for (Declared one : all) {
            report(one, before, after, draft);
            review(one, after, draft);
        }
    }

    /** A declared group protects its jobs even without options, unless the applicant may only read its topic. */
    private static void protect(Declared one, GroupStarts.Lookup starts, Draft draft) {
        GroupEntry old = one.in(one.topic);
        TopicEntry topic = draft.latest(one.topic);
        if ((old == null || !old.protectsJobs())
                && draft.held.on(topic.streamId(), topic.id()).manageTopic()) {
            GroupEntry group =
                    starts.protecting(topic, one.drafted(draft), old == null ? one.options.get(START) : null);
            if (!group.equals(one.drafted(draft))) {
                draft.put(topic.with(group));
            }
        }
    }

    /** Notes what the file sets, so that a later version of it can drop that. */
    private static void note(Declared one, Draft draft) {
        TopicEntry topic = draft.latest(one.topic);
        if (!draft.held.on(topic.streamId(), topic.id()).manageTopic()) {
            return;
        }
        GroupEntry group = one.drafted(draft);
        draft.notes
                .useAsSetter()
                .map(setter -> GroupSetters.declared(one.entry, group, setter))
                .filter(noted -> !noted.equals(group))
                .ifPresent(noted -> draft.putUnreported(topic.with(noted)));
        draft.notes.declareSettings(keyOf(topic, group), GroupTexts.details(group), GroupTexts.namedDetails(one.entry));
    }

    private static String keyOf(TopicEntry topic, GroupEntry group) {
        return FileNotes.keyOf(topic, "group/" + group.id() + "/" + group.createdAtMicros());
    }

    /** An earlier release has applied the file without protecting such groups, and the file is not applied again. */
    static void keepProtection(Draft reviewed, Draft kept) {
        for (StreamEntry stream : kept.before.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                for (GroupEntry old : topic.groups().values()) {
                    GroupEntry drafted = reviewed.latest(topic).groups().get(old.id());
                    if (!old.protectsJobs() && drafted != null && drafted.starts() != null) {
                        kept.put(kept.latest(topic).with(old.withStarts(drafted.starts().stream())));
                        Resource group = Resource.stream(stream.name())
                                .topic(topic.name())
                                .group(old.name());
                        kept.report(group, false, List.of(PROTECTS_JOBS + "=true"));
                    }
                }
            }
        }
    }

    private static List<Declared> declaredIn(Entry declared, CatalogState state, Draft draft) {
        StreamEntry stream = Draft.requireStream(state, declared, declared.name());
        Resource parent = Resource.stream(stream.name());
        var all = new ArrayList<Declared>();
        for (Entry entry : declared.each(Shape.TOPICS)) {
            TopicEntry topic = Draft.requireTopic(stream, entry, entry.name());
            entry.each(Shape.GROUPS)
                    .forEach(group -> all.add(new Declared(
                            group,
                            parent.topic(topic.name()).group(group.name()),
                            topic,
                            group.name(),
                            group.texts())));
        }
        for (Entry queue : declared.each(Shape.QUEUES)) {
            StreamEntry.QueueGroup old = stream.queues().get(queue.name());
            TopicEntry topic = old == null ? Draft.requireTopic(stream, queue, queue.name()) : old.topic();
            queue.requirePermission(draft.held.on(stream.id(), topic.id()).readTopic(), "manage_topics");
            Map<String, String> options = queue.texts();
            options.put(QUEUE, queue.name());
            if (!declared.get(Shape.TOPICS).has(topic.name()) && topic.soleQueue() != null) {
                TopicPlanner.noteUndeclared(
                        Entry.empty("", queue.line()), parent.topic(topic.name()), topic, true, draft);
            }
            all.add(new Declared(
                    queue,
                    parent.queue(queue.name()),
                    topic,
                    old == null ? queue.name() : old.group().name(),
                    options));
        }
        var groupNames = new HashSet<List<String>>();
        var queueNames = new HashSet<String>();
        for (Declared one : all) {
            String queue = one.options.getOrDefault(QUEUE, "");
            if (!groupNames.add(List.of(one.topic.name(), one.name)) || (!queue.isEmpty() && !queueNames.add(queue))) {
                throw one.entry.invalid(
                        "The file declares this queue twice, once as a group of a topic. Remove one of the two.");
            }
            draft.declare(draft.declare(parent.topic(one.topic.name())).group(one.name));
        }
        return all;
    }

    /** Returns whether the dead letters get another target. The group then has none for now. */
    private boolean setOptions(Declared one, CatalogState state, Draft draft) {
        Entry entry = one.entry;
        if (entry.has(TARGET_TOPIC) && entry.has(TARGET_QUEUE)) {
            throw entry.invalid("Set either '" + TARGET_QUEUE + "' or '" + TARGET_TOPIC + "', not both.");
        }
        TopicEntry topic = draft.latest(one.topic);
        GroupEntry old = one.in(topic);
        GroupEntry base = old != null ? old : entry.located(() -> groups.newGroup(topic, one.name));
        var options = new TreeMap<>(one.options);
        options.entrySet().removeAll(GroupTexts.options(state, topic, base).entrySet());
        if (old != null && options.containsKey(START)) {
            keepStart(one, old, Objects.requireNonNull(options.remove(START)), state, draft);
        }
        boolean redirects = options.keySet().removeAll(Set.of(TARGET_TOPIC, TARGET_QUEUE));
        String limit = entry.text(GroupOption.MAX_DELIVERIES.key());
        if (redirects && limit != null) {
            // Its default depends on the target.
            options.put(GroupOption.MAX_DELIVERIES.key(), limit);
        }
        Set<String> reset = GroupSetters.dropped(entry, one.resource, base.options(), draft);
        if (redirects) {
            reset.add(TARGET_TOPIC);
        }
        StreamEntry stream = Objects.requireNonNull(state.streams().get(topic.streamId()));
        var account = new Account(stream.id(), stream.accountId(), "", draft.userId());
        GroupEntry named = withAttributes(
                entry,
                account,
                base.options().queue() == null
                        ? Map.of()
                        : GroupTexts.attributes(
                                state,
                                topic,
                                Objects.requireNonNull(base.options().queue())),
                options.isEmpty() && reset.isEmpty()
                        ? base
                        : entry.located(() -> groups.withOptions(state, topic, base, options, reset, draft.userId())));
        GroupEntry group = withoutDroppedDetails(entry, one.resource, keyOf(topic, named), named, draft);
        // Another spelling of a value changes only its setter, which needs no permission and is noted later.
        if (old == null
                || !old.equals(
                        group.with(group.options().with("setBy", old.options().setBy())))) {
            requireManager(one, group.options().explicit().isEmpty() && old == null, draft);
            draft.put(topic.with(group));
        }
        return redirects;
    }

    /** @param plain whether the group is new and has no options, which anybody who reads the topic may create */
    private static void requireManager(Declared one, boolean plain, Draft draft) {
        one.entry.requirePermission(
                plain || draft.held.on(one.topic.streamId(), one.topic.id()).manageTopic(), "manage_topic");
    }

    /** A later start would pass over jobs, and {@code now} would be later at every run. */
    private void keepStart(Declared one, GroupEntry old, String start, CatalogState state, Draft draft) {
        GroupEntry moved = one.entry.located(
                () -> groups.withOptions(state, one.topic, old, Map.of(START, start), Set.of(), draft.userId()));
        boolean relative =
                start.equalsIgnoreCase("now") || Quantities.duration(start).isPresent();
        if (!relative && moved.options().startMicros() != old.options().startMicros()) {
            draft.warn(
                    "The " + one.resource
                            + " keeps its start, which a file sets only for a new group. 'keptlog group reset' repeats jobs, and 'keptlog group skip' ends them.");
        }
    }

    private GroupEntry withAttributes(Entry entry, Account account, Map<String, String> present, GroupEntry group) {
        QueueEntry queue = group.options().queue();
        if (queue == null) {
            if (entry.has(Shape.ATTRIBUTES) || entry.has(Shape.TAGS)) {
                throw entry.invalid("Only a queue has attributes or tags.");
            }
            return group;
        }
        for (Entry attribute : entry.each(Shape.ATTRIBUTES)) {
            QueueEntry before = queue;
            String text = Objects.requireNonNull(attribute.text());
            if (!text.equals(present.get(attribute.name()))) {
                queue = attribute.located(() -> withAttribute(account, before, attribute, text));
            }
        }
        QueueEntry untagged = queue;
        Entry tags = entry.get(Shape.TAGS);
        return group.with(
                group.options().withQueue(tags.located(() -> QueueAdmin.withTags(untagged, tags.texts(), List.of()))));
    }

    private GroupEntry withoutDroppedDetails(
            Entry entry, Resource resource, String key, GroupEntry group, Draft draft) {
        QueueEntry queue = group.options().queue();
        if (queue == null) {
            return group;
        }
        for (String detail :
                draft.notes.dropSettings(resource, key, GroupTexts.details(group), GroupTexts.namedDetails(entry))) {
            queue = detail.startsWith(GroupTexts.TAG)
                    ? QueueAdmin.withTags(queue, Map.of(), List.of(detail.substring(GroupTexts.TAG.length())))
                    : queues.withoutAttribute(queue, detail);
        }
        return group.with(group.options().withQueue(queue));
    }

    private QueueEntry withAttribute(Account account, QueueEntry queue, Entry attribute, String text) {
        try {
            return queues.withAttribute(account, queue, attribute.name(), text);
        } catch (SqsException e) {
            if (e.error() != SqsError.ACCESS_DENIED) {
                throw e;
            }
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "Each ARN must have the stream's account id, " + account.id() + ". Correct it, or give the stream"
                            + " an '" + StreamEntry.ACCOUNT_ID + "'.");
        }
    }

    /**
     * A policy does not disconnect the sources that a queue has already, and the export of such a stream must apply. So
     * the policy of a new queue begins after the file.
     */
    private static CatalogState withoutNewPolicies(List<Declared> all, Draft draft) {
        CatalogState state = draft.state();
        var open = new Draft(state, draft.applicant);
        for (Declared one : all) {
            Queue queue = one.entry.get(Shape.ATTRIBUTES).has(ALLOW_POLICY) ? one.newQueue(draft) : null;
            if (queue != null) {
                GroupOptions options =
                        queue.group().options().withQueue(queue.entry().withAttribute(ALLOW_POLICY, ""));
                open.put(open.latest(queue.topic()).with(queue.group().with(options)));
            }
        }
        return open.state();
    }

    private static void warnOfPolicy(Declared one, CatalogState state, Draft draft) {
        GroupEntry group = one.drafted(draft);
        try {
            GroupService.requireAllowedSource(state, one.topic, group);
        } catch (KeptlogException e) {
            draft.warnOfChange(
                    one.resource,
                    () -> Stream.of("It is connected only because the file also creates the queue that gets its dead"
                            + " letters. " + e.reason()));
        }
    }

    /** Gives new queues the dead letters of the sources that have named an earlier queue of their name. */
    private void reconnectSources(List<Declared> all, Draft draft) {
        CatalogState state = draft.state();
        var disconnected = new HashMap<Integer, List<Queue>>();
        for (Declared one : all) {
            Queue created = one.newQueue(draft);
            if (created != null) {
                disconnected
                        .computeIfAbsent(one.topic.streamId(), id -> QueueLifecycle.disconnected(state, id))
                        .stream()
                        .filter(source -> QueueLifecycle.isMeantBy(source, created, state, draft.userId()))
                        .forEach(source -> reconnect(source, created, all, draft));
            }
        }
    }

    private void reconnect(Queue source, Queue created, List<Declared> all, Draft draft) {
        CatalogState state = draft.state();
        TopicEntry topic = draft.latest(source.topic());
        Resource resource = Resource.stream(
                        Objects.requireNonNull(state.streams().get(topic.streamId()))
                                .name())
                .queue(source.entry().name());
        Map<String, String> target =
                Map.of(TARGET_TOPIC, Integer.toString(created.topic().id()));
        try {
            draft.put(topic.with(groups.withOptions(state, topic, source.group(), target, Set.of(), draft.userId())));
        } catch (KeptlogException e) {
            draft.warn("The " + resource + " is not connected to its dead letter queue again. " + e.reason());
            return;
        }
        if (all.stream()
                .noneMatch(one -> one.topic.streamId() == topic.streamId()
                        && one.topic.id() == topic.id()
                        && one.name.equals(source.group().name()))) {
            draft.report(
                    resource,
                    false,
                    List.of(TARGET_QUEUE + "=" + created.entry().name()));
        }
    }

    private void connect(Declared one, CatalogState state, Draft draft) {
        requireManager(one, false, draft);
        TopicEntry topic = draft.latest(one.topic);
        GroupEntry group = Objects.requireNonNull(one.in(topic));
        Entry target = one.entry.get(one.entry.has(TARGET_QUEUE) ? TARGET_QUEUE : TARGET_TOPIC);
        Map<String, String> option = Map.of(target.name(), targetOf(target, state, topic.streamId(), draft.userId()));
        draft.put(topic.with(
                target.located(() -> groups.withOptions(state, topic, group, option, Set.of(), draft.userId()))));
    }

    /** A file always means a name, also one that consists of digits, so a topic is passed on by its id. */
    private static String targetOf(Entry target, CatalogState state, int streamId, int userId) {
        StreamEntry stream = Objects.requireNonNull(state.streams().get(streamId));
        String name = Objects.requireNonNull(target.text());
        if (target.name().equals(TARGET_QUEUE) || name.isEmpty() || name.equals("none")) {
            return name;
        }
        target.check(() -> GroupService.requireMaySendDeadLetters(state, stream, name, userId));
        return Integer.toString(Draft.requireTopic(stream, target, name).id());
    }

    private static void report(Declared one, CatalogState before, CatalogState after, Draft draft) {
        GroupEntry old = one.in(one.topic);
        GroupEntry group = one.drafted(draft);
        Map<String, String> present = old == null ? Map.of() : GroupTexts.values(before, one.topic, old);
        Map<String, String> wanted = GroupTexts.values(after, one.topic, group);
        var changed = new HashSet<>(Maps.filterEntries(
                        wanted, value -> !value.getValue().equals(present.get(value.getKey())))
                .keySet());
        if (changed.remove(TARGET_QUEUE)) {
            changed.add(TARGET_TOPIC);
        }
        if (old == null && !one.entry.has(QUEUE)) {
            wanted.remove(QUEUE);
        }
        if (old != null && !old.protectsJobs() && group.protectsJobs() && wanted.isEmpty()) {
            wanted.put(PROTECTS_JOBS, "true");
        }
        if (draft.report(one.resource, old == null, Draft.differences(present, wanted))) {
            if (old == null && group.options().queue() == null) {
                one.entry.requireClearName();
            }
            GroupView view = GroupView.of(after, draft.latest(one.topic), group);
            draft.warnOfChange(
                    one.resource, ChangeWarnings.ofGroup(view.topic(), group, view.deadLetterTopic(), changed));
        }
    }

    /** Looks at what the group has besides the file's entry. */
    private static void review(Declared one, CatalogState state, Draft draft) {
        GroupEntry group = one.drafted(draft);
        Map<String, String> values = GroupTexts.values(state, one.topic, group);
        values.values().removeIf(String::isEmpty);
        values.remove(GroupOption.PAUSED.key());
        if (group.options().paused()) {
            values.put(GroupOption.PAUSED.key(), "true");
        }
        draft.leaves(one.resource, values.keySet(), Sets.union(GroupTexts.named(one.entry), one.options.keySet()));
        GroupOptions.DeadLetterTopic target = group.options().deadLetterTopic();
        if (target != null && state.findTopic(one.topic.streamId(), target.topicId()) == null) {
            draft.warn("The " + one.resource + " cannot send its dead letters, because their topic was deleted. Declare"
                    + " another one, or an empty " + TARGET_TOPIC + ".");
        }
        draft.takeover.group(one.resource, one.topic, group.id());
    }
}
