// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.groups.GroupOption;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/** Records which options of a group a file has set, and finds those that it has dropped. */
final class GroupSetters {
    /** To reset one of these would repeat jobs, be refused, or delete the queue. */
    private static final Set<String> LASTING =
            Set.of(GroupOption.START.key(), GroupOption.ORDER.key(), GroupOption.QUEUE.key());

    private GroupSetters() {}

    /** Returns the keys of the options that return to their defaults. */
    static Set<String> dropped(Entry declared, Resource resource, GroupOptions options, Draft draft) {
        var keys = new TreeSet<>(options.setBy().keySet());
        keys.removeIf(key -> !draft.notes.isSetter(options.setterOf(key)));
        keys.removeAll(GroupTexts.named(declared));
        // The group has paused itself, so this pause is not the file's.
        if (options.pauseReason() != null) {
            keys.remove(GroupOption.PAUSED.key());
        }
        if (options.resultExpiryMillis() > GroupOptions.DEFAULT.resultExpiryMillis()
                && keys.remove(GroupOption.RESULT_EXPIRY.key())) {
            draft.warnOfKeptExpiry(resource, GroupOption.RESULT_EXPIRY.key());
        }
        keys.removeIf(key -> !draft.notes.mayReset(key + " for the " + resource));
        // A reset of a queue's dead letter queue also removes the name under which it would be connected again.
        if (options.queue() != null && keys.remove(GroupTexts.TARGET_TOPIC)) {
            keys.add(GroupTexts.TARGET_QUEUE);
        }
        return keys;
    }

    /** Returns the group with the file as the setter of each option that it names. */
    static GroupEntry declared(Entry declared, GroupEntry group, String setter) {
        GroupOptions options = group.options();
        for (String key : GroupTexts.named(declared)) {
            if (options.explicit().contains(key) && !LASTING.contains(key)) {
                options = options.withSetter(key, setter);
            }
        }
        return group.with(options);
    }

    /** For a file that is not applied again: it becomes the setter of the options that have its values, and no setter. */
    static void keep(Draft reviewed, Draft kept) {
        for (StreamEntry stream : kept.before.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                for (GroupEntry old : kept.latest(topic).groups().values()) {
                    GroupEntry drafted = reviewed.latest(topic).groups().get(old.id());
                    if (drafted != null) {
                        keep(topic, old, drafted, kept);
                    }
                }
            }
        }
    }

    private static void keep(TopicEntry topic, GroupEntry old, GroupEntry drafted, Draft kept) {
        Map<String, String> present = GroupTexts.options(kept.before, topic, old);
        Map<String, String> wanted = GroupTexts.options(kept.before, topic, drafted);
        GroupOptions options = old.options();
        for (var set : drafted.options().setBy().entrySet()) {
            String key = set.getKey();
            if (kept.notes.isSetter(set.getValue())
                    && !options.setBy().containsKey(key)
                    && Objects.equals(present.get(key), wanted.get(key))) {
                options = options.withSetter(key, set.getValue());
            }
        }
        if (!options.equals(old.options())) {
            kept.putUnreported(kept.latest(topic).with(old.with(options)));
        }
    }
}
