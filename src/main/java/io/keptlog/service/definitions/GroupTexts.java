// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.QueueArn;
import io.keptlog.service.sqs.QueueAttribute;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/** The settings of a group, as a file has them. Exports are made of these texts, and files are compared with them. */
final class GroupTexts {
    static final String TARGET_TOPIC = GroupOption.DEAD_LETTER_TOPIC.key();
    static final String TARGET_QUEUE = GroupOption.DEAD_LETTER_QUEUE.key();

    /** The prefix that tells a tag from an option or an attribute. */
    static final String TAG = Shape.TAGS + ".";

    private GroupTexts() {}

    /** The options, attributes and tags. */
    static Map<String, String> values(CatalogState state, TopicEntry topic, GroupEntry group) {
        Map<String, String> values = written(state, topic, group);
        QueueEntry queue = group.options().queue();
        if (queue != null) {
            values.putAll(attributes(state, topic, queue));
            queue.tags().forEach((key, value) -> values.put(TAG + key, value));
        }
        return values;
    }

    /** The keys of {@link #values} that an entry of a file names. */
    static Set<String> named(Entry declared) {
        var keys = new HashSet<>(declared.members().keySet());
        keys.addAll(namedDetails(declared));
        if (declared.has(TARGET_TOPIC) || declared.has(TARGET_QUEUE)) {
            keys.addAll(List.of(TARGET_TOPIC, TARGET_QUEUE));
        }
        return keys;
    }

    /** The attributes and tags of a queue as they are stored. Another group has none. */
    static Map<String, String> details(GroupEntry group) {
        QueueEntry queue = group.options().queue();
        var details = new TreeMap<String, String>();
        if (queue != null) {
            details.putAll(queue.attributes());
            queue.tags().forEach((key, value) -> details.put(TAG + key, value));
        }
        return details;
    }

    /** The attributes and tags that an entry of a file names. */
    static Set<String> namedDetails(Entry declared) {
        var keys = new HashSet<>(declared.get(Shape.ATTRIBUTES).members().keySet());
        declared.each(Shape.TAGS).forEach(tag -> keys.add(TAG + tag.name()));
        return keys;
    }

    /** The ARNs of a policy get the stream's present account id, because no other server would accept an earlier one. */
    static Map<String, String> attributes(CatalogState state, TopicEntry topic, QueueEntry queue) {
        var attributes = new TreeMap<>(queue.attributes());
        attributes.keySet().retainAll(QueueAdmin.DECLARED_ATTRIBUTES);
        String account =
                Objects.requireNonNull(state.streams().get(topic.streamId())).accountId();
        attributes.computeIfPresent(
                QueueAttribute.REDRIVE_ALLOW_POLICY.wireName(), (key, policy) -> QueueArn.withAccount(policy, account));
        return attributes;
    }

    /** The options that a new group needs to be like this one. */
    static Map<String, String> written(CatalogState state, TopicEntry topic, GroupEntry group) {
        Map<String, String> options = options(state, topic, group);
        if (options.containsKey(TARGET_QUEUE)) {
            options.remove(TARGET_TOPIC);
        }
        return options;
    }

    /** Has the target of the dead letters in each way that a file can name it, unless it was deleted. */
    static Map<String, String> options(CatalogState state, TopicEntry topic, GroupEntry group) {
        GroupOptions.DeadLetterTopic named = group.options().deadLetterTopic();
        TopicEntry target = named == null ? null : state.findTopic(topic.streamId(), named.topicId());
        Set<String> kept = keptFromThePast(group.options(), target != null);
        var options = new LinkedHashMap<String, String>();
        GroupView.of(state, topic, group).options().stream()
                .filter(option -> option.explicit() || kept.contains(option.key()))
                .forEach(option -> options.put(option.key(), option.value()));
        QueueEntry source = group.options().queue();
        Queue queue = target == null ? null : Queue.forDeadLetters(group, target);
        if (named != null && target == null) {
            options.remove(TARGET_TOPIC);
        } else if (source != null && queue != null && queue.entry().fifo() == source.fifo()) {
            options.put(TARGET_QUEUE, queue.entry().name());
        }
        return options;
    }

    /**
     * The options that differ from their defaults although nobody has set them: the group is a queue of an earlier
     * release, was a queue once, or has lost its dead letter topic.
     */
    private static Set<String> keptFromThePast(GroupOptions options, boolean hasTarget) {
        QueueEntry queue = options.queue();
        var keys = new HashSet<String>();
        if (queue == null && options.order() != GroupOptions.DEFAULT.order()) {
            keys.add(GroupOption.ORDER.key());
        }
        if (queue != null && !queue.fifo() && !options.fair()) {
            keys.add(GroupOption.FAIR.key());
        }
        GroupOptions defaults = queue == null || hasTarget ? GroupOptions.DEFAULT : GroupOptions.QUEUE_DEFAULT;
        if (options.maxDeliveries() != defaults.maxDeliveries()) {
            keys.add(GroupOption.MAX_DELIVERIES.key());
        }
        return keys;
    }
}
