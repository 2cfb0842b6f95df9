// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.OptionSetter;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.TimedPause;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.FormatGate;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.catalog.TopicOption.OptionValue;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.OffsetStore;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Consumer groups: create, read, change, delete. A call that returned is durable; one that threw changed nothing, unless the code is SYNC_FAILED. A
 * topic never reuses the id of a group, so a new group does not inherit offsets even if the server crashes between the deletion of a group
 * and that of its offsets.
 */
public final class GroupService {
    private static final String START = GroupOption.START.key();

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final GroupStarts starts;
    private final InstantSource clock;
    private final int groupsPerTopicMax;

    public GroupService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            GroupStarts starts,
            InstantSource clock,
            int groupsPerTopicMax) {
        this.groupsPerTopicMax = groupsPerTopicMax;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.starts = starts;
        this.clock = clock;
    }

    /**
     * A consumer group as clients see it. It has no members: clients join over other transports than HTTP.
     *
     * @param stream the name of the topic's stream
     * @param deadLetterTopic null if there is none, or if it was deleted
     */
    public record GroupView(
            String stream,
            TopicEntry topic,
            GroupEntry entry,
            @Nullable TopicEntry deadLetterTopic,
            List<OptionValue> options) {
        public static GroupView of(CatalogState state, TopicEntry topic, GroupEntry group) {
            GroupOptions options = group.options();
            TopicEntry target = DeadLetterTopics.find(state, topic.streamId(), group);
            String deadLetterTopic =
                    target != null ? target.name() : options.deadLetterTopic() == null ? "" : "(deleted)";
            return new GroupView(
                    Objects.requireNonNull(state.streams().get(topic.streamId()))
                            .name(),
                    topic,
                    group,
                    target,
                    Arrays.stream(GroupOption.values())
                            // A program that writes these back would name the target twice.
                            .filter(o -> o != GroupOption.DEAD_LETTER_QUEUE)
                            .filter(o -> o != GroupOption.QUEUE || options.queue() != null)
                            .map(o -> new OptionValue(
                                    o.key(),
                                    o.kind(),
                                    o.value(options, deadLetterTopic),
                                    options.explicit().contains(o.key()),
                                    OptionSetter.declarer(options.setterOf(o.key()))))
                            .toList());
        }

        public int id() {
            return entry.id();
        }

        public String name() {
            return entry.name();
        }
    }

    /** Sorted by id. */
    public List<GroupView> list(Identifier stream, Identifier topic) {
        CatalogState state = catalog.state();
        return views(state, CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC))
                .toList();
    }

    private static Stream<GroupView> views(CatalogState state, TopicEntry topic) {
        return topic.groups().values().stream().map(group -> GroupView.of(state, topic, group));
    }

    /** The first groups of all topics that the user may read, sorted by the ids of stream, topic and group. */
    public List<GroupView> readableBy(int userId, int max) {
        CatalogState state = catalog.state();
        Permissions permissions = permissions(state, userId);
        return state.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .filter(topic -> permissions.on(topic.streamId(), topic.id()).mayReadGroups())
                .flatMap(topic -> views(state, topic))
                .limit(max)
                .toList();
    }

    private static Permissions permissions(CatalogState state, int userId) {
        UserEntry user = state.users().get(userId);
        return user == null || !user.active() ? Permissions.NONE : user.effectivePermissions();
    }

    public GroupView get(Identifier stream, Identifier topic, Identifier group) {
        CatalogState state = catalog.state();
        TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.PLAIN);
        return GroupView.of(state, entry, CatalogLookup.group(entry, group, Missing.PLAIN));
    }

    /** Creates a group with the default options. */
    public GroupView create(Identifier stream, Identifier topic, String name) {
        return create(stream, topic, name, null, (state, entry, group) -> group);
    }

    /** @param userId with whose rights dead letters will be sent */
    public GroupView create(Identifier stream, Identifier topic, String name, Map<String, String> options, int userId) {
        return create(stream, topic, name, options, userId, UnaryOperator.identity());
    }

    /** @param details sets the attributes and tags if the group is a queue, in the same change of the catalog. It must keep the name, and may throw */
    public GroupView create(
            Identifier stream,
            Identifier topic,
            String name,
            Map<String, String> options,
            int userId,
            UnaryOperator<QueueEntry> details) {
        return create(stream, topic, name, options.get(START), changeOf(options, Set.of(), userId, details));
    }

    /**
     * @param userId with whose rights dead letters will be sent
     * @throws KeptlogException CONSUMER_GROUP_NAME_NOT_FOUND: it is implicit, and the topic was made for a queue
     */
    public GroupView create(Identifier stream, Identifier topic, NewGroup wanted, int userId) {
        Change options = wanted.options().isEmpty()
                ? (state, entry, group) -> group
                : changeOf(wanted.options(), Set.of(), userId, UnaryOperator.identity());
        return create(stream, topic, wanted.name(), wanted.options().get(START), (state, entry, group) -> {
            if (wanted.implicit() && entry.options().isMadeForQueue()) {
                throw notImplicitly(entry, group);
            }
            GroupEntry changed = options.apply(state, entry, group);
            return wanted.protectsJobs() ? changed.withStarts(Stream.empty()) : changed;
        });
    }

    /**
     * @param protectsJobs whether it protects its jobs even without options
     * @param implicit whether a worker or a reader only creates it because it is missing
     */
    public record NewGroup(String name, Map<String, String> options, boolean protectsJobs, boolean implicit) {}

    /** The name is probably misspelled, and a new group would run all jobs again that the queue has finished. */
    private static KeptlogException notImplicitly(TopicEntry topic, GroupEntry group) {
        String first = topic.groups().values().stream()
                .findFirst()
                .map(other -> " Did you mean '" + other.name() + "'?")
                .orElse("");
        return new KeptlogException(
                ErrorCode.CONSUMER_GROUP_NAME_NOT_FOUND,
                "The topic has no group '" + group.name() + "'." + first
                        + " The topic was made for a queue, and a new group would get all its jobs again."
                        + " If you want that, create the group first, as with 'keptlog group create'.",
                "name");
    }

    /** Gives the entry of a group in a topic that is created in the same change. It changes nothing. */
    public BiFunction<CatalogState, TopicEntry, GroupEntry> firstGroup(
            String name, Map<String, String> options, int userId, UnaryOperator<QueueEntry> details) {
        Change change = changeOf(options, Set.of(), userId, details);
        GroupStarts.Lookup lookup = starts.lookup();
        return (state, topic) ->
                lookup.protecting(topic, change.apply(state, topic, newGroup(topic, name)), options.get(START));
    }

    private Change changeOf(
            Map<String, String> options, Set<String> reset, int userId, UnaryOperator<QueueEntry> details) {
        var gate = new FormatGate(catalog);
        var update = new GroupOptionsUpdate(options, reset, userId, clock.instant());
        Arrays.stream(GroupOption.values()).filter(update::sets).forEach(option -> option.requireAvailable(gate));
        return (state, topic, group) -> {
            GroupEntry changed = update.applyTo(state, topic, group);
            if (update.sets(GroupOption.DEAD_LETTER_TOPIC)) {
                DeadLetterTopics.requireAllowed(state, topic.streamId(), changed);
            }
            QueueEntry queue = changed.options().queue();
            if (queue == null) {
                return changed;
            }
            GroupEntry after = changed.with(changed.options().withQueue(details.apply(queue)));
            if (update.sets(GroupOption.DEAD_LETTER_TOPIC) || reset.contains(GroupOption.DEAD_LETTER_TOPIC.key())) {
                after = LetterOwners.withoutStaleName(state, topic.streamId(), after);
            }
            return LetterOwners.keepingEarlierOwner(state, topic.streamId(), group, after);
        };
    }

    /** Computes a group's new entry, without side effects. */
    public interface Change {
        GroupEntry apply(CatalogState state, TopicEntry topic, GroupEntry group);
    }

    private GroupView create(Identifier stream, Identifier topic, String name, @Nullable String start, Change options) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_CONSUMER_GROUP_NAME);
        CatalogState before = catalog.state();
        CatalogChange.GroupCreated created = starts.change((state, lookup) -> {
            TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            GroupEntry group = options.apply(state, entry, newGroup(entry, name));
            return new CatalogChange.GroupCreated(
                    entry.streamId(),
                    entry.id(),
                    group.protectsJobs() ? lookup.protecting(entry, group, start) : group);
        });
        openLogs.topicChanged(before.findTopic(created.streamId(), created.topicId()), catalog.state());
        return get(
                new Identifier.Numeric(created.streamId()),
                new Identifier.Numeric(created.topicId()),
                new Identifier.Numeric(created.group().id()));
    }

    /** The entry of the topic's next group, without options. Changes nothing. */
    public GroupEntry newGroup(TopicEntry entry, String name) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_CONSUMER_GROUP_NAME);
        if (entry.groups().values().stream().anyMatch(g -> g.name().equals(name))) {
            throw new KeptlogException(
                    ErrorCode.CONSUMER_GROUP_NAME_ALREADY_EXISTS,
                    "A consumer group named '" + name + "' already exists in this topic.",
                    "name");
        }
        if (entry.groups().size() >= groupsPerTopicMax) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A topic can have at most " + groupsPerTopicMax
                            + " consumer groups; delete one, or raise keptlog.max-groups-per-topic.");
        }
        return new GroupEntry(entry.nextGroupId(), Micros.now(clock), name);
    }

    /** For the groups that one definitions file declares. */
    public GroupStarts.Lookup lookUpStarts() {
        return starts.lookup();
    }

    /** The entry that an update would give the group in that state. Changes nothing. */
    public GroupEntry withOptions(
            CatalogState state,
            TopicEntry topic,
            GroupEntry group,
            Map<String, String> options,
            Set<String> reset,
            int userId) {
        return changeOf(options, reset, userId, UnaryOperator.identity()).apply(state, topic, group);
    }

    /** @throws KeptlogException UNAUTHORIZED, also for a topic that does not exist */
    public static void requireMaySendDeadLetters(CatalogState state, StreamEntry stream, String topic, int userId) {
        DeadLetterTopics.requireSender(state, stream.id(), stream.findTopic(new Identifier.Name(topic)), userId);
    }

    /** @throws KeptlogException INVALID_OPTION_VALUE: a queue of the group's dead letter topic has a policy against it */
    public static void requireAllowedSource(CatalogState state, TopicEntry topic, GroupEntry group) {
        DeadLetterTopics.requireAllowed(state, topic.streamId(), group);
    }

    /**
     * A group that protects its jobs keeps its start, unless the new one is earlier.
     *
     * @param reset keys of options that return to their default
     */
    public void update(GroupName name, Map<String, String> options, Set<String> reset, int userId) {
        update(name, options, reset, userId, UnaryOperator.identity());
    }

    /** @param details as for a new group */
    public void update(
            GroupName name,
            Map<String, String> options,
            Set<String> reset,
            int userId,
            UnaryOperator<QueueEntry> details) {
        Change change = changeOf(options, reset, userId, details);
        String start = reset.contains(START) ? StartPoint.FIRST.text() : options.get(START);
        change(name, (state, topic, before, lookup) -> {
            GroupEntry after = change.apply(state, topic, before);
            if (!before.protectsJobs()) {
                return after.protectsJobs() ? lookup.protecting(topic, after, start) : after;
            }
            return start == null
                    ? after
                    : lookup.updated(
                            topic,
                            before,
                            after,
                            new StartPoint(start, after.options().startMicros()));
        });
    }

    /**
     * Pauses the group for this long, unless it is already paused for a time that ends later.
     *
     * @return when the pause ends
     * @throws KeptlogException INVALID_FORMAT, UPGRADE_IN_PROGRESS
     */
    public Instant pauseFor(GroupName name, String duration) {
        long millis =
                GroupOption.millis(duration, "duration", 1, TimedPause.LENGTH_MAX_MILLIS, ErrorCode.INVALID_FORMAT);
        new FormatGate(catalog).require(Format.BEGUN_JOBS, "Pauses for a time");
        var endMillis = new AtomicLong();
        change(name, (state, topic, group) -> {
            long now = clock.millis();
            endMillis.set(Math.max(now + millis, group.options().pausedUntilMillis(now)));
            return group.with(group.options().withTimedPause(new TimedPause(now, endMillis.get())));
        });
        return Instant.ofEpochMilli(endMillis.get());
    }

    /** Stores the entry that a change computes with {@link #withOptions}. It must not move the group's start. */
    public void change(GroupName name, Change change) {
        change(name, (state, topic, before, lookup) -> {
            GroupEntry after = change.apply(state, topic, before);
            return !before.protectsJobs() && after.protectsJobs() ? lookup.protecting(topic, after, null) : after;
        });
    }

    private interface StartChange {
        GroupEntry apply(CatalogState state, TopicEntry topic, GroupEntry group, GroupStarts.Lookup lookup);
    }

    private void change(GroupName name, StartChange change) {
        CatalogState before = catalog.state();
        CatalogChange.GroupUpdated updated = starts.change((state, lookup) -> {
            TopicEntry topic = CatalogLookup.topic(state, name.stream(), name.topic(), Missing.SPECIFIC);
            GroupEntry group = CatalogLookup.group(topic, name.group(), Missing.SPECIFIC);
            return new CatalogChange.GroupUpdated(
                    topic.streamId(), topic.id(), change.apply(state, topic, group, lookup));
        });
        openLogs.topicChanged(before.findTopic(updated.streamId(), updated.topicId()), catalog.state());
    }

    /**
     * See {@link QueueNames#requireMayRenameTopic}.
     *
     * @throws KeptlogException UNAUTHORIZED
     */
    public void requireMayRenameTopic(Identifier stream, Identifier topic, String name, int userId) {
        CatalogState state = catalog.state();
        TopicEntry renamed = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
        if (!renamed.name().equals(name)) {
            QueueNames.requireMayRenameTopic(state, renamed.streamId(), userId);
        }
    }

    /** Moves the start back to this one, where it is later. */
    void startNoLaterThan(GroupName name, StartPoint start) {
        GroupView group = get(name.stream(), name.topic(), name.group());
        if (!starts.lookup().movedBack(group.topic(), group.entry(), start).equals(group.entry())) {
            change(name, (state, topic, entry, lookup) -> lookup.movedBack(topic, entry, start));
        }
    }

    /**
     * Checks who resets or deletes a group, or deletes its offset. If the group protects its jobs, that needs
     * manage_topic. Passes if there is no such group.
     *
     * @throws KeptlogException UNAUTHORIZED
     */
    public void requireMayMove(GroupName name, int userId) {
        requireMayMove(name, userId, false);
    }

    /**
     * The same for storing an offset. That is how a consumer finishes the jobs of a group that has no options and has
     * never claimed, so poll_messages is enough there.
     */
    public void requireMayStoreOffset(GroupName name, int userId) {
        requireMayMove(name, userId, true);
    }

    private void requireMayMove(GroupName name, int userId, boolean storesOffset) {
        CatalogState state = catalog.state();
        StreamEntry stream = state.findStream(name.stream());
        TopicEntry topic = stream == null ? null : stream.findTopic(name.topic());
        GroupEntry group = topic == null ? null : CatalogLookup.findGroup(topic, name.group());
        if (topic == null || group == null || !group.protectsJobs()) {
            return;
        }
        var held = permissions(state, userId).on(topic.streamId(), topic.id());
        boolean consumes = storesOffset
                && !group.hasFixedOrder()
                && group.options().explicit().isEmpty();
        if (consumes ? !held.pollMessages() : !held.manageTopic()) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "You need the permission " + (consumes ? "poll_messages" : "manage_topic")
                            + ", because this group protects its jobs.");
        }
    }

    /** Deletes the group and its offsets. */
    public void delete(Identifier stream, Identifier topic, Identifier group) {
        CatalogChange.GroupDeleted deleted = catalog.change(state -> {
            TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            return new CatalogChange.GroupDeleted(
                    entry.streamId(),
                    entry.id(),
                    CatalogLookup.group(entry, group, Missing.SPECIFIC).id());
        });
        TopicEntry entry = catalog.state().findTopic(deleted.streamId(), deleted.topicId());
        if (entry != null) {
            offsets.forget(entry.specs(), new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, deleted.groupId()));
        }
    }
}
