// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.ScheduleStamp;
import java.util.BitSet;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * The schedules of one topic while a request changes them. A {@link TopicEntry} copies all its schedules at each change,
 * but here a change takes about the same time however many there are. Nothing is stored. For one thread.
 */
public final class ScheduleDraft {
    private final TopicEntry before;
    private final SortedMap<String, ScheduleEntry> schedules;
    private final BitSet slots = new BitSet();
    private long chars;
    private boolean changed;

    public ScheduleDraft(TopicEntry topic) {
        before = topic;
        schedules = new TreeMap<>(topic.schedules());
        schedules.values().forEach(one -> count(one, true));
    }

    /** Returns the topic as it was before any change. */
    public TopicEntry before() {
        return before;
    }

    /** Returns the topic with all changes so far. It is a copy, so call this only once. */
    public TopicEntry after() {
        return before.withSchedules(schedules);
    }

    public boolean isChanged() {
        return changed;
    }

    public @Nullable ScheduleEntry get(String name) {
        return schedules.get(name);
    }

    /** Works like {@link TopicEntry#with(ScheduleEntry)}. */
    public void put(ScheduleEntry schedule) {
        remove(schedule.name());
        ScheduleEntry placed = before.placed(schedule);
        schedules.put(placed.name(), placed);
        count(placed, true);
        changed = true;
    }

    void remove(String name) {
        ScheduleEntry old = schedules.remove(name);
        if (old != null) {
            count(old, false);
            changed = true;
        }
    }

    private void count(ScheduleEntry schedule, boolean isAdded) {
        slots.set(schedule.slot(), isAdded);
        chars += (isAdded ? 1 : -1) * ScheduleRules.chars(schedule.settings());
    }

    int size() {
        return schedules.size();
    }

    /** Returns the sum of {@link ScheduleRules#chars}. */
    long chars() {
        return chars;
    }

    /** Returns a random id whose slot no schedule has; see {@link ScheduleStamp#SLOTS}. */
    long newId() {
        return ScheduleStamp.newId(slots.nextClearBit(0), ThreadLocalRandom.current());
    }
}
