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
    void aScheduleWhoseUserIsGoneNeedsAttentionUntilItIsTakenOver() {
        String topic = root.newTopic(1);
        String name = Client.freshName("nightly");
        String path = topic + "/schedules/" + name;
        String settings = "{'cron': '@yearly', 'payload': 'go'}";
        String user = root.newUser("{'global': {'manage_streams': true}}");
        root.login(user, "a word").put(path, settings).expect(200);
        root.put(path, "{'cron': '@yearly', 'payload': 'go', 'paused': true}").has("/set_by", user);
        root.put(path, settings).has("/set_by", user);
        assertThat(root.delete("/users/" + user).header("Keptlog-Warning")).contains(name);
        assertThat(root.get(path).text("/problem")).contains("Its user was deleted");
        assertThat(root.get("/attention").text()).contains(name + " cannot send");
        root.put(path, settings).has("/set_by", "root").has("/problem", null);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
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
