// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

/** The calls that look up, await and cancel many jobs. */
@ServerTest
class ManyJobsTest {
    @Autowired
    Client root;

    @Autowired
    WaitingClients waiting;

    private WorkGroup group(int partitions) {
        return WorkGroup.create(root, root.newTopic(partitions), "'backoff': '0s'");
    }

    /** Returns the job's id. */
    private String send(WorkGroup group, int partition, String payload) {
        return root.send("POST", group.topic() + "/events?task=ocr&partition_id=" + partition, payload)
                .expect(201)
                .text("/confirmations/0/message_id");
    }

    private void sendLines(WorkGroup group, int partition, int count) {
        root.send("POST", group.topic() + "/events?split=lines&partition_id=" + partition, "job\n".repeat(count))
                .expect(201);
    }

    private static String at(int partition, int offset, String more) {
        return "{'partition_id': " + partition + ", 'offset': " + offset + more + "}";
    }

    private static String body(String members, String... jobs) {
        return "{'jobs': [" + String.join(", ", jobs) + "]" + members + "}";
    }

    private static Map<Integer, JsonNode> byIndex(Reply reply) {
        var answers = new TreeMap<Integer, JsonNode>();
        reply.expect(200)
                .at("/jobs")
                .forEach(job ->
                        assertThat(answers.put(job.path("index").asInt(), job)).isNull());
        return answers;
    }

    /** Returns each answer's index, with its state or the status of its error. */
    private static List<String> states(Reply reply) {
        return byIndex(reply).entrySet().stream()
                .map(one -> one.getKey() + " "
                        + one.getValue()
                                .path("state")
                                .asString(one.getValue().at("/error/status").asString("")))
                .toList();
    }

    private CompletableFuture<Reply> waitingLookup(WorkGroup group, String body) {
        int before = waiting.count();
        var reply = CompletableFuture.supplyAsync(() -> group.post("/jobs/lookup", body), Thread::startVirtualThread);
        Await.until("the lookup waits", Duration.ofSeconds(10), () -> waiting.count() > before || reply.isDone());
        return reply;
    }

    @Test
    void eachJobGetsItsOwnAnswerHoweverItIsNamed() {
        WorkGroup group = group(2);
        String done = send(group, 1, "first");
        group.say(group.claim(""), "ack", "{'results': [{'offset': 0, 'result': [7]}]}")
                .expect(200);
        String dead = send(group, 0, "second");
        group.say(group.claim(""), "release", "{'outcome': 'reject', 'reason': 'bad', 'detail': 'a stack'}")
                .expect(200);
        send(group, 0, "third");
        String[] jobs = {
            "{'id': '" + done + "'}",
            "{'id': '" + UUID.randomUUID() + "'}",
            at(0, 0, ", 'count': 3, 'id': '" + dead + "'"),
            at(0, 0, ", 'count': 2, 'id': '" + done + "'"),
            at(1, 0, ", 'id': '" + dead + "'"),
            at(2, 0, ""),
            "{'id': '" + dead + "'}"
        };

        Reply full = group.post("/jobs/lookup", body("", jobs)).has("/more", false);
        Reply brief = group.post("/jobs/lookup", body(", 'payload': 'none', 'details': false", jobs));

        assertThat(states(full))
                .containsExactly(
                        "0 done", "1 404", "2 dead", "3 ready", "4 404", "5 404", "6 404", "7 404", "8 404", "9 dead")
                .isEqualTo(states(brief));
        Map.of(0, "1/0", 2, "0/0", 3, "0/1", 9, "0/0")
                .forEach((index, place) -> assertThat(
                                (Object) byIndex(full).get(index).asObject().without("index"))
                        .isEqualTo(root.get(group.path() + "/jobs/" + place).json()));
        assertThat(full.text()).contains("a stack", "second", "\"ended\"");
        assertThat(brief.text())
                .contains("\"result\":[7]", "\"task\":\"ocr\"", "\"reason\":\"bad\"")
                .doesNotContain("failures", "second", "\"ended\"");
    }

    @Test
    void aJobShowsNoFailuresUntilItHasBeenHandedOutSinceTheLastReset() {
        WorkGroup group = group(1);
        send(group, 0, "first");
        group.say(group.claim(""), "release", "{'outcome': 'retry', 'reason': 'bad', 'detail': 'a stack'}")
                .expect(200);
        group.say(group.claim(""), "ack", "{}").expect(200);
        String lookup = body("", at(0, 0, ""));
        group.post("/jobs/lookup", lookup).has("/jobs/0/failures/0/detail", "a stack");

        group.post("/reset", "{'to': 'first'}").expect(204);

        assertThat(group.post("/jobs/lookup", lookup).at("/jobs/0/failures").toString())
                .isEqualTo("[]");
        assertThat(root.get(group.path() + "/jobs/0/0").at("/failures").toString())
                .isEqualTo("[]");
    }

