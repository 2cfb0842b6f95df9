// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.claims.JobValue;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

/** The call with which a worker reports outcomes, extends leases and fills its free slots. */
@ServerTest
class WorkCallTest {
    @Autowired
    Client root;

    private WorkGroup group(String options, String... keys) {
        return WorkGroup.create(root, root.newTopic(1), "'backoff': '0s', " + options)
                .fill(keys);
    }

    private static Reply work(WorkGroup group, String query, String... outcomes) {
        return group.user()
                .post(group.path() + "/work?" + query, "{'outcomes': [" + String.join(",", outcomes) + "]}")
                .expect(200);
    }

    private static String outcome(Reply claimed, int offset, String members) {
        return "{'claim_id': '" + claimed.text("/claims/0/claim_id") + "', 'offset': " + offset + ", 'outcome': "
                + members + "}";
    }

    private static List<Long> offsets(Reply reply) {
        return reply.at("/claims")
                .valueStream()
                .flatMap(claim -> claim.path("events").valueStream())
                .map(event -> event.path("offset").asLong())
                .toList();
    }

    private static List<String> refusals(Reply reply) {
        return reply.at("/refused")
                .valueStream()
                .map(one -> one.path("offset").asString("claim") + " "
                        + one.path("code").asString())
                .toList();
    }

    private static Reply job(WorkGroup group, int offset) {
        return group.user().get(group.path() + "/jobs/0/" + offset).expect(200);
    }

