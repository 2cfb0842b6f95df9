// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.JobValue;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Results, progress and cancelling, as a worker and a sender see them over HTTP. */
@ServerTest
class JobResultsTest {
    @Autowired
    Client root;

    private WorkGroup group(String... keys) {
        return WorkGroup.create(root, root.newTopic(1), "'backoff': '0s'").fill(keys);
    }

    private static Reply job(WorkGroup group, String place) {
        return group.user().get(group.path() + "/jobs/" + place);
    }

    private static Reply say(WorkGroup group, Reply claim, String action, String exactBody) {
        return group.user().send("POST", group.path() + "/claims/" + claim.text("/claim_id") + "/" + action, exactBody);
    }

    private static String results(String... json) {
        return IntStream.range(0, json.length)
                .mapToObj(offset -> "{\"result\": " + json[offset] + " , \"offset\": " + offset + "}")
                .collect(Collectors.joining(",", "{\"results\": [", "]}"));
    }

    private static String text(int bytes) {
        return "\"" + "x".repeat(bytes - 2) + "\"";
    }

    @Test
    void cancellingANameReachesEveryPartitionAndRefusesABadName() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(2), "")
                .fillWith("unique=a&partition_id=0", 2)
                .fillWith("unique=a&partition_id=1&deliver_after=1h", 1);
        for (String body : List.of("{}", "{'name': ''}", "{'name': '" + "x".repeat(256) + "'}")) {
            group.post("/jobs/cancel-waiting", body).expect(400).has("/field", "name");
        }
        group.post("/jobs/cancel-waiting", "{'name': 'a', 'state': 'dead'}").expect(400);

        group.post("/jobs/cancel-waiting", "{'name': 'a'}").has("/count", 2);
        group.claim("").expect(204);
        assertThat(group.get().has("/balance/skipped", 3).at("/attention")).isEmpty();
    }

    @Test
    void onlyTheClaimOfALastJobTellsOfABatch() {
        WorkGroup group = group("before").fillBatch("a", "b", "last");
        Reply others = group.claim("max_messages=9");
        assertThat(WorkGroup.offsets(others)).containsExactly(0L, 1L, 2L);
        assertThat(others.json().has("batches")).isFalse();
        group.say(others, "release", "{'outcome': 'reject', 'offsets': [1]}").expect(200);
        group.say(others, "ack", "{'offsets': [2]}").expect(200);

        Reply last = group.claim("");
        assertThat(last.at("/batches")).hasToString("[{\"offset\":3,\"from_offset\":1,\"total\":2,\"failed\":1}]");
        group.say(last, "release", "{'outcome': 'return'}").expect(200);
        assertThat(group.claim("", "Accept", "application/octet-stream").header("Keptlog-Batch"))
                .isEqualTo("from_offset=1, total=2, failed=1");
    }

    @Test
    void aJobShowsItsResultAsItWasWrittenAndListsLeaveItOut() {
        String[] json = {
            "1" + "0".repeat(2_000) + ".10",
            "null",
            "\"Zo\u00eb \uD83D\uDE00 \\\" \\u0000 </script>\"",
            "{\"a\": [1e400, {\"a\": -0}],\n \"a\": true}",
            "false",
            text(JobValue.RESULT_MAX_BYTES)
        };
        WorkGroup group = group("a", "b", "c", "d", "e", "f", "without");
        say(group, group.claim("max_messages=7"), "ack", "\uFEFF" + results(json))
                .expect(200)
                .has("/messages", 7);

        for (int offset = 0; offset < json.length; offset++) {
            assertThat(job(group, "0/" + offset).expect(200).text())
                    .contains("\"result\":" + json[offset] + ",\"ended\"");
        }
        Reply without = job(group, "0/6");
        assertThat(without.text()).doesNotContain("result");
        assertThat(root.get(group.path() + "/jobs?state=done").expect(200).text())
                .doesNotContain("result");
        String id = job(group, "0/1").text("/message_id");
        assertThat(root.get(Client.streamOf(group.topic()) + "/jobs?id=" + id)
                        .has("/jobs/0/state", "done")
                        .text())
                .doesNotContain("result");
    }

    @Test
    void theNextClaimCanCarryTwoMegabytesOfResultsAlsoInASharedRequest() {
        WorkGroup group =
                group(IntStream.range(0, 32).mapToObj(Integer::toString).toArray(String[]::new));
        String ack =
                group.path() + "/claims?ack=" + group.claim("max_messages=31").text("/claim_id");
        String[] large = Collections.nCopies(31, text(64_000)).toArray(String[]::new);

        Reply next = root.send("POST", ack, results(large)).expect(200);
        String last = Calls.call(
                group.path() + "/claims?ack=" + next.text("/claim_id"),
                "{\"results\": [{\"offset\": 31, \"result\": 42}]}");
        Calls.answers(root.send("POST", "/calls", last)).getFirst().expect(204);

        assertThat(job(group, "0/30").text("/result")).hasSize(63_998);
        job(group, "0/31?wait=1s").has("/result", 42).has("/user", Client.USERNAME);
    }

    @Test
    void badResultsAreRefusedAndAcknowledgeNothing() {
        WorkGroup group = group("a", "b");
        Reply claim = group.claim("max_messages=2");

        Map.of(
                        results("1", "2", "3"),
                        "Message 2 has a result",
                        "{\"offsets\": [0], " + results("1", "2").substring(1),
                        "Message 1 has a result",
                        results("1", "2").replace(": 1}", ": 0}"),
                        "more than once",
                        results("1").replace("]}", "], \"results\": []}"),
                        "more than once",
                        results("{'a': 1}"),
                        "not valid JSON",
                        results("NaN"),
                        "not valid JSON",
                        results("[".repeat(101) + "]".repeat(101)),
                        "at most 100 levels",
                        "{\"results\": {\"0\": 1}}",
                        "objects such as",
                        "{\"results\": [{\"offset\": 0}]}",
                        "objects such as",
                        "{\"result\": 1}",
                        "results")
                .forEach((body, reason) -> assertThat(
                                say(group, claim, "ack", body).expect(400).text("/reason"))
                        .contains(reason));
        assertThat(say(group, claim, "ack", results("1", text(JobValue.RESULT_MAX_BYTES + 1)))
                        .expect(413)
                        .text("/reason"))
                .contains("result of message 1");
        say(group, claim, "ack", results(Collections.nCopies(40, text(64_000)).toArray(String[]::new)))
                .expect(413);
        assertThat(root.send("POST", group.path() + "/claims", results("1"))
                        .expect(400)
                        .text("/reason"))
                .contains("'ack'");

        job(group, "0/0").has("/state", "running");
    }

    @Test
    void aRunningJobShowsWhenItStartedAndItsLastProgressOfThisDelivery() {
        WorkGroup group = group("a", "b");
        Instant before = Instant.now().truncatedTo(ChronoUnit.MILLIS);
        Reply claim = group.claim("max_messages=2");
        group.say(
                        claim,
                        "extend",
                        "{'progress': [{'offset': 0, 'progress': 10}, {'offset': 1, 'progress': {'step': 'load'}}]}")
                .expect(200);
        Reply tooLarge = say(
                group,
                claim,
                "extend",
                "{\"progress\": [{\"offset\": 0, \"progress\": 20}, {\"offset\": 1, \"progress\": " + text(200_000)
                        + "}], \"lease\": \"1m\"}");

        assertThat(tooLarge.has("/lease_ms", 60_000).header("Keptlog-Warning")).startsWith("progress_not_kept");
        assertThat(Instant.parse(job(group, "0/0").has("/progress", 20).text("/started")))
                .isBetween(before, Instant.now());
        root.get(group.path() + "/jobs?state=running").has("/jobs/1/progress/step", "load");
        assertThat(group.say(claim, "extend", "{'progress': [{'offset': 9, 'progress': 1}]}")
                        .expect(200)
                        .header("Keptlog-Warning"))
                .contains("Message 9 is not part");

        group.say(claim, "release", "{'offsets': [0]}").expect(200);
        assertThat(job(group, "0/0").text()).doesNotContain("progress", "started");
        group.claim("");
        assertThat(job(group, "0/0").has("/state", "running").text()).doesNotContain("progress");
    }

    @Test
    void aUserWhoMayPollCancelsWaitingAndRunningJobs() {
        WorkGroup group = group("a", "b").as(root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word"));
        group.post("/jobs/0/1/cancel", "").expect(200).has("/state", "skipped");
        Reply claim = group.claim("max_messages=2");
        assertThat(group.say(claim, "extend", "").json().has("cancelled")).isFalse();

        group.post("/jobs/0/0/cancel", "").has("/state", "running").has("/cancelled", true);
        group.say(claim, "extend", "").has("/cancelled/0", 0);
        group.say(claim, "release", "{'outcome': 'reject'}").expect(200);

        group.post("/jobs/0/0/cancel", "").has("/state", "skipped");
        group.post("/jobs/0/2/cancel", "").expect(404);
        group.as(root.as(root.newUser("{'global': {'send_messages': true}}"), "a word"))
                .post("/jobs/0/0/cancel", "")
                .expect(403);
    }

    @Test
    void decisionsAboutJobsLeaveTheOrderOpenUntilTheFirstClaim() {
        WorkGroup group = group("a", "a", "a", "a");
        group.post("/jobs/0/3/cancel", "").expect(200);
        group.set("'order': 'partition'").expect(204);
        group.post("/jobs/0/0/cancel", "").has("/state", "skipped");
        group.set("'order': 'none'").expect(204);

        assertThat(WorkGroup.offsets(group.claim("max_messages=1"))).containsExactly(1L);
        assertThat(WorkGroup.offsets(group.claim("max_messages=5"))).containsExactly(2L);

        group.post("/jobs/0/1/cancel", "").expect(200);
        assertThat(group.set("'order': 'key'").expect(400).text("/reason")).contains("first claim");
    }

    @Test
    void afterAPurgeAnOldIdDoesNotLeadToTheNewJobAtItsOffset() {
        WorkGroup group = group("old");
        String old = "?id=" + job(group, "0/0").text("/message_id");
        root.delete(group.topic() + "/purge").expect(204);
        group.fill("new").rejectNext();

        assertThat(job(group, "0/0" + old).expect(404).text("/reason")).contains("has another id");
        job(group, "0/0/failures" + old).expect(404);
        for (String call : List.of("/jobs/0/0/cancel", "/blocked/0/0/skip", "/blocked/0/0/retry")) {
            group.post(call + old, "").expect(404);
        }
        job(group, "0/0?id=7-7").expect(400);
        Reply present = job(group, "0/0").has("/state", "dead");
        job(group, "0/0/failures?id=" + present.text("/id")).expect(200);
        group.post("/blocked/0/0/skip?id=" + present.text("/message_id"), "").expect(200);
    }
}
