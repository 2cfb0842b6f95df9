// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.ScheduleEntry.TimeAndCount;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.PayloadHeaders;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.TaskName;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.Senders;
import io.keptlog.service.send.TaskPayloads;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Checks the settings of schedules and makes their entries, for the API and for definitions files. It stores nothing. */
public final class ScheduleRules {
    public static final String UTC = "UTC";
    /**
     * This must not exceed {@link ScheduleStamp#SLOTS}, the number of schedules whose last job a partition can
     * remember.
     */
    public static final int SCHEDULES_PER_TOPIC_MAX = 10_000;
    /** The limit for the payload, key, headers and content type of one schedule together. */
    public static final int JOB_MAX_CHARS = 32 << 10;
    /** The limit for those texts in all schedules of a topic together. Every server keeps them in memory. */
    public static final int JOBS_PER_TOPIC_MAX_CHARS = 4 << 20;

    private static final int HEADERS_MAX = 100;
    private static final Duration EVERY_MIN = Duration.ofSeconds(1);
    private static final Duration EVERY_MAX = Duration.ofDays(3_650);
    /** Finds months or years in a valid duration. In ISO 8601, an M means months only before the T. */
    private static final Pattern CALENDAR_UNIT =
            Pattern.compile("^P[^T]*[YM]|[0-9] ?(months?|y|years?)(?![a-z])", Pattern.CASE_INSENSITIVE);

    private static final String USE_CRON =
            " To follow the calendar, set 'cron' in place of 'every', for example to @monthly or @yearly.";

    private final InstantSource clock;

    public ScheduleRules(InstantSource clock) {
        this.clock = clock;
    }

    /**
     * Settings as a user has written them.
     *
     * @param paused null to leave the pause as it is
     */
    public record Written(
            @Nullable String cron,
            @Nullable String every,
            @Nullable String zone,
            @Nullable String task,
            @Nullable String payload,
            @Nullable String key,
            Map<String, String> headers,
            @Nullable String contentType,
            @Nullable Boolean paused,
            @Nullable String expires,
            boolean unique) {}

    /**
     * Returns the catalog entry that results when a user sets a schedule. Declaring a dropped schedule lifts its pause.
     *
     * @param declarer {@link Declarer#NONE} for a user who sets the schedule directly. It then keeps its declarer
     * @throws KeptlogException BAD_REQUEST, or the error that a send would get for such a key or header
     */
    public ScheduleEntry set(
            CatalogState state, TopicEntry topic, String name, Written written, Declarer declarer, int userId) {
        return set(state, new ScheduleDraft(topic), name, written, declarer, userId);
    }

    /** The same for one of many schedules. It does not change the draft. */
    public ScheduleEntry set(
            CatalogState state, ScheduleDraft draft, String name, Written written, Declarer declarer, int userId) {
        ScheduleEntry old = draft.get(name);
        if (old != null) {
            requireOwn(old, declarer, written.task);
        }
        boolean declares = declarer != Declarer.NONE;
        boolean staysPaused = old != null && old.settings().paused() && !(declares && old.dropped());
        Settings settings = check(written, Objects.requireNonNullElse(written.paused, staysPaused));
        TaskPayloads.check(draft.before(), settings.task(), settings.payload());
        String cron = settings.cron();
        if (cron != null) {
            requireStepsWithinFields(cron, old);
        }
        ScheduleEntry entry = entry(state, draft, name, settings, userId);
        if (declares) {
            return entry.withDeclarer(declarer, false);
        }
        return written.paused == null ? entry : afterUserDecided(entry);
    }

    /**
     * Keeps code and applications from changing each other's schedules, and an application from changing those of
     * another task. Users and files may change any schedule.
     *
     * @param task the task for which the schedule is to be set or deleted
     * @throws KeptlogException SCHEDULE_NAME_TAKEN
     */
    static void requireOwn(ScheduleEntry old, Declarer by, @Nullable String task) {
        String holder = null;
        if (by == Declarer.CODE && old.declarer() == Declarer.RUNTIME) {
            holder = "was set at run time, so code cannot declare it";
        } else if (by == Declarer.RUNTIME && !Objects.equals(old.settings().task(), task)) {
            String other = old.settings().task();
            holder = other == null ? "belongs to no task" : "belongs to the task '" + other + "'";
        } else if (by == Declarer.RUNTIME && old.declarer() == Declarer.CODE && !old.dropped()) {
            holder = "is declared in a worker's code";
        } else if (by == Declarer.RUNTIME && old.declarer() == Declarer.FILE && !old.dropped()) {
            holder = "is declared in a definitions file";
        }
        if (holder != null) {
            throw new KeptlogException(
                    ErrorCode.SCHEDULE_NAME_TAKEN,
                    "The schedule '" + old.name() + "' " + holder + ". Nothing was changed.",
                    "name");
        }
    }

    long nowMillis() {
        return clock.millis();
    }

