// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;

/**
 * The schedules of a history. They have a topic of their own, because all jobs of a schedule have the same payload. Each
 * expression that is tried has a fixed interval, so the model needs no calendar.
 */
final class Schedules {
    private static final String TOPIC = "cron";
    private static final Map<String, Long> INTERVALS = new TreeMap<>(
            Map.of("1s", 1_000L, "7s", 7_000L, "*/5 * * * *", 300_000L, "1h", 3_600_000L, "@daily", 86_400_000L));
    private static final int LOOKS_MAX = 30;

    private final Model model;
    private final SortedMap<String, Schedule> all = new TreeMap<>();
    /** The id of the message that was seen for each payload and time. */
    private final Map<String, String> seen = new HashMap<>();

    private final Set<String> ranNow = new HashSet<>();
    private boolean hasTopic;

    Schedules(Model model) {
        this.model = model;
    }

    /** Settings, without the pause, that began to hold at some moment from the first time to the second. The interval of a pause is 0. */
    private record Period(Map<String, ?> settings, long interval, long earliest, long latest) {}

    private static final class Schedule {
        private final String payload;
        private final List<Period> periods = new ArrayList<>();
        /** False once jobs or their count may be gone with an excuse. */
        private boolean addsUp = true;
        /** After a restore, or after the clock went back by more than five minutes. */
        private boolean mayRepeat;

        private boolean clockWentBack;

        /** One of file, code and runtime, or empty if nobody has declared the schedule. */
        private String declarer = "";
        /** Whether it is paused only because its declarer has dropped it. */
        private boolean dropped;

        Schedule(String payload) {
            this.payload = payload;
        }

        boolean isTakenFor(String by) {
            return by.equals("runtime")
                    ? Set.of("file", "code").contains(declarer) && !dropped
                    : by.equals("code") && declarer.equals("runtime");
        }

        boolean isPaused() {
            return !periods.isEmpty() && periods.getLast().interval == 0;
        }

        boolean differsFrom(Map<String, ?> settings, boolean paused) {
            return periods.isEmpty() || !periods.getLast().settings.equals(settings) || isPaused() != paused;
        }

        /** Notes the settings that hold after a call, which was made between these two moments. */
        void has(Map<String, ?> settings, boolean paused, long earliest, long latest) {
            if (differsFrom(settings, paused)) {
                Object when = settings.containsKey("cron") ? settings.get("cron") : settings.get("every");
                periods.add(new Period(settings, paused ? 0 : INTERVALS.get((String) when), earliest, latest));
            }
        }

        /** A user has paused or resumed it. A dropped schedule that a user resumes belongs to that user. */
        void userDecided() {
            declarer = dropped && !isPaused() ? "" : declarer;
            dropped = false;
        }

        void droppedBy(String by, long earliest, long latest) {
            if (declarer.equals(by) && !isPaused()) {
                has(periods.getLast().settings, true, earliest, latest);
                dropped = true;
            }
        }

        /** The fewest or the most times that it can have had after one moment and up to another. */
        long times(long after, long upTo, boolean most) {
            long times = 0;
            for (int i = 0; i < periods.size(); i++) {
                Period period = periods.get(i);
                Period next = i + 1 < periods.size() ? periods.get(i + 1) : null;
                long from = Math.max(after, most ? period.earliest : period.latest);
                long to = next == null ? upTo : Math.min(upTo, most ? next.latest : next.earliest);
                times += period.interval == 0 ? 0 : Math.max(0, to / period.interval - from / period.interval);
            }
            return times;
        }
    }

    private String path() {
        return model.stream + "/topics/" + TOPIC;
    }

    /** An export is a file that declares every schedule, except for the dropped ones and those of applications. */
    void exportWasApplied() {
        all.values().stream()
                .filter(schedule -> !schedule.dropped && !schedule.declarer.equals("runtime"))
                .forEach(schedule -> schedule.declarer = "file");
    }

    static void act(Model model, Dice dice) {
        Schedules schedules = model.schedules;
        switch (schedules.all.isEmpty() ? 0 : dice.below(12)) {
            case 0, 1, 2, 3 -> schedules.set(dice);
            case 4 -> schedules.runNow(dice);
            case 5 -> schedules.resize(dice);
            case 6 -> schedules.delete(dice);
            case 7 -> schedules.pauseOrResume(dice);
            case 8 -> schedules.dropInCode(dice);
            default -> schedules.check();
        }
    }

