// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.Deployment.Code;
import io.keptlog.model.Deployment.Worker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** What becomes of the schedules and options of code while workers come and go. */
class DeploymentHistoriesTest extends WrittenHistory {
    private static final Duration SHORT = Duration.ofSeconds(75);
    private static final Duration LONG = Duration.ofSeconds(135);

    private static Code code(String... schedules) {
        return new Code(Map.of(), Set.of(schedules));
    }

    private static void assertEachTimeRanOnce(List<Long> times) {
        assertThat(times)
                .containsExactlyElementsOf(LongStream.iterate(
                                times.getFirst(),
                                time -> time <= times.getLast(),
                                time -> time + Deployment.EVERY_MILLIS)
                        .boxed()
                        .toList());
    }

    @Test
    void aRemovedScheduleStopsWithAFindingAndResumesWithItsLatestMissedTime() {
        var app = new Deployment(model);
        app.stop(app.start(code("a1", "b1")));
        app.start(code("b1"));
        app.run(SHORT);
        assertThat(app.running()).containsExactly("a1", "b1");
        app.run(LONG);
        assertThat(app.running()).containsExactly("b1");
        assertThat(model.api.get("/attention").path("findings").findValuesAsString("text"))
                .anyMatch(text -> text.contains("/a1 is paused"));
        int before = app.times("a").size();

        app.start(code("a1", "b1"));
        idle("1s");

        assertThat(app.times("a"))
                .hasSize(before + 1)
                .last()
                .isEqualTo(app.times("b").getLast());
        assertThat(model.api.get(app.topic + "/schedules/a1").path("missed").asLong())
                .isZero();
        app.end();
    }

    @Test
    void aScheduleRunsOnWithoutWorkersAndAfterARestartOfTheServer() {
        var app = new Deployment(model);
        Worker declaring = app.start(code("a1"));
        Worker other = app.start(code());
        app.run(LONG);
        app.stop(declaring);
        app.stop(other);
        app.run(LONG);
        app.start(code());
        app.run(SHORT);
        app.restartServer();
        app.run(SHORT);

        assertThat(app.running()).containsExactly("a1");
        assertEachTimeRanOnce(app.times("a"));
        app.end();
    }

    @Test
    void nothingIsDroppedWhileAWorkerOfTheLastReleaseIsLive() {
        var app = new Deployment(model);
        app.stop(app.start(new Code(Map.of("max_in_flight", "3"), Set.of())));
        Worker old = app.startOld(code("a1"));
        app.start(code());
        app.run(LONG);
        app.restartServer();
        app.run(LONG);
        assertThat(app.running()).containsExactly("a1");
        assertThat(app.option("max_in_flight")).isEqualTo("3");

        app.stop(old);
        app.run(LONG);

        assertThat(app.running()).isEmpty();
        assertThat(app.option("max_in_flight")).isEqualTo("0");
        app.end();
    }

    @Test
    void aRenamedScheduleRunsEachTimeOnceThroughRestartsOfOldWorkersAndARollback() {
        var app = new Deployment(model);
        app.start(code("a1"));
        app.run(Duration.ofSeconds(30));
        // The last time is still waiting for its job when the name changes.
        model.node().machine.setClockBy(Duration.ofMillis(Deployment.EVERY_MILLIS));
        Worker renamed = app.start(code("a2"));
        app.run(Duration.ofSeconds(30));
        app.start(code("a1"));
        app.stop(app.startOld(code("a1")));
        app.run(LONG);
        assertThat(app.running()).containsExactly("a2");

        app.stop(renamed);
        app.run(LONG);

        assertThat(app.running()).containsExactly("a1");
        assertEachTimeRanOnce(app.times("a"));
        app.end();
    }

