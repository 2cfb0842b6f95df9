// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Strings;
import com.google.common.hash.Hashing;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.Limits;
import io.keptlog.domain.claims.QueueEntry;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A stream with its topics; immutable. Every produce and poll looks up a topic, so they are indexed by name as well as by id.
 */
public final class StreamEntry {
    /** The option that only a definitions file sets. */
    public static final String ACCOUNT_ID = "account_id";

    private final int id;
    private final long createdAtMicros;
    private final String name;
    private final Map<String, String> options;
    private final int nextTopicId;
    private final SortedMap<Integer, TopicEntry> topics;
    private final SortedMap<String, SnsTopicEntry> snsTopics;
    /** Derived from the topics and not stored. */
    private final transient Map<String, TopicEntry> topicsByName;
    /** Built at its first use, because most versions of a stream are replaced before anybody looks for a queue. */
    private transient volatile @Nullable SortedMap<String, QueueGroup> queues;

    /** A stream without SNS topics. */
    public StreamEntry(
            int id,
            long createdAtMicros,
            String name,
            Map<String, String> options,
            int nextTopicId,
            SortedMap<Integer, TopicEntry> topics) {
        this(id, createdAtMicros, name, options, nextTopicId, topics, Collections.emptySortedMap());
    }

    /**
     * @param options those that a client set, with canonical values
     * @param nextTopicId id of the next new topic; ids are never reused
     */
    public StreamEntry(
            int id,
            long createdAtMicros,
            String name,
            Map<String, String> options,
            int nextTopicId,
            SortedMap<Integer, TopicEntry> topics,
            SortedMap<String, SnsTopicEntry> snsTopics) {
        this.id = id;
        this.createdAtMicros = createdAtMicros;
        this.name = name;
        this.options = Map.copyOf(options);
        this.nextTopicId = nextTopicId;
        this.topics = Collections.unmodifiableSortedMap(new TreeMap<>(topics));
        this.snsTopics = Collections.unmodifiableSortedMap(new TreeMap<>(snsTopics));
        this.topicsByName = HashMap.newHashMap(topics.size());
        topics.values().forEach(topic -> topicsByName.put(topic.name(), topic));
    }

    public int id() {
        return id;
    }

    public long createdAtMicros() {
        return createdAtMicros;
    }

    public String name() {
        return name;
    }

    public Map<String, String> options() {
        return options;
    }

    /** The stream as an AWS account, in the URLs and ARNs of its queues. */
    public String accountId() {
        return options.getOrDefault(ACCOUNT_ID, defaultAccountId(id));
    }

    public static String defaultAccountId(int streamId) {
        return Strings.padStart(Integer.toString(streamId), 12, '0');
    }

    public int nextTopicId() {
        return nextTopicId;
    }

    public SortedMap<Integer, TopicEntry> topics() {
        return topics;
    }

    public @Nullable TopicEntry findTopic(Identifier identifier) {
        return identifier.find(topics, topicsByName);
    }

    /** A group that has the option {@code queue}, with its topic. */
    public record QueueGroup(TopicEntry topic, TopicEntry.GroupEntry group, QueueEntry entry) {}

    /** By name. */
    public SortedMap<String, QueueGroup> queues() {
        SortedMap<String, QueueGroup> known = queues;
        if (known == null) {
            var found = new TreeMap<String, QueueGroup>();
            for (TopicEntry topic : topics.values()) {
                for (TopicEntry.GroupEntry group : topic.groups().values()) {
                    QueueEntry entry = group.options().queue();
                    if (entry != null) {
                        found.put(entry.name(), new QueueGroup(topic, group, entry));
                    }
                }
            }
            known = Collections.unmodifiableSortedMap(found);
            queues = known;
        }
        return known;
    }

    StreamEntry with(String newName, Map<String, String> newOptions) {
        return new StreamEntry(id, createdAtMicros, newName, newOptions, nextTopicId, topics, snsTopics);
    }

    StreamEntry with(SortedMap<Integer, TopicEntry> newTopics) {
        return new StreamEntry(
                id, createdAtMicros, name, options, CatalogState.nextId(nextTopicId, newTopics), newTopics, snsTopics);
    }

    /** By name. */
    public SortedMap<String, SnsTopicEntry> snsTopics() {
        return snsTopics;
    }

    public StreamEntry withSns(SnsTopicEntry topic) {
        return withSns(List.of(topic));
    }

    StreamEntry withSns(List<SnsTopicEntry> saved) {
        var next = new TreeMap<>(snsTopics);
        saved.forEach(topic -> next.put(topic.name(), topic));
        return new StreamEntry(id, createdAtMicros, name, options, nextTopicId, topics, next);
    }

    StreamEntry withoutSns(String topicName) {
        var next = new TreeMap<>(snsTopics);
        next.remove(topicName);
        return new StreamEntry(id, createdAtMicros, name, options, nextTopicId, topics, next);
    }

    /** The topic in which a FIFO topic of SNS numbers its messages; null before its first one. */
    public @Nullable TopicEntry findSequenceLog(String snsTopic) {
        TopicEntry topic = topicsByName.get(sequenceLogName(snsTopic));
        return topic != null && topic.options().isMadeForSns() ? topic : null;
    }

    /** No queue can have this name. A long one is cut, and ends with its hash. */
    public static String sequenceLogName(String snsTopic) {
        String whole = "sns:" + snsTopic;
        if (whole.length() <= Limits.NAME_MAX_BYTES) {
            return whole;
        }
        String hash = Hashing.sha256().hashString(snsTopic, UTF_8).toString();
        return whole.substring(0, Limits.NAME_MAX_BYTES - hash.length()) + hash;
    }

    @Override
    public String toString() {
        return "StreamEntry[" + id + " " + name + ", " + topics.size() + " topics]";
    }
}
