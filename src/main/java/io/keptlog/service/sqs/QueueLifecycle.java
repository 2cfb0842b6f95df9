// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.RedriveAllowPolicy;
import io.keptlog.storage.Catalog;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and deletes queues, for SQS and for the server's own API. It checks no permission, except those for a dead letter topic and for a name to which messages are sent.
 *
 * <p>A queue is a topic and a group, which are created in one change. Releases up to 0.8.0 took two steps, so a catalog can have a
 * topic that is made for a queue and has never had a group. The next queue of its name takes it. Thread-safe.
 */
public final class QueueLifecycle {
    public static final List<String> OPTION_KEYS = GroupOption.KEYS.stream()
            .filter(key -> !key.equals(GroupOption.QUEUE.key()))
            .toList();

    /** The settings of a topic that is made for a queue. */
    public static final TopicSettings TOPIC_DEFAULTS = topicSettings(QueueAttribute.RETENTION_DEFAULT_SECONDS);

    /** A group's option {@code queue} reports a name that is taken as INVALID_OPTION_VALUE. */
    private static final Set<ErrorCode> NAME_CONFLICTS =
            Set.of(ErrorCode.INVALID_OPTION_VALUE, ErrorCode.TOPIC_NAME_ALREADY_EXISTS);

    private static final Logger LOG = LoggerFactory.getLogger(QueueLifecycle.class);

    private final Catalog catalog;
    private final CatalogService topics;
    private final GroupService groups;

    public QueueLifecycle(Catalog catalog, CatalogService topics, GroupService groups) {
        this.catalog = catalog;
        this.topics = topics;
        this.groups = groups;
    }

    public @Nullable Queue find(int streamId, String name) {
        return Queue.find(catalog.state(), streamId, name);
    }

    /** Null if the source has no dead letter topic, or if that has no queue. */
    public static @Nullable Queue deadLetterQueue(CatalogState state, Queue source) {
        GroupOptions.DeadLetterTopic target = source.group().options().deadLetterTopic();
        TopicEntry topic =
                target == null ? null : state.findTopic(source.topic().streamId(), target.topicId());
        return topic == null ? null : Queue.forDeadLetters(source.group(), topic);
    }

    /**
     * Creates a queue and its topic with the defaults of CreateQueue. A request that is refused leaves no topic behind.
     *
     * @param options any of {@link #OPTION_KEYS}
     * @param userId with whose rights dead letters will be sent
     * @throws KeptlogException CONSUMER_GROUP_NAME_ALREADY_EXISTS: the queue exists. TOPIC_NAME_ALREADY_EXISTS: only a topic has its name
     */
    public Queue create(int streamId, String name, Map<String, String> options, Map<String, String> tags, int userId) {
        return createWithTopic(streamId, name, options, userId, QueueAttribute.RETENTION_DEFAULT_SECONDS, tagged(tags));
    }

    private static UnaryOperator<QueueEntry> tagged(Map<String, String> tags) {
        QueueAdmin.requireValid(tags);
        return entry -> QueueAdmin.withTags(entry, tags, Set.of());
    }

    /** Creates a queue for SQS's CreateQueue. */
    Queue create(
            int streamId,
            String name,
            Map<String, String> options,
            int userId,
            long retentionSeconds,
            UnaryOperator<QueueEntry> details) {
        return createWithTopic(
                streamId,
                name,
                options,
                userId,
                retentionSeconds,
                entry -> details.apply(entry).markedAsFromSqs());
    }

