// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Listing, retrying and skipping jobs. */
@ServerTest
class JobControllerTest {
    @Autowired
    Client root;

    @Autowired
    PartitionLogs logs;

    private static Reply jobs(WorkGroup group, String query) {
        return group.user().get(group.path() + "/jobs?" + query);
    }

    private void schedule(WorkGroup group, String key, String after) {
        root.send("POST", group.topic() + "/events?key=" + key + "&deliver_after=" + after, key)
                .expect(201);
    }

    @Test
    void eachStateIsListedAndCounted() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '1h'").fill("dead", "retry", "run", "dead", "new");
        schedule(group, "later", "2h");
        group.rejectNext();
        group.say(group.claim(""), "release", "{'reason': 'Timed <out>'}").expect(200);
        group.claim("").expect(200);

        Reply all = jobs(group, "state=&key=&reason=&limit=&cursor=")
                .expect(200)
                .hasMembers("", "jobs")
                .has("/jobs/0/reason", "no such customer")
                .has("/jobs/0/text", "dead")
                .has("/jobs/1/delivery_count", 1)
                .has("/jobs/2/user", Client.USERNAME)
                .has("/jobs/3/delivery_count", 0);
        assertThat(all.at("/jobs").findValuesAsString("state"))
                .containsExactly("dead", "retrying", "running", "held", "scheduled");
        assertThat(all.text("/jobs/4/due")).isEqualTo(all.text("/jobs/4/deliver_at"));
        assertThat(Instant.parse(all.text("/jobs/1/due"))).isAfter(Instant.now().plus(Duration.ofMinutes(50)));
        assertThat(jobs(group, "reason=timed").at("/jobs").findValuesAsString("key"))
                .containsExactly("retry");
        assertThat(jobs(group, "state=ready").at("/jobs").findValuesAsString("key"))
                .containsExactly("new");
        jobs(group, "key=dead&state=HELD&payload=base64")
                .has("/jobs/0/offset", 3)
                .has("/jobs/0/base64", "ZGVhZA==");
        group.get()
                .has("/ready", 1)
                .has("/scheduled", 1)
                .has("/held", 1)
                .has("/dead", 1)
                .has("/retrying", 1)
                .has("/failed", 2)
                .has("/lag_messages", 5)
                .has("/partitions/0/held", 1);

