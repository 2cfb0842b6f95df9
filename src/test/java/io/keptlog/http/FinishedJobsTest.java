// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** What has become of a job: by its place, in the list of its state, and by an id. */
@ServerTest
class FinishedJobsTest {
    @Autowired
    Client root;

    @LocalServerPort
    int port;

    private static Reply job(WorkGroup group, String place) {
        return group.user().get(group.path() + "/jobs/" + place);
    }

    private static String streamOf(WorkGroup group) {
        return group.topic().replaceFirst("/topics/.*", "");
    }

    private static List<String> states(Reply search) {
        return search.expect(200)
                .has("/complete", true)
                .at("/jobs")
                .valueStream()
                .map(job -> job.path("queue").asString(job.path("topic").asString()) + " "
                        + job.path("state").asString())
                .toList();
    }

    private SqsClient sqs(String stream) {
        String server = "http://127.0.0.1:" + port;
        return SqsClient.of(server, new Client(server), stream);
    }

    private String newStream() {
        String name = Client.freshName("jobs");
        root.createStream(name);
        return "/streams/" + name;
    }

    @Test
    void aFinishedJobShowsItsEndItsWorkerAndItsEarlierFailures() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '0s'").fill("a", "b", "c", "c", "d");
        group.say(group.claim(""), "release", "{'reason': 'timeout', 'detail': 'at line 7'}")
                .expect(200);
        group.say(group.claim(""), "ack", "").expect(200);
        group.post("/jobs/skip", "{'jobs': [{'partition_id': 0, 'offset': 1}]}").has("/count", 1);
        group.rejectNext();

        Reply done = job(group, "0/0")
                .expect(200)
                .has("/state", "done")
                .has("/text", "a")
                .has("/delivery_count", 2)
                .has("/user", Client.USERNAME)
                .has("/address", "127.0.0.1")
                .has("/failures/0/reason", "timeout")
                .has("/failures/0/detail", "at line 7");
        assertThat(Instant.parse(done.text("/ended"))).isAfterOrEqualTo(Instant.parse(done.text("/failures/0/time")));
        job(group, "0/1").has("/state", "skipped").has("/delivery_count", 0);
        job(group, "0/2").has("/state", "dead").has("/reason", "no such customer");
        job(group, "0/3").has("/state", "held");
        job(group, "0/4").has("/state", "ready");
        assertThat(job(group, "0/5").expect(404).text("/reason")).contains("does not exist yet");

        WorkGroup poller = group.as(root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word"));
        assertThat(job(poller, "0/0").has("/user", Client.USERNAME).json().has("address"))
                .isFalse();
        group.post("/jobs/retry", "{'state': 'done'}").expect(400);
        group.post("/jobs/skip", "{'state': 'lost'}").expect(400);
        root.get(group.path() + "/jobs?state=done&reason=timeout").expect(400);
    }

    @Test
    void aJobThatTheGroupHasNotReadHasTheStateThatReadingWouldGiveIt() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("stuck");
        group.rejectNext();
        group.fill("stuck", "free");
        root.send("POST", group.topic() + "/events?deliver_after=1h", "later").expect(201);

