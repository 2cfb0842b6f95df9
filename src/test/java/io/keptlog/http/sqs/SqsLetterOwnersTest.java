// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Reply;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/** A dead letter has one owner, ends for a counted reason, and returns to its own group once. */
@Tag("long")
class SqsLetterOwnersTest extends DeadLetterFixture {
    private Reply retry(String queue) {
        return root.post(group(queue) + "/jobs/retry", "{'state': 'dead'}");
    }

    private void deleteAll(String queue) {
        for (JsonNode message : sqs.receive(queue, "").at("/Messages")) {
            sqs.on(
                            queue,
                            "DeleteMessage",
                            "'ReceiptHandle': '" + message.path("ReceiptHandle").asString() + "'")
                    .expect(200);
        }
    }

    private void sendEvent(String topic, String data, String headers) {
        String body = "{'events': [{'text': '" + data + "', 'headers': {" + headers + "}}]}";
        root.send(
                        "POST",
                        stream + "/topics/" + topic + "/events",
                        body.replace('\'', '"'),
                        "Content-Type",
                        "application/vnd.keptlog.events+json")
                .expect(201);
    }

    private void plainTopicWithANotifier() {
        root.post(stream + "/topics", "{'name': 'failed', 'partitions_count': 1}")
                .expect(200, 201);
        addQueue("failed", "notifier");
        root.put(group("jobs"), "{'options': {'dead_letter_topic': 'failed'}}").expect(204);
    }

    @Test
    void aQueueThatTheSourceHasNotNamedEndsNothingAndLosesNoNotice() {
        plainTopicWithANotifier();
        fail("jobs", "a", "b");
        deleteAll("notifier");
        sqs.on("notifier", "PurgeQueue", "").expect(200);
        fail("jobs", "c");

        retry("jobs").has("/count", 3);

        assertThat(peek("jobs")).containsExactly("a", "b", "c");
        assertThat(peek("notifier")).containsExactly("c");
    }

    @ParameterizedTest
    @ValueSource(strings = {"null", "'failed'"})
    void aQueueIsNoLongerNamedOnceTheDeadLettersHaveLeftItsTopic(String meanwhile) {
        root.post(stream + "/topics", "{'name': 'failed', 'partitions_count': 1}")
                .expect(200, 201);
        root.put(group("jobs"), "{'options': {'dead_letter_topic': " + meanwhile + "}}")
                .expect(204);
        root.put(group("jobs"), "{'options': {'dead_letter_topic': 'dead'}}").expect(204);
        fail("jobs", "a");

        deleteAll("dead");

        root.get(group("jobs")).has("/dead", 1).has("/balance/discarded", 0);
    }

    @Test
    void aQueueStaysNamedIfItsTopicIsSetAgain() {
        root.put(group("jobs"), "{'options': {'dead_letter_topic': 'dead'}}").expect(204);
        fail("jobs", "a");

        deleteAll("dead");

        root.get(group("jobs")).has("/dead", 0).has("/balance/discarded", 1);
    }

    @Test
    void namingAQueueLaterOrDeletingTheTopicEndsNoJobThatTheSourceOwns() {
        plainTopicWithANotifier();
        fail("jobs", "a");
        deleteAll("notifier");

        set("jobs", redriveTo("notifier", "1"));
        root.get(group("jobs")).has("/dead", 1);
        root.delete(stream + "/topics/failed").expect(204);

        retry("jobs").has("/count", 1);
        assertThat(peek("jobs")).containsExactly("a");
    }

    @Test
    void anUpdateOfTheGroupNamesADeadLetterQueueAndTakesItAway() {
        plainTopicWithANotifier();
        root.put(group("jobs"), "{'options': {'dead_letter_queue': 'notifier'}}")
                .expect(204);
        fail("jobs", "a");
        root.post(stream + "/queues/notifier/move-tasks", "{}").expect(200, 201, 202);
        ends("notifier", "COMPLETED");
        fail("jobs");
        deleteAll("notifier");
        retry("jobs").has("/count", 0);

        root.put(group("jobs"), "{'options': {'dead_letter_queue': null, 'dead_letter_topic': 'failed'}}")
                .expect(204);
        fail("jobs", "b");
        deleteAll("notifier");
        retry("jobs").has("/count", 1);

        root.put(group("jobs"), "{'options': {'dead_letter_queue': 'dead', 'dead_letter_topic': null}}")
                .expect(204);
        root.get(stream + "/queues/jobs").has("/dead_letter_queue", "dead");
        root.put(group("jobs"), "{'reset': ['dead_letter_queue']}").expect(204);
        root.get(group("jobs")).has("/options/dead_letter_topic/value", "");
    }

