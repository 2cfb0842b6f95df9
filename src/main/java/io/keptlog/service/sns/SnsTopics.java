// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import com.google.common.collect.Sets;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.storage.Catalog;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes SNS topics and their subscriptions. Every change can safely be repeated. Thread-safe.
 *
 * <p>The refusals begin with the words of AWS, because frameworks such as tomodachi, message-queue-toolkit and
 * MassTransit look for these words to decide that they must update what exists.
 */
public final class SnsTopics {
    private final Catalog catalog;
    private final CatalogService streams;
    private final SnsRules rules;

    public SnsTopics(Catalog catalog, CatalogService streams, SnsRules rules) {
        this.catalog = catalog;
        this.streams = streams;
        this.rules = rules;
    }

    /** Returns the stream's SNS topics, sorted by name. */
    public List<SnsTopicEntry> list(int streamId) {
        return List.copyOf(stream(catalog.state(), streamId).snsTopics().values());
    }

    public @Nullable SnsTopicEntry find(int streamId, String name) {
        return stream(catalog.state(), streamId).snsTopics().get(name);
    }

    /** @throws SnsException NOT_FOUND if the topic does not exist */
    public SnsTopicEntry get(int streamId, String name) {
        return topic(stream(catalog.state(), streamId), name);
    }

    static StreamEntry stream(CatalogState state, int streamId) {
        return CatalogLookup.stream(state, new Identifier.Numeric(streamId), CatalogLookup.Missing.SPECIFIC);
    }

    static SnsTopicEntry topic(StreamEntry stream, String name) {
        SnsTopicEntry topic = stream.snsTopics().get(name);
        if (topic == null) {
            throw new SnsException(
                    SnsError.NOT_FOUND,
                    "Topic does not exist: the stream has no SNS topic " + SqsException.quoted(name) + ".");
        }
        return topic;
    }

    /** @throws SnsException NOT_FOUND if the topic has no subscription with this id */
    public static Subscription subscription(SnsTopicEntry topic, String id) {
        Subscription found = topic.findSubscription(id);
        if (found == null) {
            throw new SnsException(SnsError.NOT_FOUND, "Subscription does not exist.");
        }
        return found;
    }

    /**
     * Returns whether the topic exists with these attributes and tags, so that {@link #create} would have nothing to
     * do.
     */
    public boolean exists(int streamId, String name, Map<String, String> attributes, Map<String, String> tags) {
        SnsTopicEntry old = find(streamId, name);
        return old != null && asRepeated(old, attributes, tags).equals(old);
    }

    /** Creates the topic. If it already exists with the given attributes and tags, this returns it unchanged. */
    public SnsTopicEntry create(int streamId, String name, Map<String, String> attributes, Map<String, String> tags) {
        return save(streamId, stream -> {
            SnsTopicEntry old = stream.snsTopics().get(name);
            if (old == null) {
                var stated = new HashMap<>(attributes);
                stated.putIfAbsent(TopicAttributes.FIFO, "false");
                return with(rules.newTopic(name), stated, tags);
            }
            SnsTopicEntry wanted = asRepeated(old, attributes, tags);
            if (!wanted.attributes().equals(old.attributes())) {
                throw SnsException.invalid("Topic already exists with different attributes: "
                        + differing(old.attributes(), wanted.attributes()) + ".");
            }
            if (!wanted.tags().equals(old.tags())) {
                throw SnsException.invalid(
                        "Topic already exists with different tags: " + differing(old.tags(), wanted.tags()) + ".");
            }
            return old;
        });
    }

    /** Returns what a repeated creation asks for. A topic without a size matches a request for the default size. */
    private SnsTopicEntry asRepeated(SnsTopicEntry old, Map<String, String> attributes, Map<String, String> tags) {
        var stated = new HashMap<>(attributes);
        stated.remove(TopicAttributes.MAXIMUM_SIZE, Integer.toString(TopicAttributes.maxBytes(old)));
        return with(old, stated, tags);
    }

    private static String differing(Map<String, String> present, Map<String, String> wanted) {
        return Sets.union(present.keySet(), wanted.keySet()).stream()
                .filter(key -> !Objects.equals(present.get(key), wanted.get(key)))
                .map(SqsException::quoted)
                .collect(Collectors.joining(", "));
    }

    private SnsTopicEntry with(SnsTopicEntry topic, Map<String, String> attributes, Map<String, String> tags) {
        return rules.withTags(rules.withAttributes(topic, attributes), tags, List.of());
    }

    public void delete(int streamId, String name) {
        if (stream(catalog.state(), streamId).snsTopics().containsKey(name)) {
            streams.deleteSnsTopic(new Identifier.Numeric(streamId), name);
        }
    }

    public void setAttributes(int streamId, String name, Map<String, String> attributes) {
        save(streamId, stream -> rules.withAttributes(topic(stream, name), attributes));
    }

    public void changeTags(int streamId, String name, Map<String, String> added, Collection<String> removed) {
        save(streamId, stream -> rules.withTags(topic(stream, name), added, removed));
    }

    /**
     * Subscribes the queue to the topic. If the queue is already subscribed with the given attributes, this returns the
     * existing subscription.
     */
    public Subscription subscribe(int streamId, String name, String queue, Map<String, String> attributes) {
        SnsTopicEntry saved = save(streamId, stream -> {
            SnsTopicEntry old = topic(stream, name);
            SnsTopicEntry next = rules.withSubscription(old, queue, attributes);
            if (old.subscriptions().containsKey(queue) && !next.equals(old)) {
                throw SnsException.invalid("Subscription already exists with different attributes: "
                        + differing(attributesOf(old, queue), attributesOf(next, queue)) + ".");
            }
            return next;
        });
        return Objects.requireNonNull(saved.subscriptions().get(queue));
    }

    private static Map<String, String> attributesOf(SnsTopicEntry topic, String queue) {
        return SnsRules.attributesOf(
                Objects.requireNonNull(topic.subscriptions().get(queue)));
    }

    public void setSubscriptionAttributes(
            int streamId, String name, String subscriptionId, Map<String, String> attributes) {
        save(streamId, stream -> {
            SnsTopicEntry old = topic(stream, name);
            return rules.withSubscription(old, subscription(old, subscriptionId).queue(), attributes);
        });
    }

    /** Removes the subscription. The call also succeeds if the subscription or its topic no longer exists. */
    public void unsubscribe(int streamId, String name, String subscriptionId) {
        try {
            save(streamId, stream -> topic(stream, name).withoutSubscription(subscriptionId));
        } catch (SnsException e) {
            if (e.error() != SnsError.NOT_FOUND) {
                throw e;
            }
        }
    }

    private SnsTopicEntry save(int streamId, Function<StreamEntry, SnsTopicEntry> decide) {
        StreamEntry before = stream(catalog.state(), streamId);
        SnsTopicEntry result = decide.apply(before);
        if (!result.equals(before.snsTopics().get(result.name()))) {
            result = catalog.change(state -> {
                        StreamEntry stream = stream(state, streamId);
                        SnsTopicEntry next = decide.apply(stream);
                        SnsRules.requireRoom(stream, next);
                        return new CatalogChange.SnsTopicSaved(streamId, next);
                    })
                    .topic();
        }
        return result;
    }
}
