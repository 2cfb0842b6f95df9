// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.ScheduleEntry.TimeAndCount;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.schedules.ScheduleRules.Written;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides what one declaration of a worker does to the schedules of its topic. It stores nothing.
 *
 * <p>A start sets each declared schedule. A repeat only resumes dropped ones, so that old and new workers do not undo each
 * other's settings, or those of a user. A <em>leftover</em> is a running schedule of code that the declaration lacks. It is
 * dropped once the live workers have abandoned it, or at once if a new schedule is the same under another name.
 */
public final class CodeSchedules {
    /** How long old workers are expected to run beside new ones. */
    public static final Duration DEPLOYMENT_MAX = Duration.ofMinutes(10);

    private final ScheduleRules rules;
    private final CatalogState state;
    private final int userId;
    private final long nowMillis;
    private final List<Step> steps = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final Set<String> declared;
    private final Leftovers leftovers;
    /** The schedules as they are after the steps so far. */
    private final ScheduleDraft draft;

    /** When a schedule with each of the {@link Leftovers#traits} was last dropped, among those that are not declared. */
    private final Map<Object, Long> droppedMillis = new HashMap<>();

    /**
     * One entry to store. The steps must be stored in their order.
     *
     * @param before the entry that it replaces, or null for a new schedule
     */
    public record Step(Action action, @Nullable ScheduleEntry before, ScheduleEntry after) {}

    public enum Action {
        CREATED,
        CHANGED,
        /** Only its declarer changes. */
        ADOPTED,
        RESUMED,
        /** It is paused, because no live worker declares it. */
        DROPPED,
        /** It is paused, because it goes on under another name. */
        REPLACED
    }

    /** @param leftovers the names of those that go on running */
    public record Plan(List<Step> steps, List<String> warnings, Set<String> leftovers) {}

    private CodeSchedules(ScheduleRules rules, CatalogState state, TopicEntry topic, Set<String> declared, int userId) {
        this.rules = rules;
        this.state = state;
        this.declared = declared;
        this.userId = userId;
        nowMillis = rules.nowMillis();
        draft = new ScheduleDraft(topic);
        leftovers = new Leftovers(leftovers(topic, declared));
        topic.schedules().values().forEach(this::noteIfDropped);
    }

    /** Returns the running schedules of code that are not among these names. */
    public static List<ScheduleEntry> leftovers(TopicEntry topic, Set<String> declared) {
        return topic.schedules().values().stream()
                .filter(one -> one.runsFor(Declarer.CODE) && !declared.contains(one.name()))
                .toList();
    }

    /**
     * @param abandoned the leftovers that no live worker declares
     * @param outlastsDeployment whether live workers have declared the schedule of a name for {@link #DEPLOYMENT_MAX}.
     *     A rollback declares a name that was dropped long ago, and its twin is still live for a while
     * @throws io.keptlog.domain.KeptlogException as {@link ScheduleRules#set} does
     */
    public static Plan plan(
            ScheduleRules rules,
            CatalogState state,
            TopicEntry topic,
            Map<String, Written> declared,
            boolean isRepeat,
            Set<String> abandoned,
            Predicate<String> outlastsDeployment,
            int userId) {
        var plan = new CodeSchedules(rules, state, topic, declared.keySet(), userId);
        new TreeMap<>(declared).forEach((name, written) -> {
            ScheduleEntry old = topic.schedules().get(name);
            if (!isRepeat || (old != null && old.dropped())) {
                plan.declare(name, written, abandoned, outlastsDeployment.test(name));
            }
        });
        for (String name : abandoned) {
            ScheduleEntry old = plan.leftovers.remove(name);
            if (old != null) {
                plan.add(Action.DROPPED, rules.drop(state, plan.draft, old, Declarer.CODE, userId));
            }
        }
        return new Plan(plan.steps, plan.warnings, plan.leftovers.names());
    }

    private void declare(String name, Written written, Set<String> abandoned, boolean outlastsDeployment) {
        ScheduleEntry old = draft.get(name);
        if (old != null && old.declarer() == Declarer.RUNTIME) {
            warnings.add("The schedule '" + name + "' that the code declares is not set, because an application has"
                    + " set one of that name at run time. Rename it in the code.");
            return;
        }
        ScheduleEntry wanted = rules.set(state, draft, name, written, Declarer.CODE, userId);
        ScheduleEntry twin = old == null || old.dropped() ? leftovers.twinOf(wanted.settings()) : null;
        boolean twinIsLive = twin != null && !abandoned.contains(twin.name());
        if (twin != null
                && old != null
                && twinIsLive
                && outlastsDeployment
                && areBothMeant(old, wanted, twin, nowMillis)) {
            add(Action.RESUMED, withLatestMissedTime(wanted, old));
        } else if (twin != null && old != null && twinIsLive) {
            // This is an old worker that has started again. If it is a rollback, the twin is abandoned soon.
            warnings.add("The schedule '" + name + "' stays paused as long as workers declare '" + twin.name()
                    + "', which has replaced it.");
        } else if (twin != null) {
            replace(twin, name, written, old == null ? Action.CREATED : Action.RESUMED);
        } else if (old == null) {
            add(Action.CREATED, wanted);
        } else if (old.dropped()) {
            add(Action.RESUMED, withLatestMissedTime(wanted, old));
        } else if (wanted.equals(old.withDeclarer(Declarer.CODE, false))) {
            add(Action.ADOPTED, wanted);
        } else {
            add(Action.CHANGED, continuing(old, wanted));
        }
    }

