// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Strings;
import io.keptlog.domain.Flags;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.schedules.ScheduleDraft;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.schedules.ScheduleWarnings;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Works out which schedules a definitions file creates, changes or drops. A queue's schedules are stored in its topic. */
public final class SchedulePlanner {
    private static final String CRON = "cron";
    private static final String EVERY = "every";
    private static final String ZONE = "zone";
    private static final String TASK = "task";
    private static final String PAYLOAD = "payload";
    private static final String KEY = "key";
    private static final String CONTENT_TYPE = "content_type";
    private static final String PAUSED = "paused";
    private static final String EXPIRES = "expires";
    private static final String UNIQUE = "unique";
    private static final String HEADERS = "headers";

    static final Shape SHAPE = new Shape.Members()
            .and(
                    List.of(CRON, EVERY, ZONE, TASK, PAYLOAD, KEY, CONTENT_TYPE, EXPIRES, UNIQUE, PAUSED),
                    Shape.Value.TEXT)
            .and(HEADERS, new Shape.Named(Shape.Value.TEXT));

    private final ScheduleRules rules;

    public SchedulePlanner(ScheduleRules rules) {
        this.rules = rules;
    }

    void plan(Entry file, Draft draft) {
        CatalogState state = draft.state();
        for (Entry declared : file.each(Shape.STREAMS)) {
            StreamEntry stream = Draft.requireStream(state, declared, declared.name());
            // A topic and its queues can each have a list of schedules, and together they declare those of the topic.
            var lists = new LinkedHashMap<String, List<Entry>>();
            for (Entry topic : declared.each(Shape.TOPICS)) {
                if (topic.has(Shape.SCHEDULES)) {
                    lists.computeIfAbsent(topic.name(), name -> new ArrayList<>())
                            .add(topic.get(Shape.SCHEDULES));
                }
            }
            for (Entry queue : declared.each(Shape.QUEUES)) {
                if (queue.has(Shape.SCHEDULES)) {
                    TopicEntry topic = Objects.requireNonNull(stream.queues().get(queue.name()))
                            .topic();
                    lists.computeIfAbsent(topic.name(), name -> new ArrayList<>())
                            .add(queue.get(Shape.SCHEDULES));
                }
            }
            lists.forEach((name, ofTopic) -> plan(
                    ofTopic,
                    Resource.stream(stream.name()).topic(name),
                    Draft.requireTopic(stream, declared, name),
                    draft));
        }
    }

    private void plan(List<Entry> lists, Resource parent, TopicEntry topic, Draft draft) {
        var schedules = new ScheduleDraft(draft.latest(topic));
        var seen = new LinkedHashSet<String>();
        for (Entry list : lists) {
            for (Entry declared : list.members().values()) {
                if (!seen.add(declared.name())) {
                    throw declared.invalid(
                            "The file declares this schedule twice, because a queue has the schedules of its topic. Remove one of the two.");
                }
                schedule(declared, draft.declare(parent.schedule(declared.name())), schedules, draft);
            }
        }
        for (ScheduleEntry old : topic.schedules().values()) {
            if (old.runsFor(Declarer.FILE)
                    && !seen.contains(old.name())
                    && draft.notes.dropsFromList(keyOf(topic, old.name()))) {
                drop(lists.getFirst(), parent.schedule(old.name()), schedules, old, draft);
            }
        }
        draft.put(schedules);
        draft.takeover.schedules(parent, topic, seen);
    }

    private static String keyOf(TopicEntry topic, String name) {
        return FileNotes.keyOf(topic, "schedule/" + name);
    }

    private void drop(Entry list, Resource resource, ScheduleDraft schedules, ScheduleEntry old, Draft draft) {
        TopicEntry topic = schedules.before();
        var held = draft.held.on(topic.streamId(), topic.id());
        list.requirePermission(held.manageJobs(), "manage_jobs");
        list.requirePermission(held.sendMessages(), "send_messages");
        schedules.put(rules.drop(draft.before, schedules, old, Declarer.FILE, draft.userId()));
        draft.report(resource, false, List.of("paused, because the file does not declare it"));
    }

