// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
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

/** What one request changes in the options of a group. */
final class GroupOptionsUpdate {
    private static final ErrorCode INVALID = ErrorCode.INVALID_OPTION_VALUE;
    private static final int PAUSE_AFTER_MAX = 1_000_000;

    private final Map<GroupOption, String> texts = new EnumMap<>(GroupOption.class);
    private final Set<GroupOption> reset = EnumSet.noneOf(GroupOption.class);
    private final int userId;
    private final Instant now;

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
    }

    /** @throws KeptlogException INVALID_OPTION_VALUE, OPTION_NOT_UPDATABLE, UNAUTHORIZED */
    GroupEntry applyTo(CatalogState state, TopicEntry topic, GroupEntry group) {
        GroupOptions old = group.options();
        Set<String> explicit = new TreeSet<>(old.explicit());
        texts.keySet().forEach(option -> explicit.add(option.key()));
        reset.forEach(option -> explicit.remove(option.key()));

        GroupOptions.Order order = choice(GroupOption.ORDER, old, GroupOptions::order, GroupOptions.Order.values());
        if (group.claimed() && order != old.order()) {
            throw new KeptlogException(
                    ErrorCode.OPTION_NOT_UPDATABLE,
                    "'order' cannot be changed after the group's first claim; create another group.",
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
        boolean paused = value(
                GroupOption.PAUSED,
                old,
                GroupOptions::paused,
                text -> oneOf(GroupOption.PAUSED, text, List.of("false", "true")) == 1);
        String start = texts.get(GroupOption.START);
        String deadLetterTopic = texts.get(GroupOption.DEAD_LETTER_TOPIC);
        return group.with(new GroupOptions(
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
                                GroupOptions.LEASE_MIN_MILLIS,
                                GroupOptions.LEASE_MAX_MILLIS,
                                INVALID)),
                backoffMillis,
                backoffMaxMillis,
                number(GroupOption.MAX_DELIVERIES, old, GroupOptions::maxDeliveries, 1, GroupOptions.DELIVERIES_MAX),
                deadLetterTopic == null
                        ? base(GroupOption.DEAD_LETTER_TOPIC, old).deadLetterTopic()
                        : DeadLetterTopics.choose(state, topic, deadLetterTopic, userId),
                choice(GroupOption.ON_DEAD_LETTER, old, GroupOptions::onDeadLetter, GroupOptions.OnDeadLetter.values()),
                pause(GroupOption.DELAY, old, GroupOptions::delayMillis),
                paused,
                paused ? old.pauseReason() : null,
                number(GroupOption.PAUSE_AFTER, old, GroupOptions::pauseAfter, 0, PAUSE_AFTER_MAX),
                explicit));
    }

    /** Where an option that the request does not set gets its value. */
    private GroupOptions base(GroupOption option, GroupOptions old) {
        return reset.contains(option) ? GroupOptions.DEFAULT : old;
    }

    private <T> T value(
            GroupOption option, GroupOptions old, Function<GroupOptions, T> read, Function<String, T> parse) {
        String text = texts.get(option);
        return text == null ? read.apply(base(option, old)) : parse.apply(text);
    }

    private long pause(GroupOption option, GroupOptions old, Function<GroupOptions, Long> read) {
        return value(
                option,
                old,
                read,
                text -> GroupOption.millis(text, option.key(), 0, GroupOptions.PAUSE_MAX_MILLIS, INVALID));
    }

    private int number(GroupOption option, GroupOptions old, Function<GroupOptions, Integer> read, int min, int max) {
        return value(option, old, read, text -> Quantities.number(text.strip())
                .filter(number -> number >= min && number <= max)
                .orElseThrow(() -> new KeptlogException(
                        INVALID,
                        "'" + option.key() + "' must be a whole number from " + min + " to " + max + ".",
                        option.key()))
                .intValue());
    }

    private <E extends Enum<E>> E choice(
            GroupOption option, GroupOptions old, Function<GroupOptions, E> read, E[] all) {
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