    private void set(Dice dice) {
        if (!hasTopic) {
            model.api
                    .http(
                            "POST",
                            model.stream + "/topics",
                            Map.of("name", TOPIC, "partitions_count", 1 + dice.below(2)))
                    .insist();
            hasTopic = true;
        }
        String name = dice.of("a", "b");
        Schedule schedule = all.computeIfAbsent(name, same -> new Schedule("schedule-" + model.step));
        String when = dice.pick(INTERVALS.keySet().stream());
        boolean isCron = !Character.isDigit(when.charAt(0));
        Map<String, ?> settings = !schedule.periods.isEmpty() && dice.oneIn(4)
                ? schedule.periods.getLast().settings
                : new TreeMap<>(Map.of(
                        isCron ? "cron" : "every",
                        when,
                        "zone",
                        "UTC",
                        "task",
                        taskOf(schedule),
                        "payload",
                        schedule.payload,
                        "key",
                        dice.of("a", "b", "c"),
                        "headers",
                        Map.of("from", "model"),
                        "expires",
                        expiresOf(schedule),
                        "unique",
                        isUnique(schedule),
                        "content_type",
                        "text/plain"));
        String declarer = dice.of("", "file", "code", "runtime");
        boolean namesPause = dice.oneIn(2);
        boolean paused = namesPause ? dice.oneIn(3) : schedule.isPaused() && !(schedule.dropped && !declarer.isEmpty());
        var body = new TreeMap<String, Object>(settings);
        if (namesPause) {
            body.put("paused", paused);
        }
        long earliest = model.now();
        if (declarer.equals("file")) {
            String stream = model.stream.replace("/streams/", "");
            String file = Api.text(Map.of(
                    "streams",
                    Map.of(stream, Map.of("topics", Map.of(TOPIC, Map.of("schedules", Map.of(name, body)))))));
            model.api.http("POST", "/definitions", Map.of("text", file)).insist();
            all.values().stream()
                    .filter(other -> !other.equals(schedule))
                    .forEach(other -> other.droppedBy("file", earliest, model.now()));
        } else {
            if (!declarer.isEmpty()) {
                body.put("declared_by", declarer);
            }
            String at = path() + "/schedules/" + name;
            if (schedule.isTakenFor(declarer)) {
                requireTaken(model.api.http("PUT", at, body));
                return;
            }
            if (schedule.periods.isEmpty()) {
                ConditionalWrites.create(model, dice, at, body);
            } else {
                ConditionalWrites.replace(model, dice, at, at, body, schedule.differsFrom(settings, paused));
            }
        }
        schedule.has(settings, paused, earliest, model.now());
        if (!declarer.isEmpty()) {
            schedule.declarer = declarer;
            schedule.dropped = false;
        } else if (namesPause) {
            schedule.userDecided();
        }
    }

    private void pauseOrResume(Dice dice) {
        String name = dice.pick(all.keySet().stream());
        Schedule schedule = all.get(name);
        boolean paused = dice.oneIn(2);
        long earliest = model.now();
        model.api
                .http("POST", path() + "/schedules/" + name + (paused ? "/pause" : "/resume"), "")
                .insist();
        schedule.has(schedule.periods.getLast().settings, paused, earliest, model.now());
        schedule.userDecided();
    }

    private void dropInCode(Dice dice) {
        String name = dice.pick(all.keySet().stream());
        long earliest = model.now();
        model.api
                .http("POST", path() + "/schedules/" + name + "/pause", Map.of("dropped_by", "code"))
                .insist();
        all.get(name).droppedBy("code", earliest, model.now());
    }

    private static String expiresOf(Schedule schedule) {
        return schedule.payload.hashCode() % 3 == 0 ? "90s" : "2d";
    }

    private static boolean isUnique(Schedule schedule) {
        return schedule.payload.hashCode() % 2 == 0;
    }

    private static String taskOf(Schedule schedule) {
        return "task-of-" + schedule.payload;
    }

    private void runNow(Dice dice) {
        String name = dice.pick(all.keySet().stream());
        model.calm();
        Api.Call run = model.api.http(
                "POST", path() + "/schedules/" + name + "/run", "", "Idempotency-Key", "step-" + model.step);
        Reply first = run.once();
        Reply repeat = run.once();
        if (!Api.isDone(repeat)) {
            // Its job may be there, and looks like any other.
            delete(name);
            return;
        }
        Rule.EACH_TIME_ONCE.require(
                !Api.isDone(first)
                        || (repeat.at("/duplicate").asBoolean() && jobOf(first).equals(jobOf(repeat))),
                "a repeated run has another job than %s: %s",
                first,
                repeat);
        ranNow.add(jobOf(repeat));
    }

    private static String jobOf(Reply run) {
        return run.at("/partition_id") + "/" + run.at("/offset") + "/" + run.text("/scheduled_for");
    }

    private void resize(Dice dice) {
        if (model.api.get(path()).path("partitions_count").asInt() == 1 || dice.oneIn(2)) {
            model.api
                    .http("POST", path() + "/partitions", Map.of("partitions_count", 1))
                    .once();
        } else {
            model.api
                    .http("DELETE", path() + "/partitions?partitions_count=1", "")
                    .once();
            purged();
        }
    }

