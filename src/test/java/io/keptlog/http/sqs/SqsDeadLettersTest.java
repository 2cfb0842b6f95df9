// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static io.keptlog.system.harness.SqsClient.refused;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

class SqsDeadLettersTest extends DeadLetterFixture {
    private Reply decide(String action) {
        return root.post(group("jobs") + "/jobs/" + action, "{'state': 'dead'}");
    }

    private void delete(String queue, int index) {
        String handle = sqs.receive(queue, "").text("/Messages/" + index + "/ReceiptHandle");
        sqs.on(queue, "DeleteMessage", "'ReceiptHandle': '" + handle + "'").expect(200);
    }

    @Test
    void whatIsDeletedInItsQueueIsNotRetriedAndTheRestLeavesThatQueue() {
        fail("jobs", "a", "b", "c");
        root.get(group("jobs")).has("/dead", 3);
        delete("dead", 1);
        root.get(group("jobs")).has("/dead", 2).has("/lost", 0);
        decide("retry").has("/count", 2);
        assertThat(size("dead")).isZero();
        fail("jobs");
        assertThat(peek("dead")).containsExactly("a", "c");
    }

    @Test
    void aPurgeOrASkipEndsBothSides() {
        fail("jobs", "a");
        sqs.on("dead", "PurgeQueue", "").expect(200);
        decide("retry").has("/count", 0);
        sqs.send("dead", "other");
        fail("jobs", "b");
        decide("skip").has("/count", 1);
        assertThat(peek("dead")).containsExactly("other");
    }

    @Test
    void thatHoldsThroughAChainOfQueues() {
        sqs.create("last", "").expect(200);
        set("dead", redriveTo("last", "1"));
        fail("jobs", "a", "b");
        fail("dead");
        delete("last", 0);
        decide("retry").has("/count", 1);
        assertThat(size("last")).isZero();
        assertThat(peek("jobs")).containsExactly("b");
    }

    @Test
    void andThroughQueuesThatHaveHadEachOtherForTheirDeadLetters() {
        sqs.create("last", "").expect(200);
        fail("jobs", "a", "b");
        set("jobs", redriveTo("last", "1"));
        set("dead", redriveTo("jobs", "1"));
        fail("dead");
        fail("jobs");
        delete("last", 0);

        root.get(group("jobs")).has("/dead", 2).has("/balance/discarded", 2);
        decide("skip").has("/count", 2);
        assertThat(size("last")).isZero();
    }

    @Test
    void aDeadLetterQueueThatIsCreatedAgainFindsASourceWhoseLimitWasChanged() {
        root.put(group("jobs"), "{'options': {'max_deliveries': 2}}").expect(204);
        sqs.on("dead", "DeleteQueue", "").expect(200);
        sqs.create("dead", "").expect(200);

        root.get(stream + "/queues/jobs").has("/dead_letter_queue", "dead");
        sqs.send("jobs", "a");
        assertThat(peek("jobs")).containsExactly("a");
        fail("jobs");
        assertThat(peek("dead")).containsExactly("a");
    }

    @Test
    void aStaleHandleHasAnotherCodeInABatchThanAlone() {
        sqs.create("steps.fifo", FIFO).expect(200);
        send("steps.fifo", "a", "a");
        String stale = "'VisibilityTimeout': 0, 'ReceiptHandle': '"
                + sqs.receive("steps.fifo", "'VisibilityTimeout': 0").text("/Messages/0/ReceiptHandle") + "'";
        assertThat(peek("steps.fifo")).hasSize(1);

        for (String action : List.of("ChangeMessageVisibility", "DeleteMessage")) {
            refused(sqs.on("steps.fifo", action, stale), 400, INVALID);
            sqs.on("steps.fifo", action + "Batch", "'Entries': [{'Id': 'a', " + stale + "}]")
                    .has("/Failed/0/Code", "ReceiptHandleIsInvalid")
                    .has("/Failed/0/SenderFault", true);
        }
    }

    @Test
    void otherQueuesOnTheDeadLetterTopicEndNothing() {
        addQueue("dead", "named");
        set("jobs", redriveTo("named", "1"));
        fail("jobs", "a");
        delete("dead", 0);
        decide("retry").has("/count", 1);
        assertThat(size("named")).isZero();
    }