    private Queue createWithTopic(
            int streamId,
            String name,
            Map<String, String> options,
            int userId,
            long retentionSeconds,
            UnaryOperator<QueueEntry> details) {
        Map<String, String> ofGroup = optionsOfNewGroup(streamId, name, options);
        var stream = new Identifier.Numeric(streamId);
        GroupView group = createGroup(streamId, name, () -> {
            TopicEntry unused = unusedTopic(stream, name);
            if (unused != null) {
                GroupView added =
                        groups.create(stream, new Identifier.Numeric(unused.id()), name, ofGroup, userId, details);
                setRetention(added.topic(), retentionSeconds);
                return added;
            }
            TopicEntry topic = topics.createTopicForQueue(
                    stream,
                    name,
                    topicSettings(retentionSeconds).options(),
                    groups.firstGroup(name, ofGroup, userId, details));
            return GroupView.of(
                    catalog.state(), topic, topic.groups().firstEntry().getValue());
        });
        Queue created = queueOf(group);
        reconnectSources(created, userId);
        return created;
    }

    /** Adds a queue to a topic that exists, and leaves the topic's options as they are. */
    public Queue createOn(
            int streamId,
            Identifier topic,
            String name,
            Map<String, String> options,
            Map<String, String> tags,
            int userId) {
        Map<String, String> ofGroup = optionsOfNewGroup(streamId, name, options);
        UnaryOperator<QueueEntry> details = tagged(tags);
        var stream = new Identifier.Numeric(streamId);
        Queue created = queueOf(
                createGroup(streamId, name, () -> groups.create(stream, topic, name, ofGroup, userId, details)));
        reconnectSources(created, userId);
        return created;
    }

    /**
     * Runs the steps that create a queue's group. If another request creates the queue meanwhile, a step can fail with
     * one of {@link #NAME_CONFLICTS}. The caller then gets the error that the queue exists.
     */
    private GroupView createGroup(int streamId, String name, Supplier<GroupView> steps) {
        try {
            return steps.get();
        } catch (KeptlogException e) {
            if (NAME_CONFLICTS.contains(e.code())) {
                requireNoQueue(streamId, name);
            }
            throw e;
        }
    }

    private Map<String, String> optionsOfNewGroup(int streamId, String name, Map<String, String> options) {
        if (!QueueEntry.isValidName(name)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONSUMER_GROUP_NAME,
                    "A queue's name must have 1 to " + QueueEntry.NAME_MAX
                            + " letters, digits, '-' and '_', and may end in '.fifo'.",
                    "name");
        }
        requireNoQueue(streamId, name);