    @Test
    void twoProgramsKeepTheirSchedulesOfOneTask() {
        var app = new Deployment(model);
        List<Map<String, ?>> programs = List.of(
                hourly("acme", "{\"tenant\": 1}", "a"),
                hourly("globex", "{\"tenant\": 2}", "a"),
                hourly("initech", "{\"tenant\": 2}", "b"));
        programs.forEach(program -> declare(app, "start", program));
        repeatForMinutes(9, app, programs);
        assertThat(app.running()).containsExactly("initech");

        repeatForMinutes(1, app, programs);
        assertThat(app.running()).containsExactly("acme", "globex", "initech");
        programs.forEach(program -> declare(app, "start", program));
        assertThat(app.running()).containsExactly("acme", "globex", "initech");
        app.end();
    }

    @Test
    void theOldNameOfAnUnchangedScheduleStaysPausedThroughALongDeployment() {
        var app = new Deployment(model);
        declare(app, "start", hourly("old", "{}", "a"));
        declare(app, "start", hourly("new", "{}", "a"));
        repeatForMinutes(11, app, List.of(hourly("old", "{}", "a"), hourly("new", "{}", "a")));
        assertThat(app.running()).containsExactly("new");
        app.end();
    }

    @Test
    void aLateRollbackOfARenamedAndChangedScheduleRunsEachTimeOnce() {
        var app = new Deployment(model);
        Map<String, ?> old = hourly("old", "{}", "a");
        Map<String, ?> renamed = hourly("new", "{}", "b");
        declare(app, "start", old);
        declare(app, "start", renamed);
        idle("61m");
        declare(app, "repeat", renamed);

        declare(app, "start", old);
        repeatForMinutes(2, app, List.of(old, renamed));
        assertThat(app.running()).containsExactly("new");
        for (int i = 0; i < 8; i++) {
            idle("15s");
            declare(app, "repeat", old);
        }

        assertThat(app.running()).containsExactly("old");
        assertThat(app.times("report")).isNotEmpty().doesNotHaveDuplicates();
        app.end();
    }

    private void repeatForMinutes(int minutes, Deployment app, List<Map<String, ?>> programs) {
        for (int i = 0; i < minutes; i++) {
            idle("1m");
            programs.forEach(program -> declare(app, "repeat", program));
        }
    }

    private static Map<String, ?> hourly(String name, String payload, String key) {
        return Map.of(
                "schedules", Map.of(name, Map.of("every", "1h", "task", "report", "payload", payload, "key", key)));
    }

    @Test
    void aRepeatUndoesNothingThatAUserHasDoneAndAnExpiryIsNotShortened() {
        var app = new Deployment(model);
        Map<String, String> options =
                Map.of("rate_limit", "5/s", "lease", "1m", "result_expiry", "7d", "max_deliveries", "3");
        Map<String, ?> first = Map.of("options", options, "schedules", Map.of("a1", Deployment.settings("a1")));
        declare(app, "start", first);
        model.api
                .http("PUT", app.group, Map.of("options", Map.of("rate_limit", "1/s")))
                .insist();
        model.api.http("DELETE", app.topic + "/schedules/a1", "").insist();
        declare(app, "repeat", first);
        assertThat(app.running()).isEmpty();

        for (int i = 0; i < 8; i++) {
            idle("15s");
            declare(app, "repeat", Map.of());
        }

        assertThat(options.keySet().stream().sorted().map(key -> key + "=" + app.option(key)))
                .containsExactly("lease=30s", "max_deliveries=10", "rate_limit=1/s", "result_expiry=7d");
        declare(app, "repeat", first);
        assertThat(options.keySet().stream().sorted().map(key -> key + "=" + app.option(key)))
                .containsExactly("lease=1m", "max_deliveries=3", "rate_limit=1/s", "result_expiry=7d");
        app.end();
    }

    private void declare(Deployment app, String mode, Map<String, ?> members) {
        var body = new TreeMap<String, Object>(members);
        body.put("mode", mode);
        body.put("tasks", Map.of());
        model.api.http("POST", app.group + "/declare", body).insist();
    }
}
