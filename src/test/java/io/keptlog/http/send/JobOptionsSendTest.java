// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

/** Many jobs in one request, their options, and the receipt that lists them. */
@ServerTest
class JobOptionsSendTest {
    private static final String ENVELOPE = "application/vnd.keptlog.events+json";
    private static final String KEY = "Idempotency-Key";

    @Autowired
    Client root;

    private String topic;

    @BeforeEach
    void createATopic() {
        topic = root.newTopic(1);
    }

    private Reply send(String query, String events, String... key) {
        String body = Client.json("{'events': [" + events + "]}");
        return key.length == 0
                ? root.send("POST", topic + "/events" + query, body, "Content-Type", ENVELOPE)
                : root.send("POST", topic + "/events" + query, body, "Content-Type", ENVELOPE, KEY, key[0]);
    }

    private Reply read() {
        return root.get(topic + "/events?limit=20000").expect(200);
    }

    private static String withKeys(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> i % 7 == 6 ? "{'data': " + i + "}" : "{'key': 'k" + i % 20 + "', 'data': " + i + "}")
                .collect(Collectors.joining(","));
    }

    private static List<String> listed(Reply receipt) {
        return IntStream.range(0, receipt.at("/offsets").size())
                .mapToObj(i -> receipt.number("/partition_ids/" + i) + "/" + receipt.number("/offsets/" + i) + " "
                        + receipt.text("/message_ids/" + i))
                .toList();
    }

    @Test
    void eachEventHasItsOwnOptionsAndLosesThemWhenItIsSentAgain() {
        send("?task=usual", """
                        {'data': 0, 'task': 'own', 'unique': 'größe', 'expires': '90000ms', 'deliver_after': '1h'},
                        {'data': 1, 'replace': 'b', 'key': 'acme'},
                        {'data': 2}""", "k").expect(201);
        send("?expires=2d&replace=all", "{'data': 3, 'unique': 'own', 'expires': '1s'}")
                .expect(201);
        Reply read = read().has("/events/0/headers/keptlog-task", "own")
                .has("/events/1/headers/keptlog-task", "usual")
                .has("/events/1/key", "acme");
        assertThat(read.at("/events").findValuesAsString("key")).containsExactly("acme");
        assertThat(read.at("/events")
                        .valueStream()
                        .map(event -> event.path("job_options").toString()))
                .containsExactly(
                        "{\"expires\":\"90s\",\"unique\":\"größe\"}",
                        "{\"replace\":\"b\"}",
                        "",
                        "{\"expires\":\"2d\",\"replace\":\"all\"}");
        assertThat(Duration.between(
                        Instant.parse(read.text("/events/0/time")), Instant.parse(read.text("/events/0/deliver_at"))))
                .isCloseTo(Duration.ofHours(1), Duration.ofSeconds(10));

        topic = root.newTopic(1);
        root.send("POST", topic + "/events", read.body(), "Content-Type", ENVELOPE)
                .expect(201);
        assertThat(read().has("/events/1/key", "acme").text()).doesNotContain("job_options");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "?expires=10||expires",
                "?expires=0s||expires",
                "?expires=367d||expires",
                "?unique=||unique",
                "?unique=a&replace=a||replace",
                "?last=yes||last",
                "?last=true&unique=a||events[0].unique",
                "?last=true&expires=1m||events[1].expires",
                "?last=true|, 'replace': 'a'|events[1].replace",
                "?last=true|, 'expires': '1m'|events[1].expires",
                "?ids=true&ack=none||ids",
                "?group=g||group",
                "|, 'expires': 60|events[1].expires",
                "|, 'unique': 'a', 'replace': 'a'|events[1].replace",
                "|, 'task': ' a'|events[1].task",
                "|, 'task': 'a', 'headers': {'Keptlog-Task': 'b'}|events[1].task",
                "|, 'deliver_after': '367d'|events[1].deliver_after",
                "|, 'deliver_after': '1s', 'deliver_at': '2030-01-01T00:00:00Z'|events[1].deliver_after"
            })
    void aMistakeNamesItsPlaceAndStoresNothing(String query, String members, String field) {
        send(query == null ? "" : query, "{'data': 0}, {'data': 1" + (members == null ? "" : members) + "}", "k")
                .refused(400)
                .has("/field", field);
        assertThat(read().at("/events")).isEmpty();
    }

    @Test
    void aNameIsLimitedInBytes() {
        send("", "{'data': 0, 'unique': '" + "ä".repeat(128) + "'}").refused(400);
        send("", "{'data': 0, 'unique': '" + "ä".repeat(127) + "a'}").expect(201);
    }

    @Test
    void aRepeatWithOtherOptionsIsAnotherRequest() {
        List<String> queries =
                List.of("", "?expires=1m", "?expires=2m", "?unique=a", "?replace=a", "?unique=b", "?last=true");
        for (String first : queries) {
            for (String task : List.of("", first.isEmpty() ? "?task=t" : "&task=t")) {
                send(first + task, "{'data': 0}", "k" + first + task).expect(201);
                for (String second : queries) {
                    String query = second + (task.isEmpty() ? "" : second.isEmpty() ? "?task=t" : "&task=t");
                    send(query, "{'data': 0}", "k" + first + task).expect(second.equals(first) ? 200 : 422);
                }
            }
        }
        String traced = "{'data': 0, 'deliver_after': '1h', 'expires': '1m', 'headers': {'traceparent': 'one'}}";
        send("", traced, "traced").expect(201);
        send("", traced.replace("one", "two"), "traced").expect(200);
        send("", traced.replace("one", "two").replace("1m", "2m"), "traced").expect(422);
    }

    @Test
    void aBatchIsStoredWholeInOnePartitionAndMarksItsLastJob() {
        send("?last=true", "{'data': 0}").refused(400).has("/field", "last");
        send("?last=true", "", "k").refused(400).has("/field", "last");
        String most = String.join(",", Collections.nCopies(10_001, "{'data': 0}"));
        send("?last=true", most + ", {'data': 0}", "k").refused(413);
        send("?last=true", "{'data': 0, 'key': 'a', 'expires': '1m'}, {'data': 1, 'key': 'b'}", "two")
                .expect(201);
        send("?last=true", "{'data': 0}", "alone").expect(201);
        send("?last=true", most, "k").expect(201);
        assertThat(read().at("/events")
                        .valueStream()
                        .filter(event -> event.at("/job_options/batch_jobs").isNumber())
                        .map(event -> event.path("offset") + " " + event.at("/job_options/batch_jobs")))
                .containsExactly("1 1", "2 0", "10003 10000");

        send("?last=true", withKeys(30), "before").expect(201);
        root.post(topic + "/partitions", "{'partitions_count': 3}").expect(200, 201, 204);
        send("?last=true", withKeys(30), "before").expect(200);
        send("?last=true", withKeys(30), "after").refused(400).has("/field", "last");
        send("?last=true&partition_id=2", withKeys(30), "after").expect(201);
        assertThat(read().at("/events")).hasSize(10_064);
    }

    @Test
    void aBatchCanHaveALargerBodyButNoLargerEvent() {
        String jobs = String.join(",", Collections.nCopies(10_001, "{'text': '" + "x".repeat(500) + "'}"));
        send("?task=ocr", jobs, "plain").refused(413);
        send("?task=ocr&last=true", jobs, "batch").expect(201).has("/confirmations/0/end_offset", 10_001);
        assertThat(send("?last=true", jobs + "," + jobs, "double").refused(413).text("/reason"))
                .contains("batch", "8000000");
        send("?last=true", "{'data': 0}, {'text': '" + "x".repeat(2_000_001) + "'}", "large")
                .refused(413)
                .has("/field", "events[1]");
    }

    @Test
    void eventsWithManyKeysAreStoredOnceAndListedInTheirOrderWhilePartitionsAreAdded() {
        String events = withKeys(100);
        var receipts = new ArrayList<Reply>();
        for (int round = 0; round < 3; round++) {
            receipts.add(send("?ids=true", events, "k" + round).expect(201));
            root.post(topic + "/partitions", "{'partitions_count': 2}").expect(200, 201, 204);
        }
        assertThat(receipts.stream().map(one -> one.at("/confirmations").size()))
                .containsExactly(1, 3, 5);
        JsonNode stored = read().at("/events");
        for (int round = 0; round < 3; round++) {
            Reply first = receipts.get(round);
            Reply repeat = send("?ids=true", events, "k" + round).expect(200);
            assertThat(listed(repeat)).hasSize(100).isEqualTo(listed(first));
            assertThat(repeat.at("/confirmations").findValues("time"))
                    .isEqualTo(first.at("/confirmations").findValues("time"));
            send("", events + ", {'key': 'other', 'data': 0}", "k" + round).refused(422);
            for (int i = 0; i < 100; i++) {
                long partition = first.number("/partition_ids/" + i);
                long offset = first.number("/offsets/" + i);
                JsonNode event = stored.valueStream()
                        .filter(one -> one.path("partition_id").asLong() == partition
                                && one.path("offset").asLong() == offset)
                        .findAny()
                        .orElseThrow();
                assertThat(event.path("data").asInt()).isEqualTo(i);
                assertThat(new BigInteger(first.text("/message_ids/" + i).replace("-", ""), 16))
                        .hasToString(event.path("id").asString());
            }
        }
        assertThat(read().at("/events")).hasSize(300);
    }

    @Test
    void theReceiptOfAJobHasItsTimeAndARepeatTellsASenderThatItWasCancelled() {
        root.post(topic + "/consumer-groups", "{'name': 'g'}").expect(200, 201);
        String jobs = topic + "/consumer-groups/g/jobs/0/";
        Reply single = root.send("POST", topic + "/events?group=g", "{}", KEY, "one");
        String time = root.get(jobs + 0).text("/time");
        single.expect(201).has("/confirmations/0/time", time);
        send("?ids=true&group=g", withKeys(3), "many").expect(201);
        root.post(topic + "/consumer-groups/g/claims?max_messages=1", "").expect(200);
        assertThat(send("?ids=true&group=g", withKeys(3), "many").expect(200).text())
                .doesNotContain("cancelled");

        root.post(jobs + "0/cancel", "{}").expect(200);
        root.post(jobs + "3/cancel", "{}").expect(200);
        Client sender = root.login(root.newUser("{'global': {'send_messages': true}}"), "a word");
        Reply repeat = sender.send("POST", topic + "/events?group=g", "{}", KEY, "one");
        assertThat(repeat.expect(200).has("/confirmations/0/time", time).at("/cancelled"))
                .hasToString("[0]");
        assertThat(send("?ids=true&group=g", withKeys(3), "many").at("/cancelled"))
                .hasToString("[2]");
        assertThat(send("?ids=true&group=none", withKeys(3), "many").expect(200).text())
                .doesNotContain("cancelled");

        send("?ids=true&expires=1ms", withKeys(1), "late").expect(201);
        root.get(jobs + "4?wait=30s").has("/state", "skipped").has("/skip_reason", "expired");
        assertThat(send("?ids=true&expires=1ms&group=g", withKeys(1), "late")
                        .expect(200)
                        .text())
                .doesNotContain("cancelled");
    }

    @Test
    void aScheduleGivesItsJobsItsOptions() {
        root.post(topic + "/partitions", "{'partitions_count': 6}").expect(200, 201, 204);
        String schedule = topic + "/schedules/nightly";
        root.put(schedule, "{'every': '300d', 'payload': '{}', 'expires': '10'}")
                .refused(400)
                .has("/field", "expires");
        root.put(schedule, "{'every': '300d', 'payload': '{}', 'expires': '600s', 'unique': true}")
                .expect(200)
                .has("/expires", "10m")
                .has("/unique", true);
        long partition = root.post(schedule + "/run", "{}").expect(200).number("/partition_id");
        read().has("/events/0/job_options/expires", "10m").has("/events/0/job_options/unique", "nightly");
        assertThat(read().at("/events/0").hasNonNull("key")).isFalse();
        assertThat(send("?unique=nightly", "{'data': {}}").number("/confirmations/0/partition_id"))
                .isEqualTo(partition);
    }

    @Test
    void aRepeatForAnotherTimeIsARepeatOnEveryPath() {
        root.post(topic + "/partitions", "{'partitions_count': 3}").expect(200, 201, 204);
        Instant soon = Instant.now().plusSeconds(3_600);
        List<String> times = List.of(
                ", 'deliver_at': '" + soon + "'",
                ", 'deliver_at': '" + soon.plusSeconds(60) + "'",
                ", 'deliver_after': '5m'");
        String job = "{'task': 't', 'data': 1, 'expires': '1m', 'headers': {'tenant': 'acme'}TIME}";
        Map<String, String> bodies =
                Map.of("", job, "?last=true", job + ", {'data': 2}", "?ids=true", job + ", " + withKeys(30));
        bodies.forEach((query, events) -> {
            String key = "k" + query;
            send(query, events.replace("TIME", times.getFirst()), key).expect(201);
            times.forEach(time -> send(query, events.replace("TIME", time), key).expect(200));
            send(query, events.replace("TIME", times.getLast()).replace("acme", "other"), key)
                    .expect(422);
        });
        send("", job.replace("TIME", ""), "k").expect(200);
        assertThat(read().at("/events")).hasSize(34);
    }

    @Test
    void anExpiryCountsFromATimeInThePast() {
        WorkGroup group = WorkGroup.create(root, topic, "");
        String past = Instant.now().minusSeconds(600).toString();
        String job = "{'data': 0, 'deliver_at': '" + past + "', 'expires': '5m'}";
        send("", job + "," + job.replace("5m", "15m")).expect(201);
        send("?expires=5m&deliver_at=" + past, "{'data': 0}").expect(201);
        send("", job.replace(past, "0001-01-01T00:00:00Z")).expect(201);

        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(1L, 3L);
        root.get(group.path() + "/jobs/0/0").has("/skip_reason", "expired");
        root.get(group.path() + "/jobs/0/2").has("/skip_reason", "expired");
    }
}
