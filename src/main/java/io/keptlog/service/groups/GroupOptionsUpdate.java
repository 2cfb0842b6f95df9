// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.base.Strings;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.OptionSetter;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.Micros;
import java.time.Instant;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** One request's changes to the options of a group. {@link GroupOption} parses each option, and the rules between them are here. */
final class GroupOptionsUpdate {
    private static final ErrorCode INVALID = ErrorCode.INVALID_OPTION_VALUE;

    /** The options whose default is another for a queue. */
    private static final Set<GroupOption> OF_QUEUES =
            Set.of(GroupOption.BACKOFF, GroupOption.MAX_DELIVERIES, GroupOption.PAUSE_AFTER);

    private final Map<GroupOption, String> texts = new EnumMap<>(GroupOption.class);
    private final Set<GroupOption> reset = EnumSet.noneOf(GroupOption.class);
    private final int userId;
    private final Instant now;
    /** Empty if the request takes it away, and null if it says nothing about it. */
    private final @Nullable String deadLetterQueue;

    /**
     * @param resetKeys options that return to their default
     * @throws KeptlogException UNSUPPORTED_OPTION_KEY, INVALID_OPTION_VALUE
     */
    GroupOptionsUpdate(Map<String, String> options, Set<String> resetKeys, int userId, Instant now) {
        this.userId = userId;
        this.now = now;
        options.forEach((key, text) -> texts.put(GroupOption.of(key), text));
        for (String key : resetKeys) {
            reset.add(GroupOption.of(key));
            if (options.containsKey(key)) {
                throw new KeptlogException(INVALID, "'" + key + "' cannot be set and reset at once.", key);
            }
        }
        if (texts.remove(GroupOption.QUEUE, "")) {
            reset.add(GroupOption.QUEUE);
        }
        this.deadLetterQueue = takeDeadLetterQueue();
    }

    /** A dead letter queue is stored as its topic, and as a name in the source's {@link QueueEntry}. */
    private @Nullable String takeDeadLetterQueue() {
        if (reset.remove(GroupOption.DEAD_LETTER_QUEUE)) {
            if (!sets(GroupOption.DEAD_LETTER_TOPIC)) {
                reset.add(GroupOption.DEAD_LETTER_TOPIC);
            }
            return "";
        }
        String name = texts.remove(GroupOption.DEAD_LETTER_QUEUE);
        if (name != null) {
            if (texts.put(GroupOption.DEAD_LETTER_TOPIC, name) != null) {
                throw DeadLetterTopics.invalidQueue("Set either 'dead_letter_queue' or 'dead_letter_topic', not both.");
            }
            reset.remove(GroupOption.DEAD_LETTER_TOPIC);
        }
        return name;
    }

    boolean sets(GroupOption option) {
        return texts.containsKey(option);
    }

    /** @throws KeptlogException INVALID_OPTION_VALUE, OPTION_NOT_UPDATABLE, UNAUTHORIZED */
    GroupEntry applyTo(CatalogState state, TopicEntry topic, GroupEntry group) {
        GroupOptions before = group.options();
        QueueEntry queue = withDeadLetterQueue(queue(state, topic, group));
        GroupOptions options = parsed(before, queue != null).withQueue(queue);
        options = GroupOption.ORDER.set(options, order(options));
        if (group.hasFixedOrder() && options.order() != before.order()) {
            throw new KeptlogException(
                    ErrorCode.OPTION_NOT_UPDATABLE,
                    queue == null
                            ? "'order' cannot be changed after the group's first claim; create another group."
                            : "A queue of this name needs the order '" + GroupOption.word(options.order())
                                    + "', but the order of this group is fixed; create another group.",
                    GroupOption.ORDER.key());
        }
        if (options.order() == GroupOptions.Order.PARTITION && options.limitsKeys()) {
            String key = (options.maxInFlightPerKey() > 0
                            ? GroupOption.MAX_IN_FLIGHT_PER_KEY
                            : GroupOption.RATE_LIMIT_PER_KEY)
                    .key();
            throw new KeptlogException(
                    INVALID,
                    "'" + key
                            + "' cannot be combined with the order 'partition', in which a key at its limit would stop all others.",
                    key);
        }
        options = GroupOption.BACKOFF_MAX.set(options, backoffMaxMillis(options));
        options = options.withDeadLetterTopic(deadLetterTopic(state, topic, options));
        options = GroupOption.MAX_DELIVERIES.set(options, maxDeliveries(before, options));
        options = GroupOption.FAIR.set(options, fair(before, options));
        if (!options.paused() && (sets(GroupOption.PAUSED) || reset.contains(GroupOption.PAUSED))) {
            options = options.withTimedPause(null);
        }
        GroupEntry changed = group.with(options.paused() ? options : options.with("pauseReason", null));
        if (queue == null) {
            return changed;
        }
        if (!seenBySqs(options).equals(seenBySqs(before))) {
            var modified = new QueueEntry(queue.name(), Micros.of(now), queue.attributes(), queue.tags());
            changed = changed.with(changed.options().withQueue(modified));
        }
        // A queue keeps its messages even before the first receive.
        return changed.afterFirstClaim();
    }