        job(group, "0/1").has("/state", "held");
        job(group, "0/2").has("/state", "ready").has("/delivery_count", 0);
        Reply later = job(group, "0/3").has("/state", "scheduled");
        assertThat(later.text("/due")).isEqualTo(later.text("/deliver_at"));
    }

    @Test
    void withoutARecordOfTheCauseAJobIsOnlyFinished() {
        WorkGroup early =
                WorkGroup.create(root, root.newTopic(1), "'lease': '1m'").fill("a", "b");
        WorkGroup late = WorkGroup.create(root, early.topic(), "'start': 'now'").fill("c");

        root.put(
                        early.topic() + "/consumer-offsets",
                        "{'consumer_kind': 'consumer_group', 'consumer_id': '%s', 'partition_id': 0, 'offset': 1}",
                        early.name())
                .expect(204);

        assertThat(root.get(early.path() + "/jobs?state=finished").at("/jobs").findValuesAsString("key"))
                .containsExactly("b", "a");
        assertThat(job(early, "0/0").has("/state", "finished").json().has("ended"))
                .isFalse();
        assertThat(job(late, "0/1").expect(404).text("/reason")).contains("before the group's start");
        assertThat(root.get(late.path() + "/jobs?state=finished").at("/jobs")).isEmpty();
        job(late, "0/2").has("/state", "ready");
        late.claim("").expect(200);
        late.set("'start': 'first'").expect(204);
        job(late, "0/1").expect(404);
    }

    @Test
    void theListOfAStateRunsFromTheNewestMessageThroughAllPartitions() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(3), "");
        List<String> sent = IntStream.range(0, 11).mapToObj(i -> "k" + i).toList();
        for (String key : sent) {
            group.fill(key).say(group.claim(""), "ack", "").expect(200);
        }
        group.fill("open");

        var keys = new ArrayList<String>();
        String cursor = "";
        do {
            Reply page = root.get(group.path() + "/jobs?state=DONE&limit=4&cursor=" + cursor)
                    .expect(200)
                    .has("/jobs/0/user", Client.USERNAME);
            keys.addAll(page.at("/jobs").findValuesAsString("key"));
            cursor = page.at("/cursor").asString("");
        } while (!cursor.isEmpty());

        assertThat(keys).isEqualTo(sent.reversed());
        assertThat(root.get(group.path() + "/jobs?state=done&key=k3")
                        .at("/jobs")
                        .findValuesAsString("key"))
                .containsExactly("k3");
        root.get(group.path() + "/jobs?state=done&cursor=j0-1").expect(400);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {"ack | {} | done", "release | {'outcome': 'reject'} | dead"})
    void aSenderWaitsUntilItsJobHasEndedOrIsDead(
            String verb, String body, String state, @Autowired WaitingClients waiting) {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
        job(group, "0/0?wait=20ms").has("/state", "ready");
        int others = waiting.count();
        CompletableFuture<Reply> sender = CompletableFuture.supplyAsync(() -> job(group, "0/0?wait=60s"));
        Awaitility.await().until(() -> waiting.count() > others);

        group.say(group.claim(""), verb, body).expect(200);

        assertThat(sender).succeedsWithin(Duration.ofSeconds(30));
        sender.join().has("/state", state);
        job(group, "0/0?wait=61s").expect(400);
    }

    @Test
    void anIdFindsTheJobOfEachGroupAndItsDeadLetterAsFarAsTheCallerMayPoll() {
        String stream = newStream();
        int letters = root.post(stream + "/topics", "{'name': 'letters', 'partitions_count': 1}")
                .expect(200)
                .at("/id")
                .asInt();
        WorkGroup.create(root, stream + "/topics/letters", "");
        root.post(stream + "/topics", "{'name': 'orders', 'partitions_count': 2}")
                .expect(200);
        WorkGroup first = WorkGroup.create(root, stream + "/topics/orders", "");
        WorkGroup second = WorkGroup.create(root, first.topic(), "'dead_letter_topic': 'letters'")
                .fill("a");
        Reply claim = first.claim("");
        first.say(claim, "ack", "").expect(200);
        second.rejectNext();
        String search = stream + "/jobs?id=" + claim.text("/events/0/id");
        String topic = root.get(first.topic()).text("/name");

        Reply found = root.get(search).has("/jobs/0/group", first.name()).has("/jobs/1/group", second.name());
        assertThat(states(found)).containsExactly(topic + " done", topic + " dead", "letters ready");
        assertThat(UUID.fromString(found.text("/jobs/0/message_id")))
                .extracting(UUID::version, UUID::variant)
                .containsExactly(4, 2);

        second.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        second.say(second.claim(""), "ack", "").expect(200);
        assertThat(states(root.get(search))).containsExactly(topic + " done", topic + " done", "letters ready");

        String permissions = "{'global': {}, 'streams': {'%s': {'topics': {'%s': {'poll_messages': true}}}}}"
                .formatted(root.get(stream).at("/id"), letters);
        assertThat(states(root.as(root.newUser(permissions), "a word").get(search)))
                .containsExactly("letters ready");
        root.as(root.newUser("{'global': {}}"), "a word").get(search).expect(403);
        assertThat(states(root.get(stream + "/jobs?id=" + UUID.randomUUID()))).isEmpty();
        root.get(stream + "/jobs?id=%20").expect(400);
        root.get(search + "&cursor=j0-1").expect(400);
    }

    @Test
    void aKeyFindsItsJobsInEveryStateNewestFirstAndOverSeveralPages() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "").fill("zo%C3%AB%20%26%20co", "zo", "zo%C3%AB%20%26%20co");
        group.rejectNext();
        String search = streamOf(group) + "/jobs?key=";

        Reply found = root.get(search + "zo%C3%AB%20%26%20co").has("/complete", true);
        assertThat(found.at("/jobs").findValuesAsString("state")).containsExactly("held", "dead");
        found.has("/jobs/0/held_by", 0).has("/jobs/1/reason", "no such customer");
        assertThat(root.get(search + "ZO").has("/complete", true).at("/jobs")).isEmpty();

        root.send("POST", group.topic() + "/events?key=zo&split=lines", "x\n".repeat(120), "Content-Type", "text/plain")
                .expect(201);
        var offsets = new ArrayList<String>();
        String cursor = "";
        do {
            Reply page = root.get(search + "zo&cursor=" + cursor).expect(200);
            offsets.addAll(page.at("/jobs").findValuesAsString("offset"));
            cursor = page.at("/cursor").asString("");
        } while (!cursor.isEmpty());
        assertThat(offsets)
                .hasSize(121)
                .doesNotHaveDuplicates()
                .startsWith("122")
                .endsWith("1");

        root.get(search + "zo&id=a").expect(400).has("/field", "key");
        root.get(search + "zo&scan=false").expect(400).has("/field", "scan");
        root.get(search).expect(400);
    }

    @Test
    void aKeyFindsJobsOnlyInTopicsThatTheCallerMayPoll() {
        WorkGroup own = WorkGroup.create(root, root.newTopic(1), "").fill("ada");
        String stream = streamOf(own);
        root.createTopic(root.get(stream).text("/name"), "private", 1, "persisted");
        WorkGroup.create(root, stream + "/topics/private", "").fill("ada");
        String user = root.newUser("{'global': {}, 'streams': {'%s': {'topics': {'%s': {'poll_messages': true}}}}}"
                .formatted(root.get(stream).at("/id"), root.get(own.topic()).at("/id")));

        assertThat(root.get(stream + "/jobs?key=ada").at("/jobs")).hasSize(2);
        Reply found = root.as(user, "a word").get(stream + "/jobs?key=ada").expect(200);
        assertThat(found.at("/jobs").findValuesAsString("group")).containsExactly(own.name());
    }

    @Test
    void aHeldJobNamesItsHolderAndOnlyTheServerCanSayThatALeaseRanOut() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'max_deliveries': 1").fill("a", "b");
        group.say(group.claim(""), "release", "{'outcome': 'reject', 'reason': 'the lease ran out'}")
                .expect(200);
        group.claim("lease=1s").expect(200);
        job(group, "0/1?wait=30s").has("/state", "dead").has("/lease_expired", true);
        assertThat(job(group, "0/0").has("/state", "dead").json().has("lease_expired"))
                .isFalse();

        group.fill("b");
        job(group, "0/2").has("/state", "held").has("/held_by", 1);
        root.get(group.path() + "/jobs?state=held").has("/jobs/0/held_by", 1);
    }

    private void sendTask(WorkGroup group, String id) {
        root.send("POST", group.topic() + "/events", "{\"headers\": {\"task\": \"mail\", \"id\": \"" + id + "\"}}")
                .expect(201);
    }

    private List<String> offsetsFound(String parent, String id) {
        return root.get(parent + "/jobs?id="
                        + URLEncoder.encode(id, StandardCharsets.UTF_8).replace("+", "%20"))
                .expect(200)
                .at("/jobs")
                .findValuesAsString("offset");
    }

    @Test
    void withoutAScanTheSearchFindsOnlyTheOriginalOfAnIdThatTheServerMade() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
        String taskId = UUID.randomUUID().toString();
        sendTask(group, taskId);
        String search = streamOf(group) + "/jobs?scan=false&id=";

        root.get(search + job(group, "0/0").text("/message_id"))
                .has("/jobs/0/offset", 0)
                .has("/complete", false)
                .hasMembers("", "jobs", "complete");
        assertThat(root.get(search + taskId).has("/complete", false).at("/jobs"))
                .isEmpty();
        root.get(search + taskId + "&cursor=abc").expect(400).has("/field", "cursor");
        root.get(streamOf(group) + "/jobs?id=a&scan=maybe").expect(400).has("/field", "scan");
    }

    @Test
    void aPastedIdIsFoundAsWrittenAndByItsUuid() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
        String messageId = job(group, "0/0").text("/message_id");
        String taskId = UUID.randomUUID().toString();
        for (String id : List.of(taskId, "followup-" + messageId, "order 7", "{braced}")) {
            sendTask(group, id);
        }
        String stream = streamOf(group);
        List<String> wrappings = List.of("\"%s\"", "'%s',", "{%s}", "%s\u00a0", "\u200b“%s”.");

        for (String form : wrappings) {
            assertThat(offsetsFound(stream, form.formatted(messageId))).as(form).containsExactly("0");
            assertThat(offsetsFound(stream, form.formatted(messageId.replace("-", ""))))
                    .as(form)
                    .containsExactly("0");
            assertThat(offsetsFound(stream, form.formatted(taskId))).as(form).containsExactly("1");
            assertThat(offsetsFound(group.path(), form.formatted(taskId)))
                    .as(form)
                    .containsExactly("1");
            assertThat(offsetsFound(stream, form.formatted("order 7"))).as(form).containsExactly("3");
        }
        assertThat(offsetsFound(stream, "Task app.mail[" + taskId + "] raised: " + "x".repeat(300)))
                .containsExactly("1");
        assertThat(offsetsFound(stream, "followup-" + messageId)).containsExactly("0", "2");
        assertThat(offsetsFound(stream, "{braced}")).containsExactly("4");
        assertThat(offsetsFound(stream, taskId + " " + messageId)).isEmpty();
        root.get(stream + "/jobs?id=" + "x".repeat(256)).expect(400);
    }

    @Test
    void theSearchFindsDeadLettersThatTheirGroupNoLongerKnows() {
        String stream = newStream();
        for (String topic : List.of("letters", "orders")) {
            root.post(stream + "/topics", "{'name': '%s', 'partitions_count': 1}", topic)
                    .expect(200);
        }
        WorkGroup.create(root, stream + "/topics/letters", "");
        WorkGroup source = WorkGroup.create(root, stream + "/topics/orders", "'dead_letter_topic': 'letters'");
        // The time in this id is early, so that the first attempt to find it reaches the copy as well as the original.
        UUID id = TimedIds.next(Instant.now().minusSeconds(10), 4_095);
        root.send("POST", source.topic() + "/events", "a", "Keptlog-Message-Id", id.toString())
                .expect(201);
        source.rejectNext();
        source.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        source.rejectNext();
        String search = stream + "/jobs?id=" + id;

        assertThat(states(root.get(search))).containsExactly("orders dead", "letters ready", "letters ready");
        source.post("/reset", "{'to': 'first'}");
        assertThat(states(root.get(search))).containsExactly("orders ready", "letters ready", "letters ready");
        root.delete(source.path()).expect(204);
        WorkGroup.create(root, source.topic(), "'start': 'now'");
        assertThat(states(root.get(search))).containsExactly("letters ready", "letters ready");
    }

    @Test
    void theSearchFindsTheCopyOfAnEndedJobAfterItsGroupGotAnotherDeadLetterTopic() {
        String stream = newStream();
        for (String topic : List.of("letters", "newer", "orders")) {
            root.post(stream + "/topics", "{'name': '%s', 'partitions_count': 1}", topic)
                    .expect(200);
        }
        WorkGroup.create(root, stream + "/topics/letters", "");
        WorkGroup source = WorkGroup.create(root, stream + "/topics/orders", "'dead_letter_topic': 'letters'");
        UUID id = TimedIds.next(Instant.now(), 4_095);
        root.send("POST", source.topic() + "/events", "a", "Keptlog-Message-Id", id.toString())
                .expect(201);
        source.rejectNext();
        source.post("/jobs/skip", "{'state': 'dead'}").has("/count", 1);
        source.set("'dead_letter_topic': 'newer'").expect(204);

        assertThat(states(root.get(stream + "/jobs?id=" + id))).containsExactly("orders skipped", "letters ready");
    }

    @Test
    void aSendersIdOfVersionSevenIsSearchedInAllTopics() {
        String stream = newStream();
        var id = new UUID(System.currentTimeMillis() << 16 | 0x7000, Long.MIN_VALUE);
        for (String topic : List.of("mail", "sms")) {
            root.post(stream + "/topics", "{'name': '%s', 'partitions_count': 1}", topic)
                    .expect(200);
            WorkGroup group = WorkGroup.create(root, stream + "/topics/" + topic, "");
            root.send("POST", group.topic() + "/events", "a", "Keptlog-Message-Id", id.toString())
                    .expect(201);
        }

        assertThat(states(root.get(stream + "/jobs?id=" + id))).containsExactlyInAnyOrder("mail ready", "sms ready");
    }

    @Test
    void waitingSendersLeaveHalfOfThePlacesToWorkers() {
        var places = new WaitingClients(4, 4);
        try (var first = places.admitSender(1, 1);
                var second = places.admitSender(2, 1)) {
            assertThatThrownBy(() -> places.admitSender(3, 1)).hasMessageContaining("Too many clients");
            places.admit(3, () -> {}).close();
            assertThat(places.count()).isEqualTo(2);
        }
        try (var manyJobs = places.admitSender(1, 20)) {
            assertThat(places.count()).isEqualTo(2);
        }
        assertThat(places.count()).isZero();
    }

    @Test
    void aTaskIdOfAnyFormIsFoundInPages() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        String task = "{\"headers\": {\"task\": \"mail.send\", \"id\": \"Order 7\"}}\n";
        root.send("POST", group.topic() + "/events", "{}\n" + task.repeat(101), "Content-Type", "application/x-ndjson")
                .expect(201);
        String search = streamOf(group) + "/jobs?id=order%207";

        Reply first = root.get(search)
                .has("/complete", false)
                .has("/jobs/0/task", "mail.send")
                .has("/jobs/0/offset", 101)
                .has("/jobs/99/offset", 2);
        Reply last = root.get(search + "&cursor=" + first.text("/cursor"))
                .has("/complete", true)
                .hasMembers("", "jobs", "complete");

        assertThat(last.at("/jobs").findValuesAsString("offset")).containsExactly("1");
    }

    @Test
    void theIdOfAPublishFindsEachCopyAndIsNoAttribute() {
        String stream = newStream();
        SqsClient sqs = sqs(stream);
        var sns = new SnsClient(sqs);
        sns.create("news").expect(200);
        for (String queue : List.of("raw", "wrapped", "purged")) {
            sqs.create(queue, "").expect(200);
            (queue.equals("raw") ? sns.subscribeRaw("news", queue) : sns.subscribe("news", queue)).expect(200);
        }
        String id = SnsClient.value(sns.publish("news", "hello").expect(200), "MessageId");
        Reply received = sqs.receive("raw", "");
        sqs.on("raw", "DeleteMessage", "'ReceiptHandle': '" + received.text("/Messages/0/ReceiptHandle") + "'")
                .expect(200);
        sqs.on("purged", "PurgeQueue", "").expect(200);

        assertThat(received.at("/Messages/0/MessageAttributes")).isEmpty();
        assertThat(states(root.get(stream + "/jobs?id=" + id)))
                .containsExactlyInAnyOrder("raw done", "wrapped ready", "purged discarded");
        root.get(stream + "/jobs?id=" + received.text("/Messages/0/MessageId"))
                .has("/jobs/0/user", Client.USERNAME)
                .has("/jobs/0/delivery_count", 1);
        root.delete("/access-keys/" + sqs.keyName());
        root.delete(stream).expect(204);
    }

    @Test
    void aCopyForOneQueueIsNoJobOfTheOtherGroupsOfItsTopic() {
        String stream = newStream();
        SqsClient sqs = sqs(stream);
        var sns = new SnsClient(sqs);
        sqs.create("mail", "").expect(200);
        WorkGroup other = WorkGroup.create(root, stream + "/topics/mail", "");
        sns.create("news").expect(200);
        sns.subscribeRaw("news", "mail").expect(200);
        sns.publish("news", "hello").expect(200);
        other.claim("").expect(204);

        assertThat(job(other, "0/0").expect(404).text("/reason")).contains("another group");
        assertThat(root.get(other.path() + "/jobs?state=done").at("/jobs")).isEmpty();
        root.delete("/access-keys/" + sqs.keyName());
        root.delete(stream).expect(204);
    }
}