    @Test
    void idsFromLargeSendsAreFoundTogether() {
        WorkGroup group = group(2);
        for (int send = 0; send < 4; send++) {
            sendLines(group, send % 2, 1_250);
        }
        Map<Integer, JsonNode> all =
                byIndex(group.post("/jobs/lookup", body("", at(0, 0, ", 'count': 2500"), at(1, 0, ", 'count': 2500"))));
        assertThat(all).hasSize(5_000);

        for (int every : List.of(1, 1_249)) {
            String[] ids = IntStream.rangeClosed(0, 4_999 / every)
                    .mapToObj(i -> "{'id': " + all.get(4_999 - i * every).path("message_id") + "}")
                    .toArray(String[]::new);
            Map<Integer, JsonNode> found = byIndex(group.post("/jobs/lookup", body("", ids)));
            assertThat(found)
                    .hasSize(ids.length)
                    .allSatisfy((i, job) -> assertThat(
                                    2_500 * job.path("partition_id").asInt()
                                            + job.path("offset").asInt())
                            .isEqualTo(4_999 - i * every));
        }
    }

    @Test
    void aLargeReplyIsCutUnlessItLeavesThePayloadsOut() {
        WorkGroup group = group(1);
        IntStream.range(0, 10).forEach(i -> send(group, 0, "x".repeat(1 << 20)));
        String range = at(0, 0, ", 'count': 10");

        assertThat(byIndex(group.post("/jobs/lookup", body("", range)).has("/more", true)))
                .hasSize(8);
        assertThat(byIndex(group.post("/jobs/lookup", body(", 'payload': 'none'", range))
                        .has("/more", false)))
                .hasSize(10);
    }

    @Test
    void aWaitEndsWithOneJobOrWithAllAndAnswersOnlyForThoseThatHaveEnded() throws Exception {
        WorkGroup group = group(2);
        var claims = new ArrayList<Reply>();
        for (int partition : List.of(0, 1, 1)) {
            send(group, partition, "job");
            claims.add(group.claim("").expect(200));
        }
        String[] jobs = {at(0, 0, ""), at(1, 0, ", 'count': 2")};
        assertThat(states(group.post("/jobs/lookup", body(", 'wait': '20ms'", jobs))))
                .isEmpty();
        var any = waitingLookup(group, body(", 'wait': '60s'", jobs));
        var all = waitingLookup(group, body(", 'wait': '60s', 'until': 'all'", jobs));

        group.say(claims.get(2), "ack", "").expect(200);
        assertThat(states(any.get(20, TimeUnit.SECONDS))).containsExactly("2 done");
        group.say(claims.get(0), "release", "{'outcome': 'reject'}").expect(200);
        assertThat(all).isNotDone();
        group.say(claims.get(1), "ack", "").expect(200);

        assertThat(states(all.get(20, TimeUnit.SECONDS))).containsExactly("0 dead", "1 done", "2 done");
    }

    @Test
    void aWaitReportsMissingJobsAndThoseThatAPurgeTakes() throws Exception {
        WorkGroup group = group(1);
        send(group, 0, "job");

        assertThat(states(group.post("/jobs/lookup", body(", 'wait': '60s'", at(0, 0, ", 'count': 2")))))
                .containsExactly("1 404");
        assertThat(states(group.post(
                        "/jobs/lookup", body(", 'wait': '20ms'", at(0, 0, ", 'id': '" + UUID.randomUUID() + "'")))))
                .containsExactly("0 404");
        var purged = waitingLookup(group, body(", 'wait': '3s'", at(0, 0, "")));
        root.delete(group.topic() + "/purge").expect(204);
        send(group, 0, "another job at the same offset");
        group.say(group.claim(""), "ack", "").expect(200);

        assertThat(states(purged.get(20, TimeUnit.SECONDS))).containsExactly("0 404");
    }