    private void delete(Dice dice) {
        String name = dice.pick(all.keySet().stream());
        if (dice.oneIn(2)) {
            ConditionalWrites.requireKept(model, path() + "/schedules/" + name);
            delete(name);
            return;
        }
        Schedule schedule = all.get(name);
        String task = dice.of(taskOf(schedule), "another");
        Api.Call call =
                model.api.http("DELETE", path() + "/schedules/" + name + "?declared_by=runtime&task=" + task, "");
        if (schedule.isTakenFor("runtime") || task.equals("another")) {
            requireTaken(call);
        } else {
            call.insist();
            all.remove(name);
        }
    }

    private static void requireTaken(Api.Call call) {
        Rule.DECLARED_RUNS.require(call.insist(409).status() == 409, "the schedule of another owner was changed");
    }

    private void delete(String name) {
        model.api.http("DELETE", path() + "/schedules/" + name, "").insist();
        all.remove(name);
    }

    void purged() {
        all.values().forEach(schedule -> schedule.addsUp = false);
    }

    void restored() {
        purged();
        all.values().forEach(schedule -> schedule.mayRepeat = true);
    }

    void clockWentBack(long latestMillis) {
        purged();
        for (Schedule schedule : all.values()) {
            schedule.clockWentBack = true;
            schedule.mayRepeat |=
                    latestMillis - model.now() > Duration.ofMinutes(5).toMillis();
        }
    }

    private void check() {
        model.calm();
        all.forEach(this::check);
    }

    /** Looks again while the latest job may still be on its way. */
    private void check(String name, Schedule schedule) {
        for (int look = 1; ; look++) {
            long before = model.now();
            JsonNode shown = model.api.get(path() + "/schedules/" + name);
            long after = model.now();
            Rule.DECLARED_RUNS.require(
                    shown.path("paused").asBoolean() == schedule.isPaused()
                            && shown.path("dropped").asBoolean() == schedule.dropped
                            && shown.path("declared_by").stringValue("").equals(schedule.declarer),
                    "the schedule should have paused=%s dropped=%s declared_by=%s, but shows %s",
                    schedule.isPaused(),
                    schedule.dropped,
                    schedule.declarer,
                    shown);
            long last = shown.path("last_job").isObject()
                    ? millis(shown.at("/last_job/scheduled_for").asString())
                    : 0;
            long jobs =
                    timesOfJobs(schedule).stream().filter(time -> time <= last).count();
            long counted = jobs + shown.path("missed").asLong();
            long fewest = schedule.times(0, before, false);
            long most = schedule.times(0, after, true);
            long since = Math.max(schedule.periods.getLast().latest, before - Model.SETTLED.toMillis() / 2);
            boolean isOnTime = schedule.clockWentBack || schedule.times(Math.max(since, last), before, false) == 0;
            if (!shown.path("missed").isNull()
                    && isOnTime
                    && (!schedule.addsUp || (counted >= fewest && counted <= most))) {
                return;
            }
            Rule.EACH_TIME_ONCE.require(
                    look < LOOKS_MAX,
                    "the schedule has had %s to %s times, but has %s jobs and shows %s",
                    fewest,
                    most,
                    jobs,
                    shown);
            model.idle(Duration.ofMillis(170));
        }
    }

    private List<Long> timesOfJobs(Schedule schedule) {
        var times = new ArrayList<Long>();
        String events = path() + "/events?limit=1000";
        for (JsonNode page = model.api.get(events);
                !page.path("events").isEmpty();
                page = model.api.get(events + "&cursor=" + page.path("cursor").asString())) {
            for (JsonNode event : page.path("events")) {
                String written =
                        event.path("headers").path("keptlog-scheduled-for").asString();
                if (Message.payloadOf(event).equals(schedule.payload)
                        && !ranNow.contains(event.path("partition_id") + "/" + event.path("offset") + "/" + written)) {
                    long time = millis(written);
                    String id = event.required("id").asString();
                    String first = seen.computeIfAbsent(schedule.payload + " " + time, same -> id);
                    Rule.EACH_TIME_ONCE.require(
                            schedule.mayRepeat || first.equals(id), "%s has made a second job", written);
                    Rule.EACH_TIME_ONCE.require(
                            schedule.clockWentBack || schedule.times(time - 1, time, true) > 0,
                            "%s is no time of the schedule",
                            written);
                    Rule.EACH_TIME_ONCE.require(
                            event.at("/headers/keptlog-task").asString("").equals(taskOf(schedule)),
                            "the job for %s lacks the schedule's task",
                            written);
                    Rule.EACH_TIME_ONCE.require(
                            event.at("/job_options/expires").asString("").equals(expiresOf(schedule))
                                    && event.path("job_options").has("unique") == isUnique(schedule),
                            "the job for %s lacks the schedule's options",
                            written);
                    times.add(time);
                }
            }
        }
        return times;
    }

    private static long millis(String time) {
        return OffsetDateTime.parse(time).toInstant().toEpochMilli();
    }

    /** The last check. The topic then goes, so that the disk can come to rest. */
    void end() {
        if (hasTopic) {
            check();
            model.api.http("DELETE", path(), "").insist();
        }
    }
}
