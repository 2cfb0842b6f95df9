// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** The options of a group, who may change them, and its reset. */
@ServerTest
class GroupOptionsTest {
    @Autowired
    Client root;

    private Client userWith(String permission) {
        return root.login(root.newUser("{'global': {'" + permission + "': true}}"), "a word");
    }

    @Test
    void optionsAreShownWithTheirDefaultsChangedOneByOneAndReset() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'lease': '90 seconds', 'max_deliveries': 3, 'order': 'NONE'");
        group.set("'paused': true, 'backoff': '10m', 'delay': 0").expect(204);
        assertThat(group.get().at("/options").properties())
                .map(option ->
                        option.getKey() + "=" + option.getValue().path("value").asString())
                .containsExactly(
                        "order=none",
                        "start=first",
                        "lease=90s",
                        "backoff=10m",
                        "backoff_max=10m",
                        "max_deliveries=3",
                        "dead_letter_topic=",
                        "on_dead_letter=block",
                        "delay=0s",
                        "paused=true",
                        "pause_after=100",
                        "rate_limit=",
                        "max_in_flight=0",
                        "fair=false",
                        "result_expiry=1d",
                        "max_in_flight_per_key=0",
                        "rate_limit_per_key=");
        root.put(group.path(), "{'options': {'lease': null}, 'reset': ['backoff']}")
                .expect(204);
        group.get()
                .has("/options/lease/value", "30s")
                .has("/options/lease/explicit", false)
                .has("/options/backoff_max/value", "5m")
                .has("/options/max_deliveries/explicit", true);
    }

    @Test
    void aStartThatIsSetAgainKeepsTheJobsOfOldAndNewPartitions() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "before");
        WorkGroup group = WorkGroup.create(root, topic, "'start': 'now'");
        root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
        root.produce(topic, 0, "a", "b");
        root.produce(topic, 1, "c");

        assertThat(group.set("'start': 'now'").expect(204).header("Keptlog-Warning"))
                .contains("keeps its earlier 'start'");
        group.get().has("/lag_messages", 3);
        group.set("'start': 'first'").expect(204);
        group.get().has("/lag_messages", 4);
    }

    @Test
    void aRateIsReadAsPeopleWriteIt() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        Map.of(
                        "10/s",
                        "10/s",
                        " 10 / Second ",
                        "10/s",
                        "500/h",
                        "500/1h",
                        "5 per minute",
                        "5/1m",
                        "1/90 s",
                        "1/90s",
                        "None",
                        "",
                        "",
                        "")
                .forEach((written, shown) -> {
                    group.set("'rate_limit': '" + written + "'").expect(204);
                    group.get().has("/options/rate_limit/value", shown);
                });
    }

    @Test
    void aFractionOfADeliveryLengthensTheSpan() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'fair': 'yes'");
        group.get().has("/options/fair/value", "true");
        Map.of("0.5/s", "1/2s", "0.333/s", "1/3004ms", "2.5/min", "3/72s", "10.0/s", "10/s")
                .forEach((written, shown) -> {
                    group.set("'rate_limit': '" + written + "'").expect(204);
                    group.get().has("/options/rate_limit/value", shown);
                });
    }

    @Test
    @Tag("long")
    void aGroupAtItsLimitSaysSoAndAnswersEmpty() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(2), "'rate_limit': '1/1h'").fill("a", "b", "c");
        group.get().has("/at_limit", false);
        assertThat(WorkGroup.offsets(group.claim("max_messages=3"))).hasSize(1);
        group.claim("wait=10ms").expect(204);
        group.get().has("/at_limit", true).has("/hindered", false);
        Awaitility.await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            group.claim("").expect(204);
            assertThat(root.get("/actuator/prometheus").text().lines())
                    .anyMatch(line ->
                            line.startsWith("keptlog_group_at_limit{group=\"" + group.name()) && line.endsWith(" 1.0"));
        });
        group.set("'rate_limit': null").expect(204);
        group.get().has("/at_limit", false);
        group.claim("").expect(200);
    }

    @Test
    void aBadOptionIsNamedAndNothingChanges() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'backoff_max': '1m'");
        Reply before = group.get();
        for (String option : List.of(
                "'leese': '5s'",
                "'lease': 30",
                "'lease': '2h'",
                "'order': 'fifo'",
                "'start': 'last'",
                "'start': '2999-01-01T00:00:00Z'",
                "'start': '2020-01-01T00:00:00'",
                "'max_deliveries': 0",
                "'max_deliveries': 10001",
                "'backoff': '2m'",
                "'delay': '100000y'",
                "'paused': 'maybe'",
                "'rate_limit': '10'",
                "'rate_limit': '0/s'",
                "'rate_limit': '-1/s'",
                "'rate_limit': '1.500/s'",
                "'rate_limit': '10/'",
                "'rate_limit': '10/60'",
                "'rate_limit': '10/M'",
                "'rate_limit': '1/10ms'",
                "'rate_limit': '1/1y'",
                "'rate_limit': '99999999999/s'",
                "'max_in_flight': '-1'",
                "'fair': 'very'",
                "'on_dead_letter': 'drop'",
                "'dead_letter_topic': 'absent'")) {
            group.set("'pause_after': 7, " + option)
                    .refused(400)
                    .has("/field", option.substring(1, option.indexOf('\'', 1)));
        }
        assertThat(root.put(group.path(), "{'paused': true}").refused(400).text("/reason"))
                .contains("inside the member 'options'");
        root.put(group.path(), "{}").refused(400);
        assertThat(group.get().json()).isEqualTo(before.json());
        for (String rest : List.of("'lease': '5s'", "'options': {'leese': '5s'}", "'option': {'lease': '5s'}")) {
            root.post(group.topic() + "/consumer-groups", "{'name': 'other', " + rest + "}")
                    .refused(400);
        }
        assertThat(root.get(group.topic() + "/consumer-groups").json()).hasSize(1);
    }

    @Test
    void theFirstClaimFixesTheOrder() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'order': 'none'");
        group.set("'order': 'key'").expect(204);
        group.claim("").expect(204);
        group.set("'order': 'partition'").refused(400, 4103, "option_not_updatable");
        group.set("'order': 'key'").expect(204);
    }

    @Test
    void aGroupStartsWhereItsOptionSaysAndAResetMovesItBackAndEndsItsClaims() {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "old");
        root.produce(topic, 1, "old");
        WorkGroup group = WorkGroup.create(root, topic, "'start': 'now'");
        String start = group.get().has("/lag_messages", 0).text("/options/start/value");
        root.produce(topic, 1, "new");
        Reply claim = group.claim("max_messages=9").has("/events/0/text", "new");

        group.post("/reset", "{'to': 'first'}").expect(204);
        group.say(claim, "ack", "").refused(409, 409, "claim_expired");
        group.get().has("/lag_messages", 3).has("/open_claims", 0);
        assertThat(WorkGroup.offsets(group.claim("partition_id=1&max_messages=9")))
                .containsExactly(0L, 1L);

        group.post("/reset", "{'to': '" + start + "'}").expect(204);
        group.claim("partition_id=1&max_messages=9")
                .has("/events/0/text", "old")
                .has("/events/1/delivery_count", 1);
        group.post("/reset", "").refused(400);
        group.get().has("/lag_messages", 3);
    }

    @Test
    void onlyAManagerSetsOptionsOrMovesAGroupThatHasSome() {
        String topic = root.newTopic(1);
        Client reader = userWith("read_topics");
        reader.post(topic + "/consumer-groups", "{'name': 'g', 'options': {'lease': '5s'}}")
                .refused(403, 41, "unauthorized");
        WorkGroup managed = WorkGroup.create(root, topic, "'lease': '5s'").fill("a");
        WorkGroup plain = WorkGroup.create(reader, topic, "");
        plain.set("'paused': true").refused(403, 41, "unauthorized");
        plain.post("/blocked/0/0/skip", "").refused(403, 41, "unauthorized");
        managed.as(userWith("send_messages")).claim("").refused(403, 41, "unauthorized");
        managed.as(userWith("poll_messages")).claim("").expect(200);

        assertThat(moves(managed.as(reader))).containsOnly(403);
        assertThat(moves(plain)).containsOnly(204);
        assertThat(moves(managed.as(userWith("manage_topics")))).containsExactly(409, 409, 204, 204);
    }

    @Test
    void aReaderCannotEndTheJobsOfAGroupThatHasNeitherOptionsNorClaims() {
        String topic = root.newTopic(1);
        WorkGroup group = WorkGroup.create(root, topic, "").fill("a");
        root.delete(group.path()).expect(204);
        root.post(topic + "/consumer-groups", "{'name': '%s', 'protects_jobs': true}", group.name())
                .expect(200);

        assertThat(moves(group.as(userWith("read_topics")))).containsOnly(403);
        assertThat(moves(group.as(userWith("poll_messages")))).containsExactly(204, 403, 403, 403);
        assertThat(moves(group.as(userWith("manage_topics")))).containsOnly(204);
    }

    private static List<Integer> moves(WorkGroup group) {
        String offsets = group.topic() + "/consumer-offsets";
        return List.of(
                group.user()
                        .put(
                                offsets,
                                "{'consumer_id': '%s', 'consumer_kind': 'consumer_group', 'offset': 0}",
                                group.name())
                        .status(),
                group.user()
                        .delete(offsets + "/" + group.name() + "?consumer_kind=consumer_group")
                        .status(),
                group.post("/reset", "{'to': 'first'}").status(),
                group.user().delete(group.path()).status());
    }
}
