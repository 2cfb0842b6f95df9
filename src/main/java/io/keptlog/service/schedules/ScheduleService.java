// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Bytes;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.Senders;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.schedules.JobStore.LastJob;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.workers.LiveDeclarations;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.Duration;
import java.time.InstantSource;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sets, shows, runs and deletes the schedules of a topic. Thread-safe. */
public final class ScheduleService {
    private static final Logger LOG = LoggerFactory.getLogger(ScheduleService.class);
    private static final int NEXT_TIMES = 5;
    /** How long a request looks up the states of last jobs. Any remaining jobs are shown without their states. */
    private static final Duration STATES_MAX = Duration.ofSeconds(3);

    /** {@link #listAll} adds no more topics once its result has this many schedules. */
    private static final int LISTED_MAX = 1_000;

    /** {@link #listAll} adds no more topics once it has run for this long. */
    private static final Duration LISTING_MAX = Duration.ofSeconds(10);

    /** The heap that one schedule takes in a reply, without the texts that it shares with the catalog. */
    private static final int VIEW_BYTES = 800;

    private final Catalog catalog;
    private final ScheduleRules rules;
    private final JobStore store;
    private final Scheduler scheduler;
    private final ProduceService produce;
    private final JobLookup lookup;
    private final LiveDeclarations live;
    private final InstantSource clock;

    public ScheduleService(
            Catalog catalog,
            ScheduleRules rules,
            JobStore store,
            Scheduler scheduler,
            ProduceService produce,
            JobLookup lookup,
            LiveDeclarations live,
            InstantSource clock) {
        this.catalog = catalog;
        this.rules = rules;
        this.store = store;
        this.scheduler = scheduler;
        this.produce = produce;
        this.lookup = lookup;
        this.live = live;
        this.clock = clock;
    }

    /**
     * A schedule as users see it. Times are in ISO 8601, with the offset of the schedule's zone.
     *
     * @param user the name of the user with whose permissions it sends, or null if that user was deleted
     * @param next its upcoming times
     * @param last its last job, or null if it has none or if a partition does not answer
     * @param missed how many of its times got no job, or null if a partition does not answer
     * @param problem why the schedule cannot send or why its last job is unknown, or null if all is well
     */
    public record View(
            ScheduleEntry entry,
            @Nullable String user,
            List<String> next,
            @Nullable Job last,
            @Nullable Long missed,
            @Nullable String problem) {}

    /** @param states the job's state in each group that has it, by the group's name */
    public record Job(String scheduledFor, int partitionId, long offset, Map<String, String> states) {}

    /** @param duplicate true if an earlier call with the same idempotency key had stored the job */
    public record ExtraJob(Job job, boolean duplicate) {}

    /** Returns the topic's schedules that the predicate accepts, sorted by name. */
    public List<View> list(Identifier stream, Identifier topic, Predicate<ScheduleEntry> wanted) {
        CatalogState state = catalog.state();
        TopicEntry found = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
        List<ScheduleEntry> schedules =
                found.schedules().values().stream().filter(wanted).toList();
        // Many lists can be half built at once, so each takes its memory first.
        ReplyMemory.current().hold((long) VIEW_BYTES * schedules.size());
        return schedules.isEmpty()
                ? List.of()
                : LongComputation.run(() -> views(state, found, schedules, Deadline.in(STATES_MAX)));
    }

    /** The schedules of one topic, sorted by name. */
    public record OfTopic(String streamName, TopicEntry topic, List<View> schedules) {}

    /** @param more whether topics were left out, because the list reached its limit of size or time */
    public record Listing(List<OfTopic> topics, boolean more) {}

    /** Returns the schedules of the topics that the predicate accepts, sorted by the ids of stream and topic. */
    public Listing listAll(Predicate<TopicEntry> wanted) {
        CatalogState state = catalog.state();
        List<TopicEntry> topics = state.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .filter(topic -> !topic.schedules().isEmpty() && wanted.test(topic))
                .toList();
        return LongComputation.run(() -> {
            Deadline enough = Deadline.in(LISTING_MAX);
            Deadline forStates = Deadline.in(STATES_MAX);
            var listed = new ArrayList<OfTopic>();
            int count = 0;
            for (TopicEntry topic : topics) {
                if (count >= LISTED_MAX || enough.passed()) {
                    break;
                }
                count += topic.schedules().size();
                ReplyMemory.current().hold((long) VIEW_BYTES * count);
                String streamName = Objects.requireNonNull(state.streams().get(topic.streamId()))
                        .name();
                listed.add(new OfTopic(
                        streamName, topic, views(state, topic, topic.schedules().values(), forStates)));
            }
            return new Listing(listed, listed.size() < topics.size());
        });
    }