    /**
     * For a file that is not applied again: it still becomes the declarer of those of its schedules that have none. Those
     * were stored before the catalog recorded declarers, and would otherwise run twice after a renaming.
     */
    static void keepDeclarers(Draft reviewed, Draft kept) {
        for (StreamEntry stream : kept.before.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                var schedules = new ScheduleDraft(kept.latest(topic));
                for (ScheduleEntry old : topic.schedules().values()) {
                    ScheduleEntry drafted = reviewed.latest(topic).schedules().get(old.name());
                    if (old.declarer() == Declarer.NONE && drafted != null && drafted.declarer() == Declarer.FILE) {
                        schedules.put(old.withDeclarer(Declarer.FILE, false));
                    }
                }
                kept.put(schedules);
            }
        }
    }

    private void schedule(Entry declared, Resource resource, ScheduleDraft schedules, Draft draft) {
        TopicEntry topic = schedules.before();
        var held = draft.held.on(topic.streamId(), topic.id());
        declared.requirePermission(held.manageJobs(), "manage_jobs");
        ScheduleEntry old = schedules.get(declared.name());
        Map<String, String> present = old == null ? Map.of() : texts(old.settings());
        Map<String, String> headers = old == null ? Map.of() : old.settings().headers();
        String key = keyOf(topic, declared.name());
        Set<String> dropped = old == null
                ? Set.of()
                : draft.notes.dropSettings(
                        resource,
                        key,
                        droppable(old.settings()),
                        declared.members().keySet());
        ScheduleRules.Written written = written(declared.withEmpty(dropped), present, headers);
        ScheduleEntry entry = declared.located(
                () -> rules.set(draft.before, schedules, declared.name(), written, Declarer.FILE, draft.userId()));
        Settings settings = entry.settings();
        draft.notes.declare(key, "");
        draft.notes.declareSettings(key, droppable(settings), declared.members().keySet());
        if (old == null || !old.settings().equals(settings)) {
            declared.requirePermission(held.sendMessages(), "send_messages");
            schedules.put(entry);
            draft.report(resource, old == null, differences(present, headers, settings, old == null));
            draft.warnOfChange(resource, ScheduleWarnings.of(topic, settings));
        } else if (old.declarer() != entry.declarer() || old.dropped()) {
            schedules.put(old.withDeclarer(entry.declarer(), entry.dropped()));
        }
        var named = new HashSet<>(texts(settings).keySet());
        if (!settings.headers().isEmpty()) {
            named.add(HEADERS);
        }
        draft.leaves(resource, named, declared.members().keySet());
    }

    /** Returns the settings that a schedule can do without. */
    private static Map<String, String> droppable(Settings settings) {
        Map<String, String> texts = texts(settings);
        texts.keySet().removeAll(Set.of(CRON, EVERY, PAYLOAD));
        if (!settings.headers().isEmpty()) {
            texts.put(HEADERS, settings.headers().toString());
        }
        return texts;
    }

    /** Describes what has changed. It never shows a payload, a key or a header, because they may contain a secret. */
    private static List<String> differences(
            Map<String, String> present, Map<String, String> headers, Settings settings, boolean isNew) {
        var before = new TreeMap<>(present);
        Map<String, String> after = texts(settings);
        var hidden = new ArrayList<String>();
        for (String key : List.of(PAYLOAD, KEY)) {
            if (!Objects.equals(before.remove(key), after.remove(key)) && !isNew) {
                hidden.add("new " + key);
            }
        }
        if (!headers.equals(settings.headers()) && !isNew) {
            hidden.add("new " + HEADERS);
        }
        List<String> differences = Draft.differences(before, after);
        differences.addAll(hidden);
        return differences;
    }

    /**
     * Applies what the file declares to the schedule's present settings. A setting that the file has never named is kept, and
     * an empty text removes one. Setting {@code cron} removes {@code every}, and the other way round.
     */
    private static ScheduleRules.Written written(
            Entry declared, Map<String, String> present, Map<String, String> headers) {
        var texts = new TreeMap<>(present);
        if (!Strings.isNullOrEmpty(declared.text(CRON))) {
            texts.remove(EVERY);
        } else if (!Strings.isNullOrEmpty(declared.text(EVERY))) {
            texts.keySet().removeAll(Set.of(CRON, ZONE));
        }
        texts.putAll(declared.texts());
        texts.values().removeIf(String::isEmpty);
        return new ScheduleRules.Written(
                texts.get(CRON),
                texts.get(EVERY),
                texts.get(ZONE),
                texts.get(TASK),
                texts.get(PAYLOAD),
                texts.get(KEY),
                declared.has(HEADERS) ? declared.get(HEADERS).texts() : headers,
                texts.get(CONTENT_TYPE),
                flag(declared, PAUSED),
                texts.get(EXPIRES),
                Objects.requireNonNullElse(flag(declared, UNIQUE), present.containsKey(UNIQUE)));
    }

    /** Returns null if the file does not have this member. */
    private static @Nullable Boolean flag(Entry declared, String member) {
        String text = declared.text(member);
        return text == null
                ? null
                : Flags.parse(text.isEmpty() ? "false" : text)
                        .orElseThrow(() -> declared.get(member).invalid("'" + member + "' must be true or false."));
    }

    private static Map<String, String> texts(Settings settings) {
        var texts = new TreeMap<>(Map.of(
                CRON, Strings.nullToEmpty(settings.cron()),
                EVERY, Strings.nullToEmpty(ScheduleRules.every(settings)),
                ZONE, settings.zone().equals(ScheduleRules.UTC) ? "" : settings.zone(),
                TASK, Strings.nullToEmpty(settings.task()),
                PAYLOAD, settings.payload(),
                KEY, Strings.nullToEmpty(settings.key()),
                CONTENT_TYPE, Strings.nullToEmpty(settings.contentType()),
                EXPIRES, Strings.nullToEmpty(ScheduleRules.expires(settings)),
                UNIQUE, settings.unique() ? "true" : "",
                PAUSED, settings.paused() ? "true" : ""));
        texts.values().removeIf(String::isEmpty);
        return texts;
    }

    /**
     * Returns the settings for an export. It leaves out {@code paused}, so that applying an old export neither pauses nor
     * resumes a schedule.
     */
    static Tree written(Settings settings) {
        Map<String, String> texts = texts(settings);
        texts.remove(PAUSED);
        return Tree.of(texts).section(HEADERS, Tree.of(settings.headers()));
    }
}