        assertThat(group.post("/jobs/retry", "{'state': 'held'}")
                        .has("/count", 0)
                        .header("Keptlog-Warning"))
                .startsWith("jobs_held");
        group.post("/jobs/skip", "{'jobs': " + all.at("/jobs") + ", 'dry_run': true}")
                .has("/count", 4);
        group.post("/jobs/skip", "{'state': 'dead', 'reason': 'customer'}")
                .has("/count", 1)
                .has("/more", false);
        group.post("/jobs/retry", "{'jobs': [{'partition_id': 0, 'offset': 1}, {'partition_id': 0, 'offset': 5}]}")
                .has("/count", 2);
        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(1L, 3L, 4L, 5L);
    }

    @Test
    void pagesRunThroughAllPartitionsAndTheLastHasNoCursor() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(3), "");
        for (int i = 0; i < 9; i++) {
            schedule(group, "k" + i, "1h");
        }
        group.get().has("/scheduled", 9).has("/lag_messages", 0).has("/lag_seconds", 0.0);
        List<String> keys = new ArrayList<>();
        String cursor = "";
        do {
            Reply page = jobs(group, "limit=3&cursor=" + cursor).expect(200);
            assertThat(page.at("/jobs")).isNotEmpty();
            keys.addAll(page.at("/jobs").findValuesAsString("key"));
            cursor = page.at("/cursor").asString("");
        } while (!cursor.isEmpty());
        assertThat(keys).hasSize(9).doesNotHaveDuplicates();
        // Looking has not made it a group that claims, whose order is fixed.
        group.set("'order': 'none'").expect(204);
    }

    @Test
    void aWaitingWorkerGetsAScheduledJobAtItsTime() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        schedule(group, "soon", "700ms");
        Reply claim = group.claim("wait=60s").expect(200);
        assertThat(Instant.now()).isAfterOrEqualTo(Instant.parse(claim.text("/events/0/deliver_at")));
    }

    @Test
    void whoMayPollCanLookAndCancelButDecideNothingElse() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("dead");
        schedule(group, "a", "1h");
        schedule(group, "b", "1h");
        group.rejectNext();
        WorkGroup poller = group.as(root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word"));
        jobs(poller, "").has("/jobs/2/key", "b");
        poller.post("/jobs/retry", "{'state': 'scheduled'}").refused(403);
        poller.post("/jobs/skip", "{'state': 'dead'}").refused(403);
        poller.post("/jobs/skip", "{'jobs': [{'partition_id': 0, 'offset': 0}, {'partition_id': 0, 'offset': 1}]}")
                .refused(403);
        poller.post("/jobs/skip", "{'jobs': [{'partition_id': 0, 'offset': 1}]}")
                .has("/count", 1);
        poller.post("/jobs/skip", "{'state': 'scheduled', 'key': {'base64': 'Yg=='}}")
                .has("/count", 1);
        group.get().has("/dead", 1).has("/scheduled", 0);

        WorkGroup sender = group.as(root.as(root.newUser("{'global': {'send_messages': true}}"), "a word"));
        jobs(sender, "").refused(403);
        sender.post("/jobs/skip", "{'state': 'scheduled'}").refused(403);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "{'dry_run': true}",
                "{'jobs': []}",
                "{'key': 'dead'}",
                "{'state': 'failed'}",
                "{'state': 'dead', 'dryrun': true}",
                "{'state': 'dead', 'key': ['other']}",
                "{'key': 'dead', 'jobs': [{'partition_id': 0, 'offset': 0}]}",
                "{'state': 'failed', 'jobs': [{'partition_id': 0, 'offset': 0}]}",
                "{'jobs': [0]}",
                "{'jobs': [{'offset': 0}]}",
                "{'jobs': [{'partition_id': 0, 'offset': 0.5}]}",
                "{'jobs': [{'partition_id': 0, 'offset': 0}, {'partition_id': 9, 'offset': 0}]}"
            })
    void aChoiceThatIsEmptyOrUnclearChangesNothing(String body) {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("dead");
        group.rejectNext();
        group.post("/jobs/skip", body).refused(400, 404);
        group.get().has("/dead", 1);
    }

    @Test
    void namedJobsWithAStateAreLeftAloneInAnother() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("dead", "ready");
        group.rejectNext();
        root.send("POST", group.topic() + "/events?deliver_after=1h", "later").expect(201);
        String all = "{'state': '%s', 'jobs': [{'partition_id': 0, 'offset': 0}, {'partition_id': 0, 'offset': 1},"
                + " {'partition_id': 0, 'offset': 2}]}";
        WorkGroup worker = group.as(root.login(root.newUser("{'global': {'poll_messages': true}}"), "a word"));

        worker.post("/jobs/skip", all.formatted("retrying")).refused(403);
        group.post("/jobs/retry", all.formatted("dead")).has("/count", 1);
        group.post("/jobs/skip", all.formatted("dead")).has("/count", 0);
        group.get().has("/ready", 2).has("/scheduled", 1);

        worker.post("/jobs/skip", all.formatted("scheduled")).has("/count", 1);
        group.post("/jobs/skip", all.formatted("ready")).has("/count", 2);
    }

    @Test
    void aListRefusesWhatItDoesNotUnderstand() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        for (String query :
                List.of("state=failed", "state=dead&state=held", "limit=0", "cursor=7", "status=dead", "id=7f-x")) {
            jobs(group, query).refused(400);
        }
    }

    private PartitionLog sealed(String topic) {
        int stream = (int) root.get(Client.streamOf(topic)).number("/id");
        PartitionLog log =
                logs.find(new PartitionRef(stream, (int) root.get(topic).number("/id"), 0));
        log.sealActive(Deadline.inMillis(60_000));
        return log;
    }

    private void deleteAll(String topic) {
        sealed(topic);

        root.delete(topic + "/partitions/0?segments_count=9").expect(204);
    }

    @Test
    void aMovedDeadLetterRunsAgainForItsGroupAloneAlsoAfterItsOriginalIsDeleted() {
        String topic = root.newTopic(1);
        String topics = Client.streamOf(topic) + "/topics";
        root.post(topics, Client.topicJson("dead", 1)).expect(200);
        WorkGroup group =
                WorkGroup.create(root, topic, "'dead_letter_topic': 'dead'").fill("first");
        WorkGroup other = WorkGroup.create(root, topic, "");
        root.send("POST", topic + "/events?key=k", "order", "Keptlog-Message-Id", "77", "Keptlog-Header-Tenant", "t")
                .expect(201);
        other.say(other.claim("max_messages=9"), "ack", "").expect(200);
        group.say(group.claim(""), "ack", "").expect(200);
        group.rejectNext();
        deleteAll(topic);
        root.get(topic + "/events?from=first").has("/events", List.of());

        jobs(group, "state=dead")
                .has("/jobs/0/offset", 1)
                .has("/jobs/0/moved", true)
                .has("/jobs/0/text", "order");
        group.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        deleteAll(topics + "/dead");
        Reply again = group.claim("")
                .has("/events/0/offset", 1)
                .has("/events/0/id", "77")
                .has("/events/0/key", "k")
                .has("/events/0/text", "order")
                .has("/events/0/delivery_count", 1)
                .hasMembers("/events/0/headers", "tenant");
        other.claim("").expect(204);

        group.say(again, "release", "{'outcome': 'reject', 'reason': 'again'}").expect(200);
        jobs(group, "").has("/jobs/0/reason", "again").has("/jobs/0/id", "77");
        deleteAll(topics + "/dead");
        group.get().has("/lost", 0).has("/dead", 1);
    }

    @Test
    void aLossIsClearedByWhoMayManageTheTopicAndStaysInTheBalance() {
        String topic = root.newTopic(1);
        WorkGroup group = WorkGroup.create(root, topic, "").fill("first");
        group.say(group.claim(""), "release", "{'outcome': 'return'}").expect(200);
        PartitionLog log = sealed(topic);
        log.deleteSegments(1, Slice.Gap.Reason.DELETION);
        group.claim("").expect(204);

        group.get().has("/attention/0/reason", "lost");
        group.as(root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word"))
                .post("/jobs/clear-lost", "")
                .refused(403);
        group.post("/jobs/clear-lost", "").has("/count", 1);
        group.get().has("/lost", 0).has("/attention", List.of()).has("/balance/lost", 1);
    }

    @Test
    void aShortestDelayCannotBeCombinedWithADelay() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '1h'").fill("a");
        Reply claim = group.claim("");
        group.say(claim, "release", "{'delay': '1s', 'min_delay': '1s'}").refused(400);
        group.say(claim, "release", "{'outcome': 'return', 'min_delay': '1ms'}").expect(200);
        group.claim("wait=50ms").expect(204);
    }

    @Test
    void aLongBacklogIsListedSearchedAndSkippedToItsEnd() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        schedule(group, "later", "1h");
        for (int i = 0; i < 5; i++) {
            root.send("POST", group.topic() + "/events?split=lines", "x\n".repeat(5_000))
                    .expect(201);
        }
        root.send("POST", group.topic() + "/events", "last", "Keptlog-Message-Id", "255")
                .expect(201);
        root.get(group.topic() + "/consumer-groups").has("/0/ready", 25_001);
        jobs(group, "state=ready&limit=1").has("/jobs/0/offset", 1).has("/jobs/0/state", "ready");

        assertThat(textsOfAllPages(group, "id=00000000-0000-0000-0000-0000000000FF%20"))
                .containsExactly("last");
        assertThat(textsOfAllPages(group, "id=255&state=scheduled")).isEmpty();
        assertThat(textsOfAllPages(group, "state=ready&limit=1000")).hasSize(25_001);
        group.post("/jobs/skip", "{'state': 'ready'}").has("/count", 25_001);
        group.get().has("/ready", 0).has("/ready_age_seconds", 0.0).has("/scheduled", 1);
    }

    private static List<String> textsOfAllPages(WorkGroup group, String query) {
        List<String> texts = new ArrayList<>();
        String cursor = "";
        do {
            Reply page = jobs(group, query + "&cursor=" + cursor).expect(200);
            texts.addAll(page.at("/jobs").findValuesAsString("text"));
            cursor = page.at("/cursor").asString("");
        } while (!cursor.isEmpty());
        return texts;
    }
}