    public View get(Identifier stream, Identifier topic, String name) {
        CatalogState state = catalog.state();
        TopicEntry found = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
        return views(state, found, List.of(require(found, name)), Deadline.in(STATES_MAX))
                .getFirst();
    }

    /** A schedule that has just been set, and the warnings about its settings. */
    public record Saved(View view, List<Notice> warnings) {}

    /**
     * Creates or replaces a schedule, as {@link ScheduleRules#set} describes. The caller has checked that this user may
     * send to the topic.
     *
     * @param check throws to refuse the change. It gets the very settings that are replaced, or null for a new schedule
     */
    public Saved set(
            Identifier stream,
            Identifier topic,
            String name,
            ScheduleRules.Written written,
            Declarer declarer,
            int userId,
            Consumer<@Nullable Settings> check) {
        TopicEntry before = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        View view = save(stream, topic, name, (state, parent) -> {
            ScheduleEntry old = parent.schedules().get(name);
            check.accept(old == null ? null : old.settings());
            ScheduleEntry wanted = rules.set(state, parent, name, written, declarer, userId);
            return declarer == Declarer.CODE && old != null && old.dropped() && isReplaced(parent, old, wanted)
                    ? old
                    : wanted;
        });
        return new Saved(view, ScheduleWarnings.of(before, view.entry().settings()));
    }

    /** Returns whether live workers declare this schedule under another name, and that one runs. */
    private boolean isReplaced(TopicEntry topic, ScheduleEntry dropped, ScheduleEntry schedule) {
        ScheduleEntry twin =
                CodeSchedules.twinOf(schedule.settings(), CodeSchedules.leftovers(topic, Set.of(schedule.name())));
        return twin != null
                && live.declaresSchedule(topic, twin.name())
                && !CodeSchedules.areBothMeant(dropped, schedule, twin, rules.nowMillis());
    }

    /** Changes only whether the schedule is paused, even if another user changes its settings at the same time. */
    public View setPaused(Identifier stream, Identifier topic, String name, boolean paused, int userId) {
        return save(
                stream,
                topic,
                name,
                (state, parent) -> rules.setPaused(state, parent, require(parent, name), paused, userId));
    }

    /** Pauses a schedule of this declarer until it is declared again, unless a live worker declares it. */
    public View drop(Identifier stream, Identifier topic, String name, Declarer declarer, int userId) {
        return save(stream, topic, name, (state, parent) -> {
            ScheduleEntry old = require(parent, name);
            return live.declaresSchedule(parent, name) ? old : rules.drop(state, parent, old, declarer, userId);
        });
    }

    /**
     * Stores the schedule unless nothing would change, and returns it.
     *
     * @param entry computes the new entry from the catalog and the topic. It is called again with the newest ones when
     *     the change is stored
     */
    private View save(
            Identifier stream,
            Identifier topic,
            String name,
            BiFunction<CatalogState, TopicEntry, ScheduleEntry> entry) {
        CatalogState state = catalog.state();
        TopicEntry present = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
        if (!entry.apply(state, present).equals(present.schedules().get(name))) {
            catalog.change(latest -> {
                TopicEntry parent = CatalogLookup.topic(latest, stream, topic, Missing.SPECIFIC);
                return new CatalogChange.ScheduleSaved(parent.streamId(), parent.id(), entry.apply(latest, parent));
            });
        }
        return get(stream, topic, name);
    }

    /**
     * @param by {@link Declarer#NONE} for a user, who may delete any schedule
     * @param task the task to which an application's schedule must belong
     * @param check gets the present settings in the same step as the deletion, and may throw
     */
    public void delete(
            Identifier stream,
            Identifier topic,
            String name,
            Declarer by,
            @Nullable String task,
            Consumer<Settings> check) {
        catalog.change(state -> {
            TopicEntry parent = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            ScheduleRules.requireOwn(require(parent, name), by, task);
            check.accept(require(parent, name).settings());
            return new CatalogChange.ScheduleDeleted(parent.streamId(), parent.id(), name);
        });
    }

    /**
     * Stores an extra job now, even if the schedule is paused. This job does not count as the schedule's last job, and
     * changes neither its upcoming times nor its number of missed ones.
     *
     * @param idempotencyKey makes a repeat of the call store nothing, as long as the schedule stays in its partition
     */
    public ExtraJob runNow(Identifier stream, Identifier topic, String name, byte @Nullable [] idempotencyKey) {
        TopicEntry found = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        ScheduleEntry schedule = require(found, name);
        long now = clock.millis();
        ProduceService.Pending pending = produce.whileOpen(found, open -> appendExtra(open, name, now, idempotencyKey));
        int partitionId = pending.route().partition().ref().partitionId();
        long offset = produce.await(pending).baseOffset();
        String time = JobMessage.formatTime(schedule.settings(), now);
        return new ExtraJob(
                new Job(pending.duplicate() ? storedTime(pending).orElse(time) : time, partitionId, offset, Map.of()),
                pending.duplicate());
    }