        for (String key : options.keySet()) {
            if (!OPTION_KEYS.contains(key)) {
                throw new KeptlogException(
                        ErrorCode.UNSUPPORTED_OPTION_KEY,
                        "Unsupported option key: " + SqsException.quoted(key) + ". A queue has these options: "
                                + String.join(", ", OPTION_KEYS) + ".",
                        "options");
            }
        }
        var ofGroup = new HashMap<>(options);
        ofGroup.put(GroupOption.QUEUE.key(), name);
        return ofGroup;
    }

    private static TopicSettings topicSettings(long retentionSeconds) {
        return new TopicSettings(
                Map.of(),
                Map.of(
                        "durability",
                        "persisted",
                        "consumer_offset_durability",
                        "persisted",
                        IdempotencyWindow.KEY,
                        "5m",
                        "message_expiry",
                        retentionSeconds + "s"));
    }

    private void requireNoQueue(int streamId, String name) {
        if (find(streamId, name) != null) {
            throw new KeptlogException(
                    ErrorCode.CONSUMER_GROUP_NAME_ALREADY_EXISTS,
                    "The stream already has a queue named '" + name + "'.",
                    "name");
        }
    }

    /** Null if the stream has no topic of this name. */
    private @Nullable TopicEntry unusedTopic(Identifier stream, String name) {
        TopicEntry topic =
                CatalogLookup.stream(catalog.state(), stream, Missing.SPECIFIC).findTopic(new Identifier.Name(name));
        if (topic != null && !isUnused(topic)) {
            throw new KeptlogException(
                    ErrorCode.TOPIC_NAME_ALREADY_EXISTS,
                    "The stream has a topic with this name, but no such queue. Choose another"
                            + " name, or give the topic a group with the option 'queue'.",
                    "name");
        }
        return topic;
    }

    /** Whether a new queue of the topic's name may take it. */
    public static boolean isUnused(TopicEntry topic) {
        return topic.options().isMadeForQueue() && topic.nextGroupId() == 0;
    }

    void setRetention(TopicEntry topic, long seconds) {
        if (topic.options().messageExpiryMicros() != TimeUnit.SECONDS.toMicros(seconds)) {
            topics.updateTopic(
                    new Identifier.Numeric(topic.streamId()),
                    new Identifier.Numeric(topic.id()),
                    null,
                    new TopicSettings(Map.of(), Map.of("message_expiry", seconds + "s")));
        }
    }

    /** Call this when a group may have become a queue, or got another name as one. */
    public void reconnectSources(GroupView group, int userId) {
        if (group.entry().options().queue() != null) {
            reconnectSources(queueOf(group), userId);
        }
    }

    private void reconnectSources(Queue created, int userId) {
        String topicId = Integer.toString(created.topic().id());
        CatalogState state = catalog.state();
        for (Queue source : disconnected(state, created.topic().streamId())) {
            if (isMeantBy(source, created, state, userId)) {
                reconnect(source, topicId, userId);
            }
        }
    }

    /** The new queue exists by now, so a source that would close a cycle, for example, must not fail the request. */
    private void reconnect(Queue source, String topicId, int userId) {
        try {
            groups.update(source.groupName(), Map.of(GroupOption.DEAD_LETTER_TOPIC.key(), topicId), Set.of(), userId);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.INVALID_OPTION_VALUE && e.code() != ErrorCode.UNAUTHORIZED) {
                throw e;
            }
            LOG.warn(
                    "A queue is not connected to its dead letter queue again: stream={} queue={} reason={}",
                    source.topic().streamId(),
                    source.entry().name(),
                    e.reason().replaceAll("\\p{Cc}", "?"));
        }
    }

    /** The queues whose dead letter topic was deleted. */
    public static List<Queue> disconnected(CatalogState state, int streamId) {
        return Queue.all(state, streamId).stream()
                .filter(source -> {
                    GroupOptions.DeadLetterTopic target =
                            source.group().options().deadLetterTopic();
                    return target != null && state.findTopic(streamId, target.topicId()) == null;
                })
                .toList();
    }

    /**
     * Whether a new queue gets the dead letters of a {@link #disconnected} one. A source names its dead letter queue,
     * so it also means a later queue of that name. Its group knows the id of a topic instead.
     *
     * @param userId the creator of the queue, who must be allowed to change the source
     */
    public static boolean isMeantBy(Queue source, Queue created, CatalogState state, int userId) {
        UserEntry user = state.users().get(userId);
        return user != null
                && user.effectivePermissions()
                        .on(source.topic().streamId(), source.topic().id())
                        .manageTopic()
                && namedTarget(source).equals(created.entry().name())
                && source.topic().id() != created.topic().id()
                && RedriveAllowPolicy.of(created.entry()).allows(source.entry());
    }

    private static String namedTarget(Queue source) {
        String policy = QueueAttribute.REDRIVE_POLICY.stored(source);
        return policy.isEmpty()
                ? source.entry().attributes().getOrDefault(QueueEntry.DEAD_LETTER_QUEUE, "")
                : RedrivePolicy.parse(policy).queueName();
    }

    private static Queue queueOf(GroupView group) {
        return new Queue(
                group.topic(),
                group.entry(),
                Objects.requireNonNull(group.entry().options().queue()));
    }

    /** Deletes the group. Also deletes the topic, if that was made for a queue and has no other group. */
    public void delete(Queue queue) {
        GroupName name = queue.groupName();
        try {
            topics.deleteTopicIf(
                    name.stream(),
                    name.topic(),
                    topic -> topic.options().isMadeForQueue()
                            && topic.groups()
                                    .keySet()
                                    .equals(Set.of(queue.group().id())));
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PRECONDITION_FAILED) {
                throw e;
            }
            groups.delete(name.stream(), name.topic(), name.group());
        }
    }
}