    @Test
    void cancellingTreatsEachJobAsItsOwnCallWould() {
        WorkGroup group = group(2);
        String first = send(group, 0, "done");
        group.say(group.claim(""), "ack", "").expect(200);
        send(group, 0, "dead");
        group.rejectNext();
        send(group, 0, "running");
        Reply running = group.claim("").expect(200);
        send(group, 0, "named with another id");
        String waits = send(group, 0, "waits");
        sendLines(group, 1, 995);

        Reply reply = group.post(
                "/jobs/cancel",
                body(
                        "",
                        at(0, 0, ", 'count': 3"),
                        at(0, 3, ", 'id': '" + first + "'"),
                        "{'id': '" + waits + "'}",
                        at(1, 0, ", 'count': 995")));

        assertThat(states(reply))
                .hasSize(1_000)
                .startsWith("0 done", "1 dead", "2 running", "3 404", "4 skipped")
                .endsWith("999 skipped");
        assertThat(byIndex(reply).get(2).path("cancelled").asBoolean()).isTrue();
        group.say(running, "release", "").expect(200);
        group.get().has("/balance/skipped", 997).has("/ready", 1).has("/dead", 1);
    }

    @Test
    void badBodiesAreRefusedAndCancelNothing() {
        WorkGroup group = group(1);
        send(group, 0, "job");
        String job = at(0, 0, "");
        String tooMany =
                IntStream.range(0, 2).mapToObj(i -> at(0, 0, ", 'count': 2501")).collect(Collectors.joining(","));
        Map<String, String> reasons = Map.ofEntries(
                Map.entry("{}", "must list 1 to"),
                Map.entry(body("", tooMany), "must list 1 to"),
                Map.entry(body("", job, "7"), "must be an object"),
                Map.entry(body("", job, "{'id': 'seven'}"), "whole id"),
                Map.entry(body("", job, "{'offset': 0}"), "partition_id"),
                Map.entry(body("", job, at(0, -1, "")), "not negative"),
                Map.entry(body("", job, at(0, 0, ", 'count': 0")), "at least 1"),
                Map.entry(body("", job, at(0, 0, ", 'cuont': 2")), "cuont"),
                Map.entry(body(", 'payload': 'hex'", job), "none or base64"),
                Map.entry(body(", 'details': 'no'", job), "true or false"),
                Map.entry(body(", 'until': 'all'", job), "until"),
                Map.entry(body(", 'wait': '61s'", job), "wait"));

        for (String call : List.of("/jobs/lookup", "/jobs/cancel")) {
            reasons.forEach((body, reason) -> assertThat(
                            group.post(call, body).refused(400).text("/reason"))
                    .contains(reason));
        }
        group.post("/jobs/cancel", body("", at(0, 0, ", 'count': 1001"))).refused(400);
        group.get().has("/ready", 1);
    }

    /** The first job of the batch is done, the second is dead, the third is running, and the fourth waits. */
    private WorkGroup groupWithABatchInEachState() {
        WorkGroup group = group(1).fillBatch("a", "b", "c", "d", "last").fill("after");
        group.say(group.claim(""), "ack", "").expect(200);
        group.rejectNext();
        group.claim("").expect(200);
        return group;
    }

    private static List<String> statesOfAll(WorkGroup group) {
        return byIndex(group.post("/jobs/lookup", body("", at(0, 0, ", 'count': 6")))).values().stream()
                .map(job -> job.path("state").asString() + (job.has("cancelled") ? " cancelled" : ""))
                .toList();
    }

    @Test
    void cancellingWithItsBatchStopsALastJobAndTheOpenJobsBeforeIt() {
        WorkGroup one = groupWithABatchInEachState();
        one.post("/jobs/0/4/cancel?batch=yes", "").expect(400).has("/field", "batch");
        one.post("/jobs/0/4/cancel?batch=true", "").has("/state", "skipped").has("/batch/open", 1);
        WorkGroup many = groupWithABatchInEachState();
        many.post("/jobs/cancel", body(", 'batch': 'yes'", at(0, 4, "")))
                .expect(400)
                .has("/field", "batch");
        many.post("/jobs/cancel", body(", 'batch': true", at(0, 4, ""), at(0, 0, "")))
                .expect(200);

        assertThat(statesOfAll(one))
                .containsExactly("done", "dead", "running cancelled", "skipped", "skipped", "ready")
                .isEqualTo(statesOfAll(many));
    }

    @Test
    void aLaterCallCancelsTheLargestBatchOfALastJobThatWasCancelledAlone() {
        WorkGroup group = group(1).fillBatch(
                        IntStream.rangeClosed(0, 10_000).mapToObj(i -> "k").toArray(String[]::new));

        group.post("/jobs/0/10000/cancel", "").has("/state", "skipped").has("/batch/open", 10_000);
        group.post("/jobs/0/10000/cancel?batch=true", "").has("/batch/open", 0);

        group.claim("").expect(204);
        group.get().has("/balance/skipped", 10_001);
    }
}