    @Test
    void oneCallGivesEachJobItsOwnOutcomeAndRefillsAndIsSafeToRepeat() {
        WorkGroup group = group("'order': 'none'", "a", "b", "c", "d", "e", "f", "g");
        Reply first = work(group, "slots=3");
        Reply second = work(group, "slots=3");
        String[] outcomes = {
            outcome(first, 0, "'done', 'result': {'n': 1.50}"),
            outcome(second, 3, "'retry', 'reason': 'Zoë is away', 'detail': 'line 3'"),
            outcome(first, 1, "'reject', 'reason': 'no customer', 'detail': 'line 1'"),
            outcome(first, 2, "'return', 'delay': '1h'"),
            outcome(second, 4, "'done', 'result': '" + "x".repeat(JobValue.RESULT_MAX_BYTES) + "'"),
            outcome(second, 5, "'done', 'result': " + "[".repeat(101) + "]".repeat(101))
        };

        Reply refilled = work(group, "slots=5", outcomes);
        Reply repeated = work(group, "", outcomes);

        assertThat(offsets(refilled)).containsExactly(3L, 6L);
        refilled.has("/claims/0/last_reasons/3", "Zoë is away").has("/claims/0/events/0/delivery_count", 2);
        assertThat(refusals(refilled)).isEmpty();
        assertThat(refilled.header("Keptlog-Warning")).contains("result_not_kept", "job 4 has 65538 bytes");
        assertThat(repeated.at("/refused")).isEqualTo(refilled.at("/refused"));
        assertThat(job(group, 0).text()).contains("\"result\":{\"n\": 1.50}");
        assertThat(job(group, 1)
                        .has("/state", "dead")
                        .has("/failures/0/detail", "line 1")
                        .at("/failures"))
                .hasSize(1);
        job(group, 2).has("/state", "retrying").has("/delivery_count", 0);
        job(group, 3).has("/state", "running").has("/failures/0/detail", "line 3");
        assertThat(job(group, 4).has("/state", "done").text("/result_error")).contains("65538 bytes");
        assertThat(job(group, 5).has("/state", "done").text("/result_error")).contains("101 levels");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'max_deliveries': 1",
                "'max_in_flight': 100",
                "'rate_limit': '1000/s'",
                "'order': 'none', 'max_in_flight_per_key': 5"
            })
    void allSlotsAreFilledWherePrefetchingIsOff(String options) {
        WorkGroup group = group(options, "a", "b", "c", "d", "e");

        Reply reply = work(group, "slots=3&prefetch=10");

        assertThat(offsets(reply)).containsExactly(0L, 1L, 2L);
        assertThat(reply.text()).doesNotContain("prefetched");
        assertThat(offsets(work(group, "slots=3", outcome(reply, 1, "'done'")))).containsExactly(3L, 4L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void slotsGetOneJobOfEachKeyAndOnlyPrefetchingGetsTheLaterOnes(boolean fair) {
        WorkGroup group = group("'order': 'key', 'fair': " + fair, "a", "a", "b", "a", "a");
        Reply heads = work(group, "slots=9").has("/order", "key");
        assertThat(offsets(heads)).containsExactly(0L, 2L);

        Reply rest =
                work(group, "slots=1&prefetch=9", outcome(heads, 0, "'done'")).has("/claims/0/prefetched", true);
        Reply verdict = work(group, "", outcome(rest, 4, "'done'"), outcome(rest, 1, "'done'"));

        assertThat(offsets(rest)).containsExactly(1L, 3L, 4L);
        assertThat(refusals(verdict)).containsExactly("4 ack_out_of_order");
        job(group, 1).has("/state", "done");
    }

    @Test
    void failingJobsAndLastDeliveriesShareAReplyWithNewJobs() {
        WorkGroup group = group("'order': 'none', 'max_deliveries': 4", "a", "b");
        for (int delivery = 0; delivery < 3; delivery++) {
            Reply tried = work(group, "slots=2");
            work(group, "", outcome(tried, 0, "'retry'"), outcome(tried, 1, "'retry'"));
        }
        group.fill("c", "d");

        Reply all = work(group, "slots=9").has("/max_deliveries", 4).has("/claims/0/last_delivery", true);

        assertThat(offsets(all)).containsExactly(0L, 1L, 2L, 3L);
    }

    @Test
    void aCrashCountsForEachJobOfTheSlotsAndThenEachIsTheOnlyJobOfItsReply() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(2), "'order': 'none', 'max_deliveries': 2");
        for (int partition : new int[] {0, 0, 1}) {
            root.send("POST", group.topic() + "/events?partition_id=" + partition, "x")
                    .expect(201);
        }
        Reply crashed = work(group, "slots=9&lease=1s");
        assertThat(offsets(crashed)).containsExactlyInAnyOrder(0L, 1L, 0L);
        await().atMost(Duration.ofSeconds(20)).until(() -> group.get().number("/claimed") == 0);
        root.send("POST", group.topic() + "/events?partition_id=0", "x").expect(201);

        for (int job = 0; job < 3; job++) {
            Reply alone = work(group, "slots=9&prefetch=9")
                    .has("/claims/0/lease_expired", true)
                    .has("/claims/0/events/0/delivery_count", 2);
            assertThat(offsets(alone)).hasSize(1);
            assertThat(alone.text()).contains("the lease ran out").doesNotContain("prefetched");
        }
        Reply late = work(group, "", outcome(crashed, 0, "'done'"), outcome(crashed, 0, "'return'"));
        assertThat(refusals(late)).containsExactly("0 claim_expired", "0 claim_expired");
    }

    @Test
    void theJobsOfALostReplyComeBackUncountedFromAllPartitions() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(2), "'order': 'none', 'max_deliveries': 1");
        for (int partition : new int[] {0, 0, 1}) {
            root.send("POST", group.topic() + "/events?partition_id=" + partition, "x")
                    .expect(201);
        }
        assertThat(offsets(work(group, "slots=9&call_id=lost"))).hasSize(3);

        group.post("/work", "{'unanswered': ['lost', 'never-arrived']}").expect(200);

        group.get().has("/claimed", 0).has("/failed", 0);
        work(group, "slots=9&call_id=next").has("/claims/0/events/0/delivery_count", 1);
    }

    @Test
    void outcomesOfSeveralPartitionsGoInOneSharedCall() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(3), "'order': 'none'");
        IntStream.range(0, 3)
                .forEach(partition -> root.send("POST", group.topic() + "/events?partition_id=" + partition, "x")
                        .expect(201));
        String outcomes = work(group, "slots=9")
                .at("/claims")
                .valueStream()
                .map(claim -> "{\"claim_id\": " + claim.path("claim_id") + ", \"offsets\": [0], \"outcome\": \"done\"}")
                .collect(Collectors.joining(",", "{\"outcomes\": [", "]}"));
        group.fill("next");

        Reply answer = Calls.answers(root.send("POST", "/calls", Calls.call(group.path() + "/work?slots=2", outcomes)))
                .getFirst()
                .expect(200);

        assertThat(offsets(answer)).containsExactly(1L);
        group.get().has("/done", 3).has("/open_claims", 1);
    }

    @Test
    void oneCallExtendsManyClaimsAndTellsOfCancelledJobsAndLostLeases() {
        WorkGroup group = group("'order': 'none'", "a", "b", "c");
        List<Reply> claims =
                IntStream.range(0, 3).mapToObj(i -> work(group, "slots=1")).toList();
        List<String> ids =
                claims.stream().map(one -> one.text("/claims/0/claim_id")).toList();
        work(group, "", outcome(claims.get(2), 2, "'done'"));
        group.post("/jobs/0/0/cancel", "").expect(200);

        Reply reply = root.post(
                        group.path() + "/work?slots=1&wait=60s",
                        "{'extend': ['%s', '%s'], 'progress': [{'claim_id': '%s', 'offset': 1, 'progress': 40}]}"
                                .formatted(ids.get(0), ids.get(2), ids.get(1)))
                .expect(200);

        assertThat(refusals(reply)).containsExactly("claim claim_expired");
        assertThat(reply.at("/cancelled").valueStream().map(JsonNode::toString))
                .containsExactly("{\"claim_id\":\"" + ids.get(0) + "\",\"offset\":0}");
        job(group, 1).has("/progress", 40);
    }

    @Test
    void deadLettersCountAsConsecutiveOnlyIfNoSuccessLiesBetweenThem() {
        WorkGroup group = group("'order': 'none', 'pause_after': 2", "a", "b", "c", "d", "e");
        Reply claimed = work(group, "slots=4");

        Reply next = work(
                group,
                "slots=1",
                outcome(claimed, 0, "'reject'"),
                outcome(claimed, 1, "'done'"),
                outcome(claimed, 2, "'reject'"));
        assertThat(offsets(next)).containsExactly(4L);
        work(group, "", outcome(claimed, 3, "'reject'"));

        await().atMost(Duration.ofSeconds(20)).until(() -> group.get().text().contains("in a row"));
    }

    @Test
    void claimsOfOtherGroupsAndPurgedPartitionsAreRefusedOneByOne() {
        WorkGroup group = group("'order': 'none'", "a");
        Reply foreign = work(group("'order': 'none'", "a"), "slots=1");
        Reply purged = work(group, "slots=1");
        root.send("DELETE", group.topic() + "/purge", "").expect(204);
        Reply own = work(group.fill("b"), "slots=1");

        Reply reply = work(
                group,
                "",
                outcome(foreign, 0, "'done'"),
                outcome(purged, 0, "'done'"),
                outcome(own, 7, "'done'"),
                outcome(own, 0, "'done'"));

        assertThat(refusals(reply)).containsExactly("0 claim_not_found", "0 claim_expired", "7 invalid_offset");
        job(group, 0).has("/state", "done");
    }

    @Test
    void halfASurrogatePairInTheNameOfAResultsMemberHarmsOnlyItsOwnJob() {
        WorkGroup group = group("'order': 'none'", "a", "b", "c");
        Reply claimed = work(group, "slots=3");
        String whole = "{'\\ud83d\\ude00 \\\\ud800': '\\ud800'}";

        Reply verdict = work(
                group,
                "",
                outcome(claimed, 0, "'done', 'result': {'a\\uD800': 1}"),
                outcome(claimed, 1, "'done', 'result': " + whole),
                outcome(claimed, 2, "'done'"));

        assertThat(refusals(verdict)).isEmpty();
        assertThat(job(group, 0).has("/state", "done").text("/result_error")).contains("half a surrogate pair");
        assertThat(job(group, 1).text()).contains(whole.replace('\'', '"'));
        job(group, 2).has("/state", "done");
    }

    @Test
    void aMalformedBodyNamesItsMistakeAndChangesNothing() {
        WorkGroup group = group("'order': 'none'", "a");
        Reply claimed = work(group, "slots=1");
        String good = outcome(claimed, 0, "'done'");

        Map.of(
                        outcome(claimed, 0, "'finished'"),
                        "done, retry, return, unstarted or reject",
                        outcome(claimed, 0, "'retry', 'result': 1"),
                        "Only the outcome done",
                        outcome(claimed, 0, "'done', 'delay': '1s'"),
                        "cannot be combined",
                        outcome(claimed, 0, "'retry', 'delay': '1'"),
                        "delay",
                        outcome(claimed, 0, "'done', 'offsets': [0]"),
                        "either 'offset' or 'offsets'",
                        outcome(claimed, -1, "'done'"),
                        "offsets of a claim",
                        outcome(claimed, 0, "'done', 'results': 1"),
                        "result",
                        outcome(claimed, 0, "'done', 'result': NaN"),
                        "not valid JSON",
                        "{'claim_id': 'x', 'offset': 0, 'outcome': 'done'}",
                        "A claim id has",
                        "7",
                        "must be a JSON object")
                .forEach((bad, reason) -> assertThat(group.post("/work", "{'outcomes': [" + good + "," + bad + "]}")
                                .expect(400)
                                .text("/reason"))
                        .contains(reason));

        job(group, 0).has("/state", "running");
    }
}
