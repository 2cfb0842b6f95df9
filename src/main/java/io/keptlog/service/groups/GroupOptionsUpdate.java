// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.base.Strings;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Flags;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.Micros;
import java.time.Instant;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** What one request changes in the options of a group. */
final class GroupOptionsUpdate {
    private static final ErrorCode INVALID = ErrorCode.INVALID_OPTION_VALUE;
    private static final int PAUSE_AFTER_MAX = 1_000_000;
    private static final int IN_FLIGHT_MAX = 1_000_000;
    /** The options whose default is another for a queue. */
    private static final Set<GroupOption> OF_QUEUES =
            Set.of(GroupOption.BACKOFF, GroupOption.MAX_DELIVERIES, GroupOption.PAUSE_AFTER);

    private final Map<GroupOption, String> texts = new EnumMap<>(GroupOption.class);
    private final Set<GroupOption> reset = EnumSet.noneOf(GroupOption.class);
    private final int userId;
    private final Instant now;
    private final boolean fairQueues;
    /** Empty if the request takes it away, and null if it says nothing about it. */
    private final @Nullable String deadLetterQueue;

    /**
     * @param resetKeys options that return to their default
     * @param fairQueues whether every broker can read the option {@code fair}, so that a new queue may get it
     * @throws KeptlogException UNSUPPORTED_OPTION_KEY, INVALID_OPTION_VALUE
     */
    GroupOptionsUpdate(
            Map<String, String> options, Set<String> resetKeys, int userId, Instant now, boolean fairQueues) {
        this.fairQueues = fairQueues;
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

    boolean namesAQueue() {
        return texts.containsKey(GroupOption.QUEUE);
    }

    /** @throws KeptlogException INVALID_OPTION_VALUE, OPTION_NOT_UPDATABLE, UNAUTHORIZED */
    GroupEntry applyTo(CatalogState state, TopicEntry topic, GroupEntry group) {
        Set<String> explicit = new TreeSet<>(group.options().explicit());
        texts.keySet().forEach(option -> explicit.add(option.key()));
        reset.forEach(option -> explicit.remove(option.key()));

        QueueEntry queue = withDeadLetterQueue(queue(state, topic, group));
        var old =
                new Base(group.options(), queue == null ? GroupOptions.DEFAULT : GroupOptions.QUEUE_DEFAULT, explicit);
        GroupOptions.Order order = order(old, queue);
        if (group.claimed() && order != group.options().order()) {
            throw new KeptlogException(
                    ErrorCode.OPTION_NOT_UPDATABLE,
                    queue == null
                            ? "'order' cannot be changed after the group's first claim; create another group."
                            : "A queue of this name needs the order '" + GroupOption.word(order)
                                    + "', but the order of this group is fixed; create another group.",
                    GroupOption.ORDER.key());
        }
        long backoffMillis = pause(GroupOption.BACKOFF, old, GroupOptions::backoffMillis);
        long backoffMaxMillis = explicit.contains(GroupOption.BACKOFF_MAX.key())
                ? pause(GroupOption.BACKOFF_MAX, old, GroupOptions::backoffMaxMillis)
                : Math.max(backoffMillis, GroupOptions.DEFAULT.backoffMaxMillis());
        if (backoffMillis > backoffMaxMillis && explicit.contains(GroupOption.BACKOFF.key())) {
            throw new KeptlogException(
                    INVALID, "'backoff' must not be longer than 'backoff_max'.", GroupOption.BACKOFF.key());
        }
        boolean paused = flag(GroupOption.PAUSED, old, GroupOptions::paused);
        String start = texts.get(GroupOption.START);
        String rateLimit = texts.get(GroupOption.RATE_LIMIT);
        GroupOptions.DeadLetterTopic target = deadLetterTopic(state, topic, old, queue);
        GroupEntry changed = group.with(new GroupOptions(
                order,
                start == null
                        ? base(GroupOption.START, old).startMicros()
                        : GroupOption.startMicros(start, GroupOption.START.key(), now, INVALID),
                value(
                        GroupOption.LEASE,
                        old,
                        GroupOptions::leaseMillis,
                        text -> GroupOption.millis(
                                text,
                                GroupOption.LEASE.key(),
                                queue == null ? GroupOptions.LEASE_MIN_MILLIS : 0,
                                queue == null ? GroupOptions.LEASE_MAX_MILLIS : GroupOptions.QUEUE_LEASE_MAX_MILLIS,
                                INVALID)),
                backoffMillis,
                backoffMaxMillis,
                maxDeliveries(old, queue != null, target != null),
                target,
                choice(GroupOption.ON_DEAD_LETTER, old, GroupOptions::onDeadLetter, GroupOptions.OnDeadLetter.values()),
                pause(GroupOption.DELAY, old, GroupOptions::delayMillis),
                paused,
                paused ? group.options().pauseReason() : null,
                number(GroupOption.PAUSE_AFTER, old, GroupOptions::pauseAfter, 0, PAUSE_AFTER_MAX),
                explicit,
                queue,
                flag(GroupOption.KEEP_SCHEDULED, old, GroupOptions::keepScheduled),
                rateLimit == null ? base(GroupOption.RATE_LIMIT, old).rateLimit() : GroupOption.rateLimit(rateLimit),
                number(GroupOption.MAX_IN_FLIGHT, old, GroupOptions::maxInFlight, 0, IN_FLIGHT_MAX),
                fair(old, queue)));
        if (queue == null) {
            return changed;
        }
        if (!seenBySqs(changed.options()).equals(seenBySqs(group.options()))) {
            var modified = new QueueEntry(queue.name(), Micros.of(now), queue.attributes(), queue.tags());
            changed = changed.with(changed.options().withQueue(modified));
        }
        // A queue keeps its messages even before the first receive.
        return changed.afterFirstClaim();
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
            CatalogState state, TopicEntry topic, Base old, @Nullable QueueEntry queue) {
        String name = texts.get(GroupOption.DEAD_LETTER_TOPIC);
        if (name == null) {
            return base(GroupOption.DEAD_LETTER_TOPIC, old).deadLetterTopic();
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
        return old == null
                ? new QueueEntry(name, Micros.of(now))
                : new QueueEntry(name, Micros.of(now), old.attributes(), old.tags());
    }

    private GroupOptions.Order order(Base old, @Nullable QueueEntry queue) {
        GroupOptions.Order chosen = choice(GroupOption.ORDER, old, GroupOptions::order, GroupOptions.Order.values());
        if (queue == null) {
            return chosen;
        }
        GroupOptions.Order needed = queue.fifo() ? GroupOptions.Order.KEY : GroupOptions.Order.NONE;
        if (chosen != needed && old.explicit.contains(GroupOption.ORDER.key())) {
            throw new KeptlogException(
                    INVALID,
                    "A queue has the order 'key' if its name ends in '.fifo', and 'none' otherwise; leave 'order' out.",
                    GroupOption.ORDER.key());
        }
        return needed;
    }

    private boolean fair(Base old, @Nullable QueueEntry queue) {
        if (old.explicit.contains(GroupOption.FAIR.key())) {
            return flag(GroupOption.FAIR, old, GroupOptions::fair);
        }
        // A queue of 0.3.0 is not fair, and a change of something else must not make it so.
        boolean anew = old.before.queue() == null || reset.contains(GroupOption.FAIR);
        return queue != null && !queue.fifo() && (anew ? fairQueues : old.before.fair());
    }

    private int maxDeliveries(Base old, boolean isQueue, boolean hasDeadLetterTopic) {
        if (isQueue && hasDeadLetterTopic && !old.explicit.contains(GroupOption.MAX_DELIVERIES.key())) {
            // Such a queue of 0.3.0 has no limit, and a change of something else must not give it one.
            boolean anew = sets(GroupOption.DEAD_LETTER_TOPIC) || reset.contains(GroupOption.MAX_DELIVERIES);
            return (anew ? GroupOptions.DEFAULT : old.before).maxDeliveries();
        }
        int max = number(
                GroupOption.MAX_DELIVERIES,
                old,
                GroupOptions::maxDeliveries,
                isQueue ? 0 : 1,
                GroupOptions.DELIVERIES_MAX);
        return max == 0 ? GroupOptions.UNLIMITED_DELIVERIES : max;
    }

    /** @param explicit after this request */
    private record Base(GroupOptions before, GroupOptions defaults, Set<String> explicit) {}

    /** Where an option that the request does not set gets its value. */
    private GroupOptions base(GroupOption option, Base old) {
        boolean isDefault =
                reset.contains(option) || (OF_QUEUES.contains(option) && !old.explicit.contains(option.key()));
        return isDefault ? old.defaults : old.before;
    }

    private <T> T value(GroupOption option, Base old, Function<GroupOptions, T> read, Function<String, T> parse) {
        String text = texts.get(option);
        return text == null ? read.apply(base(option, old)) : parse.apply(text);
    }

    private boolean flag(GroupOption option, Base old, Function<GroupOptions, Boolean> read) {
        return value(option, old, read, text -> Flags.parse(text)
                .orElseThrow(() ->
                        new KeptlogException(INVALID, "'" + option.key() + "' must be true or false.", option.key())));
    }

    private long pause(GroupOption option, Base old, Function<GroupOptions, Long> read) {
        return value(
                option,
                old,
                read,
                text -> GroupOption.millis(text, option.key(), 0, GroupOptions.PAUSE_MAX_MILLIS, INVALID));
    }

    private int number(GroupOption option, Base old, Function<GroupOptions, Integer> read, int min, int max) {
        return value(option, old, read, text -> Quantities.number(text.strip())
                .filter(number -> number >= min && number <= max)
                .orElseThrow(() -> new KeptlogException(
                        INVALID,
                        "'" + option.key() + "' must be a whole number from " + min + " to " + max + ".",
                        option.key()))
                .intValue());
    }

    private <E extends Enum<E>> E choice(GroupOption option, Base old, Function<GroupOptions, E> read, E[] all) {
        return value(
                option,
                old,
                read,
                text -> all[
                        oneOf(
                                option,
                                text,
                                Arrays.stream(all).map(GroupOption::word).toList())]);
    }

    private static int oneOf(GroupOption option, String text, List<String> words) {
        int index = words.indexOf(text.strip().toLowerCase(Locale.ROOT));
        if (index < 0) {
            throw new KeptlogException(
                    INVALID, "'" + option.key() + "' must be one of: " + String.join(", ", words) + ".", option.key());
        }
        return index;
    }
}