    @Test
    void aQueueKeepsItsLettersWhenThePolicyChanges() {
        fail("jobs", "a");
        set("jobs", "'RedrivePolicy': ''");

        deleteAll("dead");

        root.get(group("jobs")).has("/dead", 0).has("/balance/discarded", 1);
    }

    @Test
    void writingTheReportedPolicyBackNamesTheQueueOfThatTopic() {
        sqs.create("plain", "").expect(200);
        root.put(group("plain"), "{'options': {'dead_letter_topic': 'dead', 'max_deliveries': 1}}")
                .expect(204);
        fail("plain", "a");
        set(
                "plain",
                "'RedrivePolicy': '"
                        + attributes("plain").text("/Attributes/RedrivePolicy").replace("\"", "\\'") + "'");
        fail("plain", "b");

        deleteAll("dead");

        retry("plain").has("/count", 1);
        assertThat(peek("plain")).containsExactly("a");
    }

    @Test
    void aMoveTaskDoesNotRunAJobAgainForItsOldNotice() {
        plainTopicWithANotifier();
        fail("jobs", "a");
        retry("jobs").has("/count", 1);
        deleteAll("jobs");
        fail("jobs", "b");

        start("notifier", "").expect(200);

        ends("notifier", "FAILED");
        assertThat(peek("jobs")).containsExactly("b");
        assertThat(peek("notifier")).containsExactly("a");
    }

    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "false, true", "true, true"})
    void aLetterReturnsToItsOwnQueueAlone(boolean withDestination, boolean purged) {
        addQueue("jobs", "bills");
        fail("jobs", "order");
        deleteAll("bills");
        if (purged) {
            sqs.on("jobs", "PurgeQueue", "").expect(200);
        }

        start("dead", withDestination ? to("jobs") : "").expect(200);

        ends("dead", "COMPLETED");
        assertThat(peek("jobs")).containsExactly("order");
        assertThat(peek("bills")).isEmpty();
        root.get(stream + "/topics/jobs/consumer-groups/for-bills")
                .has("/balance/given", 1)
                .has("/balance/done", 1);
    }

    @Test
    void aMovedLetterIsNoLagOfAnotherGroupThatHasNotClaimedYet() {
        String groups = stream + "/topics/jobs/consumer-groups";
        fail("jobs", "a");
        sqs.on("jobs", "PurgeQueue", "").expect(200);
        root.post(groups, "{'name': 'late', 'options': {'start': 'now'}}").expect(200, 201);

        start("dead", "").expect(200);

        ends("dead", "COMPLETED");
        root.get(groups).has("/0/lag_messages", 1).has("/1/name", "late").has("/1/lag_messages", 0);
    }

    @Test
    void aLetterThatGoesElsewhereReachesOnlyThatQueueAndLeavesItsSource() {
        sqs.create("other", "").expect(200);
        addQueue("other", "beside");
        fail("jobs", "a");

        start("dead", to("other")).expect(200);

        ends("dead", "COMPLETED");
        assertThat(peek("other")).containsExactly("a");
        assertThat(peek("beside")).isEmpty();
        root.get(group("jobs")).has("/dead", 0).has("/balance/handed_over", 1);
    }

    @Test
    void aRetryDuringAMoveTaskReturnsEachLetterOnce() {
        fifoQueues();
        int letters = 300;
        for (int i = 0; i < letters; i++) {
            sqs.on(
                            "jobs.fifo",
                            "SendMessage",
                            "'MessageBody': 'x', 'MessageGroupId': 'g" + i + "', 'MessageDeduplicationId': 'd" + i
                                    + "'")
                    .expect(200);
        }
        until(() -> {
            assertThat(IntStream.range(0, 20)
                            .flatMap(i -> IntStream.of(peek("jobs.fifo").size()))
                            .sum())
                    .isZero();
            assertThat(size("dead.fifo")).isEqualTo(letters);
        });

        start("dead.fifo", "").expect(200);
        retry("jobs.fifo").expect(200);

        ends("dead.fifo", "COMPLETED");
        assertThat(size("jobs.fifo")).isEqualTo(letters);
        assertThat(size("dead.fifo")).isZero();
    }

    @Test
    void aLetterThatDiedInItsFifoDeadLetterQueueFindsItsWayBack() {
        fifoQueues();
        sqs.create("last.fifo", FIFO).expect(200);
        set("dead.fifo", redriveTo("last.fifo", "1"));
        fail("jobs.fifo", "a", "b");
        fail("dead.fifo");

        start("last.fifo", "").expect(200);
        ends("last.fifo", "COMPLETED");
        root.get(group("jobs.fifo")).has("/dead", 2).has("/balance/discarded", 0);
        start("dead.fifo", "").expect(200);

        ends("dead.fifo", "COMPLETED");
        assertThat(peek("jobs.fifo")).containsExactly("a", "b");
    }

    @Test
    void aLetterThatAResetRunsAgainLeavesItsQueue() {
        fail("jobs", "a");

        root.post(group("jobs") + "/reset", "{'to': 'first'}").expect(200, 204);

        assertThat(size("dead")).isZero();
        assertThat(peek("jobs")).containsExactly("a");
    }

    @Test
    void aResetRunsNoJobWhoseLetterWasSkippedInItsQueueUnlessItIsAskedTo() {
        fail("jobs", "a");
        root.post(group("dead") + "/jobs/skip", "{'before': 'now'}").has("/count", 1);
        fail("jobs", "b");

        for (int i = 0; i < 2; i++) {
            root.post(group("jobs") + "/reset", "{'to': 'first'}").expect(204);

            root.get(group("jobs") + "/jobs/0/0").has("/state", "discarded");
            assertThat(peek("jobs")).containsExactly("b");
        }
        root.post(group("jobs") + "/reset", "{'to': 'first', 'include_skipped': true}")
                .expect(204);
        assertThat(peek("jobs")).containsExactly("a", "b");
    }

    @Test
    void aSenderCannotClaimAnOrigin() {
        fail("jobs", "real");
        sendEvent(
                "dead",
                "forged",
                "'keptlog-origin-topic': 'jobs', 'keptlog-origin-group': 'jobs',"
                        + " 'keptlog-origin-partition': '0', 'keptlog-origin-offset': '0'");

        Reply both = sqs.receive("dead", "")
                .has("/Messages/0/Attributes/DeadLetterQueueSourceArn", sqs.arn("jobs"))
                .has("/Messages/1/Body", "forged");
        assertThat(both.at("/Messages/1/Attributes").has("DeadLetterQueueSourceArn"))
                .isFalse();

        start("dead", "").expect(200);

        ends("dead", "FAILED");
        assertThat(peek("jobs")).containsExactly("real");
        assertThat(size("dead")).isOne();
    }

    @Test
    void aLetterWithoutRoomForItsHeadersLeavesItsQueueAfterARetry() {
        String headers = IntStream.range(0, 16)
                .mapToObj(i -> "'h" + (char) ('a' + i) + "': '" + "x".repeat(8_180) + "'")
                .collect(Collectors.joining(", "));
        sendEvent("jobs", "large", headers);

        fail("jobs");

        retry("jobs").has("/count", 1);

        assertThat(size("dead")).isZero();
    }

    @Test
    void aLetterThatReturnsIsSentAnew() {
        fail("jobs", "a");
        long diedMillis = Long.parseLong(sqs.receive("dead", "").text("/Messages/0/Attributes/SentTimestamp"));
        until(() -> assertThat(System.currentTimeMillis()).isGreaterThan(diedMillis));

        start("dead", "").expect(200);

        ends("dead", "COMPLETED");
        assertThat(Long.parseLong(sqs.receive("jobs", "").text("/Messages/0/Attributes/SentTimestamp")))
                .isGreaterThan(diedMillis);
    }

    @Test
    void theBalanceHasEveryEnd() {
        sqs.send("jobs", "done");
        deleteAll("jobs");
        fail("jobs", "skipped");
        root.post(group("jobs") + "/jobs/skip", "{'state': 'dead'}").has("/count", 1);
        fail("jobs", "deleted as a letter");
        deleteAll("dead");
        fail("jobs", "left to its queue");
        sqs.send("jobs", "purged");
        sqs.on("jobs", "PurgeQueue", "").expect(200);
        sqs.send("jobs", "open");

        root.get(group("jobs"))
                .has("/balance/given", 6)
                .has("/balance/done", 1)
                .has("/balance/skipped", 1)
                .has("/balance/discarded", 2)
                .has("/balance/handed_over", 1)
                .has("/balance/lost", 0)
                .has("/balance/open", 1);
    }
}