    /** Returns the entry that results when a user pauses or resumes a schedule. */
    ScheduleEntry setPaused(CatalogState state, TopicEntry topic, ScheduleEntry old, boolean paused, int userId) {
        return afterUserDecided(entry(
                state, new ScheduleDraft(topic), old.name(), old.settings().withPaused(paused), userId));
    }

    /**
     * A user's decision replaces the pause of a dropped schedule. If the user pauses it, declaring it does not resume it.
     * If the user resumes it, it loses its declarer, which would otherwise pause it again.
     */
    private static ScheduleEntry afterUserDecided(ScheduleEntry entry) {
        return entry.dropped()
                ? entry.withDeclarer(entry.settings().paused() ? entry.declarer() : Declarer.NONE, false)
                : entry;
    }

    /** Returns the schedule paused as dropped. It stays as it is if it has another declarer, or is paused already. */
    public ScheduleEntry drop(CatalogState state, TopicEntry topic, ScheduleEntry old, Declarer declarer, int userId) {
        return drop(state, new ScheduleDraft(topic), old, declarer, userId);
    }

    /** The same for one of many schedules. It does not change the draft. */
    public ScheduleEntry drop(
            CatalogState state, ScheduleDraft draft, ScheduleEntry old, Declarer declarer, int userId) {
        return old.runsFor(declarer)
                ? entry(state, draft, old.name(), old.settings().withPaused(true), userId)
                        .withDeclarer(declarer, true)
                : old;
    }

    /** A stored expression stays valid, so that the schedule's other settings can still be changed. */
    private static void requireStepsWithinFields(String cron, @Nullable ScheduleEntry old) {
        if (old != null && cron.equals(old.settings().cron())) {
            return;
        }
        CronSteps.beyondItsField(cron).ifPresent(reason -> {
            throw invalid(reason, "cron");
        });
    }

    /** Checks what a user has written, and returns it in the form in which it is stored. */
    private Settings check(Written written, boolean paused) {
        String cron = written.cron == null ? null : withSingleSpaces(written.cron);
        if ((cron == null) == (written.every == null)) {
            throw invalid("A schedule needs either 'cron' or 'every', but not both.", cron == null ? "cron" : "every");
        }
        String zone = zone(Objects.requireNonNullElse(written.zone, UTC), cron != null);
        if (written.payload == null || written.payload.isEmpty()) {
            throw invalid("A schedule needs a 'payload', which must not be empty.", "payload");
        }
        var settings = new Settings(
                cron,
                written.every == null ? 0 : everyMillis(written.every),
                zone,
                written.task == null ? null : TaskName.checked(written.task, "task"),
                written.payload,
                written.key,
                new TreeMap<>(written.headers),
                written.contentType,
                paused,
                written.expires == null ? JobOptions.NEVER : JobOptions.parseExpires(written.expires),
                written.unique);
        requireSendable(settings);
        if (cron != null && new CronTimetable(cron, zone).next(clock.millis()).isEmpty()) {
            throw invalid("'cron' never fires, because none of its months has such a day.", "cron");
        }
        return settings;
    }

    private static String withSingleSpaces(String cron) {
        return cron.replaceAll("[\\s\\h]+", " ").strip();
    }

    private static String zone(String written, boolean hasCron) {
        String zone = TimeZones.properName(written)
                .orElseThrow(
                        () -> invalid("'zone' must be the name of a time zone, such as UTC or Europe/Berlin.", "zone"));
        if (!hasCron && !zone.equals(UTC)) {
            throw invalid("'zone' works only with 'cron', because 'every' does not follow local time.", "zone");
        }
        return zone;
    }

    private static long everyMillis(String text) {
        if (Quantities.duration(text).isPresent() && CALENDAR_UNIT.matcher(text).find()) {
            throw invalid(
                    "'every' cannot count months or years, because their lengths vary." + USE_CRON
                            + " For a fixed interval, write days, as in 30d.",
                    "every");
        }
        String minutes = text.replace('M', 'm');
        if (Quantities.duration(text).isEmpty() && Quantities.duration(minutes).isPresent()) {
            throw invalid(
                    "The unit M in 'every' is ambiguous. For minutes, write " + minutes + "." + USE_CRON, "every");
        }
        return Quantities.duration(text)
                .filter(every -> every.compareTo(EVERY_MIN) >= 0 && every.compareTo(EVERY_MAX) <= 0)
                .filter(every -> every.equals(Duration.ofMillis(every.toMillis())))
                .orElseThrow(() -> invalid(
                        "'every' must be a duration with a unit, such as 30s or 1h, from 1s to " + EVERY_MAX.toDays()
                                + "d and in whole milliseconds." + Quantities.durationHint(text),
                        "every"))
                .toMillis();
    }

    /** Returns the interval as text that {@link #set} accepts, or null if the schedule has a cron expression. */
    public static @Nullable String every(Settings settings) {
        return settings.cron() != null
                ? null
                : Quantities.writtenMicros(TimeUnit.MILLISECONDS.toMicros(settings.everyMillis()));
    }

