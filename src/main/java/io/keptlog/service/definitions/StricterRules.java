// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Strings;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.users.AccessKeyService;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds what the previous release accepted in a definitions file and this one refuses. The planners have the same rules,
 * but they need an open store, and opening a store raises its format.
 */
public final class StricterRules {
    private static final List<String> TOPIC_DURATIONS = List.of("message_expiry", "idempotency_window");
    private static final List<String> GROUP_DURATIONS =
            List.of("start", "lease", "backoff", "backoff_max", "delay", "result_expiry");

    private StricterRules() {}

    /**
     * @param forDevelopment as for {@link DefinitionsFile#read}
     * @param exposesKeys whether the server has an archive, and no setting for the master secret
     * @throws io.keptlog.domain.KeptlogException BAD_REQUEST, with the line
     */
    public static void check(DefinitionsFile source, boolean forDevelopment, CatalogState stored, boolean exposesKeys) {
        Entry file = source.parse(Leniency.of(forDevelopment));
        for (Entry stream : file.each(Shape.STREAMS)) {
            checkStream(stream, stored.findStream(new Identifier.Name(stream.name())));
        }
        for (Entry user : file.each(Shape.USERS)) {
            checkUser(user, stored.findUser(new Identifier.Name(user.name())), exposesKeys);
        }
    }

    private static void checkStream(Entry stream, @Nullable StreamEntry stored) {
        var queues = new HashSet<>(stream.get(Shape.QUEUES).members().keySet());
        if (stored == null) {
            stream.requireClearName();
        } else {
            queues.addAll(stored.queues().keySet());
        }
        for (Entry topic : stream.each(Shape.TOPICS)) {
            TopicEntry old = stored == null ? null : stored.findTopic(new Identifier.Name(topic.name()));
            if (old == null && !stream.get(Shape.QUEUES).has(topic.name())) {
                topic.requireClearName();
            }
            requireUnits(topic.get(Shape.OPTIONS), TOPIC_DURATIONS);
            requireClearTimes(topic, old);
            for (Entry group : topic.each(Shape.GROUPS)) {
                requireUnits(group, GROUP_DURATIONS);
                String queue = group.text(GroupOption.QUEUE.key());
                if (!Strings.isNullOrEmpty(queue)) {
                    queues.add(queue);
                } else if (old == null || !hasGroup(old, group.name())) {
                    group.requireClearName();
                }
            }
        }
        for (Entry queue : stream.each(Shape.QUEUES)) {
            StreamEntry.QueueGroup old = stored == null ? null : stored.queues().get(queue.name());
            requireUnits(queue, GROUP_DURATIONS);
            requireClearTimes(queue, old == null ? null : old.topic());
        }
        for (Entry topic : stream.each(Shape.SNS_TOPICS)) {
            topic.each(Shape.SUBSCRIPTIONS).forEach(subscription -> SnsPlanner.requireQueue(subscription, queues));
        }
    }

    private static boolean hasGroup(TopicEntry topic, String name) {
        return topic.groups().values().stream().anyMatch(group -> group.name().equals(name));
    }

    private static void checkUser(Entry user, @Nullable UserEntry stored, boolean exposesKeys) {
        if (stored == null) {
            user.requireClearName();
        }
        user.each(Shape.TOKENS).forEach(token -> requireUnits(token, List.of(Shape.EXPIRY)));
        for (Entry identity : user.each(Shape.IDENTITIES)) {
            IdentityService.Wanted wanted = UserPlanner.wanted(identity);
            if (stored == null || !stored.identities().contains(wanted.identity())) {
                identity.check(() -> IdentityService.requireNarrow(wanted));
            }
        }
        for (Entry key : user.each(Shape.ACCESS_KEYS)) {
            if (exposesKeys && (stored == null || !stored.accessKeys().containsKey(key.name()))) {
                throw key.invalid(AccessKeyService.EXPOSED_BY_ARCHIVE);
            }
        }
    }

    private static void requireUnits(Entry parent, List<String> keys) {
        for (String key : keys) {
            String text = Strings.nullToEmpty(parent.text(key)).strip();
            String hint = Quantities.durationHint(text);
            if (!hint.isEmpty()
                    && (Quantities.lacksUnit(text) || Quantities.number(text).isEmpty())) {
                throw parent.get(key).invalid("This duration needs a clear unit." + hint);
            }
        }
    }

    private static void requireClearTimes(Entry parent, @Nullable TopicEntry stored) {
        for (Entry schedule : parent.each(Shape.SCHEDULES)) {
            schedule.check(() -> ScheduleRules.requireClearTimes(
                    Strings.emptyToNull(schedule.text("cron")),
                    Strings.emptyToNull(schedule.text("every")),
                    stored == null ? null : stored.schedules().get(schedule.name())));
        }
    }
}
