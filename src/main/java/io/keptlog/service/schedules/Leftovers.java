// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import com.google.common.collect.MultimapBuilder;
import com.google.common.collect.SortedSetMultimap;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The running schedules of code that a declaration lacks, indexed so that a new schedule finds its twin without looking at
 * all of them. Two schedules are twins if they have the same task, and also the same times or the same payload.
 */
final class Leftovers {
    private final Map<String, ScheduleEntry> byName = new TreeMap<>();
    private final SortedSetMultimap<Object, String> namesByTrait =
            MultimapBuilder.hashKeys().treeSetValues().build();

    private record Times(@Nullable String task, @Nullable String cron, long everyMillis, String zone) {}

    private record Payload(@Nullable String task, String payload) {}

    Leftovers(Collection<ScheduleEntry> schedules) {
        for (ScheduleEntry schedule : schedules) {
            byName.put(schedule.name(), schedule);
            keys(schedule.settings()).forEach(key -> namesByTrait.put(key, schedule.name()));
        }
    }

    /** Returns two values, of which twins have at least one in common. */
    static List<Object> traits(Settings settings) {
        return List.of(
                new Times(settings.task(), settings.cron(), settings.everyMillis(), settings.zone()),
                new Payload(settings.task(), settings.payload()));
    }

    /** A schedule is indexed by each of its traits, and by both together. */
    private static Stream<Object> keys(Settings settings) {
        List<Object> traits = traits(settings);
        return Stream.concat(traits.stream(), Stream.<Object>of(traits));
    }

    /** Finds the schedule that these settings continue under another name. One that has both traits is preferred. */
    @Nullable
    ScheduleEntry twinOf(Settings settings) {
        List<Object> traits = traits(settings);
        return firstName(traits)
                .or(() -> traits.stream()
                        .flatMap(trait -> firstName(trait).stream())
                        .min(Comparator.naturalOrder()))
                .map(byName::get)
                .orElse(null);
    }

    private Optional<String> firstName(Object key) {
        return namesByTrait.get(key).stream().findFirst();
    }

    @Nullable
    ScheduleEntry remove(String name) {
        ScheduleEntry removed = byName.remove(name);
        if (removed != null) {
            keys(removed.settings()).forEach(key -> namesByTrait.remove(key, name));
        }
        return removed;
    }

    Set<String> names() {
        return byName.keySet();
    }
}