    /** Returns the expiry as text that {@link #set} accepts, or null if the schedule's jobs never expire. */
    public static @Nullable String expires(Settings settings) {
        return JobOptions.NONE.withExpires(settings.expiresMillis()).expiresText();
    }

    private static void requireSendable(Settings settings) {
        if (chars(settings) > JOB_MAX_CHARS) {
            throw invalid(
                    "The payload, key, headers and content type of a schedule can have at most " + JOB_MAX_CHARS
                            + " characters together.",
                    "payload");
        }
        if (settings.headers().size() > HEADERS_MAX) {
            throw invalid("A schedule can have at most " + HEADERS_MAX + " headers.", "headers");
        }
        requireText(settings.payload(), "payload");
        requireText(settings.key(), "key");
        requireText(settings.contentType(), "content_type");
        settings.headers().forEach((name, value) -> {
            if (name.equalsIgnoreCase(TaskName.HEADER)) {
                throw invalid("To give the jobs the header " + TaskName.HEADER + ", set 'task'.", "headers");
            }
            boolean isReserved = name.toLowerCase(Locale.ROOT).startsWith("keptlog-") && !PayloadHeaders.contains(name);
            if (name.isEmpty() || isReserved) {
                throw invalid("The name of a header must not be empty or begin with 'keptlog-'.", "headers");
            }
            requireText(name + ":" + value, "headers");
        });
        // Building the attributes applies the limits that any send has for its key and headers.
        var _ = JobMessage.attributes("", settings, 0);
    }

    private static void requireText(@Nullable String text, String field) {
        if (text != null
                && (text.isEmpty() || !StandardCharsets.UTF_8.newEncoder().canEncode(text))) {
            throw invalid("'" + field + "' must not be empty or contain an unpaired surrogate.", field);
        }
    }

    /** Returns the length of the texts that count towards {@link #JOB_MAX_CHARS}. */
    static long chars(Settings settings) {
        return settings.headers().entrySet().stream()
                        .mapToLong(header ->
                                header.getKey().length() + header.getValue().length())
                        .sum()
                + settings.payload().length()
                + Objects.toString(settings.key(), "").length()
                + Objects.toString(settings.contentType(), "").length();
    }

    /**
     * Returns the catalog entry that results when a user gives a schedule these settings. If it already has them, the
     * entry stays as it is, with one exception: if the schedule's user may no longer send, the given user replaces that
     * one.
     */
    private ScheduleEntry entry(CatalogState state, ScheduleDraft draft, String name, Settings settings, int userId) {
        TopicEntry topic = draft.before();
        ScheduleEntry old = draft.get(name);
        if (old != null && old.settings().equals(settings)) {
            return Senders.maySend(state, topic, old) ? old : old.withUser(userId);
        }
        requireRoom(draft, old, settings);
        long now = clock.millis();
        if (old == null) {
            requireName(name);
            return new ScheduleEntry(name, settings, userId, new TimeAndCount(now, 0), null, draft.newId(), List.of());
        }
        TimeAndCount lost = old.lost();
        if (lost != null && lost.millis() > old.since().millis()) {
            // Count the times up to the loss now, because that takes the old settings.
            lost = NextJob.countUpTo(old, lost.millis());
        }
        // Pausing and resuming keep the schedule's user. Otherwise it would depend on the permissions of whoever paused
        // it during an incident.
        boolean keepsUser =
                old.settings().withPaused(settings.paused()).equals(settings) && Senders.maySend(state, topic, old);
        return new ScheduleEntry(
                name,
                settings,
                keepsUser ? old.userId() : userId,
                NextJob.countUpTo(old, now),
                lost,
                old.newestId(),
                old.places(),
                old.declarer(),
                old.dropped());
    }

    private static void requireName(String name) {
        CatalogLookup.requireName(name, ErrorCode.BAD_REQUEST);
        if (name.equals(".") || name.equals("..")) {
            throw invalid("The name must not be '.' or '..', which no path can contain.", "name");
        }
    }

    private static void requireRoom(ScheduleDraft draft, @Nullable ScheduleEntry old, Settings settings) {
        if (old == null && draft.size() >= SCHEDULES_PER_TOPIC_MAX) {
            throw invalid(
                    "A topic can have at most " + SCHEDULES_PER_TOPIC_MAX + " schedules; delete one first.", "name");
        }
        long others = draft.chars() - (old == null ? 0 : chars(old.settings()));
        if (others + chars(settings) > JOBS_PER_TOPIC_MAX_CHARS) {
            throw invalid(
                    "The payloads, keys, headers and content types of a topic's schedules can have at most "
                            + JOBS_PER_TOPIC_MAX_CHARS + " characters together.",
                    "payload");
        }
    }

    private static KeptlogException invalid(String reason, String field) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, field);
    }
}
