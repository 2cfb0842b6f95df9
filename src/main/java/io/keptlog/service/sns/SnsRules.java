// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import com.google.common.collect.Iterables;
import io.keptlog.domain.Flags;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.filter.FilterPolicy;
import io.keptlog.service.filter.FilterScope;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.sqs.SqsSettings;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * Builds and checks the catalog entries of SNS topics, both for API calls and for definitions files. It stores nothing.
 * A method that has nothing to change returns an entry that equals its argument.
 */
public final class SnsRules {
    public static final String RAW = "RawMessageDelivery";
    public static final String FILTER_POLICY = "FilterPolicy";
    public static final String FILTER_SCOPE = "FilterPolicyScope";
    public static final List<String> TOPIC_ATTRIBUTES = TopicAttributes.NAMES;
    public static final List<String> SUBSCRIPTION_ATTRIBUTES = List.of(RAW, FILTER_POLICY, FILTER_SCOPE);

    static final int TOPICS_MAX = 2_000;
    static final int SUBSCRIPTIONS_MAX = 200;
    /**
     * The size limit for one topic's attributes, tags and subscriptions. Sizes are limited because each change stores
     * the whole topic again, and in a cluster the whole stream.
     */
    private static final int TOPIC_MAX_CHARS = 256 << 10;

    private static final int STREAM_MAX_CHARS = 2 << 20;
    private static final int TAGS_MAX = 50;
    private static final Pattern NAME = Pattern.compile("(?=.{1,256}$)[\\w-]+(\\.fifo)?");

    private final SqsSettings settings;
    private final InstantSource clock;

    public SnsRules(SqsSettings settings, InstantSource clock) {
        this.settings = settings;
        this.clock = clock;
    }

    public SnsTopicEntry newTopic(String name) {
        if (!NAME.matcher(name).matches()) {
            throw SnsException.invalid(
                    "A topic's name must have 1 to 256 letters, digits, hyphens and underscores, and may end with .fifo.");
        }
        return new SnsTopicEntry(name, Micros.now(clock), new TreeMap<>(), new TreeMap<>(), new TreeMap<>());
    }

    public SnsTopicEntry withAttributes(SnsTopicEntry topic, Map<String, String> attributes) {
        var next = new TreeMap<>(topic.attributes());
        attributes.forEach((name, text) -> {
            String value = TopicAttributes.parse(name, text, topic.fifo());
            boolean isNew = !value.isEmpty() && !value.equals(next.get(name));
            if (isNew && TopicAttributes.isUnenforced(name) && !settings.acceptUnenforcedAttributes()) {
                throw SnsException.invalid(
                        name + " is not supported. To store the attribute without any effect, start the server with "
                                + SqsSettings.ACCEPT_UNENFORCED + "=true.");
            }
            next.put(name, value);
        });
        next.values().removeIf(String::isEmpty);
        return new SnsTopicEntry(topic.name(), topic.createdAtMicros(), next, topic.tags(), topic.subscriptions());
    }

    public SnsTopicEntry withTags(SnsTopicEntry topic, Map<String, String> added, Collection<String> removed) {
        var tags = new TreeMap<>(topic.tags());
        tags.putAll(added);
        removed.forEach(tags::remove);
        if (tags.size() > TAGS_MAX) {
            throw new SnsException(SnsError.TAG_LIMIT_EXCEEDED, "A topic can have at most " + TAGS_MAX + " tags.");
        }
        QueueAdmin.requireValid(tags);
        return new SnsTopicEntry(
                topic.name(), topic.createdAtMicros(), topic.attributes(), tags, topic.subscriptions());
    }

    /** Subscribes the queue, which need not exist. If it is subscribed already, only the given attributes change, and it is switched on. */
    public SnsTopicEntry withSubscription(SnsTopicEntry topic, String queue, Map<String, String> attributes) {
        Subscription old =
                Objects.requireNonNullElseGet(topic.subscriptions().get(queue), () -> newSubscription(topic, queue));
        boolean raw = old.raw();
        String policy = old.filterPolicy();
        FilterScope scope = scopeOf(old);
        for (var attribute : attributes.entrySet()) {
            String name = attribute.getKey();
            String text = attribute.getValue();
            switch (name) {
                case RAW ->
                    raw = Flags.parse(text).orElseThrow(() -> SnsException.invalid(RAW + " must be true or false."));
                case FILTER_POLICY -> policy = text;
                case FILTER_SCOPE -> scope = text.isEmpty() ? FilterScope.MESSAGE_ATTRIBUTES : FilterScope.named(text);
                case "RedrivePolicy", "DeliveryPolicy", "ReplayPolicy" ->
                    TopicAttributes.requireNone(name, text, "Publish itself fails if a queue does not take its copy.");
                default ->
                    throw SnsException.invalid("A subscription has no attribute " + SqsException.quoted(name)
                            + " that can be set. It has " + String.join(", ", SUBSCRIPTION_ATTRIBUTES) + ".");
            }
        }
        return topic.with(new Subscription(
                old.id(),
                queue,
                raw,
                storedPolicy(old.filterPolicy(), policy, scope),
                scope == FilterScope.MESSAGE_BODY));
    }

