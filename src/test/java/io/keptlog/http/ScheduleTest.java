// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class ScheduleTest {
    @Autowired
    private Client root;

    @Test
    void aScheduleMakesJobsInThePartitionOfItsKey() {
        String topic = root.newTopic(4);
        String path = topic + "/schedules/tick";
        long partition = root.send("POST", topic + "/events?key=report", "first", "Content-Type", "text/plain")
                .expect(201)
                .number("/confirmations/0/partition_id");
        root.put(
                        path,
                        "{'every': '1s', 'task': 'reports.daily', 'payload': '[1]', 'key': 'report', 'headers': {'team': 'office'}}")
                .expect(200)
                .has("/every", "1s")
                .has("/task", "reports.daily")
                .has("/set_by", "root")
                .has("/problem", null);
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> root.get(path).at("/last_job").isObject());
        Reply shown = root.get(path).has("/last_job/partition_id", partition);
        root.delete(path).expect(204);
        Reply job = root.get(topic + "/events");
        String at = "/events/" + shown.number("/last_job/offset");
        job.has(at + "/data/0", 1).has(at + "/key", "report").has(at + "/headers/keptlog-task", "reports.daily");
        assertThat(job.at(at).toString())
                .contains("keptlog-scheduled-for", shown.text("/last_job/scheduled_for"), "office");
        root.get(path).refused(404);
    }

    @Test
    void anApplicationAndCodeCannotChangeEachOthersSchedules() {
        String all = root.newTopic(1) + "/schedules";
        String body = "{'cron': '@yearly', 'payload': '{}', 'task': '%s', 'declared_by': '%s'}";
        root.put(all + "/acme", body.formatted("report", "runtime")).has("/declared_by", "runtime");
        root.put(all + "/nightly", body.formatted("report", "code")).expect(200);

        for (Reply refused : List.of(
                root.put(all + "/acme", body.formatted("report", "code")),
                root.put(all + "/acme", body.formatted("cleanup", "runtime")),
                root.put(all + "/nightly", body.formatted("report", "runtime")),
                root.delete(all + "/acme?declared_by=runtime&task=cleanup"),
                root.delete(all + "/nightly?declared_by=runtime&task=report"))) {
            refused.refused(409, 409, "schedule_name_taken");
        }
        root.post(all + "/acme/pause", "{'dropped_by': 'code'}").has("/paused", false);
        assertThat(root.get(all + "?declared_by=code,file,none").json().findValuesAsString("name"))
                .containsExactly("nightly");
        assertThat(root.get(all + "?task=cleanup").json()).isEmpty();
        root.get(all + "?declared_by=nobody").refused(400);
        root.delete(all + "/acme?task=report").refused(400);

        root.post(all + "/nightly/pause", "{'dropped_by': 'code'}").has("/dropped", true);
        root.put(all + "/nightly", body.formatted("report", "runtime")).has("/paused", false);
        root.delete(all + "/acme?declared_by=runtime&task=report").expect(204);
    }

    @Test
    void aTopicHasRoomFor400CharactersInEachOf10000Schedules() {
        String topic = root.newTopic(1);
        String asLargeAs80 = "{'cron': '@yearly', 'payload': '" + "x".repeat(80 * 400) + "'}";
        for (int i = 0; i < 131; i++) {
            root.put(topic + "/schedules/s" + i, asLargeAs80).expect(200);
        }
        root.put(topic + "/schedules/more", asLargeAs80).refused(400).has("/field", "payload");
        root.delete(topic).expect(204);
    }

    @Test
    void aScheduleShowsItsLocalTimesAndRunsNowWhileItIsPaused() {
        String topic = root.newTopic(1);
        String path = topic + "/schedules/yearly";
        Reply set = root.put(path, "{'cron': '0 6 1 7 *', 'zone': 'Europe/Berlin', 'payload': 'go'}")
                .expect(200);
        assertThat(set.at("/next")).hasSize(5).allMatch(time -> time.asString().endsWith("-07-01T06:00:00+02:00"));
        root.put(path, "{'cron': '0 6 1 7 *', 'payload': 'go', 'paused': true}")
                .has("/next", List.of())
                .has("/zone", "UTC");
        Reply ran = root.post(path + "/run", "{}").expect(200).has("/offset", 0);
        assertThat(OffsetDateTime.parse(ran.text("/scheduled_for"))).isNotNull();
        root.get(topic + "/events").has("/events/0/text", "go");
        root.get(topic + "/schedules")
                .has("/0/name", "yearly")
                .has("/0/last_job", null)
                .has("/0/missed", 0);
    }

    @Test
    void aRepeatedRunWithTheSameKeyStoresNoSecondJob() {
        String topic = root.newTopic(1);
        for (String name : List.of("a", "b")) {
            root.put(topic + "/schedules/" + name, "{'cron': '@yearly', 'payload': 'go'}")
                    .expect(200);
        }
        root.send("POST", topic + "/events", "{}", "Idempotency-Key", "k").expect(201);
        Reply first = run(topic, "a", "k").has("/offset", 1).has("/duplicate", false);

        run(topic, "a", "k")
                .has("/offset", 1)
                .has("/duplicate", true)
                .has("/scheduled_for", first.text("/scheduled_for"));

        run(topic, "a", "another").has("/offset", 2).has("/duplicate", false);
        run(topic, "b", "k").has("/offset", 3).has("/duplicate", false);
        root.send("POST", topic + "/schedules/a/run", "{}", "Idempotency-Key", "")
                .refused(400);
        root.get(topic).has("/messages_count", 4);
    }

    private Reply run(String topic, String schedule, String key) {
        return root.send("POST", topic + "/schedules/" + schedule + "/run", "{}", "Idempotency-Key", key)
                .expect(200);
    }

    @Test
    void theListOfAllSchedulesHasOnlyTheTopicsThatTheCallerMayRead() {
        String own = root.newTopic(1);
        for (String topic : List.of(own, root.newTopic(1))) {
            root.put(topic + "/schedules/yearly", "{'cron': '@yearly', 'payload': 'go'}")
                    .expect(200);
        }
        Reply stream = root.get(Client.streamOf(own));
        Reply topic = root.get(own);
        String manager = root.newUser("{'global': {}, 'streams': {'%s': {'topics': {'%s': {'manage_topic': true}}}}}"
                .formatted(stream.at("/id"), topic.at("/id")));

        Reply all = root.as(manager, "a word").get("/schedules").expect(200).has("/more", false);

        assertThat(all.at("/topics")).hasSize(1);
        all.has("/topics/0/stream_name", stream.text("/name")).has("/topics/0/topic_name", topic.text("/name"));
        assertThat(all.at("/topics/0/schedules"))
                .isEqualTo(root.get(own + "/schedules").json());
        root.as(root.newUser("{'global': {'send_messages': true}}"), "a word")
                .get("/schedules")
                .has("/topics", List.of());
    }

    @Test
    void aScheduleWhoseUserIsGoneNeedsAttentionUntilItIsTakenOver() {
        String topic = root.newTopic(1);
        String name = Client.freshName("nightly");
        String path = topic + "/schedules/" + name;
        String settings = "{'cron': '@yearly', 'payload': 'go'}";
        String user = root.newUser("{'global': {'manage_streams': true}}");
        root.login(user, "a word").put(path, settings).expect(200);
        root.put(path, "{'cron': '@yearly', 'payload': 'go', 'paused': true}").has("/set_by", user);
        root.post(path + "/resume", "{}").has("/set_by", user);
        assertThat(root.delete("/users/" + user)
                        .refused(409, 409, "user_still_sends")
                        .text("/reason"))
                .contains(name, "deactivate");
        root.get(path).has("/set_by", user).has("/problem", null);
        assertThat(root.put("/users/" + user, "{'status': 'inactive'}")
                        .expect(204)
                        .header("Keptlog-Warning"))
                .contains(name);
        root.delete("/users/" + user).expect(204);
        assertThat(root.get(path).text("/problem")).contains("Its user was deleted");
        assertThat(root.get("/attention").text()).contains(name + " cannot send");
        root.put(path, settings).has("/set_by", "root").has("/problem", null);
    }

    @Test
    void aPutKeepsThePauseUnlessItNamesIt() {
        String path = root.newTopic(1) + "/schedules/yearly";
        root.put(path, "{'cron': '@yearly', 'payload': 'go', 'paused': true}").expect(200);

        root.put(path, "{'cron': '@yearly', 'payload': 'new'}")
                .has("/paused", true)
                .has("/payload", "new");
        root.put(path, "{'cron': '@yearly', 'payload': 'new', 'paused': false}").has("/paused", false);
    }

    @Test
    void codeDropsOnlyItsOwnSchedulesAndLiftsOnlyItsOwnPause() {
        String name = Client.freshName("yearly");
        String path = root.newTopic(1) + "/schedules/" + name;
        String plain = "{'cron': '@yearly', 'payload': 'go'}";
        String declared = "{'cron': '@yearly', 'payload': 'go', 'declared_by': 'code'}";
        String drop = "{'dropped_by': 'code'}";
        root.put(path, plain).has("/declared_by", null);
        root.post(path + "/pause", drop).has("/paused", false);

        root.put(path, declared).has("/declared_by", "code");
        root.post(path + "/pause", drop).has("/paused", true).has("/dropped", true);
        root.put(path, plain).has("/dropped", true).has("/declared_by", "code");
        assertThat(root.get("/attention").text()).contains("schedule_dropped", name + " is paused");
        root.put(path, declared).has("/paused", false).has("/dropped", false);
        assertThat(root.get("/attention").text()).doesNotContain(name);

        root.post(path + "/pause", "{}").expect(200);
        root.post(path + "/pause", drop).has("/dropped", false);
        root.put(path, declared).has("/paused", true);
    }

    @Test
    void pausingAndResumingChangeNothingElse() {
        String path = root.newTopic(1) + "/schedules/yearly";
        root.post(path + "/pause", "{}").refused(404);
        root.put(path, "{'cron': '@yearly', 'task': 'report', 'payload': 'go'}").expect(200);

        root.post(path + "/pause", "{}").expect(200).has("/paused", true).has("/task", "report");
        root.post(path + "/pause", "{}").expect(200).has("/next", List.of());
        root.post(path + "/resume", "{}").expect(200).has("/paused", false).has("/payload", "go");
    }

    @ParameterizedTest
    @CsvSource({
        "utc, UTC",
        "europe/BERLIN, Europe/Berlin",
        "' Asia/Tokyo ', Asia/Tokyo",
        "gmt+2, GMT+2",
        "+02:00, +02:00"
    })
    void aZoneIsStoredUnderItsProperName(String written, String proper) {
        root.put(root.newTopic(1) + "/schedules/a", "{'cron': '@yearly', 'zone': '%s', 'payload': 'x'}", written)
                .expect(200)
                .has("/zone", proper);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'every': 'PT15M'               |
            'every': '15Min'               |
            'every': '2 days', 'zone': 'utc' |
            'cron': '*/45 * * * *'         | uneven_step.*'every' to 45m
            'cron': '0 0 */2 * *'          | uneven_step.*'every' to 2d
            'cron': '0 0 1 */5 *'          | uneven_step.*List the months
            'cron': '*/15 8-18/5 * */3 *'  |
            'cron': '*/60\u00A0*/24 * * *' |
            """)
    void settingsThatMayNotMeanWhatTheySeemToGetAWarning(String when, String warning) {
        Reply set = root.put(root.newTopic(1) + "/schedules/a", "{%s, 'payload': 'x', 'paused': true}".formatted(when))
                .expect(200);

        assertThat(set.header("Keptlog-Warning")).matches(warning == null ? "" : warning + ".*");
    }

    @Test
    void aKeyThatCannotPreventOverlappingRunsGetsAWarning() {
        String topic = root.newTopic(1);
        String group = topic + "/consumer-groups/workers";
        String keyed = "{'cron': '@yearly', 'payload': 'x', 'key': 'k'}";
        root.post(topic + "/consumer-groups", "{'name': 'workers'}").expect(200, 201);
        assertThat(root.put(topic + "/schedules/a", keyed).header("Keptlog-Warning"))
                .isEmpty();

        assertThat(root.put(group, "{'options': {'order': 'none'}}").header("Keptlog-Warning"))
                .contains("runs_can_overlap");
        assertThat(root.put(topic + "/schedules/a", keyed).header("Keptlog-Warning"))
                .contains("runs_can_overlap", "workers", "max_in_flight_per_key=1", "every key");

        assertThat(root.put(group, "{'options': {'max_in_flight_per_key': 1}}").header("Keptlog-Warning"))
                .isEmpty();
        assertThat(root.put(group, "{'options': {'max_in_flight_per_key': 3}}").header("Keptlog-Warning"))
                .contains("runs_can_overlap");

        root.put(group, "{'options': {'max_in_flight': '1'}}").expect(204);
        assertThat(root.put(topic + "/schedules/a", keyed).header("Keptlog-Warning"))
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {'payload': 'x'}                                              | either 'cron' or 'every'
            {'payload': 'x', 'cron': '@daily', 'every': '1h'}             | not both
            {'cron': '@daily'}                                            | needs a 'payload'
            {'payload': {}, 'cron': '@daily'}                             | payload
            {'payload': 'x', 'cron': '0 0 30 2 *'}                        | never fires
            {'payload': 'x', 'cron': '0 0 6 * * *'}                       | five fields
            {'payload': 'x', 'cron': '@daily', 'zone': 'Mars/Base'}       | time zone
            {'payload': 'x', 'every': '1d', 'zone': 'Europe/Berlin'}      | only with 'cron'
            {'payload': 'x', 'every': '999ms'}                            | from 1s
            {'payload': 'x', 'every': '1h', 'task': ''}                   | 'task' must have
            {'payload': 'x', 'every': '1h', 'headers': {'keptlog-task': 'a'}} | set 'task'
            {'payload': 'x', 'cron': 'CRON_TZ=Europe/Berlin 0 6 * * *'}   | in 'zone'
            {'payload': 'x', 'cron': 'TZ=UTC @daily'}                     | in 'zone'
            {'payload': 'x', 'cron': '@every 5m'}                         | set 'every'
            {'payload': 'x', 'cron': '*/120 * * * *'}                     | set 'every'
            {'payload': 'x', 'cron': '0 6 * * * /bin/report'}             | command
            {'payload': 'x', 'cron': '*/90 * * * *'}                      | 'every' to 90m
            {'payload': 'x', 'cron': '5,0-59/61 * * * *'}                 | 'every' to 61m
            {'payload': 'x', 'cron': '0 */36 * * *'}                      | 'every' to 36h
            {'payload': 'x', 'cron': '0 0 */45 * *'}                      | 'every' to 45d
            {'payload': 'x', 'cron': '0 0 1 */18 *'}                      | List the months
            {'payload': 'x', 'cron': '0 0 * * */14'}                      | 'every' to 14d
            {'payload': 'x', 'every': '15M'}                              | write 15m
            {'payload': 'x', 'every': '1 month'}                          | @monthly
            {'payload': 'x', 'every': 'P1M'}                              | @monthly
            {'payload': 'x', 'every': '1y 2d'}                            | @yearly
            {'payload': 'x', 'every': '1h', 'declared_by': 'file'}        | can only be 'code'
            {'payload': 'x', 'every': '60'}                               | with a unit
            {'payload': 'x', 'every': '1h', 'headers': {'Keptlog-A': ''}} | keptlog-
            {'payload': 'x', 'every': '1h', 'headers': {'a': null}}       | null
            {'payload': 'x', 'every': '1h', 'timezone': 'UTC'}            | timezone
            """)
    void badSettingsAreRefusedWithTheirCause(String settings, String cause) {
        String topic = root.newTopic(1);
        assertThat(root.put(topic + "/schedules/bad", settings).refused(400).text())
                .contains(cause);
        assertThat(root.get(topic + "/schedules").json()).isEmpty();
    }
}