    /**
     * Each option by itself: as the request sets it, as its default, or as it was. An option that the request sets then
     * counts as a user's, so a declarer must name itself afterwards.
     */
    private GroupOptions parsed(GroupOptions before, boolean ofQueue) {
        Set<String> explicit = new TreeSet<>(before.explicit());
        Map<String, String> setBy = new TreeMap<>(before.setBy());
        reset.forEach(option -> setBy.remove(option.key()));
        GroupOptions options = before;
        for (GroupOption option : GroupOption.values()) {
            String text = texts.get(option);
            if (text != null) {
                explicit.add(option.key());
                setBy.replace(option.key(), OptionSetter.USER);
                options = option.parseInto(options, text, ofQueue, now);
            } else if (reset.contains(option) || (OF_QUEUES.contains(option) && !isExplicit(option, before))) {
                explicit.remove(option.key());
                options = option.copy(ofQueue ? GroupOptions.QUEUE_DEFAULT : GroupOptions.DEFAULT, options);
            }
        }
        return options.with("explicit", explicit).with("setBy", setBy);
    }

    private static boolean isExplicit(GroupOption option, GroupOptions options) {
        return options.explicit().contains(option.key());
    }

    private @Nullable QueueEntry withDeadLetterQueue(@Nullable QueueEntry queue) {
        if (deadLetterQueue == null) {
            return queue;
        }
        if (queue == null) {
            throw DeadLetterTopics.invalidQueue(
                    "Only a queue has a 'dead_letter_queue'. Another group can have a 'dead_letter_topic'.");
        }
        return queue.withDeadLetterQueue(deadLetterQueue);
    }

    private GroupOptions.@Nullable DeadLetterTopic deadLetterTopic(
            CatalogState state, TopicEntry topic, GroupOptions options) {
        QueueEntry queue = options.queue();
        String name = texts.get(GroupOption.DEAD_LETTER_TOPIC);
        if (name == null) {
            return options.deadLetterTopic();
        }
        return queue == null || Strings.isNullOrEmpty(deadLetterQueue)
                ? DeadLetterTopics.choose(state, topic, name, userId)
                : DeadLetterTopics.chooseQueue(state, topic, queue.fifo(), name, userId);
    }

    /** The values behind the attributes VisibilityTimeout, DelaySeconds and RedrivePolicy. */
    private static List<Object> seenBySqs(GroupOptions options) {
        GroupOptions.DeadLetterTopic target = options.deadLetterTopic();
        return List.of(
                options.leaseMillis(),
                options.delayMillis(),
                options.maxDeliveries(),
                target == null ? -1 : target.topicId(),
                options.queue() == null ? Map.of() : options.queue().attributes());
    }

    private @Nullable QueueEntry queue(CatalogState state, TopicEntry topic, GroupEntry group) {
        QueueEntry old =
                reset.contains(GroupOption.QUEUE) ? null : group.options().queue();
        String name = texts.get(GroupOption.QUEUE);
        if (name == null || (old != null && old.name().equals(name))) {
            return old;
        }
        if (!QueueEntry.isValidName(name)) {
            throw new KeptlogException(
                    INVALID,
                    "'queue' must have 1 to " + QueueEntry.NAME_MAX
                            + " letters, digits, '-' and '_', and may end in '.fifo'.",
                    GroupOption.QUEUE.key());
        }
        if (Queue.find(state, topic.streamId(), name) != null) {
            throw new KeptlogException(
                    INVALID, "The stream already has a queue named '" + name + "'.", GroupOption.QUEUE.key());
        }
        QueueNames.requireMayTake(state, topic.streamId(), name, userId);
        return old == null
                ? new QueueEntry(name, Micros.of(now))
                : new QueueEntry(name, Micros.of(now), old.attributes(), old.tags());
    }

    private static GroupOptions.Order order(GroupOptions options) {
        QueueEntry queue = options.queue();
        if (queue == null) {
            return options.order();
        }
        GroupOptions.Order needed = queue.fifo() ? GroupOptions.Order.KEY : GroupOptions.Order.NONE;
        if (options.order() != needed && isExplicit(GroupOption.ORDER, options)) {
            throw new KeptlogException(
                    INVALID,
                    "A queue has the order 'key' if its name ends in '.fifo', and 'none' otherwise; leave 'order' out.",
                    GroupOption.ORDER.key());
        }
        return needed;
    }

    private static long backoffMaxMillis(GroupOptions options) {
        if (!isExplicit(GroupOption.BACKOFF_MAX, options)) {
            return Math.max(options.backoffMillis(), GroupOptions.DEFAULT.backoffMaxMillis());
        }
        if (options.backoffMillis() > options.backoffMaxMillis() && isExplicit(GroupOption.BACKOFF, options)) {
            throw new KeptlogException(
                    INVALID, "'backoff' must not be longer than 'backoff_max'.", GroupOption.BACKOFF.key());
        }
        return options.backoffMaxMillis();
    }

    private boolean fair(GroupOptions before, GroupOptions options) {
        if (isExplicit(GroupOption.FAIR, options)) {
            return options.fair();
        }
        // A queue of 0.3.0 is not fair, and a change of something else must not make it so.
        boolean anew = before.queue() == null || reset.contains(GroupOption.FAIR);
        return options.queue() != null && !options.queue().fifo() && (anew || before.fair());
    }

    private int maxDeliveries(GroupOptions before, GroupOptions options) {
        if (options.queue() == null
                || options.deadLetterTopic() == null
                || isExplicit(GroupOption.MAX_DELIVERIES, options)) {
            return options.maxDeliveries();
        }
        // Such a queue of 0.3.0 has no limit, and a change of something else must not give it one.
        boolean anew = sets(GroupOption.DEAD_LETTER_TOPIC) || reset.contains(GroupOption.MAX_DELIVERIES);
        return (anew ? GroupOptions.DEFAULT : before).maxDeliveries();
    }
}