    /**
     * Returns the filter policy to store. If the wanted policy is the same JSON in another spelling, the old text
     * stays, because a client may write its maps in a different order at each start.
     */
    private static String storedPolicy(String old, String wanted, FilterScope scope) {
        if (FilterPolicy.of(wanted, scope).isEmpty()) {
            return "";
        }
        return !old.isEmpty()
                        && TopicAttributes.object(FILTER_POLICY, old)
                                .equals(TopicAttributes.object(FILTER_POLICY, wanted))
                ? old
                : wanted;
    }

    /** Returns the subscription's attributes, except for those that have their default value. */
    public static SortedMap<String, String> attributesOf(Subscription subscription) {
        var attributes = new TreeMap<>(Map.of(
                RAW,
                subscription.raw() ? "true" : "",
                FILTER_POLICY,
                subscription.filterPolicy(),
                FILTER_SCOPE,
                subscription.filtersBody() ? FilterScope.MESSAGE_BODY.wireName() : ""));
        attributes.values().removeIf(String::isEmpty);
        return attributes;
    }

    public static FilterScope scopeOf(Subscription subscription) {
        return subscription.filtersBody() ? FilterScope.MESSAGE_BODY : FilterScope.MESSAGE_ATTRIBUTES;
    }

    private static Subscription newSubscription(SnsTopicEntry topic, String queue) {
        if (!QueueEntry.isValidName(queue)) {
            throw SnsException.invalid(SqsException.quoted(queue) + " is not a valid name of a queue.");
        }
        if (QueueEntry.isFifo(queue) && !topic.fifo()) {
            throw SnsException.invalid("A FIFO queue can subscribe only to a FIFO topic.");
        }
        if (topic.subscriptions().size() >= SUBSCRIPTIONS_MAX) {
            throw new SnsException(
                    SnsError.SUBSCRIPTION_LIMIT_EXCEEDED,
                    "A topic can have at most " + SUBSCRIPTIONS_MAX + " subscriptions.");
        }
        return new Subscription(UUID.randomUUID().toString(), queue, false, "", false);
    }

    /** Throws if the new or changed topic would exceed the limits on the number and size of a stream's SNS topics. */
    public static void requireRoom(StreamEntry stream, SnsTopicEntry changed) {
        new Room(stream).put(changed);
    }

    /** Checks the limits of a stream's SNS topics while one request changes many of them. For one thread. */
    public static final class Room {
        private final Map<String, Long> charsByTopic = new HashMap<>();
        private long allChars;

        public Room(StreamEntry stream) {
            stream.snsTopics().forEach((name, topic) -> charsByTopic.put(name, chars(topic)));
            charsByTopic.values().forEach(chars -> allChars += chars);
        }

        /** Counts a new or changed topic, or throws if it does not fit. */
        public void put(SnsTopicEntry changed) {
            if (!charsByTopic.containsKey(changed.name()) && charsByTopic.size() >= TOPICS_MAX) {
                throw new SnsException(
                        SnsError.TOPIC_LIMIT_EXCEEDED, "A stream can have at most " + TOPICS_MAX + " SNS topics.");
            }
            long own = chars(changed);
            long others = allChars - charsByTopic.getOrDefault(changed.name(), 0L);
            if (own > TOPIC_MAX_CHARS || own + others > STREAM_MAX_CHARS) {
                throw SnsException.invalid("Attributes, tags and subscriptions can have at most " + TOPIC_MAX_CHARS
                        + " characters in one SNS topic, and " + STREAM_MAX_CHARS + " in a stream.");
            }
            charsByTopic.put(changed.name(), own);
            allChars = own + others;
        }
    }

    private static long chars(SnsTopicEntry topic) {
        long chars = 0;
        for (var entry :
                Iterables.concat(topic.attributes().entrySet(), topic.tags().entrySet())) {
            chars += entry.getKey().length() + entry.getValue().length();
        }
        for (Subscription one : topic.subscriptions().values()) {
            chars += one.id().length()
                    + one.queue().length()
                    + one.filterPolicy().length();
        }
        return chars;
    }
}
