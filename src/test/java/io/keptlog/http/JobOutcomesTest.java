// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

/** A job's state follows the outcomes that its worker reports, and a repeated call strands no job. */
@ServerTest
class JobOutcomesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final String WITH_HOOKS = "slots=9&on_dead=true";

    @Autowired
    Client root;

    private WorkGroup group(int partitions, String options) {
        return WorkGroup.create(root, root.newTopic(partitions), "'backoff': '0s', 'order': 'none', " + options);
    }

    private static Reply work(WorkGroup group, String query) {
        return group.post("/work?" + query, "").expect(200);
    }

    private static Reply report(WorkGroup group, Reply claimed, int offset, String outcome) {
        return group.post(
                "/work",
                "{'outcomes': [{'claim_id': '%s', 'offset': %d, 'outcome': %s}]}"
                        .formatted(claimed.text("/claims/0/claim_id"), offset, outcome));
    }

    private static void accepted(WorkGroup group, Reply claimed, int offset, String outcome) {
        assertThat(report(group, claimed, offset, outcome).expect(200).at("/refused"))
                .isEmpty();
    }

    private static Reply job(WorkGroup group, int offset) {
        return group.user().get(group.path() + "/jobs/0/" + offset).expect(200);
    }

    private static List<JsonNode> claims(Reply reply) {
        return reply.at("/claims").valueStream().toList();
    }

    private void sendTo(WorkGroup group, int partition) {
        root.send("POST", group.topic() + "/events?partition_id=" + partition, "x")
                .expect(201);
    }

    @Test
    void anUnstartedJobGoesBackUncountedInACallAndInARelease() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a");

        accepted(group, work(group, "slots=1"), 0, "'unstarted'");
        group.say(group.claim(""), "release", "{'outcome': 'unstarted', 'delay': '1h', 'reason': 'unknown task'}")
                .expect(200);

        job(group, 0).has("/state", "retrying").has("/delivery_count", 0).has("/reason", "unknown task");
        group.get().has("/failed", 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"retry", "reject"})
    void aJobComesAgainUncountedUntilItsHookHasRun(String outcome) {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a");
        String interrupted = "'" + outcome + "', 'on_dead': true, 'reason': 'no card'";
        Reply tried = work(group, WITH_HOOKS);
        assertThat(tried.text()).doesNotContain("failed_for_good");
        accepted(group, tried, 0, interrupted);
        accepted(group, tried, 0, interrupted);

        for (String end : List.of(interrupted, "'unstarted'", "'reject'")) {
            job(group, 0).has("/state", "retrying").has("/delivery_count", 1).has("/reason", "no card");
            group.claim("wait_only=true&wait=20s").expect(204);
            Reply forHook = work(group, WITH_HOOKS)
                    .has("/claims/0/failed_for_good/0", 0)
                    .has("/claims/0/last_reasons/0", "no card");
            accepted(group, forHook, 0, end);
        }

        job(group, 0).has("/state", "dead").has("/delivery_count", 1).has("/reason", "no card");
        group.get().has("/failed", 1).has("/dead_letters", 1);
        group.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        assertThat(work(group, WITH_HOOKS).has("/claims/0/events/0/offset", 0).text())
                .doesNotContain("failed_for_good");
    }

    @Test
    void onDeadChangesNothingWhileTriesAreLeft() {
        WorkGroup group = group(1, "'max_deliveries': 2").fill("a");
        accepted(group, work(group, WITH_HOOKS), 0, "'retry', 'on_dead': true");

        Reply second = work(group, WITH_HOOKS).has("/claims/0/events/0/delivery_count", 2);

        assertThat(second.text()).doesNotContain("failed_for_good");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/work?slots=1", "/claims"})
    void aWorkerWithoutHooksNeverGetsAJobThatHasFailedForGood(String call) {
        WorkGroup group = group(1, "'max_deliveries': 9").fill("a");
        accepted(group, work(group, WITH_HOOKS), 0, "'reject', 'on_dead': true, 'reason': 'no card'");
        group.fill("next");

        assertThat(group.post(call, "").expect(200).text()).contains("next").doesNotContain("\"offset\":0");

        job(group, 0).has("/state", "dead").has("/reason", "no card");
    }

    @Test
    void aJobThatHasReachedALoweredLimitComesOnceMoreForItsHook() {
        WorkGroup group = group(1, "'max_deliveries': 9").fill("a");
        accepted(group, work(group, WITH_HOOKS), 0, "'retry', 'reason': 'busy'");
        group.set("'max_deliveries': 1").expect(204);

        accepted(group, work(group, WITH_HOOKS).has("/claims/0/failed_for_good/0", 0), 0, "'reject'");

        job(group, 0).has("/state", "dead").has("/delivery_count", 1).has("/reason", "busy");
    }

    @Test
    void aJobWhoseResultCannotBeSentIsDoneAndSaysWhy() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a", "b");
        Reply claimed = work(group, "slots=2");

        accepted(group, claimed, 0, "'done', 'result_error': 'Zoë is no JSON.'");
        Reply cut = report(group, claimed, 1, "'done', 'result_error': '" + "x".repeat(2_000) + "'");

        assertThat(job(group, 0)
                        .has("/state", "done")
                        .has("/result_error", "Zoë is no JSON.")
                        .text())
                .doesNotContain("\"result\"", "result_gone");
        assertThat(cut.header("Keptlog-Warning")).contains("reason_cut", "result_error");
        assertThat(job(group, 1).text("/result_error")).hasSize(1_024);
    }

    @Test
    void membersThatDoNotFitTheirOutcomeAreRefused() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a");
        Reply claimed = work(group, "slots=1");

        Map.of(
                        "'done', 'result': 1, 'result_error': 'x'", "in place of its 'result'",
                        "'retry', 'result_error': 'x'", "Only the outcome done",
                        "'done', 'result_error': ' '", "must not be empty",
                        "'return', 'on_dead': true", "Only the outcomes retry and reject",
                        "'reject', 'on_dead': 'yes'", "true or false")
                .forEach((outcome, reason) -> assertThat(
                                report(group, claimed, 0, outcome).expect(400).text("/reason"))
                        .contains(reason));

        job(group, 0).has("/state", "running");
    }

    @Test
    void anOutcomeThatComesTooLateIsRefused() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a", "b", "c");
        Reply late = work(group, "slots=3&lease=1s");
        await().atMost(PATIENCE).until(() -> group.get().number("/dead") == 3);
        group.post("/jobs/skip", "{'jobs': [{'partition_id': 0, 'offset': 0}]}").has("/count", 1);
        String ack = "/claims/" + late.text("/claims/0/claim_id") + "/ack";

        for (String outcome : List.of("'done'", "'reject'", "'return', 'delay': '1h'")) {
            report(group, late, 0, outcome).has("/refused/0/code", "claim_expired");
        }
        report(group, late, 1, "'return'").has("/refused/0/code", "claim_expired");
        group.post(ack, "{'offsets': [0, 1]}").expect(409);
        group.post(ack, "").has("/messages", 2);

        job(group, 0).has("/state", "skipped");
        job(group, 1).has("/state", "done");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "1 | 'max_deliveries': 2",
                "3 | 'max_deliveries': 2",
                "1 | 'max_in_flight': 3",
                "3 | 'rate_limit': '15/h'"
            })
    void aRepeatedCallGetsTheSameClaimsAndNoOthers(int partitions, String options) {
        WorkGroup group = group(partitions, options);
        for (int job = 0; job < 3; job++) {
            sendTo(group, job % partitions);
        }
        Reply first = work(group, "slots=3&call_id=once");
        for (int job = 0; job < 3; job++) {
            sendTo(group, job % partitions);
        }

        for (String query : List.of("", "&wait=20s")) {
            assertThat(claims(work(group, "slots=3&call_id=once" + query)))
                    .isNotEmpty()
                    .containsExactlyInAnyOrderElementsOf(claims(first));
        }
    }

    @Test
    void aRepeatWithOutcomesGetsTheSameClaimWithAllThatItSaid() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a", "b");
        String body = "{'outcomes': [{'claim_id': '%s', 'offset': 0, 'outcome': 'retry', 'on_dead': true}]}"
                .formatted(work(group, "slots=1").text("/claims/0/claim_id"));
        String call = group.path() + "/work?call_id=once&" + WITH_HOOKS;

        Reply first = root.post(call, body).has("/claims/0/failed_for_good/0", 0);

        assertThat(root.post(call, body).json()).isEqualTo(first.json());
    }

    @Test
    void aRepeatWhoseClaimHasEndedGetsNoJobs() {
        WorkGroup group = group(1, "'max_deliveries': 1").fill("a", "b");
        accepted(group, work(group, "slots=1&call_id=once"), 0, "'done'");

        assertThat(claims(work(group, "slots=1&wait=60s&call_id=once"))).isEmpty();

        job(group, 1).has("/state", "ready");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {"1 | 'max_deliveries': 1", "3 | 'max_deliveries': 1", "3 | 'max_in_flight': 9"})
    void twoAttemptsThatWaitAtOnceMakeOneClaim(int partitions, String options) {
        WorkGroup group = group(partitions, options);
        CompletableFuture<Reply> first = waiting(group, 1);
        CompletableFuture<Reply> repeat = waiting(group, 2);

        sendTo(group, partitions - 1);
        await().atMost(PATIENCE).until(() -> group.get().number("/claimed") == 1);
        sendTo(group, 0);

        assertThat(CompletableFuture.allOf(first, repeat)).succeedsWithin(PATIENCE);
        group.get().has("/claimed", 1);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {"1 | 'max_deliveries': 1", "3 | 'max_deliveries': 1", "3 | 'max_in_flight': 9"})
    void aCallThatItsWorkerHasGivenUpClaimsNothingMore(int partitions, String options) {
        WorkGroup group = group(partitions, options);
        CompletableFuture<Reply> givenUp = waiting(group, 1);
        group.post("/work", "{'unanswered': ['once']}").expect(200);

        sendTo(group, 0);

        assertThat(givenUp.thenApply(JobOutcomesTest::claims))
                .succeedsWithin(PATIENCE)
                .isEqualTo(List.of());
        assertThat(claims(work(group, "slots=1&wait=60s&call_id=once"))).isEmpty();
        assertThat(claims(work(group, "slots=1&call_id=next"))).hasSize(1);
    }

    /** Returns when so many attempts of the call are at the server. */
    private CompletableFuture<Reply> waiting(WorkGroup group, int attempts) {
        var reply = CompletableFuture.supplyAsync(
                () -> work(group, "slots=1&wait=60s&call_id=once"), Thread::startVirtualThread);
        await().atMost(PATIENCE)
                .until(() -> root.get(group.path() + "/workers")
                                .at("/workers/0/waiting")
                                .asInt(0)
                        == attempts);
        return reply;
    }
}