    /**
     * Returns whether a dropped schedule that is still declared must run beside its twin. The twin makes other jobs, and
     * a deployment that had renamed the schedule would be over by now. So the two belong to different programs.
     */
    static boolean areBothMeant(ScheduleEntry dropped, ScheduleEntry wanted, ScheduleEntry twin, long nowMillis) {
        return !wanted.settings().equals(twin.settings())
                && nowMillis - dropped.since().millis() >= DEPLOYMENT_MAX.toMillis();
    }

    /** See {@link Leftovers#twinOf}. */
    static @Nullable ScheduleEntry twinOf(Settings settings, Collection<ScheduleEntry> others) {
        return new Leftovers(others).twinOf(settings);
    }

    private static boolean haveSameTimes(Settings one, Settings other) {
        return Objects.equals(one.cron(), other.cron())
                && one.everyMillis() == other.everyMillis()
                && one.zone().equals(other.zone());
    }

    /**
     * The new name takes over the id under which the partition remembers the last job, so each time still makes exactly
     * one job. The old name stays as a paused schedule without a past.
     */
    private void replace(ScheduleEntry twin, String name, Written written, Action action) {
        leftovers.remove(twin.name());
        var renamed = new ScheduleEntry(
                name, twin.settings(), twin.userId(), twin.since(), twin.lost(), twin.newestId(), twin.places());
        ScheduleEntry successor = setAfterRenaming(twin, renamed, written);
        add(
                Action.REPLACED,
                new ScheduleEntry(
                        twin.name(),
                        twin.settings().withPaused(true),
                        twin.userId(),
                        new TimeAndCount(nowMillis, 0),
                        null,
                        draft.newId(),
                        List.of(),
                        Declarer.CODE,
                        true));
        add(action, continuing(renamed, successor));
    }

    /** Returns the entry that the settings would give if the twin had been renamed. It leaves the draft as it was. */
    private ScheduleEntry setAfterRenaming(ScheduleEntry twin, ScheduleEntry renamed, Written written) {
        ScheduleEntry former = draft.get(renamed.name());
        draft.remove(twin.name());
        draft.put(renamed);
        ScheduleEntry successor = rules.set(state, draft, renamed.name(), written, Declarer.CODE, userId);
        draft.remove(renamed.name());
        draft.put(twin);
        if (former != null) {
            draft.put(former);
        }
        return successor;
    }

    /** If the times stay the same, one that is still waiting for its job gets it, as it may be just after a restart. */
    private static ScheduleEntry continuing(ScheduleEntry old, ScheduleEntry changed) {
        return haveSameTimes(old.settings(), changed.settings()) ? withPast(changed, old.since(), old.lost()) : changed;
    }

    /** Leaves out the times at which a twin, which was dropped later, has made the job. */
    private ScheduleEntry withLatestMissedTime(ScheduleEntry resumed, ScheduleEntry dropped) {
        long from = Leftovers.traits(resumed.settings()).stream()
                .mapToLong(trait -> droppedMillis.getOrDefault(trait, Long.MIN_VALUE))
                .reduce(dropped.since().millis(), Math::max);
        Timetable timetable = Timetable.of(resumed.settings());
        long missed = from < nowMillis ? timetable.count(from, nowMillis) : 0;
        long since = missed == 0 ? nowMillis : timetable.nth(from, nowMillis, missed) - 1;
        return withPast(resumed, new TimeAndCount(since, resumed.since().times()), resumed.lost());
    }

    private static ScheduleEntry withPast(ScheduleEntry entry, TimeAndCount since, @Nullable TimeAndCount lost) {
        return new ScheduleEntry(
                entry.name(),
                entry.settings(),
                entry.userId(),
                since,
                lost,
                entry.newestId(),
                entry.places(),
                entry.declarer(),
                entry.dropped());
    }

    private void add(Action action, ScheduleEntry after) {
        ScheduleEntry before = draft.get(after.name());
        if (!after.equals(before)) {
            steps.add(new Step(action, before, after));
            draft.put(after);
            noteIfDropped(after);
        }
    }

    private void noteIfDropped(ScheduleEntry schedule) {
        if (schedule.dropped() && !declared.contains(schedule.name())) {
            long since = schedule.since().millis();
            Leftovers.traits(schedule.settings()).forEach(trait -> droppedMillis.merge(trait, since, Math::max));
        }
    }
}
