// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;

/**
 * The schedules of {@link SampleData}, which need data directory 8 or cluster catalog 9. Each one ends up paused or with
 * times that are years apart, so that none makes a job while a test compares answers.
 */
final class SampleSchedules {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final String EACH_SECOND = "{'every':'1s','payload':'tick'}";

    private final SampleData sample;
    private final String stream;
    private final String topic;

    SampleSchedules(SampleData sample, String stream) {
        this.sample = sample;
        this.stream = stream;
        this.topic = "/streams/" + stream + "/topics/recurring";
    }

    void write() {
        sample.call("POST", "/streams/" + stream + "/topics", Client.topicJson("recurring", 2));
        sample.call("POST", topic + "/consumer-groups", "{'name':'worker','options':{'lease':'1h'}}");
        withEverySetting();
        withMissedTimes();
        set("never-run", "{'every':'3650d','payload':'{}'}");
        set("deleted", "{'every':'3650d','payload':'{}'}");
        sample.call("DELETE", path("deleted"), "");

        // A schedule shows its last job only if the partition answers in time, so these two requests open it first.
        sample.ask("GET", topic + "/events?from=first", "", Map.of());
        sample.ask("GET", topic + "/consumer-groups/worker", "", Map.of());
        for (String name : List.of("leap-day", "paused", "never-run", "deleted")) {
            sample.ask("GET", path(name), "", Map.of());
        }
    }

    /** The schedule has a job of an earlier interval, and one that was started by hand. */
    private void withEverySetting() {
        String job = "'payload':'a;b','key':'anna','headers':{'team':'shop'},'content_type':'text/csv'";
        set("leap-day", "{'every':'1s'," + job + "}");
        await("leap-day", "a job", schedule -> schedule.hasNonNull("last_job"));
        set("leap-day", "{'cron':'30 2 29 2 *','zone':'Asia/Tokyo'," + job + "}");
        sample.call("POST", path("leap-day") + "/run", "");
    }

    /** The schedule misses times while its user is inactive. Root takes it over, and pauses it after the next job. */
    private void withMissedTimes() {
        String user = stream + "-planner";
        sample.user(user, "{'global':%s,'streams':null}".formatted(SampleData.everyGlobalPermission()));
        sample.send(
                        "PUT",
                        path("paused"),
                        EACH_SECOND,
                        Map.of("Content-Type", "application/json", "Authorization", Client.basic(user, "password-1")))
                .expect(200);
        await("paused", "a job", schedule -> schedule.hasNonNull("last_job"));
        sample.call("PUT", "/users/" + user, "{'status':'inactive'}");
        await("paused", "a missed time", schedule -> schedule.path("missed").asLong(0) > 0);
        JsonNode before = sample.call("GET", path("paused"), "").at("/last_job/offset");
        set("paused", EACH_SECOND);
        await(
                "paused",
                "another job",
                schedule -> !schedule.at("/last_job/offset").equals(before));
        set("paused", "{'every':'1s','payload':'tick','paused':true}");
    }

    private void set(String name, String settings) {
        sample.call("PUT", path(name), settings);
    }

    private void await(String name, String what, Predicate<JsonNode> condition) {
        Await.until(what + " of " + name, PATIENCE, () -> condition.test(sample.call("GET", path(name), "")));
    }

    private String path(String name) {
        return topic + "/schedules/" + name;
    }
}