    private ProduceService.Pending appendExtra(
            TopicEntry topic, String name, long nowMillis, byte @Nullable [] idempotencyKey) {
        ScheduleEntry schedule = require(topic, name);
        ScheduleEntry.Place place = schedule.place();
        MessageBatch job = JobMessage.of(topic, schedule, nowMillis, nowMillis, catalog.uses(Format.BEGUN_JOBS));
        return produce.append(
                JobMessage.route(topic, CatalogLookup.partition(topic, place == null ? 0 : place.partitionId())),
                idempotencyKey == null ? job : job.once(storedKey(topic, name, idempotencyKey)));
    }

    /**
     * Returns the key under which the partition remembers an extra job. The key of a send comes from an HTTP header,
     * which cannot contain a zero byte, so the prefix keeps the two kinds apart. The body's hash is 0, because each
     * try of the call puts another time into the job.
     */
    private static IdempotencyKey storedKey(TopicEntry topic, String name, byte[] key) {
        byte[] prefix = ("\0\0run " + name + "\0").getBytes(UTF_8);
        return IdempotencyKey.of(Bytes.concat(prefix, key), 0, IdempotencyWindow.ofOwnKeys(topic));
    }

    /** Returns the time of the job that a repeat has found, unless its message is deleted or damaged. */
    private Optional<String> storedTime(ProduceService.Pending repeat) {
        var time = new AtomicReference<@Nullable OffsetDateTime>();
        produce.forEachRepeated(repeat, message -> time.set(JobMessage.scheduledFor(message)));
        return Optional.ofNullable(time.get()).map(DateTimeFormatter.ISO_OFFSET_DATE_TIME::format);
    }

    private static ScheduleEntry require(TopicEntry topic, String name) {
        ScheduleEntry schedule = topic.schedules().get(name);
        if (schedule == null) {
            throw new KeptlogException(
                    ErrorCode.RESOURCE_NOT_FOUND,
                    "The topic has no schedule named '" + Secrets.hidden(name) + "'.",
                    "name");
        }
        return schedule;
    }

    private List<View> views(
            CatalogState state, TopicEntry topic, Collection<ScheduleEntry> schedules, Deadline forStates) {
        // Read the clock before the last jobs. Otherwise a time whose job is stored in between could be counted as
        // missed.
        long now = clock.millis();
        Map<String, LastJob> lastJobs = Map.of();
        String unknown = null;
        try {
            lastJobs = store.lastJobs(topic, schedules);
        } catch (KeptlogException e) {
            unknown = "The last job is not known now. " + e.reason();
        }
        var reasons = new ScheduleAttention.Reasons(scheduler.failures());
        var views = new ArrayList<View>();
        for (ScheduleEntry schedule : schedules) {
            LongComputation.awaitTimeSlice();
            LastJob last = lastJobs.get(schedule.name());
            NextJob nextJob =
                    NextJob.of(schedule, last == null ? null : last.job().stamp(), null, now);
            UserEntry user = state.users().get(schedule.userId());
            String problem = Senders.maySend(state, topic, schedule)
                    ? reasons.of(topic, schedule)
                    : "Its user was deleted or deactivated, or may no longer send to the topic. Set the schedule again to take it over.";
            views.add(new View(
                    schedule,
                    user == null ? null : user.username(),
                    next(schedule.settings(), nextJob.upcomingAfter()),
                    last == null ? null : job(topic, schedule, last, forStates),
                    unknown == null ? nextJob.missed() : null,
                    problem == null ? unknown : problem));
        }
        return views;
    }

    private Job job(TopicEntry topic, ScheduleEntry schedule, LastJob last, Deadline forStates) {
        var states = new TreeMap<String, String>();
        try {
            if (!forStates.passed()) {
                lookup.ofMessage(topic, last.partition(), last.job().offset())
                        .forEach(found -> states.put(found.group().name(), found.stateName()));
            }
        } catch (KeptlogException e) { // Show the schedule without the job's states.
            LOG.debug("The states of a schedule's last job are not known: {}", e.reason());
        }

        return new Job(
                JobMessage.formatTime(schedule.settings(), last.job().stamp().timeMillis()),
                last.partition().ref().partitionId(),
                last.job().offset(),
                states);
    }

    private static List<String> next(Settings settings, long after) {
        Timetable timetable = Timetable.of(settings);
        var times = new ArrayList<String>();
        for (OptionalLong time = timetable.next(after);
                time.isPresent() && times.size() < NEXT_TIMES;
                time = timetable.next(time.getAsLong())) {
            times.add(JobMessage.formatTime(settings, time.getAsLong()));
        }
        return times;
    }
}