    @Test
    void aQueueThatStartsLaterDoesNotEndEarlierLetters() {
        root.delete(group("dead")).expect(204);
        fail("jobs", "a");
        root.post(
                        stream + "/topics/dead/consumer-groups",
                        "{'name': 'late', 'options': {'queue': 'late', 'start': 'now'}}")
                .expect(200, 201);
        assertThat(peek("late")).isEmpty();
        decide("retry").has("/count", 1);
    }

    @Test
    void aScriptCanSendAFifoLetterBackWithTheIdsThatItShows() {
        fifoQueues();
        fail("jobs.fifo", "a");
        Reply letter = sqs.receive("dead.fifo", "");
        String id = letter.text("/Messages/0/Attributes/MessageDeduplicationId");
        send("jobs.fifo", "a", id);
        assertThat(peek("jobs.fifo")).containsExactly("a");
        letter.has("/Messages/0/MessageId", id);
    }

    @Test
    void withoutItsDeadLetterQueueAMessageKeepsComingUntilThatIsBack() {
        fifoQueues();
        sqs.on("dead.fifo", "DeleteQueue", "").expect(200);
        send("jobs.fifo", "a", "a");
        for (int i = 0; i < 5; i++) {
            assertThat(peek("jobs.fifo")).containsExactly("a");
        }
        assertThat(root.get(group("jobs.fifo")).text("/partitions/0/hindrance")).contains("queue was deleted");
        sqs.create("dead.fifo", FIFO).expect(200);
        assertThat(peek("jobs.fifo")).isEmpty();
        sqs.receive("dead.fifo", "'WaitTimeSeconds': 20").has("/Messages/0/Body", "a");
    }

    @Test
    void aMessageThatCannotBeMovedIsCountedAndComesBackWithoutAPolicy() {
        fifoQueues();
        root.put(group("jobs.fifo"), "{'options': {'dead_letter_topic': null}}").expect(204);
        send("jobs.fifo", "a", "a");
        peek("jobs.fifo");
        send("jobs.fifo", "b", "b");
        assertThat(peek("jobs.fifo")).isEmpty();
        assertThat(size("jobs.fifo")).isEqualTo(2);
        set("jobs.fifo", "'RedrivePolicy': ''");
        assertThat(peek("jobs.fifo")).containsExactly("a", "b");
    }

    @Test
    void aPlainDeadLetterTopicIsReportedAsAPolicyThatCanBeWrittenBack() {
        sqs.create("plain", "").expect(200);
        root.delete(group("dead")).expect(204);
        root.put(group("plain"), "{'options': {'dead_letter_topic': 'dead'}}").expect(204);
        String policy = "{'deadLetterTargetArn':'" + sqs.arn("dead") + "','maxReceiveCount':10}";
        attributes("plain").has("/Attributes/RedrivePolicy", policy.replace('\'', '"'));
        String writtenBack = "'RedrivePolicy': '" + policy.replace("'", "\\'") + "'";
        set("plain", writtenBack);
        sqs.create("plain", writtenBack).expect(200);
        refused(sqs.create("plain", redriveTo("dead", "9")), 400, "QueueAlreadyExists");
    }

    @Test
    void aPolicyAllowsTenReceivesByDefault() {
        set("jobs", "'RedrivePolicy': '{\\'deadLetterTargetArn\\': \\'" + sqs.arn("dead") + "\\'}'");
        sqs.send("jobs", "a");
        for (int i = 0; i < 10; i++) {
            assertThat(peek("jobs")).containsExactly("a");
        }
        assertThat(peek("jobs")).isEmpty();
    }

    @Test
    void aReceiveWhoseReplyBreaksOffMakesNoDeadLetter() {
        // More than the buffers of a connection hold.
        for (int i = 0; i < 10; i++) {
            sqs.send("jobs", "x".repeat(1 << 20));
        }
        try (var socket = new RawSocket(port, "127.0.0.1", 1 << 10)) {
            socket.send(sqs.raw(
                    "ReceiveMessage", "{'QueueUrl': 'jobs', 'MaxNumberOfMessages': 10, 'VisibilityTimeout': 600}"));
            until(() -> root.get(group("jobs")).has("/claimed", 10));
        }
        until(() -> root.get(group("jobs")).has("/claimed", 0));
        sqs.on("jobs", "ReceiveMessage", "'AttributeNames': ['All']")
                .has("/Messages/0/Attributes/ApproximateReceiveCount", "1");
        root.get(group("jobs")).has("/failed", 0).has("/dead", 0);
    }
}
